/** Objects that an agent may not have created, in collections too large for a list of numbers: none of them is chosen. */

import { expect, it } from 'vitest'
import { withoutGaps } from '../../src/io/stages/sources.ts'

const COUNT = 9_000_000

it('if nothing else is left, the whole collection is left out', () => {
  const all = { agent: 'a', share: { first: 0, step: 1, count: COUNT } }
  expect(withoutGaps({ collection: 0, numbers: null }, COUNT, [all])).toEqual([])
})
