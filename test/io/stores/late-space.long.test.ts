/** Free space that a file system reports late, or makes up. */

import { execFileSync } from 'node:child_process'
import { rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { checkFreeSpace } from '../../../src/io/stores/free-space.ts'
import {
  countOf,
  execute,
  isRoot,
  objectSet,
  onCleanup,
  onFiles,
  op,
  prepare,
  runStage,
  tempFolder,
  validation,
} from '../helpers.ts'
import { hasProgram } from './store-servers.ts'

const MIB = 2 ** 20
const ONE_MIB = { size: { kind: 'fixed', bytes: MIB } } as const

function mount(...words: readonly string[]): string {
  const folder = tempFolder()
  execFileSync('mount', [...words, folder])
  onCleanup(() => execFileSync('umount', ['--lazy', folder]))
  return folder
}

/** Returns a btrfs that reports 24 MiB as free, of which 20 must stay free. It has 100 MiB more, from a file that was just deleted. */
function btrfsAfterDelete(): string {
  const image = `${tempFolder()}/image`
  writeFileSync(image, '')
  truncateSync(image, 400 * MIB)
  execFileSync('mkfs.btrfs', ['-q', image], { stdio: 'ignore' })
  const folder = mount('-o', 'loop,commit=300', image)

  const freeBytes = (): number => statfsSync(folder).bavail * statfsSync(folder).bsize
  execFileSync('fallocate', ['-l', `${100 * MIB}`, `${folder}/deleted`])
  execFileSync('fallocate', ['-l', `${freeBytes() - 24 * MIB}`, `${folder}/kept`])
  execFileSync('sync', ['-f', folder])
  rmSync(`${folder}/deleted`)
  expect(freeBytes()).toBeLessThan(30 * MIB)
  return folder
}

describe.skipIf(!isRoot || !hasProgram('mkfs.btrfs'))('on btrfs, the space of a deleted file counts', () => {
  it('for a validation, which still refuses what does not fit', async () => {
    const { base, engine } = onFiles('file', btrfsAfterDelete())
    expect((await runStage(engine, validation(base, true, 50 * MIB))).status).toBe('ok')
    expect((await runStage(engine, validation(base, true, 150 * MIB))).code).toBe('NO_SPACE')
  })

  it('for a prepare', async () => {
    const { base, engine } = onFiles('file', btrfsAfterDelete())
    expect((await runStage(engine, prepare([objectSet(base, { count: 20, ...ONE_MIB })]))).status).toBe('ok')
  })

  it('for timed puts', async () => {
    const { base, engine } = onFiles('file', btrfsAfterDelete())
    const result = await runStage(engine, execute([op('put', base, ONE_MIB)], { durationMs: 30_000, concurrency: 1 }))
    expect(countOf(result, 'put').count).toBeGreaterThan(30)
  })
})

it.skipIf(!isRoot)('the size of a mounted bucket refuses nothing', () => {
  const [bucket, disk] = ['s3fs', 'tmpfs'].map((source) => mount('-t', 'tmpfs', '-o', 'size=1m', source))
  const check = (folder = '') => checkFreeSpace([{ folder, bytes: 10 * MIB }], 'free some space')

  expect(check(bucket)).toMatchObject([{ code: 'SPACE_UNKNOWN' }])
  expect(() => check(disk)).toThrow('free some space')
})
