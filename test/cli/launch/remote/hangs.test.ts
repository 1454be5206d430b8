/** Hosts that answer, while a check or an agent on them stands still. */

import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { HostedPeer } from '../../../../src/cli/launch/remote/hosted-peer.ts'
import { askHost } from '../../../../src/cli/launch/remote/survey.ts'
import { FakeHost, FakeLauncher } from '../fake-launcher.ts'

it('a check that hangs ends with a cure', async () => {
  const host = Object.assign(new FakeHost('h1', '', () => null), { checkMs: 50 })
  await expect(askHost(host, 'exec sleep 600', [])).rejects.toThrow(/^h1: a check got no answer.*PACELINE_HOME/)
})

it('an agent is frozen only while its process does not run', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-frozen-'))
  const agent = spawn('sh', ['-c', 'while sleep 0.01; do :; done'], { cwd: folder })
  onTestFinished(() => {
    agent.kill('SIGKILL')
    rmSync(folder, { recursive: true })
  })
  writeFileSync(`${folder}/pid`, `${agent.pid}\n${hostname()}\n`)
  writeFileSync(`${folder}/log.jsonl`, '{"event":"plan.accepted"}\n')

  const peer = new HostedPeer(
    { host: new FakeHost('h1', '', () => null), name: 'h1', folder },
    new FakeLauncher(folder),
  )
  const becomes = (isFrozen: boolean) =>
    vi.waitFor(async () => expect([await peer.look(), peer.isFrozen()]).toEqual(['working', isFrozen]), 20_000)
  agent.kill('SIGSTOP')
  await becomes(true)
  agent.kill('SIGCONT')
  await becomes(false)
})
