/** What is left of a thread's times without the delay of strace. */

import { expect, it } from 'vitest'
import { Stopwatch } from '../../../../src/cli/commands/capture/stopwatch.ts'

/** Takes the traced time before and within each call, and its stall. Returns the program's own times, in the same order. */
function ownTimes(...calls: (readonly [number, number, number?])[]): number[][] {
  const stopwatch = new Stopwatch({ beforeUs: 50, withinUs: 20 }, 0)
  let nowUs = 0
  return calls.map(([beforeUs, tookUs, stalledUs]) => {
    const call = { pid: 1, name: 'read', args: [], result: 0, detail: '', startUs: nowUs + beforeUs, tookUs, stalledUs }
    nowUs += beforeUs + tookUs
    const { before, within } = stopwatch.measure(call)
    return [before.us, within.us]
  })
}

it('counts a time that the delay explains as none', () => {
  expect(ownTimes([80, 35], [1050, 520])).toEqual([
    [0, 0],
    [1000, 500],
  ])
})

it('subtracts a stall once, wherever it has fallen', () => {
  expect(ownTimes([50, 20, 3000], [50, 3020], [1050, 20])).toEqual([
    [0, 0],
    [0, 0],
    [1000, 0],
  ])
})

it('forgets a stall that no time has shown', () => {
  expect(ownTimes([50, 20, 3000], [50, 20, 0], [1050, 20, 0]).at(-1)).toEqual([1000, 0])
})
