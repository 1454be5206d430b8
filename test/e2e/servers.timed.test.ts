/** `--servers` with real SSH servers and real node_exporters. */

import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs'
import { rename, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import { readSummary, SERVERS_FILE, type ServerGap, serverBatchesIn } from '../../src/results/mod.ts'
import { figuresOf } from '../../src/work/machines/figures.ts'
import { joinMachineSamples } from '../../src/work/machines/join.ts'
import type { MachineRow } from '../../src/work/machines/sample.ts'
import { QUIET } from '../cli/launch/servers/made-up-machine.ts'
import { startMock } from '../cli/launch/servers/mock-exporter.ts'
import { hasExporter, hasSshd, type RealServer, RealServers } from '../cli/launch/servers/real-servers.ts'
import { Cluster, hasDeno, type PeerOptions, type Program } from './cluster.ts'

const WAIT = { timeout: 30_000, interval: 100 }

const planOf = (duration: string, more = ''): string => `target: null://x/
stages:
  - { name: puts, type: execute, duration: ${duration}, io_rate: { iops: 50 }, workload: [{ op: put, size: 1KiB }] }
${more}`

/** A run whose load goes on until `release` is called. */
const UNTIL_RELEASED = (file: string): string =>
  planOf('2s', `  - { name: wait, type: custom, command: sh, args: [-c, "until [ -e ${file} ]; do sleep 0.1; done"] }`)

class Scene implements AsyncDisposable {
  readonly real = new RealServers()
  readonly cluster: Cluster

  constructor(cluster: Cluster) {
    this.cluster = cluster
  }

  get released(): string {
    return path.join(this.cluster.folder, 'released')
  }

  async run(plan: string, servers: readonly { address: string }[], options: PeerOptions = {}): Promise<Program> {
    await writeFile(path.join(this.cluster.folder, 'plan.yaml'), plan)
    return this.command(['run', 'plan.yaml', '--agents', '1'], servers, options)
  }

  command(words: readonly string[], servers: readonly { address: string }[], options: PeerOptions = {}): Program {
    const flags = ['--out', 'submitter', '--servers', servers.map(({ address }) => address).join(',')]
    return this.cluster.command([...words, ...flags], { ...options, env: { ...this.real.env, ...options.env } })
  }

  /** Waits until the servers' file has `count` lines that match. */
  async written(line: RegExp, count = 1): Promise<void> {
    await vi.waitFor(async () => {
      const text = readFileSync(path.join(await this.cluster.results(), SERVERS_FILE), 'utf8')
      expect(text.split('\n').filter((one) => line.test(one)).length).toBeGreaterThanOrEqual(count)
    }, WAIT)
  }

  async read() {
    const dir = await this.cluster.results()
    const summary = await readSummary(dir)
    const rows: MachineRow[] = []
    const gaps = new Map<string, ServerGap>()
    for await (const batch of serverBatchesIn(dir, summary)) {
      expect(batch.damagedLines).toBe(0)
      rows.push(...batch.rows)
      for (const gap of batch.gaps) gaps.set(`${gap.name} ${gap.from}`, gap)
    }
    return { dir, summary, rows, gaps: [...gaps.values()] }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]()
    await this.real[Symbol.asyncDispose]()
  }
}

const newScene = async (): Promise<Scene> => new Scene(await Cluster.create())
const rowOf = (name: string): RegExp => new RegExp(`"row","name":"${name}"`)
const nameOf = ({ address }: { address: string }): string => new URL(address).host

async function expectEnd(program: Program, code: number): Promise<void> {
  expect((await program.ended).code, program.stdout + program.stderr).toBe(code)
}

async function untilOnlyListening(server: RealServer): Promise<void> {
  await vi.waitFor(() => expect(server.processes().map(({ pid }) => pid)).toEqual([server.pid]), WAIT)
}

describe.skipIf(!hasSshd || !hasExporter)('--servers', { timeout: 300_000 }, () => {
  it.for([
    { runtime: 'node' as const, skip: false },
    { runtime: 'deno' as const, skip: !hasDeno },
  ])('both routes give the made-up rates, and count a RAID and a bond once, on $runtime', async (way, { skip }) => {
    if (way.skip) skip()
    await using scene = await newScene()
    const [eth0] = QUIET.links
    const machine = scene.real.machine({
      ...QUIET,
      links: [...QUIET.links, { ...eth0, name: 'bond0', members: ['eth0'] }],
      disks: [...QUIET.disks, { name: 'md0', reads: 200, readBytes: 20 * 2 ** 20, members: ['sda', 'sdb'] }],
    })
    const [ssh, exporter] = [await scene.real.ssh('store1', machine), await scene.real.exporter(machine)]

    const program = await scene.run(UNTIL_RELEASED(scene.released), [ssh, exporter], way)
    for (const name of ['store1', '127.0.0.1']) await scene.written(rowOf(name), 8)
    await writeFile(scene.released, '')
    await expectEnd(program, 0)

    const { summary, rows, gaps } = await scene.read()
    expect(gaps).toEqual([])
    for (const name of ['store1', '127.0.0.1']) {
      const own = rows.filter((row) => row.name === name)
      const all = joinMachineSamples(own.map(({ sample }) => sample))
      expect([all.cpu?.cores, all.links?.map((one) => one.name), all.disks?.map((one) => one.name)]).toEqual([
        4,
        ['eth0'],
        ['sda', 'sdb'],
      ])
      const figures = figuresOf(all)
      const made = { cpu: 0.25, link: 0.1, retransmits: 0.001, diskRead: 20, diskWritten: 40, diskTime: 200 }
      for (const [figure, value] of Object.entries(made)) {
        expect((figures[figure as keyof typeof made]?.value ?? 0) / value, `${name}: ${figure}`).toBeCloseTo(1, 0.5)
      }

      const [agent] = summary.stages.find((stage) => stage.name === 'puts')?.agents ?? []
      expect(own.at(-1)?.endedAt).toBeGreaterThan(agent?.endedAt ?? Number.NaN)
    }

    expect(ssh.log.match(/Accepted publickey for reader/g)).toHaveLength(1)
    await untilOnlyListening(ssh)
  })

  it('a server that cannot be read is a refusal before anything starts', async () => {
    await using scene = await newScene()
    const [good, down] = [await scene.real.ssh('good', null), await scene.real.ssh('down', null)]
    await down.powerOff()
    await using moved = await startMock((response) => void response.writeHead(302, { location: '/other' }).end())

    const program = await scene.run(planOf('1s'), [good, down, moved])
    await expectEnd(program, 1)
    expect(program.stderr).toMatch(/down +ssh: .*Connection refused.*follows\s+no\s+redirect/s)
    expect(program.stderr).toContain('SERVERS_UNREADABLE')
    expect(moved.paths).toEqual(['/metrics'])
    expect(
      existsSync(path.join(scene.cluster.folder, 'submitter')) &&
        readdirSync(path.join(scene.cluster.folder, 'submitter')).length,
    ).toBeFalsy()
    await untilOnlyListening(good)
  })

  it('servers that reboot, hang or send without end leave gaps and notes, and the run passes', async () => {
    await using scene = await newScene()
    const machine = scene.real.machine()
    const [rebooted, hung] = [await scene.real.ssh('rebooted', machine), await scene.real.ssh('hung', null)]
    const [reset, stopped] = [await scene.real.exporter(machine), await scene.real.exporter(null)]
    await using flooding = await startMock()
    const names = ['rebooted', 'hung', ...[reset, stopped, flooding].map(nameOf)]

    const program = await scene.run(UNTIL_RELEASED(scene.released), [rebooted, hung, reset, stopped, flooding])
    for (const name of names) await scene.written(rowOf(name))
    for (const server of [hung, stopped]) server.signal('SIGSTOP')
    flooding.flood()
    for (const server of [rebooted, reset]) await server.powerOff()
    machine.reboot()
    for (const name of names) await scene.written(new RegExp(`"gap","name":"${name}"`))

    const backAt = Date.now()
    for (const server of [hung, stopped]) server.signal('SIGCONT')
    flooding.recover()
    for (const server of [rebooted, reset]) await server.boot()
    await vi.waitFor(async () => {
      const later = (await scene.read()).rows.filter(({ endedAt }) => endedAt > backAt)
      expect(new Set(later.map(({ name }) => name))).toEqual(new Set(names))
    }, WAIT)
    await writeFile(scene.released, '')
    await expectEnd(program, 0)

    const { dir, summary, rows, gaps } = await scene.read()
    const reasonOf = (name: string) => gaps.findLast((gap) => gap.name === name)?.reason
    expect(names.map(reasonOf)).toEqual([
      'it restarted',
      "it didn't answer within 3 s",
      'it restarted',
      "it didn't answer within 3 s",
      'its reply has more than 8 MiB',
    ])
    for (const { name, from, until } of gaps) {
      const middles = rows.filter((row) => row.name === name).map((row) => row.endedAt - 500 * row.sample.seconds)
      expect(middles.filter((at) => at > from && at < until)).toEqual([])
    }
    expect(flooding.floodedBytes).toBeLessThan(2 ** 30)
    expect(program.stderr).toMatch(/note: the figures of the server \S+ have a gap/)
    expect(readFileSync(path.join(dir, 'report.html'), 'utf8')).toContain('it restarted')
    expect(JSON.stringify(summary)).not.toMatch(/rebooted|restarted/)
    await untilOnlyListening(hung)
  })

  it('an exporter that lacks a collector is read, and one in a container has no link', async () => {
    await using scene = await newScene()
    const exporter = await scene.real.exporter(
      scene.real.machine({ ...QUIET, links: [...QUIET.links, { name: 'docker0', isUncounted: true }] }),
    )
    const collectors = ['cpu', 'zfs', 'netdev', 'netclass', 'nonsense'].map((name) => `collect[]=${name}`)

    const program = await scene.run(planOf('3s'), [{ address: `${exporter.address}?${collectors.join('&')}` }])
    await expectEnd(program, 0)
    expect(program.stderr.replaceAll(/\s+/g, ' ')).toMatch(
      /its link is unknown.* container.*refuses collect\[\] for zfs, nonsense,/,
    )
    expect((await scene.read()).rows.map(({ sample }) => Object.keys(sample).join())).toContain('seconds,cpu')
  })

  it('a server that refuses a login once says why, and is read again', { tags: ['soak'] }, async () => {
    await using scene = await newScene()
    const ssh = await scene.real.ssh('store1', null)
    const program = await scene.run(UNTIL_RELEASED(scene.released), [ssh])
    await scene.written(rowOf('store1'))

    const keys = path.join(scene.real.folder, 'key.pub')
    await rename(keys, `${keys}.away`)
    await ssh.powerOff()
    await ssh.boot()
    await scene.written(/"gap".*Permission denied/)
    await rename(`${keys}.away`, keys)

    const backAt = Date.now()
    const isBack = async (): Promise<boolean> => (await scene.read()).rows.some(({ endedAt }) => endedAt > backAt)
    await vi.waitUntil(isBack, { timeout: 90_000, interval: 500 })
    await writeFile(scene.released, '')
    await expectEnd(program, 0)
    expect(program.stderr).toMatch(/have a gap: \S+ Permission denied/)
    expect(ssh.log.match(/Connection closed by authenticating user/g)).toHaveLength(1)
  })

  it.for(['SIGINT', 'SIGKILL'] as const)('after %s, nothing runs on a server whose /proc hangs', async (signal) => {
    await using scene = await newScene()
    const ssh = await scene.real.ssh('store1', null)
    const program = await scene.run(planOf('10m'), [ssh])
    await scene.written(rowOf('store1'), 2)

    ssh.replace('/proc/diskstats', 'a pipe')
    await vi.waitFor(() => expect(ssh.processes().some(({ command }) => command.startsWith('head'))).toBe(true), WAIT)
    program.kill(signal)
    await program.ended
    await untilOnlyListening(ssh)

    const dir = await scene.cluster.results()
    expect(readFileSync(path.join(dir, SERVERS_FILE), 'utf8')).toMatch(rowOf('store1'))
    if (signal === 'SIGINT') expect(readFileSync(path.join(dir, 'report.html'), 'utf8')).toContain('store1')
  })

  it("a server's words stay text, and its endless output ends in a gap", async () => {
    await using scene = await newScene()
    const ssh = await scene.real.ssh('store1', null)
    const program = await scene.run(UNTIL_RELEASED(scene.released), [ssh])
    await scene.written(rowOf('store1'))

    ssh.replace('/proc/diskstats', 'endless zeros')
    await scene.written(/more than 8 MiB/)
    await writeFile(scene.released, '')
    await expectEnd(program, 0)
    await untilOnlyListening(ssh)

    await writeFile(path.join(scene.real.folder, 'home/.bashrc'), "printf '\\033[2J<b>no</b>\\007' >&2; exit 3")
    const refused = await scene.run(planOf('1s'), [ssh])
    await expectEnd(refused, 1)
    expect(refused.stderr).toContain('\\x1b[2J<b>no</b>\\x07')
  })

  it('a load that fails has the rows in its folder', async () => {
    await using scene = await newScene()
    const failing = planOf('2s', '  - { name: fails, type: custom, command: "false" }')
    await expectEnd(await scene.run(failing, [await scene.real.exporter(null)]), 1)
    expect((await scene.read()).rows).not.toEqual([])
  })

  it('load takes the flag, and the names of disks stay text on the page', async () => {
    await using scene = await newScene()
    await using mock = await startMock(undefined, '</script><img src=x>\u001b[2J')
    const program = scene.command(
      ['load', `${scene.cluster.target}`, 'put', '--size', '4k', '--io-rate', '20', '--duration', '3s'],
      [mock],
    )
    await expectEnd(program, 0)

    const { dir, rows } = await scene.read()
    expect(rows[0]?.sample.disks?.map(({ name }) => name)).toEqual(['</script><img src=x>\\x1b[2J'])
    expect(readFileSync(path.join(dir, 'report.html'), 'utf8')).not.toContain('<img src=x>')
    expect(program.stdout + program.stderr).not.toContain('\u001b[2J')
  })

  it.for([
    ['check', ['--duration', '3s', '--promises', 'append'], 'slowest disk'],
    ['diagnose', ['--time', '1s', '--block-size', '64k', '--concurrency', '1'], "The report has the servers' figures"],
  ] as const)('%s tells what the servers did', async ([command, flags, words]) => {
    await using scene = await newScene()
    await using mock = await startMock()
    const program = scene.command([command, 'data', '--agents', '2', ...flags], [mock])
    await program.ended

    expect(program.stdout, program.stderr).toContain(words)
  })

  it('replay shows the servers, and accept has them in the report of its plan', async () => {
    await using scene = await newScene()
    await using mock = await startMock()
    const { cluster } = scene
    const plan = `op_log: true
target: ${cluster.target}
stages:
  - { name: puts, type: execute, duration: 3s, io_rate: 10, workload: [{ op: put, size: 4KiB }], expect: { p99_below: 1m } }`
    await writeFile(path.join(cluster.folder, 'plan.yaml'), plan)
    const fileCalled = (name: string): string =>
      path.join(cluster.folder, globSync(`submitter/**/${name}`, { cwd: cluster.folder })[0] ?? name)

    const accept = scene.command(['accept', 'data', '--for', 'plan.yaml', '--agents', '1'], [mock])
    await accept.ended
    expect(readFileSync(fileCalled('report.html'), 'utf8'), accept.stderr).toContain('late writeback')

    const replay = scene.command(
      ['replay', fileCalled('op_log.tsv.zst'), '--target', 'null://x/', '--agents', '1'],
      [mock],
    )
    await expectEnd(replay, 0)
    expect(replay.stdout).toContain('slowest disk')
  })

  it("submit places the rows by the nodes' clock, and --attach takes over those of a killed command", async () => {
    const HOUR = 3_600_000
    await using scene = await newScene()
    const { cluster } = scene
    const ahead = path.join(cluster.folder, 'ahead.cjs')
    await writeFile(ahead, `const { now } = Date; Date.now = () => now() + ${HOUR}`)
    cluster.start('a', { env: { NODE_OPTIONS: `--require ${ahead}` } })
    await cluster.met()
    await writeFile(path.join(cluster.folder, 'plan.yaml'), UNTIL_RELEASED(scene.released))
    const submit = ['submit', '--run-id', cluster.runId, '--no-mdns']
    const [first, second] = [await scene.real.ssh('first', null), await scene.real.ssh('second', null)]

    const killed = scene.command([...submit, 'plan.yaml'], [first])
    await scene.written(rowOf('first'), 3)
    killed.kill('SIGKILL')
    await killed.ended
    const attached = scene.command([...submit, '--attach'], [second])
    await scene.written(rowOf('second'), 2)
    await writeFile(scene.released, '')
    await expectEnd(attached, 0)

    const { rows } = await scene.read()
    expect(new Set(rows.map(({ name }) => name))).toEqual(new Set(['first', 'second']))
    for (const { endedAt } of rows) expect(Math.round((endedAt - Date.now()) / HOUR)).toBe(1)
  })
})
