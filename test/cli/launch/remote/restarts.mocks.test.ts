/** Peers that are started again, with a fake launcher and a fake mesh. The scripts on the hosts are real. */

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { checkHosts } from '../../../../src/cli/launch/remote/check-hosts.ts'
import { installProgram } from '../../../../src/cli/launch/remote/copy-program.ts'
import { HostedPeer } from '../../../../src/cli/launch/remote/hosted-peer.ts'
import { leaveHosts } from '../../../../src/cli/launch/remote/leave-hosts.ts'
import { programFor } from '../../../../src/cli/launch/remote/program.ts'
import { Restarts } from '../../../../src/cli/launch/remote/restarts.ts'
import { needsOf, startPeer } from '../../../../src/cli/launch/remote/start-peer.ts'
import { newAftermath, quitBy } from '../../../../src/cli/session/outcome.ts'
import type { PeerInfo } from '../../../../src/mesh/mod.ts'
import { parsePlan } from '../../../../src/plan/mod.ts'
import { NO_FAULTS } from '../../../../src/shared/deeds.ts'
import { FakeHost, FakeLauncher, TARGETS } from '../fake-launcher.ts'

vi.mock('../../../../src/cli/launch/remote/program.ts', async (real) => ({
  ...(await real<object>()),
  programFor: vi.fn(),
}))

const PEER = `#!/bin/sh
echo "$$ $a $(head -n 1 /dev/fd/3) $*"
while read -r _; do :; done
`
const WAIT = { timeout: 30_000, interval: 20 }

/** Two peers, and the other agents have lost the second. `mounts`: those that its host had at the start, if they differ. */
async function startTwo(mounts?: readonly string[]) {
  const top = mkdtempSync(path.join(tmpdir(), 'paceline-restarts-'))
  writeFileSync(`${top}/program`, PEER)
  vi.mocked(programFor).mockResolvedValue({ file: `${top}/program`, version: 'fake' })
  vi.stubEnv('XDG_CACHE_HOME', `${top}/laptop`)
  const said: string[] = []
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => said.push(String(text)) > 0)
  const plan = parsePlan(`
target: file://${top}/storage/
barrier: { type: majority, rejoin: 1m }
stages: [{ type: execute, duration: 1s, workload: [{ op: put, path: a/, size: 1 }] }]`)
  const command = {
    port: 1,
    ...NO_FAULTS,
    kill: ['leader@1'],
    allow: [],
    endpoint: null,
    insecure: false,
    proxy: false,
    vmIdentity: true,
  }
  const input = { secret: 'key\nb\nc\n', started: '{}', environment: { a: 'variable' } }
  const settings = { runId: 'run', command, plan, ownFolders: [], ...input }
  const launcher = Object.assign(new FakeLauncher(top), { replace: vi.fn(async () => {}) })
  const planned = TARGETS.map((target) => ({ target, name: target }))
  const hosts = await checkHosts(planned, launcher, needsOf(plan, command, TARGETS))
  for (const { host, facts, program } of hosts) await installProgram(host, facts, program)
  const agents = hosts.map((ready, at) => {
    const folder = `${ready.facts.home}/runs/run@now@${ready.name}`
    const atStart = { addresses: [`10.0.0.${at + 1}`], isBetweenBoots: false, mounts: mounts ?? ready.mounts }
    return { ...ready, folder, atStart, peer: startPeer(ready, settings, { folder, others: [] }) }
  })
  const peers = agents.map(({ peer }) => peer)
  const mesh = {
    peerId: '',
    peers: () => TARGETS.map((name) => ({ name, peerId: name, role: 'agent', connected: true }) as PeerInfo),
  }
  const logFile = `${agents[1]?.folder}/log.jsonl`
  /** What the second host's peer has printed, once it is another than `before`. The file is missing while a peer starts. */
  const nextLog = (before = '') =>
    vi.waitUntil(async () => {
      const log = await readFile(logFile, 'utf8').catch(() => '')
      return log !== before && log
    }, WAIT)
  // As in a real run, the first peer runs before its host is watched.
  const first = await nextLog()
  const restarts = new Restarts(agents, { launcher, settings, mesh, isInTouch: () => true }, (peer) =>
    peers.splice(1, 1, peer),
  )
  restarts.see({ agents: [{ peer: 'agent-2', name: 'agent-2', state: 'dead', progress: null }] })
  onTestFinished(async () => {
    await restarts.close()
    await Promise.all(peers.map((peer) => peer.stop()))
    vi.restoreAllMocks()
    // A last look at the host may still create its folder.
    rmSync(top, { recursive: true, maxRetries: 5 })
  })
  /** Resolves when the launcher has looked at the second host for two more times. */
  const twoLooks = async () => {
    const connect = vi.spyOn(launcher, 'connect').mockClear()
    await vi.waitUntil(() => connect.mock.calls.length > 2, WAIT)
  }
  const leave = async () => {
    restarts.stop()
    const dir = `${top}/out`
    mkdirSync(dir)
    const run = { runId: 'run', launcher, out: dir, ownFolders: [], silent: [], gone: restarts.emptied() }
    const hosted = peers.map((peer) => new HostedPeer(peer.at, launcher, peer))
    await leaveHosts(hosted, run, {
      started: 'yes',
      end: { ...quitBy('SIGINT'), results: { dir, isWhole: true } },
      aftermath: newAftermath(),
    })
    return `${dir}/agents/agent-2`
  }
  return { top, said, launcher, first, nextLog, twoLooks, leave }
}

const kill = (log: string) => process.kill(Number.parseInt(log, 10), 'SIGKILL')

it('leaves a peer alone that is only cut off, replaces one that has ended only once, and fetches the logs of all', async () => {
  const { said, launcher, first, nextLog, twoLooks, leave } = await startTwo()
  await twoLooks()
  expect(await nextLog()).toBe(first)
  // The script of the new peer begins later than the next look at its host would.
  const { start } = FakeHost.prototype
  const slow = vi.spyOn(FakeHost.prototype, 'start').mockImplementation(function (this: FakeHost, script, args) {
    return start.call(this, script.includes('--secret-file') ? `sleep 1\n${script}` : script, args)
  })
  kill(first)
  const second = await nextLog(first)
  slow.mockRestore()
  expect(said).toEqual(['agent-2 answers, so its peer starts again\n'])
  expect(second).toMatch(/^\d+ variable key node .*--name agent-2 .*--join \/ip4\/10.0.0.1\/tcp\/1 /)
  // A later flag may name the new process.
  expect(second).toContain('--kill leader@1')
  kill(second)
  const third = await nextLog(second)
  const folder = await leave()
  const files = readdirSync(folder).map((file) => [
    file,
    Number.parseInt(readFileSync(`${folder}/${file}`, 'utf8'), 10),
  ])
  const [one, two, three] = [first, second, third].map((log) => Number.parseInt(log, 10))
  expect(Object.fromEntries(files)).toEqual({ 'events.1.jsonl': one, 'events.2.jsonl': two, 'events.jsonl': three })
  expect(launcher.kept).toEqual([])
})

it('starts no peer while the storage is not mounted', async () => {
  const { said, first, nextLog, twoLooks } = await startTwo(['/mnt/not-yet'])
  kill(first)
  await twoLooks()
  await vi.waitFor(() => expect(said).toContain('waiting for agent-2: nothing is mounted at /mnt/not-yet\n'), WAIT)
  expect(await nextLog()).toBe(first)
})

it('replaces a host that is gone, copies the program again, and keeps no replacement that never had a peer', async () => {
  const { top, said, launcher, first, nextLog, leave } = await startTwo()
  const vanish = (log: string) => {
    Object.assign(launcher, { gone: ['agent-2'], why: 'The pod agent-2 was deleted' })
    kill(log)
    rmSync(`${top}/agent-2`, { recursive: true })
  }
  launcher.replace.mockImplementation(async () => void Object.assign(launcher, { gone: [] }))
  vanish(first)
  const second = await nextLog(first)
  expect(said).toContain('The pod agent-2 was deleted; replacing it\n')

  vi.spyOn(launcher, 'connect').mockRejectedValue(new Error('the pod is not running: no node has room'))
  vanish(second)
  await vi.waitFor(
    () => expect(said).toContain('waiting for agent-2: the pod is not running: no node has room\n'),
    WAIT,
  )
  await leave()
  expect([launcher.kept, launcher.replace.mock.calls.length]).toEqual([[], 2])
  expect(said.join('')).not.toContain('--attach')
})

it('passes --vm-identity to the agent on a host', async () => {
  const { first } = await startTwo()
  expect(first).toContain('--vm-identity')
})
