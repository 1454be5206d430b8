/** When the judge lets two faults count as one pause. */

import { expect, it } from 'vitest'
import { type Fault, type History, historyOf } from './history.ts'
import { lengthOf } from './lengths.ts'

/** All objects fail from second 2 to 5. After a break, a share of them fails until second 9. */
function mayBeOne(rate: number, breakMs: number, share: number, story: History['story'] = 'before the command') {
  const faults: Fault[] = [
    { effect: 'errors', share: 1, agent: null, fromMs: 2000, untilMs: 5000 },
    { effect: 'errors', share, agent: null, fromMs: 5000 + breakMs, untilMs: 9000 },
  ]
  const hits = faults.map((fault) => ({ ...fault, fault, sender: 'a GET', continues: null }))
  return lengthOf({ ...historyOf(1), story, rate, isFixed: true, kills: [] }, hits).mostMs >= 7000
}

it('only joins two faults if no request is due in the break for the objects of the second', () => {
  expect(mayBeOne(30, 600, 0.05)).toBe(true)
  expect(mayBeOne(30, 700, 0.05)).toBe(false)
  expect(mayBeOne(100, 600, 0.05)).toBe(false)
  expect(mayBeOne(30, 600, 0.2)).toBe(false)
  expect(mayBeOne(30, 20, 1)).toBe(false)
})

it('joins none where the length must be exact', () => {
  expect(mayBeOne(30, 600, 0.05, 'faults in a row')).toBe(false)
})
