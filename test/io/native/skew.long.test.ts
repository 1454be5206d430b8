/** The skewed draws of the C module, under sanitizers: see draws.c. */

import { execFileSync } from 'node:child_process'
import path from 'node:path'
import { expect, it } from 'vitest'
import { scatter, skewOf } from '../../../src/work/objects/skew.ts'
import { misfits, SKEW_CASES } from '../../work/skew-fit.ts'
import { tempFolder } from '../helpers.ts'
import { hasCompiler } from './c-compiler.ts'

const here = import.meta.dirname ?? 'test/io/native'
const native = path.resolve(here, '../../../src/io/native')
const DRAWS = 200_000

it.skipIf(!hasCompiler)(
  'C draws ranks as often as the skew says, and scatters them as TypeScript does',
  { timeout: 180_000 },
  () => {
    const program = path.join(tempFolder(), 'draws')
    const flags = ['-std=gnu11', '-O1', '-Wall', '-Wextra', '-Werror', '-I', native]
    const checks = ['-fsanitize=address,undefined,float-cast-overflow', '-fno-sanitize-recover=all']
    execFileSync('gcc', [...flags, ...checks, '-o', program, `${here}/draws.c`, `${native}/skew.c`])

    for (const { spec, count } of SKEW_CASES) {
      const skew = skewOf(spec, count)
      const { stride, hotRanks, hotShare, exponent, lowArea, highArea, sureDistance } = skew
      const input = [DRAWS, count, stride, hotRanks, hotShare, exponent, lowArea, highArea, sureDistance].join(' ')
      const pairs = new Float64Array(new Uint8Array(execFileSync(program, { input, maxBuffer: 32 * DRAWS })).buffer)

      const ranks = pairs.filter((_, at) => at % 2 === 0)
      expect(ranks.length).toBe(DRAWS)
      expect(misfits(ranks, spec, count)).toEqual([])
      expect(ranks.subarray(0, 1000).findIndex((rank, at) => scatter(skew, rank) !== pairs[2 * at + 1])).toBe(-1)
    }
  },
)
