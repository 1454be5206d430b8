/** A few generated plans for each oddity of healthy storage. `npm run lab -- plans --odd` plays more. */

import { beforeAll, describe, expect, it } from 'vitest'
import { isRoot } from '../../io/helpers.ts'
import { hasProgram } from '../../io/stores/store-servers.ts'
import { generate } from '../generator/generate.ts'
import { hasPuts } from './lost-puts.ts'
import { fitsOddity, isVolume, ODDITIES, playOnOddStorage } from './odd-storage.ts'
import { useProfiles } from './profiles.ts'

beforeAll(useProfiles)

const cases = Array.from({ length: 400 }, (_, at) => generate(at + 1)).filter(
  (given) => hasPuts(given) && given.plan.stages.at(-1)?.type === 'cleanup',
)

describe.each(ODDITIES)('%s', (oddity) => {
  const fitting = cases.filter((given) => fitsOddity(given, oddity))
  const chosen = [...fitting.slice(0, 2), ...fitting.filter(({ loss }) => loss !== undefined).slice(0, 2)]

  const cannotMount = isVolume(oddity) && !(isRoot && hasProgram('mkfs.btrfs'))

  it.skipIf(cannotMount).concurrent.each(chosen)('seed $seed', async (given) => {
    expect(await playOnOddStorage(given, oddity)).toEqual([])
  })
})
