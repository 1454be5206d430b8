/** What a fixed rate must do: the simulation of one queue, and the cases with which the lanes in TypeScript and C are compared. */

import { expect } from 'vitest'
import { Schedule, type SharedSchedule } from '../../../src/io/system/schedule.ts'

/** Ms after the start. */
export interface Sent {
  readonly dueMs: number
  readonly begunMs: number
}

export const DURATION_MS = 10_000

const STORAGES = [
  { name: 'constant times', lanes: 16, opsPerSecond: 60, takesMs: () => 100.1 },
  {
    name: 'a long tail',
    lanes: 16,
    opsPerSecond: 80,
    takesMs: (number: number) => (number % 40 === 7 ? 1000.3 : 50.1),
  },
  { name: 'few lanes', lanes: 3, opsPerSecond: 40, takesMs: (number: number) => (number % 9 < 3 ? 150.3 : 10.1) },
  { name: 'overload', lanes: 4, opsPerSecond: 100, takesMs: () => 100.1 },
  { name: 'a hang', lanes: 8, opsPerSecond: 100, takesMs: (number: number) => (number < 500 ? 1.1 : 20_000) },
]

export const CASES = STORAGES.flatMap((storage) =>
  (['fixed', 'uniform', 'exponential'] as const).map((arrivals) => ({ ...storage, arrivals })),
)

/** All times of a schedule within the duration, whatever lanes have taken of it. */
export function timesOf(shared: SharedSchedule | undefined): number[] {
  if (shared === undefined) throw new Error('The lanes have no schedule')
  const schedule = new Schedule({ ...shared, memory: new SharedArrayBuffer(shared.memory.byteLength) })
  const times: number[] = []
  while (schedule.nextMs < DURATION_MS) times.push(schedule.take())
  return times
}

/** An operation begins as soon as it is due and fewer than `lanes` earlier ones are running. */
export function oneQueue(
  times: readonly number[],
  { lanes, takesMs }: { readonly lanes: number; takesMs(number: number): number },
): Sent[] {
  let ends: number[] = []
  const all = times.map((dueMs, number) => {
    ends = ends.filter((end) => end > dueMs).sort((a, b) => b - a)
    const begunMs = ends[lanes - 1] ?? dueMs
    ends.push(begunMs + takesMs(number))
    return { dueMs, begunMs }
  })
  return all.filter(({ begunMs }) => begunMs < DURATION_MS)
}

/** `queued`, `queuedMs`: the waits that the lanes have counted. */
export function expectSame(sent: readonly Sent[], truth: readonly Sent[], queued: number, queuedMs: number): void {
  const mostOff = (key: keyof Sent): number =>
    Math.max(...truth.map((one, at) => Math.abs(one[key] - (sent[at]?.[key] ?? 0))))
  expect(sent.length).toBe(truth.length)
  expect(mostOff('dueMs')).toBeLessThan(1e-6)
  expect(mostOff('begunMs')).toBeLessThan(0.01)

  const waits = truth.map(({ dueMs, begunMs }) => begunMs - dueMs).filter((ms) => ms > 0)
  expect(queued).toBe(waits.length)
  expect(queuedMs).toBeCloseTo(
    waits.reduce((sum, ms) => sum + ms, 0),
    0,
  )
}
