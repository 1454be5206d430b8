/** Generated plans that once went wrong. */

import { expect, it } from 'vitest'
import { generate } from '../generator/generate.ts'
import { judge } from '../oracle/judge.ts'
import { playPure } from './play.ts'

it.each([
  [4994, "each endpoint's turn reads a whole set, of which a prepare has replaced a part through one endpoint"],
  [8794, 'all agents share the deletes of what one has put, although each has put other names into folders of lanes'],
  [
    9917,
    'an object is deleted once after a cleanup through one endpoint, and prepares through another and through all',
  ],
])('seed %i: %s', async (seed) => {
  const given = generate(seed)
  expect(judge(given, await playPure(given))).toEqual([])
})
