/** A command and a named peer that has no CPU time. */

import { expect, it } from 'vitest'
import { Cluster } from './cluster.ts'

it('a command waits for a named peer that is only busy, but not for one that is gone', async () => {
  await using cluster = await Cluster.create()
  const node = cluster.start('a', { args: ['--no-rendezvous', '--listen', '/ip4/127.0.0.1/tcp/0'] })
  await cluster.until('a listens', () => cluster.of('node.listening').length > 0)
  const address = String(cluster.of('node.listening').flatMap(({ addrs }) => addrs)[0])
  const status = () =>
    cluster.command(['status', '--run-id', cluster.runId, '--no-mdns', '--peer', address, '--wait', '2'])

  node.kill('SIGSTOP')
  const patient = status()
  await patient.says('may only be busy')
  node.kill('SIGCONT')
  expect((await patient.ended).code).toBe(0)

  await cluster.kill('a')
  const refused = status()
  expect((await refused.ended).code).toBe(4)
  expect(refused.stderr).toMatch(/^[^\n]*within 2 s.*connection refused/)
})
