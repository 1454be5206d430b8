/** In `paceline load`, throttling is a result on all three clouds. */

import { expect, it } from 'vitest'
import { formatShare } from '../../../src/shared/format.ts'
import { BASES, type Bucket, SERVICES } from '../../io/stores/bucket.ts'
import { MockClouds } from './mock-clouds.ts'

const FLAGS = '--size 4k --once --vm-identity'
const NO_RETRIES = { AWS_MAX_ATTEMPTS: '1' }

/** Refuses all puts of some objects, which are numbered from 0 in the order of their arrival. Returns a count of the refusals. */
function throttlePuts(bucket: Bucket, isThrottled: (number: number) => boolean): { refused: number } {
  const counts = { refused: 0 }
  const keys: string[] = []

  bucket.isBusy = (asked, key) => {
    if (asked !== 'put' || key.includes('.paceline-')) return false
    if (!keys.includes(key)) keys.push(key)

    const isBusy = isThrottled(keys.indexOf(key))
    if (isBusy) counts.refused++
    return isBusy
  }
  return counts
}

it.each(SERVICES)('on %s, the row shows the share of both agents, and the next row runs', async (service) => {
  const clouds = await MockClouds.start()
  const counts = throttlePuts(clouds.buckets[service], (number) => number % 2 === 0)
  const { code, printed } = await clouds.paceline(`load ${BASES[service]} put get --count 32 --agents 2 ${FLAGS}`)

  const answered = counts.refused + 16
  expect(printed).toContain(
    `throttled: ${formatShare(counts.refused / answered)} of the requests (${counts.refused} of ${answered})`,
  )
  expect(printed).toMatch(/^put .*throttled: .*^get +4 KiB.*^DOUBTFUL/ms)
  expect(code).toBe(0)
  expect([...clouds.buckets[service].objects.keys()]).toEqual([])
})

it('is doubtful even if each retry succeeds, and counts the parts of an upload', async () => {
  const clouds = await MockClouds.start()
  let parts = 0
  clouds.buckets.s3.isBusy = (asked) => asked === 'part' && ++parts === 1
  const { printed } = await clouds.paceline(
    'load s3://bucket put --size 10m --count 1 --once --set part_size=5MiB --vm-identity',
  )

  expect(printed).toMatch(/throttled: 20 % of the requests \(1 of 5\).*The storage throttled requests.*^DOUBTFUL/ms)
})

it('goes on if only one of two agents has a success', async () => {
  const clouds = await MockClouds.start()
  throttlePuts(clouds.buckets.s3, (number) => number > 0)
  const { code, printed } = await clouds.paceline(`load s3://bucket put --count 8 --agents 2 ${FLAGS}`, NO_RETRIES)

  expect(printed).toMatch(/\(7 of 8\).*^DOUBTFUL/ms)
  expect(code).toBe(0)
})

it('fails if one row of a list has no success', async () => {
  const clouds = await MockClouds.start()
  throttlePuts(clouds.buckets.s3, (number) => number >= 8 && number < 16)
  const { code, printed } = await clouds.paceline(
    `load s3://bucket put --count 8 --concurrency 1,2,4 ${FLAGS}`,
    NO_RETRIES,
  )

  expect(printed).toMatch(/throttled: 100 %.*^put +4 KiB x 4 .*No operation succeeded.*^FAILED/ms)
  expect(code).not.toBe(0)
  expect([...clouds.buckets.s3.objects.keys()]).toEqual([])
})

it.each([
  { limit: 0.1, shows: /max_error_share allows 10 %.*^FAILED/ms },
  { limit: 0.3, shows: /^DOUBTFUL/m },
])('judges a quarter of throttled puts by a written max_error_share of $limit', async ({ limit, shows }) => {
  const clouds = await MockClouds.start()
  throttlePuts(clouds.buckets.s3, (number) => number % 4 === 0)
  const line = `load s3://bucket put --count 16 --set error_handling.max_error_share=${limit} ${FLAGS}`

  expect((await clouds.paceline(line, NO_RETRIES)).printed).toMatch(shows)
})

it('still fails for other errors', async () => {
  const clouds = await MockClouds.start()
  const { s3 } = clouds.buckets
  let gets = 0
  s3.isBusy = (asked, key) => {
    if (asked !== 'look' || !key.includes('/data/') || key.includes('.paceline-')) return false
    if (++gets % 4 === 1) s3.objects.delete(key)
    return gets % 2 === 0
  }
  // Otherwise the missing objects would be a loss, which outweighs the failure.
  const line = `load s3://bucket put get --count 16 --set check_puts=false ${FLAGS}`
  const { printed } = await clouds.paceline(line, NO_RETRIES)

  expect(printed).toMatch(/25 % of all operations failed for other reasons than throttling.*^FAILED/ms)
})

it.each(SERVICES)('on %s, a prepare and a cleanup slow down, and leave no doubt about the row', async (service) => {
  const clouds = await MockClouds.start()
  const bucket = clouds.buckets[service]
  let writes = 0
  bucket.isBusy = (asked) => ['put', 'batch', 'key'].includes(asked) && ++writes % 3 === 0
  const { code, printed } = await clouds.paceline(`load ${BASES[service]} get --count 16 ${FLAGS}`)

  expect(code, printed).toBe(0)
  expect(printed).not.toMatch(/throttled|s failed/)
  expect([...bucket.objects.keys()]).toEqual([])
})
