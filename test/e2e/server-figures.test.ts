/** What a run says about its servers: planted causes and their look-alikes, and real counters beside iostat and sar. */

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { sum } from '../../src/shared/numbers.ts'
import { type MadeUpDisk, type MadeUpWork, QUIET } from '../cli/launch/servers/made-up-machine.ts'
import { freePort, hasExporter, hasSshd, type RealServer, RealServers } from '../cli/launch/servers/real-servers.ts'
import { recordsIn } from '../report/machines/csv-records.ts'
import { expectNear } from '../report/window/reading.ts'
import { Cluster } from './cluster.ts'

const ROUTES = ['SSH', 'node_exporter'] as const
const MIB = 2 ** 20

/** Runs a plan with one agent, and returns what the command printed and the row of its measured stage in the CSV file. */
async function runWith(cluster: Cluster, plan: string, servers: readonly RealServer[], env: NodeJS.ProcessEnv) {
  writeFileSync(path.join(cluster.folder, 'plan.yaml'), plan)
  const flags = ['--agents', '1', '--out', 'submitter', '--servers', servers.map(({ address }) => address).join()]
  const run = cluster.command(['run', 'plan.yaml', ...flags], { env })
  const { code } = await run.ended
  const dir = await cluster.results()

  await cluster.command(['report', dir, '--csv', 'figures.csv']).ended
  const rows = recordsIn(readFileSync(path.join(cluster.folder, 'figures.csv'), 'utf8'))
  const output = (run.stdout + run.stderr).replace(/\s+/g, ' ')
  return { code, dir, output, row: rows.find(({ measured }) => measured === '1') ?? {} }
}

const disk = (name: string, msPerOperation = 0.2, reads = 1000): MadeUpDisk => ({
  name,
  reads,
  readBytes: reads * 4096,
  msPerOperation,
})
const twelve = (slow: number): MadeUpDisk[] =>
  [...'abcdefghijkl'].map((one, at) => disk(`sd${one}`, at < slow ? 9 : 0.2))
const link = (name: string, gigabits: number, megabits?: number) => ({
  name,
  sentBytes: gigabits * 125e6,
  ...(megabits !== undefined && { megabits }),
})

const PLANTED: readonly (readonly [string, Partial<MadeUpWork>, RegExp])[] = [
  ['a full link', { links: [link('eth0', 9.8, 10_000)] }, /The link of \S+ was full: eth0 sent \d+ % of 10 Gb\/s\./],
  ['a full CPU', { cores: [1, 1, 0.98, 0.98] }, /The CPU of \S+ was full: \d+ % of 4 cores\./],
  ['one full core', { cores: [0.1, 1, 0.1, 0.1] }, /One core of \S+ was full, while the others were \d+ % busy\./],
  ['one slow disk of twelve', { disks: twelve(1) }, /Disk sda of \S+ was much slower than its equals: .* 11 disks/],
]

/** The RAID and the bond would be a slow disk and a full link if they counted beside their members. */
const HEALTHY: Readonly<Record<string, Partial<MadeUpWork>>> = {
  'an SSD that is always busy': { disks: [disk('nvme0n1', 8, 4000)] },
  'a RAID with its members': {
    disks: [...twelve(0).slice(0, 4), { ...disk('md0', 9), members: ['sda', 'sdb', 'sdc', 'sdd'] }],
  },
  'a bond': {
    links: [
      link('eth0', 4.9, 10_000),
      link('eth1', 4.9, 10_000),
      { ...link('bond0', 9.8, 10_000), members: ['eth0', 'eth1'] },
    ],
  },
  'an unknown link speed': { links: [link('eth0', 9.8)] },
  'a few hard disks beside SSDs': { disks: twelve(3) },
}

const ANY_SENTENCE = / was full| much slower| is missing| No reading/

describe.skipIf(!hasSshd || !hasExporter).for(ROUTES)('made-up counters over %s', { timeout: 300_000 }, (route) => {
  const plan = `target: null://x/
stages: [{ name: puts, type: execute, duration: 6s, io_rate: { iops: 10 }, workload: [{ op: put, size: 1MiB }] }]`

  async function runOn(work: Partial<MadeUpWork>) {
    await using cluster = await Cluster.create()
    await using real = new RealServers()
    const machine = real.machine({ ...QUIET, ...work })
    const server = await (route === 'SSH' ? real.ssh('store1', machine) : real.exporter(machine))
    return await runWith(cluster, plan, [server], real.env)
  }

  it.for(PLANTED)('names %s, and the verdict stays', async ([, work, sentence]) => {
    const { code, output } = await runOn(work)

    expect(output).toMatch(sentence)
    expect(output.replace(sentence, '')).not.toMatch(ANY_SENTENCE)
    expect(code, output).toBe(0)
  })

  it.for(Object.entries(HEALTHY))('has figures but no sentence for %s', async ([, work]) => {
    const { output, row } = await runOn(work)
    const { disks } = { ...QUIET, ...work }
    const read = sum(disks, ({ readBytes = 0, members }) => (members === undefined ? readBytes : 0))

    expect(output).toContain('slowest disk')
    expect(output).not.toMatch(ANY_SENTENCE)
    // The made-up counters stand still while the test's process waits for a CPU.
    expectNear(Number(row.server_disk_reads_per_byte), read / (10 * MIB), 0.15, 'disk reads / load')
  })
})

const hasProgram = (name: string): boolean => spawnSync('sh', ['-c', 'command -v "$0"', name]).status === 0
const hasTools = hasSshd && hasExporter && ['minio', 'iostat', 'sar'].every(hasProgram)

/** Starts MinIO in /var/tmp, because /tmp may be in memory. Returns the variables for its clients. */
async function startMinio(): Promise<NodeJS.ProcessEnv> {
  const folder = mkdtempSync('/var/tmp/pl-minio-')
  const address = `127.0.0.1:${await freePort()}`
  const settings = {
    MINIO_ROOT_USER: 'AKTEST',
    MINIO_ROOT_PASSWORD: 'a-secret',
    MINIO_UPDATE: 'off',
    MINIO_BROWSER: 'off',
  }
  const words = ['server', `${folder}/data`, '--address', address, '--certs-dir', `${folder}/certificates`]
  const minio = spawn('minio', words, { env: { ...process.env, ...settings }, stdio: 'ignore' })
  const ended = once(minio, 'exit')
  onTestFinished(async () => {
    minio.kill('SIGKILL')
    await ended
    rmSync(folder, { recursive: true, force: true })
  })

  const isReady = async (): Promise<boolean> => (await fetch(`http://${address}/minio/health/cluster`)).ok
  await expect.poll(isReady, { timeout: 60_000 }).toBe(true)
  return { AWS_ENDPOINT_URL: `http://${address}`, AWS_ACCESS_KEY_ID: 'AKTEST', AWS_SECRET_ACCESS_KEY: 'a-secret' }
}

/** Returns the lines of sysstat's tables by the titles above them. `key`: the title of the column with the names. */
function linesOfSysstat(text: string, key: string): Record<string, string>[] {
  const tables = text.split('\n\n').map((table) =>
    table
      .trim()
      .split('\n')
      .map((line) => line.split(/\s+/)),
  )
  const [titles = [], ...lines] = tables.find(([head]) => head?.includes(key)) ?? []
  return lines.map((cells) => Object.fromEntries(titles.map((title, at) => [title, cells[at] ?? ''])))
}

describe.skipIf(!hasTools)('MinIO on a real disk', { timeout: 300_000 }, () => {
  it.for(ROUTES)('agrees with iostat and sar over %s, and shows the bytes that the disk wrote', async (route) => {
    await using cluster = await Cluster.create()
    await using real = new RealServers()
    const server = await (route === 'SSH' ? real.ssh('store1', null) : real.exporter(null))
    const fileOf = (name: string): string => path.join(cluster.folder, name)
    const watch = `export LC_ALL=C; iostat -dxky --dec=2 30 1 >${fileOf('iostat')} & sar -u -n DEV 30 1 >${fileOf('sar')}; wait`
    const plan = `target: s3://bench/
create_bucket: true
stages:
  - name: puts
    type: execute
    duration: 30.5s
    concurrency: 8
    io_rate: { iops: 8 }
    workload: [{ op: put, size: 4MiB }]
    during: [{ at: 0s, command: sh, args: [-c, '${watch}'] }]
`
    const { output, dir, row } = await runWith(cluster, plan, [server], { ...real.env, ...(await startMinio()) })
    const agrees = (column: string, truth: number): void =>
      expectNear(Number(row[column]), truth, 0.05, `${column} in ${output}`)
    const [iostat, sar] = [readFileSync(fileOf('iostat'), 'utf8'), readFileSync(fileOf('sar'), 'utf8')]

    const disks = linesOfSysstat(iostat, 'Device').filter(({ Device = '' }) => !/^(dm-|md|loop|zram)/.test(Device))
    const written = 1024 * sum(disks, (one) => Number(one['wkB/s']))
    const [puts] = (await readSummary(dir)).stages.flatMap(({ ops }) => ops)
    agrees('server_disk_written_bytes_per_second', written)
    agrees('server_disk_writes_per_byte', written / (MIB * (puts?.mibPerSecond ?? 0)))
    expect(Number(row.server_disk_writes_per_byte)).toBeGreaterThan(0.95)

    const slowest = disks.find(({ Device }) => row.server_slowest_disk?.endsWith(` ${Device}`)) ?? {}
    const [reads, writes] = [Number(slowest['r/s']), Number(slowest['w/s'])]
    agrees(
      'server_slowest_disk_us',
      (1000 * (reads * Number(slowest.r_await) + writes * Number(slowest.w_await))) / (reads + writes),
    )

    const [cpu = {}] = linesOfSysstat(sar, 'CPU')
    agrees('server_cpu_percent', 100 - Number(cpu['%idle']) - Number(cpu['%iowait']))

    // The load goes over loopback, which only counts on a machine without other interfaces. Debian's node_exporter leaves it out.
    const links = linesOfSysstat(sar, 'IFACE')
    if (links.length === 1 && route === 'SSH')
      agrees('server_network_bytes_per_second', 1024 * Number(links[0]?.['rxkB/s']))
  })
})
