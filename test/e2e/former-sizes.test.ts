/** Objects that were prepared when `4k` meant 4,000 bytes are refused before anything is written or measured. */

import { statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { startFauxqs } from 'fauxqs'
import { expect, it, onTestFinished } from 'vitest'
import { Cluster } from './cluster.ts'

const env = { AWS_ACCESS_KEY_ID: 'AKTEST', AWS_SECRET_ACCESS_KEY: 'a-secret', AWS_REGION: 'us-east-1' }

it.each(['a folder', 'a bucket'])('in %s', async (place) => {
  await using cluster = await Cluster.create()
  const storage = await startFauxqs({ port: 0, logger: false })
  onTestFinished(() => storage.stop())
  storage.createBucket('bench')

  const run = async (size: string, ...flags: string[]) => {
    const plan = {
      target: place === 'a folder' ? cluster.target : 's3://bench/',
      duration: '300ms',
      io_rate: 50,
      prepare: { ensure_objects: [{ base_uri: 'd/', count: 2, size }] },
      workload: [{ op: 'get', path: 'd/*' }],
    }
    writeFileSync(path.join(cluster.folder, 'plan.yaml'), JSON.stringify(plan))
    const endpoint = `http://127.0.0.1:${storage.port}`
    const program = cluster.command(['run', 'plan.yaml', '--endpoint', endpoint, ...flags], { env })
    return { code: (await program.ended).code, text: program.stderr + program.stdout }
  }

  expect((await run('4KB', '--prepare-only')).code).toBe(0)
  const refused = await run('4k', '--skip-prepare')
  expect(refused.text).toMatch(/has 4,000 bytes.*such as 4KB.*FORMER_SIZE/)
  expect(refused.text).not.toContain('(execute): started')
  expect(refused.code).not.toBe(0)

  expect((await run('4KiB', '--prepare-only')).code).toBe(0)
  const anew = await run('4k', '--skip-prepare')
  expect(anew.code, anew.text).toBe(0)
  if (place === 'a folder') expect(statSync(path.join(cluster.folder, 'data/d/prepared-00000000.dat')).size).toBe(4096)
})
