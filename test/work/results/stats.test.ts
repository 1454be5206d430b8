import { deflateSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { IoError } from '../../../src/shared/io-errors.ts'
import { causeOf, diagnosedWith } from '../../../src/work/results/causes.ts'
import { encodeHistogram, HISTOGRAM_LENGTH, histogramIndex } from '../../../src/work/results/histogram.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import { checkResult, decodeResult, encodeResult } from '../../../src/work/results/result-codec.ts'
import type { OpStats } from '../../../src/work/results/result-schema.ts'
import { mergeStats, summarize } from '../../../src/work/results/stats.ts'
import type { StageResult } from '../../../src/work/types.ts'

function stats(op: OpStats['op'], latencies: readonly number[], errors = 0): OpStats {
  const counts = new Float64Array(HISTOGRAM_LENGTH)
  for (const ns of latencies) counts[histogramIndex(ns)] = (counts[histogramIndex(ns)] ?? 0) + 1
  return {
    op,
    bucket: '1B-8KiB',
    bucketIndex: 1,
    count: latencies.length,
    bytes: latencies.length * 4096,
    errors,
    totalNs: latencies.reduce((sum, ns) => sum + ns, 0),
    histogram: encodeHistogram(counts),
  }
}

describe('mergeStats', () => {
  const fast = Array.from({ length: 99 }, () => 1000)
  const slow = [1_000_000]

  it('gives the percentiles of all latencies together, in any order', () => {
    const [merged] = mergeStats([[stats('get', fast)], [stats('get', slow, 2)]])
    const [reversed] = mergeStats([[stats('get', slow, 2)], [stats('get', fast)]])
    expect(merged).toEqual(reversed)
    expect(merged).toEqual(stats('get', [...fast, ...slow], 2))
    const summary = summarize(merged ?? stats('get', []), 2)
    expect(summary).toMatchObject({ count: 100, errors: 2, opsPerSecond: 50, p50Us: 1, p99Us: 1, minUs: 1 })
    expect(summary.meanUs).toBeCloseTo((99 * 1000 + 1_000_000) / 100 / 1000)
    expect(summary.maxUs).toBeGreaterThanOrEqual(1000)
    expect(summary.maxUs).toBeLessThan(1001)
  })

  it('keeps ops apart and sorts them', () => {
    const merged = mergeStats([[stats('delete', slow), stats('get', fast)], [stats('put', slow)]])
    expect(merged.map(({ op }) => op)).toEqual(['get', 'put', 'delete'])
  })

  it('summarizes an empty list as zeros', () => {
    expect(summarize(stats('get', []), 0)).toMatchObject({ count: 0, meanUs: 0, p99Us: 0, opsPerSecond: 0 })
  })
})

describe('results sent between peers', () => {
  const idle = { ops: 0, bytes: 0, meanNs: 0, p50Ns: 0, p90Ns: 0, p99Ns: 0 }
  const result: StageResult = {
    ...plainResult({ startedAt: 1_700_000_000_000.125, endedAt: 1_700_000_001_000.5 }),
    stats: [stats('get', [1000, 2000])],
    perf: [
      {
        second: 1,
        ops: 2,
        bytes: 8192,
        errors: 0,
        p50Ns: 1000,
        p99Ns: 2000,
        get: { ops: 2, bytes: 8192, meanNs: 1500, p50Ns: 1000, p90Ns: 2000, p99Ns: 2000 },
        put: idle,
        meta: idle,
        warm: true,
        cpu: null,
      },
    ],
    ...diagnosedWith([causeOf('LANES_IDLE', { percent: 40 }), causeOf('RETRIED', { count: 3 })]),
    exitCode: 3,
    output: 'grün\n',
  }

  it('are decoded unchanged', () => {
    expect(decodeResult(encodeResult(result))).toEqual(result)
  })

  it('lose the unknown keys of samples in an earlier format', () => {
    const perf = result.perf.map((one) => ({ lanes: [1, 2], ...one }))
    const earlier = deflateSync(JSON.stringify({ ...result, perf })).toString('base64')
    expect(decodeResult(earlier).perf).toEqual(result.perf)
  })

  it('are accepted with any number and length of warnings', () => {
    const warnings = Array.from({ length: 200 }, (_, at) => `The empty folder ${at} ${'x'.repeat(2000)} is still there`)
    const causes = warnings.flatMap((text) => [causeOf('OTHER_PROBLEM', { text }), causeOf('OTHER_LIMIT', { text })])
    const decoded = decodeResult(encodeResult({ ...result, ...diagnosedWith(causes) }))
    expect(decoded.stats).toEqual(result.stats)
    expect(decoded.warnings[0]).toMatch(/^The empty folder 0 x+…$/)
    expect([decoded.warnings.length, decoded.warnings.at(-1)]).toEqual([64, 'and 137 more'])
    expect([decoded.limits.length, decoded.limits.at(-1)]).toEqual([16, 'and 185 more'])
  })

  it('are refused when they are damaged, too large, or something else', () => {
    const pack = (value: unknown): string => deflateSync(JSON.stringify(value)).toString('base64')
    const bomb = deflateSync(Buffer.alloc(80 << 20, 32)).toString('base64')
    const [first] = result.stats
    const wrong = [
      '',
      'no base64 at all',
      encodeResult(result).slice(0, 50),
      bomb,
      'A'.repeat(9 << 20),
      pack(null),
      pack({ ...result, stats: undefined }),
      pack({ ...result, seconds: -1 }),
      pack({ ...result, stats: [{ ...first, histogram: 'AAAA' }] }),
      pack({ ...result, stats: [{ ...first, bucket: 'zero' }] }),
      pack({ ...result, perf: Array.from({ length: 4000 }, () => result.perf[0]) }),
    ]
    for (const text of wrong) expect(() => decodeResult(text)).toThrow(IoError)
    for (const text of wrong.slice(0, -1)) expect(() => checkResult(text)).toThrow(IoError)
  })

  it('pass the quick check unless a byte has changed, also within the samples', () => {
    const later = { ...result, perf: result.perf.map((one) => ({ lanes: [1, 2], ...one })) }
    for (const good of [result, later, { ...result, reason: ',"perf":[' }]) checkResult(encodeResult(good))
    const stored = deflateSync(JSON.stringify(result), { level: 0 })
    checkResult(stored.toString('base64'))
    stored.write('"meanNs":9', stored.indexOf('"meanNs":1'))
    expect(() => checkResult(stored.toString('base64'))).toThrow(IoError)
  })
})
