/**
 * Plays one outage against the meters of real agents, with made-up counters, and returns the bounds of its pause. That takes a few ms, so
 * thousands of histories show how often the truth lies outside. test/verdicts plays fewer, with whole agents.
 */

import type { Bounds, StageSummary } from '../../../src/criteria/mod.ts'
import { pauseBounds } from '../../../src/criteria/pause-bounds.ts'
import type { AgentStage } from '../../../src/results/reports/plan-record.ts'
import { possiblePausesIn } from '../../../src/results/timeline/possible-pauses.ts'
import { seenIn } from '../../../src/results/timeline/seen.ts'
import { FailureLog } from '../../../src/work/results/failing.ts'
import { PauseDetector } from '../../../src/work/results/pauses.ts'
import { Prng } from '../../sim/prng.ts'

export const LOAD_MS = 60_000
const READING_MS = 100

export interface Period {
  readonly fromMs: number
  readonly untilMs: number
}

export interface Fault extends Period {
  /** Of the operations, 0..1. */
  readonly share: number
  /** Default: all kinds. */
  readonly op?: string
}

export interface OutageHistory {
  readonly seed?: number
  /** Operations a second, of each agent and each kind. */
  readonly rate: number
  readonly ops?: readonly string[]
  readonly agents?: number
  readonly faults: readonly Fault[]
  readonly commandsAt?: readonly number[]
  /** The share of the operations that fail at any time. */
  readonly strayShare?: number
  /** The first agent stands still in these. */
  readonly stalls?: readonly Period[]
}

export interface PlayedOutage {
  /** In seconds. `op`: null for all kinds. */
  boundsOf(op?: string | null): Bounds
  /** Operations that met a fault. */
  readonly hits: number
  /** All that the agents report. */
  readonly evidence: unknown
}

const isIn = (ms: number, { fromMs, untilMs }: Period): boolean => ms >= fromMs && ms < untilMs

export function playOutage(history: OutageHistory): PlayedOutage {
  // Faults have their own dice, so that the same seed without them has the same operations and stray errors.
  const dice = { ofLoad: new Prng(history.seed ?? 1), ofFaults: new Prng(2 ** 31 + (history.seed ?? 1)) }
  const played = Array.from({ length: history.agents ?? 1 }, (_, at) => playAgent(history, at, dice))
  const load = {
    agents: played.map(({ process }) => process),
    plannedMs: LOAD_MS,
    commandsAt: history.commandsAt ?? [],
    canTimeOut: false,
  }

  const disturbances = seenIn(load)
  const stage = {
    watchesPauses: true,
    disturbances,
    pauses: disturbances.filter(({ kind }) => kind === 'pause'),
    possiblePauses: possiblePausesIn(load, LOAD_MS),
    causes: [],
  } as unknown as StageSummary

  return {
    boundsOf: (op = null) => pauseBounds(stage, op) as Bounds,
    hits: played.reduce((all, { hits }) => all + hits, 0),
    evidence: load,
  }
}

function playAgent(
  history: OutageHistory,
  index: number,
  dice: Record<'ofLoad' | 'ofFaults', Prng>,
): { process: AgentStage; hits: number } {
  const { rate, ops = ['put'], faults, strayShare = 0 } = history
  const stalls = index === 0 ? (history.stalls ?? []) : []
  const detector = new PauseDetector(0, READING_MS)
  const failures = new FailureLog()
  const kinds = ops.map((op) => ({
    counts: { op, succeeded: 0, failed: 0, bytes: 0, waiting: 0, oldestAt: 0 },
    log: new FailureLog(),
    dueMs: dice.ofLoad.between(0, 1000 / rate),
  }))
  let hits = 0

  for (let atMs = READING_MS; atMs <= LOAD_MS; atMs += READING_MS) {
    const stands = stalls.some((stall) => isIn(atMs, stall))
    for (const kind of kinds) {
      for (; kind.dueMs < atMs; kind.dueMs += 1000 / rate) {
        if (stands) continue
        const fault = faults.find((one) => isIn(kind.dueMs, one) && (one.op ?? kind.counts.op) === kind.counts.op)
        const isHit = fault !== undefined && dice.ofFaults.chance(fault.share)
        hits += Number(isHit)
        if (dice.ofLoad.chance(strayShare) || isHit) kind.counts.failed++
        else kind.counts.succeeded++
      }
    }
    if (stands) continue

    const activities = kinds.map(({ counts }) => ({ ...counts }))
    detector.read(atMs, activities)
    failures.read(atMs, activities)
    for (const { log, counts } of kinds) log.read(atMs, [counts])
  }

  const failing = failures.failing()
  const result = {
    startedAt: 0,
    endedAt: LOAD_MS,
    stats: kinds.map(({ counts: { op, succeeded, failed } }) => ({ op, count: succeeded, errors: failed })),
    failures: [],
    pauses: detector.pauses(),
    stalls: detector.stalls(),
    failing: failing && { ...failing, byOp: kinds.flatMap(({ log, counts }) => log.burstsOf(counts.op)) },
  }
  return { process: { agent: `agent-${index}`, offsetMs: 0, result } as unknown as AgentStage, hits }
}

/** An outage of 2 to 30 s, of 1 to 100 % of the operations, under a load of 2 to 300 a second. Some have stray errors, or a stalled agent. */
export function outageOf(seed: number): OutageHistory & { readonly faults: readonly [Fault] } {
  const random = new Prng(~seed)
  const commandMs = random.int(5000, 15_000)
  const fromMs = commandMs + random.pick([0, 100, random.int(0, 5000)])
  const untilMs = fromMs + random.int(2000, 30_000)
  const repair = random.chance(0.3) ? [untilMs - random.int(0, 2000)] : []

  return {
    seed,
    rate: random.pick([2, 10, 30, 100, 100, 300]),
    agents: random.pick([1, 1, 2, 3]),
    faults: [{ fromMs, untilMs, share: random.pick([1, 1, 0.5, 0.25, 0.1, 0.05, 0.02, 0.01]) }],
    commandsAt: random.chance(0.8) ? [commandMs, ...repair] : [],
    strayShare: random.pick([0, 0, 0, 1e-5, 1e-4, 1e-3]),
    stalls: random.chance(0.25) ? stallsOf(random) : [],
  }
}

/** The agent is suspended once, or starved: then it only runs for a moment now and then. */
function stallsOf(random: Prng): Period[] {
  const stalls: Period[] = []
  let fromMs = random.int(0, 30_000)
  for (let left = random.pick([1, 10]); left > 0 && fromMs < LOAD_MS - 15_000; left--) {
    const untilMs = fromMs + random.int(500, left === 1 ? 12_000 : 3000)
    stalls.push({ fromMs, untilMs })
    fromMs = untilMs + random.int(100, 400)
  }
  return stalls
}
