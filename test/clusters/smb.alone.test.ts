/** Paceline on Samba and Linux's own SMB clients, where the right answers are known. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { UP_MS } from './lab.ts'
import { answersOf, noGuest, StorageLab } from './storage-lab.ts'

describe.skipIf(noGuest !== null)('SMB', { timeout: 400_000 }, () => {
  let lab: StorageLab

  beforeAll(async () => {
    lab = new StorageLab('smb.sh')
    await lab.up()
  }, UP_MS)
  afterAll(async () => await lab?.down())

  it('check finds the limits of a default mount, and that its locks hold', async () => {
    const ran = await lab.run(
      'check',
      '/mnt/1',
      '/mnt/2',
      '--agents',
      '2',
      '--promises',
      'append,read_after_write,delete_stays,flock',
    )

    expect(answersOf(ran, 'append'), ran.output).toEqual(['broken SMB_APPEND'])
    expect(answersOf(ran, 'read_after_write'), ran.output).toEqual(['broken SMB_CACHED_MISS'])
    // Only a rare timing shows this limit.
    expect(answersOf(ran, 'delete_stays').join(), ran.output).toMatch(/^(broken|unchecked) SMB_DEFERRED_CLOSE$/)
    expect(answersOf(ran, 'flock'), ran.output).toEqual(['held PROMISE_HELD'])
    expect(ran.code).toBe(7)
  })

  it('reached_storage tells the cache of the client from the server', async () => {
    await lab.do(
      'run',
      'sh',
      '-c',
      'mkdir -m 777 /mnt/server/data; cd /mnt/server/data; head -c 64K /dev/urandom > a; truncate -s 1M hollow',
    )
    const stage = (name: string, entry: string): string =>
      `  - { name: ${name}, type: execute, duration: 2s, workload: [{ ${entry} }] }`

    const ran = await lab.runPlan(`
target: direct:///mnt/1/data/
concurrency: 1
io_rate: { iops: 200 }
stages:
${stage('cached-read', 'op: read, path: "file:///mnt/1/data/a", block_size: 64KiB')}
${stage('direct-read', 'op: read, path: a, block_size: 64KiB')}
${stage('cached-stat', 'op: stat, path: "file:///mnt/1/data/a"')}
${stage('direct-stat', 'op: stat, path: a')}
${stage('hollow', 'op: get, path: hollow')}
${stage('written', 'op: put, path: new/, size: 64KiB')}
`)
    expect(answersOf(ran, 'reached_storage'), ran.output).toEqual([
      'broken CACHE_ASKED_FOR',
      'held READS_DELIVERED',
      'broken NAME_CACHE_ASKED_FOR',
      'held NAMES_ANSWERED',
      'broken HOLES_READ',
      'held WRITES_RECEIVED',
    ])
  })

  it('the advised settings cure their limits, and nobrl breaks the locks', async () => {
    await lab.do('run', 'sh', '-c', 'echo 0 > /proc/fs/cifs/LookupCacheEnabled')
    await lab.do('mount', 'closetimeo=0,nobrl')
    // Without its caches, a slow guest may need more than the minute of `check` for its rounds.
    const ran = await lab.runPlan(
      `
multi_endpoint: { endpoints: ["file:///mnt/1/cured/", "file:///mnt/2/cured/"] }
target: file:///mnt/1/cured/
stages:
  - { type: consistency, duration: 5s, max_duration: 240s, promises: [read_after_write, delete_stays, flock, range_lock] }
`,
      2,
    )

    expect(answersOf(ran, 'read_after_write'), ran.output).toEqual(['held PROMISE_HELD'])
    expect(answersOf(ran, 'delete_stays'), ran.output).toEqual(['held PROMISE_HELD'])
    expect(answersOf(ran, 'flock'), ran.output).toEqual(['broken SMB_LOCAL_LOCKS'])
    expect(answersOf(ran, 'range_lock'), ran.output).toEqual(['broken SMB_LOCAL_LOCKS'])
  })
})
