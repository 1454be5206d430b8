/** Checks that all mutations still apply to the core. `npm run lab -- sim-bugs` tries them all. */

import { expect, it } from 'vitest'
import { mutated } from './mutate.ts'
import { mutations } from './mutations.ts'

it.each(mutations)('applies to the core: $name', (mutation) => {
  expect(mutated(mutation).length).toBeGreaterThan(0)
})
