/** The default limits on files, scaled from a minute down to a second or two. */

import { existsSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import type { StageProgress, WorkloadOp } from '../../../src/work/types.ts'
import {
  cleanup,
  context,
  countOf,
  execute,
  isRoot,
  objectSet,
  onFiles,
  op,
  operations,
  prepare,
  runStage,
} from '../helpers.ts'
import { hangingMount } from './hanging-mount.ts'

const MIB = 2 ** 20
const LIMITS = { silenceMs: 1000, concurrency: 1 }
const HANGS = { code: 'LANE_LOST', reason: expect.stringContaining('raise op_timeout') }

function put(folder: string, bytes: number, more: Partial<WorkloadOp> = {}): WorkloadOp {
  return op('put', `direct://${folder}/`, { size: { kind: 'fixed', bytes }, ...more })
}

describe.skipIf(!isRoot || !existsSync('/dev/fuse'))('on a mount (needs root)', () => {
  it('a put that moves outlasts the duration and the limit, and shows its bytes', async () => {
    await using mount = await hangingMount()
    const reports: StageProgress[] = []
    const onProgress = (one: StageProgress): void => void reports.push(one)
    // The mount needs 0.64 s for each MiB.
    const work = execute([put(mount.folder, 8 * MIB)], { ...LIMITS, silenceMs: 3000 })
    const result = await runStage(onFiles('direct', mount.folder).engine, work, context(), { onProgress })

    expect(countOf(result, 'put')).toEqual({ count: 1, bytes: 8 * MIB, errors: 0 })
    expect(result).toMatchObject({ status: 'ok', pauses: [] })
    expect(result.diagnostics?.map(({ code }) => code) ?? []).not.toContain('SLOW_OPERATIONS')
    const moving = reports.filter(({ unfinishedBytes = 0 }) => unfinishedBytes > 0)
    expect(moving.length).toBeGreaterThan(0)
    expect(moving.filter(({ bytesPerSecond }) => bytesPerSecond === 0)).toEqual([])
  })

  it('a written op_timeout limits the whole put', async () => {
    await using mount = await hangingMount()
    const work = operations([put(mount.folder, 4 * MIB)], 1, { opTimeoutMs: 2000 })

    expect(countOf(await runStage(onFiles('direct', mount.folder).engine, work), 'put').errors).toBe(1)
  })

  it.each([
    ['much data may take long', 128 * 1024, 3000, 0],
    ['little data times out', 4096, 1100, 1],
  ])('a sync of %s', async (_, bytes, ms, errors) => {
    await using mount = await hangingMount(`--sync-ms=${ms}`)
    const work = execute([put(mount.folder, bytes, { syncs: true })], {
      ...LIMITS,
      durationMs: 1000 * errors + 200,
      opsMax: 1,
    })
    const result = await runStage(onFiles('direct', mount.folder).engine, work)

    expect(countOf(result, 'put')).toMatchObject({ count: 1 - errors, errors })
  })

  it('the sync at the end of a stage may take long, and is no pause', async () => {
    await using mount = await hangingMount('--sync-ms=3000')
    const write = op('write', `direct://${mount.folder}/file-1`, { blockBytes: 4096, syncs: 'end' })
    const result = await runStage(
      onFiles('direct', mount.folder).engine,
      execute([write], { ...LIMITS, durationMs: 500 }),
    )

    expect(result).toMatchObject({ status: 'ok', pauses: [] })
    expect(result.seconds).toBeGreaterThan(3)
  })

  it('a sync on a mount that answers no probe fails long before the limit of long calls', async () => {
    await using mount = await hangingMount('--hangs-at=FSYNC')
    const work = execute([put(mount.folder, 128 * 1024, { syncs: true })], { ...LIMITS, silenceMs: 2000 })
    const signal = AbortSignal.timeout(30_000)

    expect(await runStage(onFiles('direct', mount.folder).engine, work, context(), { signal })).toMatchObject(HANGS)
  })

  it('a cleanup goes on while its listings of a large folder make progress', async () => {
    // Each listing takes 3 s.
    await using mount = await hangingMount('--names=7500')
    const work = cleanup([], { ...LIMITS, putUris: [`file://${mount.folder}/`] })
    const result = await runStage(onFiles('file', mount.folder).engine, work)

    expect(result.status).toBe('ok')
    expect(result.diagnostics?.find(({ code }) => code === 'OBJECTS_STAY')?.values).toMatchObject({ count: 7500 })
  })

  it('a cleanup fails if its listing hangs, although the mount answers probes', async () => {
    await using mount = await hangingMount('--hangs-in=READDIR')
    const work = cleanup([], { ...LIMITS, putUris: [`file://${mount.folder}/`] })

    expect(await runStage(onFiles('file', mount.folder).engine, work)).toMatchObject(HANGS)
  })

  it('a prepare fails if its writes hang, although the mount answers probes', async () => {
    await using mount = await hangingMount('--hangs-in=WRITE')
    const work = prepare([objectSet(`direct://${mount.folder}/`)], LIMITS)

    expect(await runStage(onFiles('direct', mount.folder).engine, work)).toMatchObject(HANGS)
  })
})
