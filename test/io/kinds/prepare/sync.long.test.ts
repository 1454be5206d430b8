/** A prepare of files ends when the device has the data. */

import { execFileSync } from 'node:child_process'
import { copyFileSync, existsSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { hangingMount } from '../../engine/hanging-mount.ts'
import { context, dataIn, isRoot, objectSet, onCleanup, onFiles, prepare, runStage, tempFolder } from '../../helpers.ts'
import { hasStrace, traceStages } from '../../traced-stages.ts'

const canMount = isRoot && existsSync('/dev/fuse')

function syncsOf(folder: string, count: number, bytes: number, flags: readonly string[] = []): string[] {
  const work = prepare([objectSet(`file://${folder}/`, { count, size: { kind: 'fixed', bytes } })], { concurrency: 4 })
  const { log } = traceStages({ folder, agents: ['a'], works: [work] }, flags, 'fsync,fdatasync,syncfs')
  return log.match(/^\w+(?=\()/gm) ?? []
}

function mountImage(image: string): string {
  const folder = tempFolder()
  execFileSync('mount', ['-o', 'loop', image, folder])
  onCleanup(() => execFileSync('umount', ['-l', folder]))
  return folder
}

it.skipIf(!hasStrace)('many small files take one sync, and none if they are there already', () => {
  const folder = tempFolder()
  expect(syncsOf(folder, 2000, 100)).toEqual(['syncfs'])
  expect(syncsOf(folder, 2000, 100)).toEqual([])
})

it.skipIf(!hasStrace)('without the C module, each file with data is synced once', () => {
  expect(syncsOf(tempFolder(), 2, 100, ['--no-addons'])).toEqual(['fsync', 'fsync'])
  expect(syncsOf(tempFolder(), 1, 2 ** 26, ['--no-addons'])).toEqual(['fdatasync'])
  expect(syncsOf(tempFolder(), 2, 0, ['--no-addons'])).toEqual([])
})

it.skipIf(!canMount)('a copy of the device has all files as soon as the prepare has ended (needs root)', async () => {
  const image = `${tempFolder()}/image`
  execFileSync('mkfs.ext4', ['-q', image, '16M'])
  const { folder, engine } = onFiles('file', mountImage(image))
  await runStage(engine, prepare([objectSet(`file://${folder}/data/`, { count: 50 })]))
  copyFileSync(image, `${image}.copy`)

  const contentsIn = (dir: string): string[] => dataIn(dir).map((name) => readFileSync(`${dir}/${name}`, 'hex'))
  const copied = contentsIn(`${mountImage(`${image}.copy`)}/data`)
  expect(copied).toHaveLength(50)
  expect(copied).toEqual(contentsIn(`${folder}/data`))
})

it.skipIf(!canMount)(
  'the program behind FUSE gets the sync, and a hanging one can be cancelled (needs root)',
  async () => {
    await using mount = await hangingMount('--hangs-in=FSYNC')
    const { engine } = onFiles('file', mount.folder)
    const cancel = new AbortController()
    void mount.hasHeld.then(() => cancel.abort())

    const result = await runStage(engine, prepare([objectSet(`file://${mount.folder}/`, { count: 1 })]), context(), {
      signal: cancel.signal,
    })
    expect(result.code).toBe('CANCELLED')
  },
)
