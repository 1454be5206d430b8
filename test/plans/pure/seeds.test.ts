/** Generated plans that once went wrong. */

import { expect, it } from 'vitest'
import { generate } from '../generator/generate.ts'
import { judge } from '../oracle/judge.ts'
import { playPure } from './play.ts'

it("seed 4994: each endpoint's turn reads a whole set, of which a prepare has replaced a part through one endpoint", async () => {
  const given = generate(4994)
  expect(judge(given, await playPure(given))).toEqual([])
})
