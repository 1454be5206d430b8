/** The figures of a real server beside those of iostat and sar. It runs alone, because a burst of other work at either end would differ. */

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { readSummary } from '../../src/results/mod.ts'
import { sum } from '../../src/shared/numbers.ts'
import { freePort, hasExporter, hasSshd, RealServers } from '../cli/launch/servers/real-servers.ts'
import { expectNear } from '../report/window/reading.ts'
import { Cluster } from './cluster.ts'
import { ROUTES, runWith } from './with-servers.ts'

const MIB = 2 ** 20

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
    duration: 30.2s
    concurrency: 8
    io_rate: { iops: 8 }
    workload: [{ op: put, size: 4MiB }]
    during: [{ at: 0s, command: sh, args: [-c, '${watch}'] }]
`
    const { output, dir, row } = await runWith(cluster, plan, [server], { ...real.env, ...(await startMinio()) })
    const agrees = (column: string, truth: number, rounding = 0): void =>
      expectNear(Number(row[column]), truth, 0.05 + rounding / truth, `${column} in ${output}`)
    const [iostat, sar] = [readFileSync(fileOf('iostat'), 'utf8'), readFileSync(fileOf('sar'), 'utf8')]

    const disks = linesOfSysstat(iostat, 'Device').filter(({ Device = '' }) => !/^(dm-|md|loop|zram)/.test(Device))
    const written = 1024 * sum(disks, (one) => Number(one['wkB/s']))
    const [puts] = (await readSummary(dir)).stages.flatMap(({ ops }) => ops)
    agrees('server_disk_written_bytes_per_second', written)
    agrees('server_disk_writes_per_byte', written / (MIB * (puts?.mibPerSecond ?? 0)))
    expect(Number(row.server_disk_writes_per_byte)).toBeGreaterThan(0.95)

    const slowest = disks.find(({ Device }) => row.server_slowest_disk?.endsWith(` ${Device}`)) ?? {}
    const [reads, writes] = [Number(slowest['r/s']), Number(slowest['w/s'])]
    const awaitUs = (1000 * (reads * Number(slowest.r_await) + writes * Number(slowest.w_await))) / (reads + writes)
    // iostat rounds to 10 µs.
    agrees('server_slowest_disk_us', awaitUs, 5)

    const [cpu = {}] = linesOfSysstat(sar, 'CPU')
    agrees('server_cpu_percent', 100 - Number(cpu['%idle']) - Number(cpu['%iowait']))

    // The load goes over loopback, which only counts on a machine without other interfaces. Debian's node_exporter leaves it out.
    const links = linesOfSysstat(sar, 'IFACE')
    if (links.length === 1 && route === 'SSH')
      agrees('server_network_bytes_per_second', 1024 * Number(links[0]?.['rxkB/s']))
  })
})
