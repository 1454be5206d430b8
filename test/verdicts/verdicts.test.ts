/** A few histories, in a process of their own because they replace its clocks. `npm run lab -- verdicts` plays many more. */

import { expect, it } from 'vitest'
import { mutated, root, run } from '../sim/mutate.ts'
import { mutations } from './mutations.ts'

it('gives 10 histories their true verdict', async () => {
  const { code, text } = await run(['test/verdicts/main.ts', '--runs', '10'], root)
  expect(text).toMatch(/^10 histories from seed 1 in .*: 0 wrong$/m)
  expect(code).toBe(0)
})

it.each(mutations)('applies to the sources: $name', (mutation) => {
  expect(mutated(mutation, 'src').length).toBeGreaterThan(0)
})
