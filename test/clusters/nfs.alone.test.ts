/** Paceline on Linux's own NFS server and clients, where the right answers are known. */

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { hasExporter } from '../cli/launch/servers/real-servers.ts'
import { whyNoJudge } from '../fio-judge/storage.ts'
import { recordsIn } from '../report/machines/csv-records.ts'
import { UP_MS } from './lab.ts'
import { answersOf, noGuest, type Ran, StorageLab } from './storage-lab.ts'

describe.skipIf(noGuest !== null)('NFS', { timeout: 300_000 }, () => {
  let lab: StorageLab
  const check = (promises: string, ...flags: string[]): Promise<Ran> =>
    lab.run('check', '/mnt/1', '/mnt/2', '--agents', '2', '--promises', promises, ...flags)

  /** The server loses its power after it has acknowledged some writes. The sync before that saves the stage's folder. */
  const failover = async (exported: 'sync' | 'async'): Promise<Ran> => {
    await lab.do('mount', 'vers=4.2')
    await lab.do('export', exported)
    const written = `touch mark; until find /mnt/server/${exported} -type f -newer mark | grep -q .; do sleep 0.2; done`
    const fault = `${written}; sync -f /mnt/server; ${written}; ${written}; "$0" kill-server && "$0" start-server`
    return await lab.runPlan(`
target: /mnt/1/${exported}
concurrency: 2
io_rate: { iops: 40 }
stages:
  - name: failover
    type: integrity
    duration: 30s
    during: [{ at: 1s, name: power, command: bash, args: ${JSON.stringify(['-c', fault, lab.script])} }]
`)
  }

  beforeAll(async () => {
    lab = new StorageLab('nfs.sh')
    await lab.up()
  }, UP_MS)
  afterAll(async () => await lab?.down())

  it('check finds the limits of a default mount, and that its locks hold', async () => {
    const ran = await check('append,read_after_write,flock')
    expect(answersOf(ran, 'append'), ran.output).toEqual(['broken NFS_APPEND'])
    expect(answersOf(ran, 'read_after_write'), ran.output).toEqual(['broken NFS_CACHED_MISS'])
    expect(answersOf(ran, 'flock'), ran.output).toEqual(['held PROMISE_HELD'])
    expect(ran.code).toBe(7)
  })

  it('check names nolock as the cause of broken locks', async () => {
    await lab.do('mount', 'vers=3,nolock')
    const ran = await check('flock,range_lock', '--duration', '8s')
    expect(answersOf(ran, 'flock'), ran.output).toEqual(['broken NFS_LOCAL_FLOCK'])
    expect(answersOf(ran, 'range_lock'), ran.output).toEqual(['broken NFS_LOCAL_RANGE_LOCK'])
    expect(ran.output).toContain('The mount option nolock')
  })

  it('reached_storage tells the cache of the client from the server', async () => {
    await lab.do('mount', 'vers=4.2')
    await lab.do('run', 'sh', '-c', 'mkdir -p /mnt/1/names; cd /mnt/1/names; touch a b c d; truncate -s 4M hollow')
    const stage = (name: string, op: string, path: string, more = ''): string =>
      `  - { name: ${name}, type: execute, duration: 2s, workload: [{ op: ${op}, path: "${path}" }]${more} }`
    const ran = await lab.runPlan(`
target: file:///mnt/1/names/
concurrency: 1
io_rate: { iops: 200 }
stages:
${stage('cached', 'stat', '*')}
${stage('dropped', 'stat', '*', ', cache: drop')}
${stage('direct', 'stat', 'direct:///mnt/1/names/*')}
${stage('listed', 'list', 'direct:///mnt/1/names/')}
${stage('hollow', 'get', 'direct:///mnt/1/names/hollow')}
`)
    expect(answersOf(ran, 'reached_storage'), ran.output).toEqual([
      'broken NAME_CACHE_ASKED_FOR',
      'broken NAMES_FROM_CACHE',
      'held NAMES_ANSWERED',
      'broken NAMES_FROM_CACHE',
      'broken HOLES_READ',
    ])
  })

  it.skipIf(!hasExporter)("a second direct read shows idle disks, unless the server's cache was dropped", async () => {
    // The guest has a network of its own, and its processes end with it.
    const collectors = ['cpu', 'diskstats', 'netdev', 'stat', 'time'].map((name) => `--collector.${name}`).join(' ')
    const exporter = `prometheus-node-exporter --web.listen-address=127.0.0.1:9100 --collector.disable-defaults ${collectors}`
    await lab.do('mount', 'vers=4.2')
    await lab.do(
      'run',
      'sh',
      '-c',
      `setsid -f ${exporter} >exporter.log 2>&1; until grep -qsi listening exporter.log; do sleep 0.2; done`,
    )

    const read = async (...flags: string[]): Promise<{ output: string; row: Record<string, string> }> => {
      const load = ['/mnt/1', 'read', '--data', 'cached', '--size', '160m', '--once', '--io-rate', '20MiB/s']
      const { output, dir } = await lab.run('load', ...load, '--servers', 'http://127.0.0.1:9100/metrics', ...flags)
      await lab.start('report', dir, '--csv', 'figures.csv').ended
      const rows = recordsIn(readFileSync(path.join(lab.folder, 'figures.csv'), 'utf8'))
      return { output, row: rows.find(({ measured }) => measured === '1') ?? {} }
    }
    await read()
    const second = await read()
    const dropped = await read('--before-each', 'sync; echo 3 >/proc/sys/vm/drop_caches')

    expect(Number.parseFloat(second.row.server_disk_reads_per_byte ?? ''), second.output).toBeLessThan(0.05)
    expect(second.output).toContain("These servers' disks read")
    expect(Number(dropped.row.server_disk_reads_per_byte), dropped.output).toBeGreaterThan(0.8)
    expect(dropped.output).not.toContain("These servers' disks read")
    for (const { row, output } of [second, dropped]) {
      expect(Number(row.client_nfs_round_trip_us), output).toBeGreaterThan(0)
      expect(output).toContain('NFS round trip')
    }
  })

  it('a sync export pauses at a power failure, and loses nothing', async () => {
    const { summary, output } = await failover('sync')
    expect(summary.checks, output).toContainEqual(expect.objectContaining({ name: 'commands_ran', result: 'held' }))
    expect(summary.checks, output).toContainEqual(expect.objectContaining({ name: 'no_loss', result: 'held' }))
    expect(summary.stages[0]?.pauses, output).not.toEqual([])
  })

  it('an async export loses acknowledged writes at a power failure', async () => {
    const { code, output } = await failover('async')
    expect(code, output).toBe(8)
  })
})

// It has its own guest, because its export would keep the server's disk busy at a power failure.
it.skipIf(noGuest !== null || whyNoJudge() !== null)(
  "an NFS server can't tell five lines from fio's",
  { timeout: 2 * UP_MS },
  async ({ onTestFinished }) => {
    const lab = new StorageLab('nfs.sh')
    onTestFinished(() => lab.down())
    await lab.up()

    const judge = lab.startJudge('--on', 'nfs', '--seeds', '6,829,59,163,133')
    expect((await judge.ended).code, judge.stdout + judge.stderr).toBe(0)
  },
)
