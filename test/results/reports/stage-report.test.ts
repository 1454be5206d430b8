/** Reports of a long stage stay small enough to be sent quickly. */

import { randomBytes } from 'node:crypto'
import { expect, it } from 'vitest'
import { barrierLimits, encodedBytes } from '../../../src/barrier/mod.ts'
import { parsePlan, toPlanSpec } from '../../../src/plan/mod.ts'
import { byOp } from '../../../src/results/figures/by-op.ts'
import { stepLoadOf } from '../../../src/results/figures/step-load.ts'
import {
  decodeReport,
  encodeReport,
  type ReportContent,
  reportForDecision,
  reportShare,
  toldReport,
} from '../../../src/results/reports/stage-report.ts'
import { type Ledger, MARKS_MAX, timesMax } from '../../../src/work/kinds/integrity/data.ts'
import { PERF_CHARS_ALL_MAX } from '../../../src/work/limits.ts'
import { BUCKET_LABELS } from '../../../src/work/objects/sizes.ts'
import { diagnosedWith } from '../../../src/work/results/causes.ts'
import {
  decodeHistogram,
  encodeHistogram,
  HISTOGRAM_LENGTH,
  highestAt,
  totalOf,
} from '../../../src/work/results/histogram.ts'
import { samplesMax } from '../../../src/work/results/measuring.ts'
import type { OpStats } from '../../../src/work/results/result-schema.ts'
import type { PerfSample } from '../../../src/work/results/rows.ts'
import { sumOfSamples } from '../../../src/work/results/rows.ts'
import { summarize } from '../../../src/work/results/stats.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { Prng } from '../../sim/prng.ts'
import { History } from '../histories.ts'
import { messagesOf } from '../messages.ts'
import { gets, planOf, summaryOf } from '../runs.ts'
import { madeUpRun } from '../samples.ts'

const latencies = Array.from({ length: 4000 }, (_, index) => 1000 + index * 250)
const works = { a: { seconds: 3600, latenciesNs: latencies } }
const { decisions } = madeUpRun({ agents: ['a'], stages: [{ name: 'read', leader: 'a', term: 1, works }] })

/** Gets and puts, all different. */
function samples(count: number): PerfSample[] {
  const random = new Prng(7)
  const nothing = { ops: 0, bytes: 0, meanNs: 0, p50Ns: 0, p90Ns: 0, p99Ns: 0 }
  const group = () => {
    const ops = random.int(20_000, 30_000)
    const [p50Ns, p90Ns, p99Ns] = [random.int(100, 130) * 128, random.int(100, 130) * 256, random.int(100, 130) * 1024]
    return { ops, bytes: ops * 4096, meanNs: random.int(30_000, 40_000), p50Ns, p90Ns, p99Ns }
  }
  return Array.from({ length: count }, (_, index) => {
    const [get, put] = [group(), group()]
    const cpu = { user: random.int(0, 999) / 1000, system: random.int(0, 999) / 1000, iowait: 0 }
    const { p50Ns, p99Ns } = get
    const [ops, bytes] = [get.ops + put.ops, get.bytes + put.bytes]
    const second = index + 1 + random.int(0, 99) / 10_000
    // The slowest operation takes about a hundred times as long as the fastest.
    const counts = Array.from(
      { length: 14 },
      (_, bin) => 1 + random.int(0, Math.round(20_000 * Math.exp(-((bin - 4) ** 2) / 8))),
    )
    const tail = { maxNs: random.int(128, 255) * 4096 - 1, bins: { first: 5, counts } }
    return { second, ops, bytes, errors: 0, p50Ns, p99Ns, ...tail, get, put, meta: nothing, warm: false, cpu }
  })
}

it.each([11, 64, 300])('the reports of %i agents about an hour take at most five megabytes', (agents) => {
  const decision = decisions[1]
  if (decision?.kind !== 'release') throw new Error('a release')
  const report = decodeReport(decision.reports[0]?.payload ?? '')
  const text = encodeReport({ ...report, result: { ...report.result, perf: samples(samplesMax(agents)) } })
  expect(agents * text.length).toBeLessThan(5_000_000)
})

/** 83 million operations with a median of `medianNs` and long tails. */
function histogramOfHours(random: Prng, medianNs: number): { histogram: string; count: number } {
  const counts = Float64Array.from({ length: HISTOGRAM_LENGTH }, (_, at) => {
    const usual = 22_000 * Math.exp(-(Math.log(highestAt(at) / medianNs) ** 2) / 2)
    return Math.max(0, Math.round(usual + (Math.sqrt(usual) * random.int(-170, 170)) / 100))
  })
  return { histogram: encodeHistogram(counts), count: totalOf(counts) }
}

/** Three kinds of operation, each in four sizes. */
const STATS = (['get', 'put', 'read'] as const).flatMap((op, seed) =>
  [1, 2, 3, 4].map((bucketIndex) => {
    const bucket = BUCKET_LABELS[bucketIndex] ?? ''
    const times = histogramOfHours(new Prng(seed + 1), 30 * 20 ** bucketIndex)
    return { op, bucket, bucketIndex, bytes: 1e12, errors: 0, totalNs: 1e13, ...times }
  }),
)

/** Of one of 1,000 agents. */
function reportOfHours(more: Partial<StageResult> = {}): ReportContent {
  const decision = decisions[1]
  if (decision?.kind !== 'release') throw new Error('a release')
  const report = decodeReport(decision.reports[0]?.payload ?? '')

  const result = { ...report.result, stats: STATS, perf: samples(samplesMax(1000)), ...more }
  return { ...report, result, load: stepLoadOf(result) }
}

function shareOf(agents: number, policy = 'majority'): number {
  const plan = parsePlan(`target: null://x/\nbarrier: { type: ${policy} }\nworkload: [{ op: get, path: "*" }]`)
  return reportShare(toPlanSpec(plan, ''), agents)
}

const noise = (bytes: number): string => randomBytes(bytes).toString('base64')

it.each([
  { policy: 'majority', reports: 1000, percent: 6.3 },
  { policy: 'best_effort', reports: 2000, percent: 25 },
])('hours of 1,000 agents fit into a decision of $policy, and keep their totals', ({ policy, reports, percent }) => {
  const report = reportOfHours()
  const told = toldReport(report, shareOf(1000, policy))
  expect(told.whole).toBe(encodeReport(report))
  expect(reports * encodedBytes(told.payload)).toBeLessThanOrEqual(barrierLimits.reportsCharsMax)

  const { status, diagnostics, stats, perf } = decodeReport(told.payload).result
  expect([status, perf]).toEqual(['ok', report.result.perf])
  expect(diagnostics).toEqual([{ code: 'LATENCIES_ROUNDED', values: { percent } }])

  for (const [at, exact] of report.result.stats.map((one) => summarize(one, 1)).entries()) {
    const { p50Us, p90Us, p95Us, p99Us, p999Us, ...totals } = exact
    const sent = stats[at] as OpStats
    const rounded = summarize(sent, 1)
    expect(rounded).toMatchObject(totals)
    expect(totalOf(decodeHistogram(sent.histogram))).toBe(exact.count)

    for (const key of ['p50Us', 'p90Us', 'p95Us', 'p99Us', 'p999Us'] as const) {
      expect(rounded[key]).toBeGreaterThanOrEqual(exact[key])
      expect(rounded[key]).toBeLessThanOrEqual(exact[key] * (1 + percent / 100))
    }
  }
})

it('eight loads of one of 1,000 agents get longer rows, also in a report whose latencies are rounded', () => {
  const loads = Array.from({ length: 8 }, (_, at) => ({ name: `load ${at}`, latencyMs: 2 ** at, opsPerSecond: 1e5 }))
  const perf = [...new History({ seed: 1, agents: 1, seconds: samplesMax(1000), shape: 'bursty', loads }).samplesOf(0)]
  const report = reportOfHours({ perf })
  const { payload } = reportForDecision(report, { stages: [] }, 1000)

  const { result } = decodeReport(payload)
  const withoutRows = encodeReport({ ...report, result: { ...result, perf: [] } })
  expect(payload.length - withoutRows.length).toBeLessThan(PERF_CHARS_ALL_MAX / 1000)
  expect([result.status, result.diagnostics?.[0]?.code]).toEqual(['ok', 'LATENCIES_ROUNDED'])
  expect(sumOfSamples(result.perf).histogram).toEqual(sumOfSamples(perf).histogram)
})

it('the same report of one of 50 agents is sent as it is', () => {
  const report = reportOfHours()
  expect(toldReport(report, shareOf(50))).toEqual({
    result: report.result,
    payload: encodeReport(report),
    whole: null,
  })
})

it('long texts are left out before any figure changes', () => {
  const report = reportOfHours({ output: `${noise(40_000)}the end`, fioJson: noise(300_000) })
  const { result, printed } = decodeReport(toldReport(report, shareOf(50)).payload)
  expect(result.stats).toEqual(report.result.stats)
  expect(printed?.[0]?.text).toMatch(/the end$/)
  expect(result.diagnostics?.map(({ values }) => values.details)).toEqual(['the beginning of the output', 'fio.json'])
})

it('sizes are joined last, and each operation keeps its totals', () => {
  const { payload, result } = toldReport(reportOfHours(), 10_000)
  expect(encodedBytes(payload)).toBeLessThanOrEqual(10_000)
  const totalsOf = (stats: readonly OpStats[]) =>
    stats.map(({ op, count, bytes, totalNs }) => [op, count, bytes, totalNs])
  expect(totalsOf(result.stats)).toEqual(totalsOf(byOp(STATS)))
  expect(result.diagnostics?.map(({ code }) => code)).toEqual(['DETAILS_LEFT_OUT', 'LATENCIES_ROUNDED'])
})

it.each([
  ['p99_below: 11ms', 'held'],
  ['p99_below: 9.8ms', 'unchecked'],
  ['p99_above: 9.8ms', 'unchecked'],
  ['p99_below: 9ms', 'broken'],
  ['max_below: 9.8ms', 'broken'],
])('for 10 ms that were rounded up, %s is %s', (limit, result) => {
  const rounded = diagnosedWith([{ code: 'LATENCIES_ROUNDED', values: { percent: 6.3 } }])
  const { checks, stages } = summaryOf(planOf(`type: execute, expect: { ${limit} }`), [gets(1000, 10, rounded)])
  expect(checks.find(({ name }) => limit.startsWith(name))?.result).toBe(result)
  expect(stages[0]?.outcome).toBe('complete')
  expect(messagesOf(stages[0]).join()).toContain('up to 6.3 % too high')
})

it('the last ledger of a failover test of hours fits too', () => {
  const random = new Prng(4)
  const lanes = Array.from({ length: 16 }, () => {
    const ages = Array.from({ length: timesMax(1000) / 16 }, () => random.int(0, 1e6)).sort((a, b) => b - a)
    return { slots: 10_000, steps: 1e7, replaced: [], aside: [], retired: [], ages }
  })
  const markAt = (_: unknown, at: number): [number, number] => {
    const age = random.int(1e7, 1.1e7) / 1.2 ** at
    return [Math.round(1e7 - age * 0.77), Math.round(age)]
  }
  const ledger: Ledger = {
    run: '0123456789ab',
    sequence: 1,
    writer: 'node-0',
    base: 'file:///x/',
    size: 4096,
    serial: 1,
    at: 1e12,
    isFinal: true,
    acknowledged: 1e8,
    unknown: 0,
    stale: 0,
    staleMsMax: 0,
    damaged: [],
    examples: [],
    lanes,
    marks: lanes.map(() => Array.from({ length: MARKS_MAX / 16 }, markAt)),
    seen: Array.from({ length: 1000 }, () => `node-${random.int(0, 9999)}`),
  }

  const { payload } = toldReport(reportOfHours({ stats: STATS.slice(3, 5), ledgers: [ledger] }), shareOf(1000))
  expect(encodedBytes(payload)).toBeLessThanOrEqual(shareOf(1000))
  expect(decodeReport(payload).result.ledgers).toEqual([ledger])
})

it('many endpoints keep their totals', () => {
  const random = new Prng(2)
  const totals = Array.from({ length: 16 }, (_, at) => ({ uri: `file:///${at}/`, ops: 1, bytes: 2, errors: 0 }))
  const endpoints = totals.map((one) => ({ ...one, times: { totalNs: 1, ...histogramOfHours(random, 1e6) } }))
  const { payload } = toldReport(reportOfHours({ endpoints }), shareOf(1000))
  expect(encodedBytes(payload)).toBeLessThanOrEqual(shareOf(1000))
  expect(decodeReport(payload).result.endpoints).toEqual(totals)
})

it('a report that no peer would accept is kept, and a failure with both sizes is sent instead', () => {
  const rawDevices = Array.from({ length: 1000 }, () => ({ name: noise(3600), identity: '', signatures: [] }))
  const report = reportOfHours({ stats: [], rawDevices })
  const told = toldReport(report)
  expect(told.whole === encodeReport(report)).toBe(true)
  expect(told.result).toMatchObject({ status: 'failed', code: 'RESULT_TOO_LARGE' })
  expect(told.result.reason).toContain(`${told.whole?.length} characters`)
  expect(told.result.reason).toContain(`at most ${barrierLimits.payloadCharsMax}`)
  expect(decodeReport(told.payload).result).toEqual(told.result)
})
