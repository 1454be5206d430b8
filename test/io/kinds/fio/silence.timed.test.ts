/** The real fio on a mount that hangs, with the limit on silence scaled down to 3 s. */

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { resolveContainment } from '../../../../src/io/mod.ts'
import type { StageProgress } from '../../../../src/work/types.ts'
import { hangingMount } from '../../engine/hanging-mount.ts'
import { context, isRoot, mountSmall, runStage, startEngine, tempFolder } from '../../helpers.ts'
import { hasFio } from './fio-program.ts'

const SILENT = { status: 'failed', reason: expect.stringContaining('raise op_timeout') }
const SYNCED = 'filename=file-1\nrw=write\ndirect=1\nend_fsync=1'

function phasesOn(folder: string, options: string, onProgress: (one: StageProgress) => void = () => {}) {
  const engine = startEngine(resolveContainment([folder], true))
  const job = `[job]\ndirectory=${folder}\nsize=16k\nfallocate=none\n${options}\n`
  // A long call could last 90 s.
  const settings = { onProgress, signal: AbortSignal.timeout(50_000) }
  return (phase: 'layout' | 'run') =>
    runStage(engine, { type: 'fio', phase, job, env: {}, silenceMs: 3000 }, context(), settings)
}

describe.skipIf(!hasFio || !isRoot || !existsSync('/dev/fuse'))('fio (needs root)', () => {
  it.each(['--hangs-at=CREATE', '--hangs-in=CREATE'])('fails its layout on a mount with %s', async (flag) => {
    await using mount = await hangingMount(flag)

    expect(await phasesOn(mount.folder, 'rw=read')('layout')).toMatchObject(SILENT)
  })

  it('fails if the mount dies in its last sync', async () => {
    await using mount = await hangingMount('--hangs-at=FSYNC')
    const run = phasesOn(mount.folder, SYNCED)

    expect(await run('layout')).toMatchObject({ status: 'ok' })
    expect(await run('run')).toMatchObject(SILENT)
  })

  it.each([
    ['that reports', ''],
    ['that is too slow to report', 'numjobs=2\nthinktime=3s'],
  ])('fails a job without a runtime %s on a frozen file system', async (_, options) => {
    const folder = mountSmall(16 * 2 ** 20)
    const run = phasesOn(folder, `rw=write\noverwrite=1\ndirect=1\n${options}`)
    await run('layout')

    execFileSync('fsfreeze', ['--freeze', folder])
    try {
      expect(await run('run')).toMatchObject(SILENT)
    } finally {
      execFileSync('fsfreeze', ['--unfreeze', folder])
      // The killed fio holds its files until its last call has returned.
      await expect.poll(() => spawnSync('mount', ['-o', 'remount,ro', folder]).status, { timeout: 10_000 }).toBe(0)
    }
  })

  it('lets a job think for longer than its storage may be silent', async () => {
    const run = phasesOn(tempFolder(), 'rw=write\nnumjobs=2\nthinktime=7s\nthinktime_blocks=3')
    await run('layout')

    expect(await run('run')).toMatchObject({ status: 'ok', reason: '' })
  })

  it('keeps reporting during a long sync', async () => {
    await using mount = await hangingMount('--sync-ms=9000')
    const seconds: number[] = []
    const run = phasesOn(mount.folder, SYNCED, (one) => seconds.push(one.seconds))
    await run('layout')

    expect(await run('run')).toMatchObject({ status: 'ok', reason: '' })
    expect(Math.max(...seconds)).toBeGreaterThan(3)
  })
})
