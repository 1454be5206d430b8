import { expect, it } from 'vitest'
import type { LaneWork } from '../../../src/work/lanes/lane-plan.ts'
import { mostLanes } from '../../../src/work/lanes/lane-plan.ts'
import { mostThreads, threadsFor } from '../../../src/work/lanes/thread-count.ts'
import { cleanup, execute, objectSet, op, prepare } from '../works.ts'

const [KIB, MIB, GIB] = [2 ** 10, 2 ** 20, 2 ** 30]
const CPUS = [1, 2, 8, 64, 256]
const BASE = 's3://bench/'

const size = (bytes: number) => ({ kind: 'fixed', bytes }) as const
const set = (count: number, bytes: number) => objectSet(BASE, { count, size: size(bytes) })
const rate = (opsPerSecond: number) => ({ opsPerSecond, arrivals: 'fixed' }) as const
const puts = (bytes: number, more: Parameters<typeof execute>[1] = {}): LaneWork =>
  execute([op('put', BASE, { size: size(bytes) })], { concurrency: 16, opsMax: null, ...more })
const gets = (bytes: number, more: Parameters<typeof op>[2] = {}): LaneWork =>
  execute([op('get', `${BASE}*`, more)], { concurrency: 16, opsMax: null, prepared: [set(10, bytes)] })

const chosen = (work: LaneWork, cpus: number, agentsOnHost = 1, memoryBytes = 1024 * GIB): number =>
  threadsFor(work, mostLanes(work), { agent: 'a', agentsOnHost }, { cpus, memoryBytes })

it.each<[string, LaneWork, number[]]>([
  ['large puts', puts(MIB), [1, 2, 8, 16, 16]],
  ['large gets', gets(MIB), [1, 2, 8, 16, 16]],
  ['small puts', puts(4 * KIB), [1, 2, 4, 4, 4]],
  ['small ranges of large objects', gets(GIB, { rangeBytes: 4 * KIB }), [1, 2, 4, 4, 4]],
  ['many lanes', puts(4 * KIB, { concurrency: 4096 }), [1, 2, 8, 64, 256]],
  ['one lane', puts(GIB, { concurrency: 1 }), [1, 1, 1, 1, 1]],
  ['a slow rate', puts(MIB, { concurrency: 256, rate: rate(100) }), [1, 1, 1, 1, 1]],
  ['a rate of 10 GB a second', puts(MIB, { concurrency: 256, rate: rate(10_000) }), [1, 2, 8, 23, 23]],
  ['a few operations', puts(MIB, { type: 'hybrid', opsMax: 100 }), [1, 1, 1, 1, 1]],
  ['a small prepare', prepare([set(1000, 4 * KIB)], { concurrency: 64 }), [1, 1, 1, 1, 1]],
  ['a large prepare', prepare([set(100_000, MIB)], { concurrency: 64 }), [1, 2, 8, 64, 64]],
  ['a small cleanup', cleanup([set(1000, MIB)], { concurrency: 64, mode: 'tolerant' }), [1, 1, 1, 1, 1]],
  ['a large cleanup', cleanup([set(10_000_000, MIB)], { concurrency: 64, mode: 'tolerant' }), [1, 2, 8, 16, 16]],
  ['a plan that sets them', puts(4 * KIB, { threads: 12, rate: rate(1) }), [12, 12, 12, 12, 12]],
  ['a plan that sets more than its lanes', puts(4 * KIB, { threads: 100 }), [16, 16, 16, 16, 16]],
])('the threads for %s on 1, 2, 8, 64 and 256 CPUs', (_, work, threads) => {
  expect(CPUS.map((cpus) => chosen(work, cpus))).toEqual(threads)
  expect(mostThreads(work)).toBe(chosen(work, 1024))
})

it('files need one thread that looks after their lanes, whatever the plan says', () => {
  expect(chosen(execute([op('put', 'file:///data/')], { concurrency: 64, threads: 8 }), 64)).toBe(1)
})

it('agents on one host share its CPUs', () => {
  expect(CPUS.map((cpus) => chosen(puts(MIB, { concurrency: 256 }), cpus, 4))).toEqual([1, 1, 2, 16, 64])
})

it('a quota or a memory limit lowers the number, but never to 0', () => {
  expect([0.25, 1.5, 2.2].map((cpus) => chosen(puts(MIB), cpus))).toEqual([1, 2, 2])
  expect([128 * MIB, GIB].map((bytes) => chosen(puts(MIB), 64, 1, bytes))).toEqual([1, 5])
})
