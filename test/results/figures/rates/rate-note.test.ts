/** A rate that doesn't hold gets a note, unless something else explains it. rate-change.compute.test.ts has the statistics. */

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { causeOf, type RunSummary, sentenceOf } from '../../../../src/criteria/mod.ts'
import { overviewOf } from '../../../../src/report/mod.ts'
import { readSummary, rebuildResults } from '../../../../src/results/mod.ts'
import { sum } from '../../../../src/shared/numbers.ts'
import type { CauseValues } from '../../../../src/work/results/cause-row.ts'
import { withCauses } from '../../../../src/work/results/causes.ts'
import { plainResult } from '../../../../src/work/results/result.ts'
import type { StageResult } from '../../../../src/work/types.ts'
import { histogramOf } from '../../../work/results/histogram-of.ts'
import { openResults } from '../../outlined.ts'
import { MS, planOf, sketchOf, summaryOf } from '../../runs.ts'
import { STARTED_AT, statsOf, type Work } from '../../samples.ts'
import { sampleOf } from '../generated-loads.ts'

const MIB = 2 ** 20
const { measuring } = plainResult({ startedAt: 0, endedAt: 0 })

/** `[39, 12], [8, 18]`: 39 operations in each of 12 seconds, and then 8 in each of 18. */
function countsOf(...levels: readonly (readonly [rate: number, seconds: number])[]): number[] {
  return levels.flatMap(([rate, seconds]) => Array<number>(seconds).fill(rate))
}

function loadOf(counts: readonly number[], more: Partial<StageResult> = {}, size = 4096): Work {
  const count = sum(counts)
  const stats = [{ ...statsOf('get', Array(count).fill(MS)), bytes: count * size }]
  const perf = counts.map((ops, at) => sampleOf(at + 1, ops, size))
  return { seconds: counts.length, result: { stats, perf, pauses: [], ...more } }
}

function reporting(code: string, values: CauseValues): Partial<StageResult> {
  return withCauses({ warnings: [], limits: [] }, [{ code, values }])
}

const FALLING = countsOf([39, 12], [8, 18])
const STEADY = countsOf([20, 30])
const FELL = 'fell from 39 to 8 ops/s after 12 s'

function planWith(keys = ''): string {
  return planOf(`name: get, type: execute, duration: 30s${keys && `, ${keys}`}`)
}

function notesIn({ stages }: RunSummary): string[] {
  // A report that can't be read would have no note either.
  expect(stages.filter(({ ops }) => ops.length === 0)).toEqual([])

  return stages.flatMap(({ causes }) =>
    causes.flatMap((one) => (one.code === 'RATE_CHANGED' ? sentenceOf(one).text : [])),
  )
}

function notesOf(work: Work, keys?: string): string[] {
  return notesIn(summaryOf(planWith(keys), [work]))
}

/** The notes below each line of the last screen and of the page. */
function linesOf(summary: RunSummary): Record<string, string[]> {
  const aboutRates = ({ text }: { text: string }) => (/fell|rose|likewise/.test(text) ? text : [])
  return Object.fromEntries(overviewOf(summary).headlines.map(({ name, notes }) => [name, notes.flatMap(aboutRates)]))
}

describe('the note', () => {
  it('has a code and values, stands below its row, and changes no verdict', () => {
    const summary = summaryOf(planWith(), [loadOf(FALLING)])
    const steady = summaryOf(planWith(), [loadOf(STEADY)])

    expect(summary.stages[0]?.causes).toContainEqual({
      code: 'RATE_CHANGED',
      agents: [],
      values: { before: 39, after: 8, unit: 'ops/s', from: 12, until: 12 },
    })
    expect(linesOf(summary)).toEqual({ get: [FELL] })
    expect(linesOf(steady)).toEqual({ get: [] })
    expect(overviewOf(summary).remarks).toEqual(overviewOf(steady).remarks)
    expect([summary.verdict, summary.checks.map(({ result }) => result)]).toEqual([
      steady.verdict,
      steady.checks.map(({ result }) => result),
    ])
  })

  it('gives the throughput for large objects', () => {
    expect(notesOf(loadOf(FALLING, {}, 32 * MIB))).toEqual(['fell from 1.22 GiB/s to 256 MiB/s after 12 s'])
  })

  it('tells a rise, and the times of a gradual change', () => {
    const decline = Array.from({ length: 10 }, (_, at) => 95 - 8 * at)

    expect(notesOf(loadOf(countsOf([10, 10], [50, 20])))).toEqual(['rose from 10 to 50 ops/s after 10 s'])
    expect(notesOf(loadOf([...countsOf([100, 10]), ...decline, ...countsOf([20, 10])]))).toEqual([
      expect.stringMatching(/^fell from \d+ to 20 ops\/s between 1[01] s and 20 s$/),
    ])
  })

  it('writes long times as the rest of a report does', () => {
    const values = { before: 12_000, after: 3000, unit: 'ops/s' } as const
    const textOf = (from: number, until: number) => sentenceOf(causeOf('RATE_CHANGED', { ...values, from, until })).text

    expect(textOf(4000, 4010)).toBe('fell from 12,000 to 3,000 ops/s after 1h 06m')
    expect(textOf(0, 200)).toBe('fell from 12,000 to 3,000 ops/s within the first 3m 20s')
  })

  it('is about the total of all agents', () => {
    const both = (second: readonly number[]) =>
      notesIn(summaryOf(planWith(), [[loadOf(FALLING), loadOf(second)]], { agents: ['a', 'b'] }))

    expect(both(FALLING)).toEqual(['fell from 78 to 16 ops/s after 12 s'])
    expect(both(countsOf([8, 12], [39, 18]))).toEqual([])
  })
})

describe('a line that stands for several iterations', () => {
  const [falling, steady] = [loadOf(FALLING), loadOf(countsOf([60, 30]))]

  it('names a step that is not its answer', () => {
    const summary = summaryOf(planWith('steps: { concurrency: [1, 8] }'), [falling, steady])

    expect(linesOf(summary)).toEqual({ get: [`${summary.stages[0]?.name}: ${FELL}`] })
  })

  it('tells three runs, and names the others', () => {
    const summary = summaryOf(planWith('repeat: 6'), [steady, ...Array(5).fill(falling)])

    expect(linesOf(summary).get).toEqual([
      ...[2, 3, 4].map((run) => `get-run-${run}: ${FELL}`),
      'likewise get-run-5, get-run-6',
    ])
  })

  it('leaves each size its own note', () => {
    const yaml = planWith('workload: [{ op: put, path: new/, size: 1KiB }], steps: { size: [1KiB, 2KiB, 4KiB] }')

    expect(Object.values(linesOf(summaryOf(yaml, [falling, steady, loadOf(STEADY)])))).toEqual([[FELL], [], []])
  })
})

describe('there is no note for', () => {
  const pauses = (from: number, until: number) => [{ op: 'get', fromMs: 1000 * from, ms: 1000 * (until - from) }]
  const open = pauses(12, 30).map((one) => ({ ...one, isOpen: true as const }))

  it('a pause or an outage that lasts until the end', () => {
    expect(notesOf(loadOf(countsOf([39, 12], [0, 18]), { pauses: open }))).toEqual([])
    expect(notesOf(loadOf(FALLING, { partialOutages: open.map((one) => ({ ...one, hasHung: true })) }))).toEqual([])
  })

  it('a pause, but for a fall long after it', () => {
    const early = pauses(3, 5)

    expect(notesOf(loadOf(countsOf([39, 3], [0, 2], [39, 7], [8, 18]), { pauses: early }))).toEqual([FELL])
  })

  it('a fixed rate that makes up for a pause', () => {
    const result = {
      pauses: pauses(0, 8),
      measuring: { ...measuring, latencyFrom: 'intended_start' as const },
    }

    expect(notesOf(loadOf(countsOf([0, 8], [200, 8], [100, 14]), result))).toEqual([])
  })

  it('what follows a command, but for a fall before it', () => {
    expect(notesOf(loadOf(FALLING), 'during: [{ at: 12s, command: fail-over }]')).toEqual([])
    expect(notesOf(loadOf(FALLING), 'during: [{ at: 25s, command: fail-over }]')).toEqual([FELL])
  })

  it('a lost agent, but for a fall long after its loss', () => {
    const withLoss = (counts: readonly number[], lost: readonly number[]) => {
      const excluded = [{ name: 'b', reason: 'dead' as const, lostAt: STARTED_AT + 1000 * (lost.length + 1) }]
      const edition = { ...loadOf(lost), soFar: { at: STARTED_AT + 1000 * lost.length } }
      const last = { works: { a: loadOf(counts) }, lost: [['b', edition] as const], excluded }
      return notesIn(summaryOf(planWith(), [loadOf(counts)], { agents: ['a', 'b'], last }))
    }

    expect(withLoss(countsOf([100, 30]), countsOf([100, 15]))).toEqual([])
    expect(withLoss(countsOf([100, 3], [20, 10], [100, 17]), countsOf([100, 3]))).toEqual([])
    expect(withLoss(FALLING, countsOf([39, 3]))).toEqual([FELL])
  })

  it('an agent that was stalled', () => {
    expect(notesOf(loadOf(FALLING, reporting('STALLED', { seconds: 14 })))).toEqual([])
    expect(notesOf(loadOf(FALLING, reporting('STALLED', { seconds: 1 })))).toEqual([FELL])
  })

  it('lanes that have ended, or deletes that have run out of objects', () => {
    expect(notesOf(loadOf(FALLING, { firstLaneDoneSeconds: 12 }))).toEqual([])
    expect(notesOf(loadOf(FALLING, reporting('OBJECTS_RAN_OUT', { op: 'delete' })))).toEqual([])
  })

  it('a section of a program that ends before the others', () => {
    const parts = [12, 30].map((seconds) => ({ name: `${seconds}`, afterMs: 0, ms: 1000 * seconds }))

    expect(notesOf(loadOf(FALLING, { parts }))).toEqual([])
  })

  it('a load that comes to larger objects', () => {
    const perf = FALLING.map((ops, at) => sampleOf(at + 1, ops, at < 12 ? 4096 : 20_000))

    expect(notesOf(loadOf(FALLING, { perf }))).toEqual([])
  })

  it('a set-up, or a replay', () => {
    const running = { firstLaneDoneSeconds: 30 }

    expect(notesOf(loadOf(FALLING), 'setup: true')).toEqual([])
    expect(
      notesIn(summaryOf(planOf('name: again, type: replay, log: /logs/ops.tsv'), [loadOf(FALLING, running)])),
    ).toEqual([])
  })
})

it('is the same in a folder that has dropped its samples, and in a rebuilt one', async () => {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-rate-note-'))
  onTestFinished(() => rm(out, { recursive: true, force: true }))
  const works = Array(5).fill(loadOf(FALLING))
  const { start, decisions } = sketchOf(planWith('repeat: 5, barrier: { type: best_effort }'), works, {
    agents: ['a', 'b'],
  })

  // The first report of b comes with the last decision, long after the samples of a were dropped.
  const [first, last] = [decisions[1], decisions[5]]
  if (first?.kind !== 'release' || last?.kind !== 'release') throw new Error('made up otherwise')
  decisions[1] = { ...first, reports: first.reports.slice(0, 1) }
  decisions[5] = { ...last, reports: [...last.reports, ...first.reports.slice(1)] }

  const results = await openResults({ out, runId: 'made-up', start })
  for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
  const summary = await results.finish({ status: 'completed', ending: null, unilateral: false })
  expect(notesIn(summary)).toEqual(Array(5).fill('fell from 78 to 16 ops/s after 12 s'))

  await rm(path.join(results.dir, 'summary.json'))
  await rebuildResults(results.dir)
  expect(notesIn(await readSummary(results.dir))).toEqual(notesIn(summary))
})

it('a rising latency gets no note if it is the backlog of a missed rate', () => {
  const perf = STEADY.map((ops, at) => ({
    ...sampleOf(at + 1, ops),
    histogram: histogramOf(Array(ops).fill((at < 15 ? 10 : 900) * MS)) ?? expect.fail(),
    maxNs: 1000 * MS,
  }))
  const isNoted = (more: Partial<StageResult>): boolean =>
    summaryOf(planWith('io_rate: 20'), [loadOf(STEADY, { perf, ...more })]).stages.some(({ causes }) =>
      causes.some(({ code }) => code === 'LATENCY_CHANGED'),
    )

  expect(isNoted({})).toBe(true)
  expect(isNoted(reporting('NEIGHBOUR_BELOW_RATE', { moved: 5, wanted: 9, unit: 'ops/s' }))).toBe(true)
  expect(isNoted(reporting('RATE_LAGGED', { reached: 20, planned: 40, lagMs: 900 }))).toBe(false)
})
