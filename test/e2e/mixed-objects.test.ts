/** `paceline check` finds a server that describes one version of an object with a value of another. */

import { expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT } from '../bucket/bucket.ts'
import { type Mixing, MixingS3 } from '../bucket/mixing-s3.ts'
import { Cluster } from './cluster.ts'

async function check(mixing: Mixing | null): Promise<{ code: number | null; output: string; left: string[] }> {
  await using cluster = await Cluster.create()
  await using bucket = Object.assign(new MixingS3(), { mixing, mixesMs: 1000 })
  const flags = ['--promises', 'atomic_replace,list_after_write', '--duration', '6s', '--agents', '2']
  const program = cluster.command(['check', 's3://bucket', '--endpoint', await bucket.listen(), ...flags], {
    env: BUCKET_ENVIRONMENT,
  })

  const { code } = await program.ended
  return { code, output: program.stdout.replace(/\s+/g, ' '), left: bucket.names() }
}

it('an honest bucket holds, also with large objects and uploads in parts', async () => {
  const { code, output, left } = await check(null)

  expect([code, left], output).toEqual([0, []])
  expect(output.match(/[1-9]\d* had small uploads in parts, and [1-9]\d* went above 8 MiB/g)).toHaveLength(2)
})

it.each<Mixing>([
  { value: 'length', in: 'get' },
  { value: 'ETag', in: 'get', only: 'in parts' },
  { value: 'metadata', in: 'get', only: 'above 8 MiB' },
  { value: 'length', in: 'list', only: 'above 8 MiB' },
  { value: 'ETag', in: 'list', only: 'in parts' },
])('a bucket that mixes %j breaks a promise', async (mixing) => {
  const { code, output, left } = await check(mixing)

  expect([code, left], output).toEqual([7, []])
  if (mixing.in === 'get') expect(output).toContain(`contents with the ${mixing.value} of the other version`)
  else expect(output).toMatch(`got a listing with the ${mixing.value} of the old version`)
})
