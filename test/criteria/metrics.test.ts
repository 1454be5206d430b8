import { expect, it } from 'vitest'
import { METRICS } from '../../src/criteria/metrics.ts'

it('the longest pause is unknown if the stage may hide a longer one', () => {
  const longest = (ms: number[], unsureSeconds: number[]) => {
    const pauses = ms.map((one) => ({ op: 'get', ms: one, isOpen: false }))
    const causes = unsureSeconds.map((seconds) => ({ code: 'PAUSE_UNSURE', values: { seconds } }))
    return METRICS.pause.bounds({ watchesPauses: true, pauses, causes } as never, null)?.upper
  }
  expect([longest([], []), longest([], [2]), longest([1500], [2]), longest([3000], [2])]).toEqual([
    0,
    Infinity,
    Infinity,
    3,
  ])
})
