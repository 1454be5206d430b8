/** A few histories, in a process of their own because they replace its clocks. `npm run lab -- verdicts` plays many more. */

import { expect, it } from 'vitest'
import { root, run } from '../sim/mutate.ts'

it('gives 10 histories their true verdict', async () => {
  const { code, text } = await run(['test/verdicts/main.ts', '--runs', '10'], root)
  expect(text).toMatch(/^10 histories from seed 1 in .*: 0 wrong$/m)
  expect(code).toBe(0)
})
