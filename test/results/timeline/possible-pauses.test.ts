import { expect, it } from 'vitest'
import { judgeBounds } from '../../../src/criteria/bounds.ts'
import { type Fault, type OutageHistory, playOutage } from './outage-histories.ts'

const OPEN = Number.POSITIVE_INFINITY

const seconds = (from: number, until: number) => ({ fromMs: 1000 * from, untilMs: 1000 * until })
const all = (from: number, until: number): Fault => ({ share: 1, ...seconds(from, until) })
const some = (share: number, from: number, until: number): Fault => ({ share, ...seconds(from, until) })

function boundsOf(history: Partial<OutageHistory>, op: string | null = null) {
  return playOutage({ rate: 100, faults: [], commandsAt: [10_000], ...history }).boundsOf(op)
}

it('without errors there is no pause', () => {
  expect(boundsOf({})).toEqual({ lower: 0, upper: 0 })
})

it.each([10, 100, 1000])('a clean failover at %i operations a second has one figure', (rate) => {
  const { lower, upper } = boundsOf({ rate, agents: 2, faults: [all(10, 16.9)] })
  expect(upper).toBe(lower)
  expect(Math.abs(lower - 6.9)).toBeLessThanOrEqual(0.2)
})

it('a slow load only knows a clean failover to the time between its operations', () => {
  const { lower, upper } = boundsOf({ rate: 2, faults: [all(10, 16.9)] })
  expect(lower).toBeLessThan(7.1)
  expect(upper).toBeGreaterThanOrEqual(6.9)
  expect(upper).toBeLessThan(8)
})

it('an outage may hide between two operations of a slow load', () => {
  const bounds = boundsOf({ rate: 0.1 })

  expect([bounds.lower, Math.round(bounds.upper)]).toEqual([0, 10])
  expect(bounds.widenedBy).toEqual({ code: 'LIMIT_NOT_MEASURED', values: { why: 'idle' } })
  expect(boundsOf({ rate: 1 })).toEqual({ lower: 0, upper: 0 })
})

it('two clean failovers after one command stay two', () => {
  const { lower, upper } = boundsOf({ faults: [all(10, 14), all(18, 20)] })
  expect([Math.round(lower), upper]).toEqual([4, lower])
})

it('one drive of 50 that is away for 15 s neither meets nor breaks a limit of 5 s', () => {
  const bounds = boundsOf({ faults: [some(0.02, 10, 25)] })
  const judged = [5, 25].map((limit) => judgeBounds(bounds, { side: 'below', limit }))

  expect(bounds.upper).toBeGreaterThan(15)
  expect(judged).toEqual([{ is: 'unchecked', why: { code: 'LIMIT_OUTAGE_UNSURE' } }, { is: 'met' }])
})

it('failures after a pause raise only its upper bound', () => {
  const { lower, upper } = boundsOf({ faults: [all(10, 14), some(0.2, 14, 20)] })
  expect([Math.round(lower), Math.floor(upper)]).toEqual([4, 10])
})

it('a single failure may belong to an outage that began with the command before it', () => {
  const failureAt = (second: number) => ({ faults: [all(second, second + 0.01)] })

  expect(boundsOf(failureAt(10.1)).upper).toBeLessThan(3)
  expect(boundsOf(failureAt(13)).upper).toBeGreaterThan(30)
  expect(boundsOf(failureAt(5)).upper).toBe(0)
})

it('each command has its own outage, unless the failures go on beyond it', () => {
  const commandsAt = [10_000, 30_000]
  expect(boundsOf({ commandsAt, faults: [some(0.2, 10, 14), some(0.2, 30, 34)] }).upper).toBeLessThan(5.5)
  expect(boundsOf({ commandsAt, faults: [some(0.05, 10, 34)] }).upper).toBeGreaterThan(24)
})

it('without a command, the stage is one window', () => {
  expect(boundsOf({ commandsAt: [], faults: [some(0.2, 10, 14), some(0.2, 30, 34)] }).upper).toBeGreaterThan(24)
})

it('each kind of operation has its own bounds', () => {
  const faults = [
    { ...all(10, 13), op: 'get' },
    { ...some(0.2, 10, 20), op: 'put' },
  ]
  const rounded = (op: string | null): number[] => {
    const { lower, upper } = boundsOf({ ops: ['get', 'put'], faults }, op)
    return [Math.round(lower), Math.floor(upper)]
  }
  expect([rounded('get'), rounded('put'), rounded(null)]).toEqual([
    [3, 3],
    [0, 10],
    [3, 10],
  ])
})

it('a bound whose margin reaches the end of the load is open', () => {
  expect(boundsOf({ rate: 10, faults: [some(0.1, 40, 57)] }).upper).toBe(OPEN)
})

it('the time in which the agent stood still only raises the upper bound', () => {
  const { lower, upper, widenedBy } = boundsOf({ faults: [all(10, 40)], stalls: [seconds(12, 20), seconds(20.5, 39)] })
  expect(lower).toBeLessThan(4)
  expect(upper).toBeGreaterThanOrEqual(30)

  const unseen = boundsOf({ faults: [all(12, 18)], stalls: [seconds(11, 19)] })
  expect([unseen.lower, Math.round(unseen.upper)]).toEqual([0, 8])
  expect([widenedBy, unseen.widenedBy]).toEqual(Array(2).fill({ code: 'LIMIT_NOT_MEASURED', values: { why: 'stall' } }))
})

it('short stalls with successes between them hide no long pause', () => {
  const stalls = Array.from({ length: 30 }, (_, at) => seconds(10 + at, 10.7 + at))
  expect(boundsOf({ stalls }).upper).toBeLessThan(1.1)
})
