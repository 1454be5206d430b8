import { expect, it } from 'vitest'
import { cleanup, runStage } from '../helpers.ts'
import { startBucket } from './bucket.ts'

it('a cleanup names the data sets beside a missing one, without listing all their objects', async () => {
  const { bucket, base, newEngine } = await startBucket()
  for (const folder of ['a/kept-1KiB', 'photos', 'sets/kept-1MiB']) {
    for (let at = 0; at < 3000; at++) bucket.add(`${folder}/prepared-${`${at}`.padStart(8, '0')}.dat`, 1)
  }

  const { diagnostics } = await runStage(newEngine(), cleanup([], { dataSets: [`${base}set/`] }))

  expect(diagnostics).toEqual([{ code: 'DATA_SET_MISSING', values: { folder: `${base}set/`, others: 'a, sets' } }])
  // Eight markers show that the listing doesn't lag.
  expect(bucket.listed).toBeLessThanOrEqual(3000 + 8)
})
