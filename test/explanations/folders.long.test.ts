/** Advice about loads on folders is taken in real runs. */

import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import { Files } from '../../bench/calibration/storage/folder.ts'
import { CALL, mountFuse } from '../../bench/calibration/storage/fuse.ts'
import { Service } from '../../bench/calibration/storage/service.ts'
import { isRoot, mountSmall, onCleanup, tempFolder } from '../io/helpers.ts'
import { expectFaster, type KnownHost, type Ran, runKnown } from './known.ts'

const NO_BUCKET = { ms: 0 }

/** Each read takes 250 ms, however many there are. */
async function mountKnown(): Promise<string> {
  const folder = tempFolder()
  const files = new Files(new Service({ ms: 0 }), { isRemote: true })
  const serve: Parameters<typeof mountFuse>[1] = async (call) => {
    if (call.code === CALL.READ && files.pathOf(call).includes('prepared-')) await sleep(250)
    return files.serve(call)
  }
  onCleanup(await mountFuse(folder, serve, { servesOpens: true }))
  return folder
}

describe.skipIf(!isRoot || !existsSync('/dev/fuse'))('jobs that miss their rate (needs root)', () => {
  async function run(flags: string, host: KnownHost = {}): Promise<Ran> {
    const load = 'randread --size 1m --block-size 8k --duration 3s --io-rate 40'
    return await runKnown(`load ${await mountKnown()} ${load} ${flags}`, NO_BUCKET, host)
  }

  it('reach it with more depth or more jobs', async () => {
    const before = await run('--jobs 1 --depth 2')
    expect(before.printed).toContain('Raise --depth or --jobs')
    // Direct I/O through a ring brings the whole depth to the storage.
    expect(before.codes.filter((code) => code.startsWith('DEPTH_'))).toEqual([])

    expectFaster(await run('--jobs 1 --depth 32'), before)
    expectFaster(await run('--jobs 8 --depth 2'), before)
  })

  it('get no such advice if a quota holds the client back', async () => {
    const { codes, printed } = await run('--jobs 1 --depth 2', { quota: 1 })
    expect(codes).toContain('RATE_LAGGED')
    expect(printed).not.toMatch(/raise (the |--)?(concurrency|depth)/i)
  })
})

it.skipIf(!isRoot || !existsSync('/dev/loop-control'))(
  'puts that would fill a disk fit at a lower rate (needs root)',
  async () => {
    const run = (rate: number): Promise<Ran> => {
      const plan = `target: file://${mountSmall(16 * 2 ** 20)}/
workload: [{ op: put, path: d/, object_size: 1MiB }]
stages: [{ type: validation }, { type: execute, duration: 2s, io_rate: { iops: ${rate}, distribution: fixed } }]`
      return runKnown('run plan.yaml --agents 1', NO_BUCKET, {}, plan)
    }

    const before = await run(50)
    expect(before.printed).toContain('Free some space, write less')
    expect(before.load.failures).toEqual([])

    const after = await run(1)
    expect(after.printed).not.toContain('ended early')
    expect(after.load.failures).toEqual([])
  },
)

it('a consistency test of one agent has races with a second one', async () => {
  const run = (agents: number): Promise<Ran> => {
    const plan = `target: file://${tempFolder()}/\nstages: [{ type: consistency, duration: 3s }]`
    return runKnown(`run plan.yaml --agents ${agents}`, NO_BUCKET, {}, plan)
  }

  expect((await run(1)).printed).toContain('flock is unchecked: A race needs a second agent')
  expect((await run(2)).printed).toMatch(/flock (held|is unchecked: no round broke it)/)
})
