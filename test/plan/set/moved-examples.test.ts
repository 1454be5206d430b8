import { readFile } from 'node:fs/promises'
import { expect, it } from 'vitest'
import { planOfText } from '../../../src/plan/mod.ts'

it.each(['checkpoints', 'training', 'kv-cache'])(
  '--set target alone moves the example %s, as the guide says',
  async (name) => {
    const text = await readFile(new URL(`../../../examples/${name}.yaml`, import.meta.url), 'utf8')
    const plan = await planOfText(text, `${name}.yaml`, [], null, ['target=direct:///mnt/bench/'])

    expect(plan.targetsFor('a')).toEqual(['direct:///mnt/bench/'])
  },
)
