/** A few generated plans for each fault. `npm run lab -- plans --fault`, `--forget` and `--trouble` play more. */

import { beforeAll, describe, expect, it } from 'vitest'
import { isBucket, yamlOf } from '../case.ts'
import { generate } from '../generator/generate.ts'
import {
  checksAllPuts,
  checksPrepared,
  hasPuts,
  MOMENTS,
  playForgetting,
  playWithFault,
  playWithTrouble,
  playWithZeroedSets,
} from './lost-puts.ts'
import { useProfiles } from './profiles.ts'

beforeAll(useProfiles)

const cases = Array.from({ length: 300 }, (_, at) => generate(at + 1))

describe.concurrent.each([true, false])('on buckets: %s', (isOnBucket) => {
  const plans = cases.filter((given) => checksAllPuts(given) && isBucket(given.site) === isOnBucket)
  const faults = [
    ['lose', 1],
    ['lose', 10],
    ['shorten', 1],
    ['shorten', 10],
    ['zero', 1],
  ] as const

  it.each(faults.map(([fault, every], at) => ({ fault, every, at })))(
    '$fault, for 1 put in $every, is lost data',
    async ({ fault, every, at }) => {
      const given = plans[at]
      expect(given && (await playWithFault(given, fault, every))).toEqual([])
    },
  )

  it.each(MOMENTS)('no run passes if the storage forgets its puts %s', async (moment) => {
    for (const given of cases.filter((one) => hasPuts(one) && isBucket(one.site) === isOnBucket).slice(0, 3))
      expect(await playForgetting(given, moment), `seed ${given.seed}`).toEqual([])
  })

  it('prepared objects of zeros are lost data', async () => {
    const given = cases.find(
      (one) => checksPrepared(one) && isBucket(one.site) === isOnBucket && yamlOf(one.plan).includes('ensure_objects'),
    )
    expect(given && (await playWithZeroedSets(given))).toEqual([])
  })
})

it.concurrent.each([0, 1])('trouble %i is no loss', async (kind) => {
  const given = cases.find((one) => one.seed % 2 === kind && isBucket(one.site) && checksAllPuts(one))
  expect(given && (await playWithTrouble(given))).toEqual([])
})
