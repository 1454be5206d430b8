/** `paceline run --hosts` runs a plan on hosts that only have an SSH server, and leaves nothing behind. */

import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { buildExecutable } from '../e2e/executable.ts'
import { COMPLETED } from '../e2e/outputs.ts'
import type { Host } from './netns.ts'
import { type Running, SshHosts, whyNoSsh } from './ssh-hosts.ts'
import { root } from './stage-set.ts'

const skipped = whyNoSsh()
if (skipped !== null) process.stderr.write(`Runs over SSH are not tested: ${skipped}\n`)
const BUILDS_MS = 600_000
const RUNS_MS = 240_000

const plan = (duration: string, policy = 'all_or_nothing') => `
target: null://x/
concurrency: 1
io_rate: { iops: 100 }
op_log: true
distributed:
  barrier_sync: { type: ${policy} }
  stages:
    - { name: validation, order: 1, type: validation }
    - { name: first, order: 2, type: execute, duration: ${duration}, workload: [{ op: put, path: a, size: 4KiB }] }
    - { name: second, order: 3, type: execute, duration: 1s, workload: [{ op: put, path: a, size: 4KiB }] }
`

describe.skipIf(skipped !== null)('run --hosts', { timeout: RUNS_MS }, () => {
  let set: SshHosts
  let executable: string
  const all = ['h1', 'h2', 'h3', 'h4', 'h5']
  const few = ['h1', 'h2', 'h3']
  beforeAll(async () => {
    executable = buildExecutable()
    set = await SshHosts.create(6, { h5: { homeOf: 'h4' }, h6: { homeMiB: 50 } })
  }, BUILDS_MS)
  afterAll(async () => await set?.[Symbol.asyncDispose]())
  afterEach(() => {
    set.net.heal()
    for (const host of set.net.hosts) {
      expect({ host: host.name, processes: set.processesOn(host), keys: set.keysOn(host) }).toEqual({
        host: host.name,
        processes: [],
        keys: [],
      })
    }
  })

  const startOn = (hosts: readonly string[], text: string, ...flags: readonly string[]): Running => {
    writeFileSync(path.join(set.folder, 'plan.yaml'), text)
    return set.start([executable], ['run', 'plan.yaml', '--hosts', hosts.join(','), '--allow', 'null://', ...flags])
  }
  const start = (text: string, ...flags: readonly string[]) => startOn(few, text, ...flags)
  const hasStarted = async (run: Running) =>
    await vi.waitFor(() => expect(run.text()).toContain('(first): started'), { timeout: 60_000 })
  /** The folder that a command has named. */
  const resultsOf = (text: string) => /^results: (.+)$/m.exec(text)?.[1] ?? 'none'
  const summaryOf = (text: string) => JSON.parse(readFileSync(path.join(resultsOf(text), 'summary.json'), 'utf8'))
  /** The logs that only the agents themselves have, by agent. */
  const expectLogs = (text: string, agents: readonly string[]) => {
    for (const name of agents) {
      const folder = path.join(resultsOf(text), 'agents', name)
      expect(readFileSync(path.join(folder, 'events.jsonl'), 'utf8')).toContain(`"peer":"${name}"`)
      expect(existsSync(path.join(folder, 'op_log.tsv.zst')), `${name}\n${text}`).toBe(true)
    }
  }
  /** The command that a message names, without the name of the program. */
  const attachIn = (text: string) => /paceline (run --attach [^"\n]+)/.exec(text)?.[1]?.split(' ') ?? []
  const runsLeft = () => set.net.hosts.flatMap((host) => set.runsOn(host))
  /** Packets of the user's machine are lost on the way. */
  const cutLaptopFrom = (hosts: readonly Host[]) => {
    for (const host of hosts) set.net.cut(set.net.hub, host)
  }
  /** A host that loses its power. */
  const kill = (at: number) => {
    for (const pid of set.processesOn(set.net.host(at))) process.kill(pid, 'SIGKILL')
  }

  it('runs the quickstart on five hosts, and copies the program only the first time', async () => {
    const cache = path.join(set.homeOf(set.net.host(0)), '.cache', 'paceline')
    const old = [1, 2, 3, 4].map((at) => `0.0.${at}-00000000000${at}`)
    for (const [at, version] of old.entries()) {
      mkdirSync(path.join(cache, version), { recursive: true })
      writeFileSync(path.join(cache, version, 'paceline'), '')
      utimesSync(path.join(cache, version), 1000 + at, 1000 + at)
    }
    const checkout = [process.execPath, path.join(root, 'src/cli/main.ts')]
    for (const program of [[executable], checkout]) {
      const { code, text } = await set.start(program, ['run', '--hosts', all.join(','), '--label', "it's new"]).ended
      expect(code, text).toBe(0)
      const copies = text.match(/^Copying the program to h1, h2, h3, h[45], and so to 1 more host|^Copying/gm) ?? []
      expect(copies, text).toEqual(program === checkout ? [] : [expect.stringContaining('1 more host')])
      expect(summaryOf(text)).toMatchObject({ status: 'completed', agents: all, label: "it's new" })
      for (const name of all) {
        expect(readFileSync(path.join(resultsOf(text), 'agents', name, 'events.jsonl'), 'utf8')).toContain(
          'run.finished',
        )
      }
      expect(runsLeft()).toEqual([])
    }
    // The two that were used last, beside the new one.
    expect(old.filter((version) => existsSync(path.join(cache, version)))).toEqual(old.slice(2))
  })

  it('--kill ends the leader on its host, and says who took over', async () => {
    const { code, text } = await start(plan('1s', 'majority'), '--kill', 'leader@first').ended
    expect(code, text).toBe(0)
    expect(text).toMatch(/^Killed the leader h\d at the barrier of stage 2 \(first\)\. h\d took over after /m)
    expect(runsLeft()).toEqual([])
  })

  it('profile removes its folder from the hosts, also after Ctrl-C', async () => {
    const folders = ['h1', 'h2'].map((host) => path.join(set.folder, 'temp', host, 'bench'))
    for (const folder of folders) mkdirSync(folder)
    const left = () => folders.flatMap((folder) => readdirSync(folder))
    const profile = (time: string) =>
      set.start([executable], ['profile', '/tmp/bench', '--hosts', 'h1,h2', '--size', '8MiB', '--time', time])
    const { code, text } = await profile('2s').ended
    expect([code, left()], text).toEqual([0, []])
    const run = profile('8m')
    await vi.waitFor(() => expect(run.text()).toContain('(sequential-read): started'), { timeout: 60_000 })
    run.child.kill('SIGINT')
    expect([(await run.ended).code, left(), runsLeft()], run.text()).toEqual([130, [], []])
  })

  it('the hosts remove the folder of a detached load that is aborted, and --attach removes the rest', async () => {
    const folders = ['h1', 'h2'].map((host) => path.join(set.folder, 'temp', host, 'detached'))
    for (const folder of folders) mkdirSync(folder)
    const left = () => folders.flatMap((folder) => readdirSync(folder, { recursive: true, encoding: 'utf8' }))
    const paceline = (line: string) => set.start([executable], line.split(' ')).ended

    const load = 'load /tmp/detached get --size 4k --count 4 --io-rate 20 --duration 1h --not-shared'
    const started = await paceline(`${load} --hosts h1,h2 --detach`)
    expect(started.code, started.text).toBe(0)
    const runId = /--attach (load-\w+)/.exec(started.text)?.[1]
    await vi.waitFor(() => expect(left().join()).toContain('.dat'), { timeout: 60_000 })

    expect((await paceline(`abort --run-id ${runId}`)).code).toBe(0)
    await vi.waitFor(() => expect(left()).toEqual([]), { timeout: 60_000 })
    const { text } = await paceline(`run --attach ${runId}`)
    expect([summaryOf(text).status, runsLeft()], text).toEqual(['aborted', []])
  })

  it('check passes a folder that two hosts share, and fails one that they only name alike', async () => {
    const shared = path.join(set.homeOf(set.net.host(3)), 'shared')
    const apart = ['h1', 'h2'].map((host) => path.join(set.folder, 'temp', host, 'apart'))
    for (const folder of [shared, ...apart]) mkdirSync(folder)
    const check = (folder: string, hosts: string) =>
      set.start([executable], ['check', folder, '--hosts', hosts, '--duration', '8s']).ended
    const good = await check('/root/shared', 'h4,h5')
    expect(good.code, good.text).toBe(0)
    expect(summaryOf(good.text).checks).toContainEqual(expect.objectContaining({ name: 'flock', result: 'held' }))
    const bad = await check('/tmp/apart', 'h1,h2')
    expect(summaryOf(bad.text).verdict, bad.text).toBe('failed')
    expect(bad.text).not.toContain('✗ read_after_write')
    expect([[shared, ...apart].flatMap((folder) => readdirSync(folder)), runsLeft()]).toEqual([[], []])
  })

  it('lists every problem of every host, and starts nothing', async () => {
    set.net.isolate(set.net.host(4))
    const greeting = path.join(set.homeOf(set.net.host(1)), '.bashrc')
    appendFileSync(greeting, 'PATH=\n')
    const hosts = ['h1', 'h2', 'h5', 'h6', 'nowhere']
    const { code, text } = await startOn(hosts, plan('1s'), '--allow', 'file:///no/such/mount').ended
    writeFileSync(greeting, '')
    expect(code, text).toBe(1)
    expect(text).toContain('Cannot start: 5 of 5 hosts have problems')
    expect(text).toMatch(/h1, h6 +\/no\/such\/mount does not exist/)
    expect(text).toMatch(/h2 +cannot run a shell script/)
    expect(text).toMatch(/h5 +.*timed out/)
    expect(text).toMatch(/h6 +.*\/root\/.cache\/paceline has only \d+ of 300 MiB free/)
    expect(text).toMatch(/nowhere +.*resolve/)
    expect(runsLeft()).toEqual([])
  })

  it('continues under majority when a host dies', async () => {
    const run = start(plan('5s', 'majority'))
    await hasStarted(run)
    kill(0)
    const { code, text } = await run.ended
    expect(code, text).toBe(0)
    expect(summaryOf(text).stages.at(-1).counted).toEqual(['h2', 'h3'])
    expect(few.flatMap((_, at) => set.runsOn(set.net.host(at)))).toEqual([])

    const [first, ...others] = set.net.hosts.slice(0, 3)
    if (first === undefined) throw new Error('no host')
    set.net.split([first], others)
    const apart = await start(plan('1s')).ended
    expect(apart.text).toMatch(/h2, h3 cannot reach it at .*drops the packets; open TCP port 4001/)
    for (const host of [first, ...others]) set.net.heal(host)
  })

  /** In the first load, h1 and the user's machine lose h2 and h3. */
  const startInMinority = async (policy: string) => {
    // The command must have stopped looking for a leader among the others when h1 gives up, or it misses that end.
    const run = start(plan('25s', `${policy}, agent_barrier_timeout: 8s`))
    await vi.waitFor(() => expect(run.text()).toMatch(/\(first\): .* ops\/s/), { timeout: 60_000 })
    const others = [set.net.host(1), set.net.host(2)]
    set.net.split([set.net.host(0)], others)
    cutLaptopFrom(others)
    return run
  }
  const says = (run: Running, text: string) => vi.waitFor(() => expect(run.text()).toContain(text), 90_000)

  it('waits for the majority if it only reaches a minority', async () => {
    const run = await startInMinority('majority')
    await says(run, 'h2, h3 may go on with the plan; waiting')
    set.net.heal()
    const { code, text } = await run.ended
    expect(code, text).toBe(0)
    expect(summaryOf(text).stages.at(-1).counted).toEqual(['h2', 'h3'])
  })

  it('believes a minority without which the others must abort', async () => {
    const run = await startInMinority('all_or_nothing')
    await says(run, 'results: ')
    set.net.heal()
    const { code, text } = await run.ended
    expect([code, summaryOf(text).status], text).toEqual([3, 'quorum_lost'])

    // The others may still be running, so this follows the advice on the screen.
    const abort = /"paceline (abort [^"]+)"/.exec(text)?.[1]?.split(' ') ?? []
    expect([abort[0], attachIn(text)[0]], text).toEqual(['abort', 'run'])
    for (const words of [abort, attachIn(text)]) await set.start([executable], words).ended
  })

  it('shows the results before it waits for a lost host, and removes only what has arrived', async () => {
    const run = start(plan('5s', 'majority'))
    await hasStarted(run)
    const [h1, h2] = [set.net.host(0), set.net.host(1)]
    set.net.isolate(h1)
    // A file of /sys has fewer bytes than its size says, so its copy breaks off.
    const folder = set.runsOn(h2).find((name) => run.text().includes(`(run ${name.split('@')[0]})`)) ?? ''
    const shrunk = path.join(set.homeOf(h2), '.cache/paceline/runs', folder, 'log.9.jsonl')
    symlinkSync('/sys/class/net/lo/mtu', shrunk)
    await vi.waitFor(() => expect(run.text()).toContain('waiting for h1;'), { timeout: 60_000 })
    expect(run.text()).toMatch(COMPLETED)
    run.child.kill('SIGINT')
    const { code, text } = await run.ended
    expect(code, text).toBe(0)
    expect(text).toContain('h2: its files did not arrive whole')
    expect(text).toContain('--hosts h1,h2" fetches what is still on h1, h2')
    expectLogs(text, ['h3'])

    set.net.heal()
    rmSync(shrunk)
    const fetched = await set.start([executable], attachIn(text)).ended
    expect(fetched.code, fetched.text).toBe(0)
    expect(summaryOf(fetched.text)).toMatchObject({ status: 'completed' })
    expectLogs(fetched.text, ['h1', 'h2'])
    expect(runsLeft().filter((name) => name.startsWith(summaryOf(text).run))).toEqual([])
  })

  it('with --detach continues without it; --attach fetches the results, also after a host has died', async () => {
    const started = await startOn(['h3', 'h4', 'h5'], plan('3s', 'majority'), '--detach').ended
    cutLaptopFrom(set.net.hosts)
    expect(started.code, started.text).toBe(0)
    const attach = attachIn(started.text)
    const id = attach.at(-1)
    expect(set.net.hosts.map((host) => set.processesOn(host).length)).toEqual([0, 0, 1, 1, 1, 0])
    kill(2)
    const h4 = set.net.host(3)
    const folder = set.runsOn(h4).find((name) => name.startsWith(`${id}@`) && name.endsWith('@h4')) ?? 'none'
    const log = path.join(set.homeOf(h4), '.cache/paceline/runs', folder, 'log.jsonl')
    await vi.waitFor(() => expect(readFileSync(log, 'utf8')).toContain('run.finished'), { timeout: 60_000 })
    set.net.heal()
    const { code, text } = await set.start([executable], attach).ended
    expect(code, text).toBe(0)
    expect(summaryOf(text)).toMatchObject({ run: id, status: 'completed' })
    expectLogs(text, ['h3', 'h4', 'h5'])
    expect(existsSync(path.join(set.folder, 'laptop', 'paceline', 'detached', `${id}.json`))).toBe(false)
  })
})
