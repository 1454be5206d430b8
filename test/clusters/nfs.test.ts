/** Paceline on Linux's own NFS server and clients, where the right answers are known. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { whyNoJudge } from '../fio-judge/storage.ts'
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
