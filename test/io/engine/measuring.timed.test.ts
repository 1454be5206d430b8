/** Results say how they were measured, and whether they show the limits of this machine rather than of the storage. */

import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { clockReadNs } from '../../../src/io/engine/meters/lane-setup.ts'
import { cpuLimits, engineLimits, engineWarnings } from '../../../src/io/engine/meters/warnings.ts'
import { StallMeter } from '../../../src/io/system/stalls.ts'
import { describeAgentCause } from '../../../src/work/results/causes.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import { decodeResult, encodeResult } from '../../../src/work/results/result-codec.ts'
import type { StageResult } from '../../../src/work/types.ts'
import {
  allowing,
  cleanup,
  countOf,
  execute,
  objectSet,
  op,
  prepare,
  runStage,
  startEngine,
  tempFolder,
} from '../helpers.ts'

const SIZE = { kind: 'fixed', bytes: 64 << 20 } as const

describe('results say', () => {
  it('where latencies start, how long reading the clock takes, and how busy lanes were', async () => {
    const engine = startEngine(allowing(tempFolder()))
    const puts = op('put', 'null://x/')
    const closed = await runStage(engine, execute([puts]))
    expect(closed.measuring).toMatchObject({ latencyFrom: 'start', lanes: 2, lagMs: 0, timedOut: 0, stalledMs: 0 })
    expect(closed.measuring.busyShare).toBeGreaterThan(0)
    expect(closed.measuring.laneOpsMax).toBeLessThanOrEqual(countOf(closed, 'put').count)
    expect(decodeResult(encodeResult(closed)).measuring).toEqual(closed.measuring)
    const paced = await runStage(engine, execute([puts], { rate: { opsPerSecond: 500, arrivals: 'fixed' } }))
    expect(paced.measuring.latencyFrom).toBe('intended_start')
  })

  it('which operations timed out, not counting the wait for others before them', async () => {
    const engine = startEngine(allowing(tempFolder()))
    const slow = execute([op('put', 'null://x/', { size: SIZE })], { opTimeoutMs: 0.01 })
    const late = await runStage(engine, slow)
    expect(late.measuring.timedOut).toBe(countOf(late, 'put').errors)
    expect(late.measuring.timedOut).toBeGreaterThan(0)
    const queued = await runStage(
      engine,
      execute([op('put', 'null://x/', { size: { kind: 'fixed', bytes: 8 << 20 } })], {
        durationMs: 1500,
        concurrency: 1,
        opTimeoutMs: 1000,
        rate: { opsPerSecond: 1_000_000, arrivals: 'fixed' },
      }),
    )
    expect(queued.measuring.lagMs).toBeGreaterThan(1000)
    expect(queued.measuring.timedOut).toBe(0)
  })

  it('what was done when the first lane ended, and when the last one did', async () => {
    const engine = startEngine(allowing(tempFolder()))
    const ops = [op('put', 'null://x/', { concurrency: 1, size: SIZE }), op('stat', 'null://x/', { concurrency: 1 })]
    const work = execute(ops, { type: 'hybrid', durationMs: null, opsMax: 2000 })
    const result = await runStage(engine, work)
    const { firstDone } = result.measuring
    expect(firstDone.ops).toBeGreaterThan(1000)
    expect(firstDone.ops).toBeLessThanOrEqual(2000)
    expect(result.firstLaneDoneSeconds).toBeLessThanOrEqual(result.lastLaneDoneSeconds)
    const set = objectSet('null://x/', { count: 1000 })
    for (const stage of [
      prepare([set], { forceOverwrite: true, concurrency: 1 }),
      cleanup([set], { concurrency: 1 }),
    ]) {
      expect((await runStage(engine, stage)).measuring.firstDone.ops).toBe(1000)
    }
    const { firstDone: done, laneOpsMin } = (await runStage(engine, cleanup([set]))).measuring
    expect(done.ops).toBeGreaterThanOrEqual(laneOpsMin)
    expect(done.ops).toBeLessThanOrEqual(1000)
  })
})

describe('warnings and limits', () => {
  const work = execute([op('put', 'null://x/')], { durationMs: 1000 })
  const puts: StageResult['stats'][number] = {
    op: 'put',
    bucket: 'zero',
    bucketIndex: 0,
    count: 2000,
    bytes: 0,
    errors: 0,
    totalNs: 1,
    histogram: '',
  }
  const plain = plainResult({ startedAt: 0, endedAt: 1000 })
  const measuring = { ...plain.measuring, lanes: 2, busyShare: 1, laneOpsMin: 1000, laneOpsMax: 1000 }
  const fine: StageResult = { ...plain, stats: [puts], measuring }

  it('are empty if lanes were busy with the storage and the host had free cores', () => {
    const result = { ...fine, cpu: { host: 0.5, process: 0.4 } }
    expect([...engineWarnings(result, 0), ...engineLimits(work, result, 1), ...cpuLimits(result)]).toEqual([])
  })

  it('name a slow engine, starved lanes, and a saturated CPU', () => {
    expect(
      engineLimits(work, { ...fine, measuring: { ...measuring, busyShare: 0.5 } }, 1)
        .map(describeAgentCause)
        .join(),
    ).toContain('only 50 %')
    const uneven = { ...measuring, laneOpsMin: 10, laneOpsMax: 1990 }
    expect(
      engineLimits(work, { ...fine, measuring: uneven }, 1)
        .map(describeAgentCause)
        .join(),
    ).toContain('starved')
    expect(
      cpuLimits({ ...fine, cpu: { host: 0.99, process: 0.2 } })
        .map(describeAgentCause)
        .join(),
    ).toContain('Client CPU')
  })

  it("don't call lanes idle that wait for the last slow answer", () => {
    const codesAt = (busyShare: number) =>
      engineLimits(work, { ...fine, seconds: 1.4, measuring: { ...measuring, busyShare } }, 1).map(({ code }) => code)
    expect([codesAt(0.75), codesAt(0.5)]).toEqual([[], ['LANES_IDLE']])
  })

  it('blame the client only for the time in which lanes had work', () => {
    const counted = { ...work, durationMs: null, opsMax: 2000 }
    const result = { ...fine, measuring: { ...measuring, busyShare: 0.6 } }
    expect(engineLimits(counted, result, 0.62)).toEqual([
      { code: 'LANES_ENDED_EARLY', values: { reached: 1.2, lanes: 2 } },
    ])
    expect(engineLimits(counted, result, 0.8)).toEqual([{ code: 'LANES_IDLE', values: { percent: 75 } }])
  })

  it("don't blame the client for the start of lanes that worked only briefly beside one slow operation", () => {
    const counted = { ...work, durationMs: null, opsMax: 24 }
    const limitsAt = (busySeconds: number) =>
      engineLimits(counted, { ...fine, measuring: { ...measuring, lanes: 8, busyShare: busySeconds } }, 0.31)
    expect(limitsAt(0.24)).toEqual([{ code: 'LANES_ENDED_EARLY', values: { reached: 1.9, lanes: 8 } }])
    expect(limitsAt(0.2)).toEqual([{ code: 'LANES_IDLE', values: { percent: 65 } }])
  })

  it('let the lanes of a ring wait for each other, unless their thread never sleeps', () => {
    const codesAt = (busyShare: number) =>
      engineLimits(work, { ...fine, measuring: { ...measuring, threads: 'shared', busyShare } }, 1).map(
        ({ code }) => code,
      )
    expect([codesAt(0.66), codesAt(0.53), codesAt(0.4)]).toEqual([[], ['LANES_IDLE'], ['LANES_IDLE']])
  })

  it('name an agent that was stalled', () => {
    const result = { ...fine, measuring: { ...measuring, stalledMs: 3200 } }
    expect(engineWarnings(result, 0).map(describeAgentCause).join()).toContain('stalled for 3.2 s')
  })
})

it('a stall is a gap too long for a busy host', () => {
  const meter = new StallMeter(1000)
  for (const at of [1200, 1400, 2600, 2800]) meter.tick(at)
  expect(meter.totalMs).toBe(0)
  meter.tick(6800)
  expect(meter.totalMs).toBe(4000)
})

it('reading the clock takes some nanoseconds', () => {
  expect(clockReadNs()).toBeGreaterThan(1)
  expect(clockReadNs()).toBeLessThan(100_000)
  expect(clockReadNs()).toBe(clockReadNs())
})

it('a process that was suspended reports it', async () => {
  const script = path.join(import.meta.dirname ?? 'test/io/engine', 'stalled.ts')
  const running = promisify(execFile)(process.execPath, [script, tempFolder()])
  const { child } = running
  child.stdout?.once('data', () => {
    // Deno's own `kill` sends nothing more after the first signal.
    process.kill(child.pid ?? 0, 'SIGSTOP')
    setTimeout(() => process.kill(child.pid ?? 0, 'SIGCONT'), 2500)
  })
  const { stdout } = await running
  const result: StageResult = JSON.parse(stdout.slice(stdout.indexOf('{')))
  expect(result.measuring.stalledMs).toBeGreaterThan(2000)
  expect(result.warnings.join()).toContain('stalled')
})
