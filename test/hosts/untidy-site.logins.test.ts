/** One site with many untidy traits at once. site-traits.logins.test.ts has them one by one. */

import { expect, it } from 'vitest'
import { buildExecutable } from '../e2e/executable.ts'
import { Site } from './site.ts'
import { expectPassed, KEEPS_CONNECTIONS, logged, logInByHand, runWords } from './site-runs.ts'
import { whyNoSsh } from './ssh-hosts.ts'

const skipped = whyNoSsh()
if (skipped !== null) process.stderr.write(`Untidy sites are not tested: ${skipped}\n`)

const TRAITS = [
  ...['jump', 'sshd=MaxStartups 1@jump', 'ssh-config=RemoteCommand tmux attach', 'ssh-config=RequestTTY force'],
  ...['sshd=DisableForwarding yes', 'firewall=4001', 'docker', 'own-name-is-loopback', 'bashrc=printf Welcome'],
  ...['password@h1', 'home=noexec@h1', 'tmp=noexec@h1', ...KEEPS_CONNECTIONS],
  ...['uid=41002@h2', 'bashrc=umask 077@h2', 'sshd=MaxSessions 1@h2'],
  ...['home=ro@h3', 'tmp=ro@h3', 'shell=fish@h3'],
]

it.skipIf(skipped !== null)('runs a plan wherever "ssh host" works', { timeout: 600_000 }, async () => {
  const executable = buildExecutable()
  await using site = await Site.create(3, TRAITS)
  await logInByHand(site, 'h1')

  const ended = await site.start([executable, ...runWords(site, 'h[1-3]')]).ended

  expectPassed(site, ended)
  expect(ended.text).toContain('total of 3 agents')
  expect(ended.text).toMatch(/on h1, .* \/var\/tmp\/paceline-41000, because .*noexec/)
  expect(ended.text).toContain('different uids (41000, 41002)')
  expect((await site.run('laptop', 'ssh -O check h1')).code).toBe(0)
  expect(await logged(site, 'h1', 'preauth')).toBe(0)
})
