/** The most lanes of an agent, and the lanes of each `lane_group`. */

import os, { tmpdir } from 'node:os'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { lanesOf } from '../../../src/io/lanes/assignments.ts'
import { checkLanes, keptFiles, laneLimit } from '../../../src/io/lanes/lane-limit.ts'
import { ringsOf } from '../../../src/io/lanes/rings.ts'
import { isOnDevice } from '../../../src/io/stores/mounts.ts'
import { native } from '../../../src/io/system/native.ts'
import { laneGroups } from '../../../src/work/lanes/lane-plan.ts'
import type { WorkloadOp } from '../../../src/work/types.ts'
import { context, execute, op } from '../helpers.ts'

const read = op('read', `direct://${tmpdir()}/*`)
const MANY_FILES = 1_000_000

describe.skipIf(native() === null)('the limit of lanes', () => {
  it('is 8,192 for direct blocks, and 2,048 for any other load on files', () => {
    const limitOf = (...ops: WorkloadOp[]) => laneLimit(execute(ops), undefined, MANY_FILES)

    expect(limitOf(read, { ...read, op: 'write' })).toEqual({
      most: 8192,
      reason: 'an agent keeps at most 8,192 direct blocks in flight',
    })
    for (const other of [op('read', `file://${tmpdir()}/*`), op('get', `direct://${tmpdir()}/*`)]) {
      expect(limitOf(read, other)).toEqual({ most: 2048, reason: expect.stringContaining('at most 2,048 lanes') })
    }
  })

  it('names ulimit -n if that is lower', () => {
    expect(laneLimit(execute([op('stat', `file://${tmpdir()}/*`)]), undefined, 1024)).toEqual({
      most: 320,
      reason: 'ulimit -n lets the agent have only 1,024 files open',
    })
  })

  it('refuses a workload that ulimit -n would cut, but not a search', () => {
    const work = execute([op('stat', `file://${tmpdir()}/*`)], { concurrency: 321 })
    const agents = { agent: 'a', agents: ['a'] }

    expect(() => checkLanes(work, agents, 1024)).toThrow('needs 321 lanes, but ulimit -n')
    expect(() => checkLanes({ ...work, concurrency: 320 }, agents, 1024)).not.toThrow()
    expect(() => checkLanes({ ...work, mayOverload: true }, agents, 1024)).not.toThrow()
    expect(() => checkLanes(execute([read], { jobs: 64, concurrency: 8192 }), agents, 1024)).not.toThrow()
  })

  it("doesn't depend on descriptors while jobs keep all their files open", () => {
    const work = execute([read], { jobs: 64, concurrency: 8192 })
    const jobs = { perGroup: 64, most: 64, all: 64, handles: 128 }

    expect(laneLimit(work, jobs, 1024).most).toBe(8192)
    expect(keptFiles(work, { lanes: 8192, threads: 1, jobs }, 1024).filesOfJobs).toBeGreaterThanOrEqual(jobs.handles)
    // With more files, each lane may have one of its own, and its folder.
    expect(laneLimit(work, { ...jobs, handles: 1000 }, 1024).most).toBe((1024 - 64 - 2 * 64) / 2)
  })
})

describe('lane groups', () => {
  const mixOn = (laneGroup: string): WorkloadOp[] => [
    { ...read, weight: 75, laneGroup },
    { ...read, op: 'write', weight: 25, laneGroup },
  ]
  const ops = [...mixOn('a'), ...mixOn('b'), ...mixOn('c')]

  it("each have the stage's lanes and their own mix, and divide its rate", () => {
    const rate = { opsPerSecond: 300, arrivals: 'fixed' } as const
    const groups = laneGroups(execute(ops, { concurrency: 8, rate }), null)

    expect(groups).toMatchObject(
      [0, 2, 4].map((first) => ({ ops: [first, first + 1], lanes: 8, rate: { opsPerSecond: 100 } })),
    )
  })

  it('divide a limit of operations by their weights, and lose none by rounding', () => {
    const work = execute([...ops, { ...read, weight: 100, laneGroup: 'c' }], { concurrency: 2, opsMax: 101 })
    const allowances = new Set(lanesOf(work, context(), 8192).map(({ allowance }) => allowance))
    expect([...allowances].map((one) => one?.most)).toEqual([25, 25, 51])
  })

  it('each have all jobs, with a ring for each', () => {
    const work = execute(ops, { concurrency: 8, jobs: 2 })
    expect(ringsOf(work, lanesOf(work, context(), 8192, 2)).map(({ lanes }) => lanes)).toEqual([4, 4, 4, 4, 4, 4])
  })

  it.skipIf(!isOnDevice(tmpdir()))('share no ring without jobs either', () => {
    const work = execute(ops, { concurrency: 101 })
    let end = 0
    const ends = ringsOf(work, lanesOf(work, context(), 8192)).map(({ lanes }) => {
      end += lanes
      return end
    })
    expect(ends).toEqual(expect.arrayContaining([101, 202, 303]))
  })
})

it.skipIf(!isOnDevice(tmpdir()))('with a CPU for each lane, four lanes with small blocks still share a thread', () => {
  const cpus = vi.spyOn(os, 'availableParallelism').mockReturnValue(128)
  onTestFinished(() => cpus.mockRestore())
  const depthsWith = (blockBytes: number): number[] => {
    const work = execute([{ ...read, blockBytes }], { concurrency: 32 })
    return ringsOf(work, lanesOf(work, context(), 8192)).map(({ lanes }) => lanes)
  }

  expect(depthsWith(4096)).toEqual(Array(8).fill(4))
  expect(depthsWith(2 ** 20)).toEqual(Array(32).fill(1))
})

it('an agent keeps a descriptor for each of many agents, because it may become their leader', () => {
  const work = execute([op('stat', `file://${tmpdir()}/*`)])
  const [few, many] = [16, 1000].map((agents) => laneLimit(work, undefined, 1348, agents))
  expect([few?.most, many?.most]).toEqual([428, 100])
  expect(many?.reason).toContain('one for each of 1,000 agents')
})
