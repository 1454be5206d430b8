/** Generated runs whose single operations are known. They go through the engine's counters, into a result folder and into the live view. */

import { StageSamples } from '../../src/agent/live/live-samples.ts'
import { ProgressReports } from '../../src/agent/progress-reports.ts'
import { collectStats } from '../../src/io/engine/meters/gauge.ts'
import { PerfLog } from '../../src/io/engine/meters/samples.ts'
import { newBoard, newCounts, openBoard } from '../../src/io/lanes/counters/board.ts'
import { Recorder } from '../../src/io/lanes/counters/recorder.ts'
import { decodeReport, encodeReport } from '../../src/results/reports/stage-report.ts'
import { OPS } from '../../src/work/operations.ts'
import { joinSamplePairs } from '../../src/work/results/measuring.ts'
import { EMPTY_SAMPLE, movedRow } from '../../src/work/results/rows.ts'
import { sampleInLine } from '../../src/work/results/sample-cells.ts'
import { Prng } from '../sim/prng.ts'
import { openResults } from './outlined.ts'
import { madeUpRun, type Work } from './samples.ts'

export const TRAITS = [
  'stall',
  'stall of all',
  'late start',
  'joined rows',
  'lost agent',
  'added work',
  'mix',
  'neighbour',
] as const
export type Trait = (typeof TRAITS)[number]

export const SECONDS = 40
/** Of each load on each agent. */
export const OPS_PER_SECOND = 50
/** No operation takes longer unless its agent stands still. */
export const USUAL_NS_MAX = 3e7
const SLOTS = 4

/** It has ended at `second`. `line`: its name in charts and windows; empty in a stage with one line. */
export interface PlantedOperation {
  readonly second: number
  readonly ns: number
  readonly op: 'get' | 'put'
  readonly load: number
  readonly line: string
}

export interface PlantedRun {
  readonly dir: string
  readonly live: StageSamples
  readonly operations: readonly PlantedOperation[]
}

/** In seconds of the stage. */
interface Course {
  readonly from: number
  readonly until: number
  readonly stall: { readonly from: number; readonly until: number } | null
}

export async function plantedRun(out: string, seed: number, traits: ReadonlySet<Trait>): Promise<PlantedRun> {
  const prng = new Prng(seed)
  const names = ['a', 'b', 'c', 'd']
  const stallFrom = prng.int(5, 20) + prng.next()
  const stall = { from: stallFrom, until: stallFrom + 3 + 6 * prng.next() }
  const live = new StageSamples(names.length)

  const agents = names.map((name) => {
    const course = {
      from: name === 'b' && traits.has('late start') ? 4 : 0,
      until: name === 'c' && traits.has('lost agent') ? 32 : SECONDS,
      stall: traits.has('stall of all') || (name === 'a' && traits.has('stall')) ? stall : null,
    }
    const operations = operationsOf(course, traits, prng)
    const work = measured(name, course, operations, { traits, live, prng })
    return { name, operations, work, isLost: course.until < SECONDS }
  })

  const entriesOf = (some: typeof agents) => some.map(({ name, work }): [string, Work] => [name, work])
  const lost = agents.filter(({ isLost }) => isLost)
  const stage = {
    ...{ name: 'load', leader: 'a', term: 1 },
    works: Object.fromEntries(entriesOf(agents.filter(({ isLost }) => !isLost))),
    lost: entriesOf(lost),
    excluded: lost.map(({ name }) => ({ name, reason: 'dead' as const })),
    ...(traits.has('added work') && { aborted: 'stopped' }),
  }
  const { start, decisions } = madeUpRun({ agents: names, stages: [stage] })

  const results = await openResults({ out, runId: 'planted', start })
  for (const decision of decisions) {
    // An abort doesn't wait for reports. They are added when the plan has ended.
    const added = decision.kind === 'abort' ? decision.reports.filter(({ name }) => name === 'b') : []
    const without = decision.kind === 'abort' && { reports: decision.reports.filter((one) => !added.includes(one)) }
    await results.recordDecision({ ...decision, ...without }, { unilateral: false, waitedMs: 1 })
    for (const { payload, ...report } of added)
      results.addUndelivered({ ...report, payload: encodeReport({ ...decodeReport(payload), isAdded: true }) })
  }
  await results.finish({ status: traits.has('added work') ? 'aborted' : 'completed', ending: null, unilateral: false })
  return { dir: results.dir, live, operations: agents.flatMap(({ operations }) => operations) }
}

/** A fixed rate: what was due in a stall ends right after it. */
function operationsOf({ from, until, stall }: Course, traits: ReadonlySet<Trait>, prng: Prng): PlantedOperation[] {
  const all: PlantedOperation[] = []
  for (const load of traits.has('neighbour') ? [0, 1] : [0]) {
    for (let due = from; due < until - 0.05; due += 1 / OPS_PER_SECOND) {
      const isMix = load === 0 && traits.has('mix')
      const op = load === 1 || (isMix && prng.next() < 0.3) ? 'put' : 'get'
      const end = due + ((op === 'put' ? 1 : 0.1) * (0.2 + 0.8 * prng.next() ** 4) * USUAL_NS_MAX) / 1e9
      const second = stall !== null && end > stall.from && end < stall.until ? stall.until : end

      const words = [
        traits.has('neighbour') && ['main', 'neighbour'][load],
        isMix && (op === 'get' ? 'reads' : 'writes'),
      ]
      all.push({ second, ns: Math.round(1e9 * (second - due)), op, load, line: words.filter(Boolean).join(': ') })
    }
  }
  return all.sort((a, b) => a.second - b.second)
}

/** Counts an agent's operations as the engine does, and tells the live view each second. */
function measured(
  name: string,
  { from, until, stall }: Course,
  operations: readonly PlantedOperation[],
  { traits, live, prng }: { traits: ReadonlySet<Trait>; live: StageSamples; prng: Prng },
): Work {
  const loads = traits.has('neighbour') ? ['main', 'neighbour'] : []
  const boards = [0, 1].slice(0, loads.length || 1).map((load) => {
    const counts = newCounts(SLOTS, OPS.length, loads.length || 1)
    return openBoard({ board: newBoard(SLOTS), counts, loads, load }, SLOTS)
  })
  const recorders = boards.map((board) => new Recorder(board, SLOTS))
  const log = new PerfLog(boards, { agents: 4, intervalSeconds: 1, warmupSeconds: 0 })
  const reports = new ProgressReports('plan', 4)

  // Timers fire a little late, and those that were due in a stall fire once when it is over.
  const due = Array.from({ length: until - from }, (_, at) => from + at + 1 + 0.004 * prng.next())
  const ticks = new Set(due.map((at) => (stall !== null && at > stall.from && at < stall.until ? stall.until : at)))
  let ops = 0
  for (const tick of ticks) {
    for (let next = operations[ops]; next !== undefined && next.second <= tick; next = operations[++ops]) {
      recorders[next.load]?.success(OPS.indexOf(next.op), 4096, next.ns)
    }
    log.tick(tick - from)
    const row = movedRow(log.recent(tick - from), from)
    const figures = { seconds: tick, ops, bytes: 4096 * ops, errors: 0, opsPerSecond: 0, bytesPerSecond: 0 }
    const sent = reports.next(1, { ...figures, p99Ns: row.p99Ns, done: null, row })
    live.add(name, { ...sent.progress, row: sampleInLine(sent.row ?? '', ',') ?? undefined })
  }

  const own = log.finish(until - from).map((sample) => ({ ...sample, second: sample.second + from }))
  const all = from === 0 ? own : [{ ...EMPTY_SAMPLE, second: from }, ...own]
  const perf = traits.has('joined rows') && name === 'd' ? joinSamplePairs(all) : all
  const result = {
    perf,
    stats: collectStats(boards),
    seconds: until - from,
    ...(from > 0 && { lateByMs: 1000 * from }),
  }
  return { seconds: until, result }
}
