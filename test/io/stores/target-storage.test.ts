import { execFileSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import { findMount } from '../../../src/shared/mount-table.ts'
import {
  allowing,
  context,
  custom,
  isRoot,
  mountSmall,
  objectSet,
  prepare,
  runStage,
  startEngine,
  tempFolder,
  validation,
} from '../helpers.ts'
import { startScript } from './s3-servers.ts'

/** What the system's own tool reports about a folder. */
function findmnt(folder: string): object {
  const args = ['--json', '--output', 'SOURCE,FSTYPE,TARGET,VFS-OPTIONS', '--target', folder]
  const { filesystems } = JSON.parse(execFileSync('findmnt', args, { encoding: 'utf8' }))
  const { source, fstype, target } = filesystems[0]
  const settings = expect.objectContaining({ mountOptions: expect.stringContaining(filesystems[0]['vfs-options']) })
  return { device: source, fileSystem: fstype, mountPoint: target, settings }
}

describe('the storage of a target', () => {
  it('is named once, by the first stage after which it exists', async () => {
    const folder = tempFolder()
    const targets = [`file://${folder}/new/`, `file://${folder}/`, 'null://x/', `file://${folder}/never/`]
    const engine = startEngine(allowing(folder))
    const checked = await runStage(engine, validation(`file://${folder}/`, true), context({ targets }))
    const there = findmnt(folder)
    expect(checked.storage).toEqual([{ uri: targets[1], ...there, created: false }])
    const set = objectSet(`file://${folder}/new/data/`, { count: 1 })
    const made = await runStage(engine, prepare([set]), context({ targets, sequence: 2 }))
    expect(made.storage).toEqual([{ uri: targets[0], ...there, created: true }])
  })

  it.skipIf(!isRoot)('is the disk that is mounted there (needs root)', async () => {
    const folder = mountSmall(4 << 20)
    const targets = [`direct://${folder}/`]
    const checked = await runStage(
      startEngine(allowing(folder)),
      validation(targets[0] ?? '', true),
      context({ targets }),
    )
    expect(checked.storage).toEqual([{ uri: targets[0], ...findmnt(folder), created: false }])
    expect(checked.storage[0]).toMatchObject({ fileSystem: 'ext4', mountPoint: folder })
  })
})

it('an S3 target is stored on the server that its requests go to', async () => {
  const { base, endpoint } = await startScript((_request, response) => response.end())
  const targets = [base, `s3://127.0.0.1:1/${base.slice('s3://'.length)}`]
  const ran = await runStage(startEngine(allowing()), custom('true', []), context({ targets }))
  const common = { fileSystem: 'S3', mountPoint: '', created: false }
  expect(ran.storage).toEqual([
    { uri: targets[0], device: endpoint, ...common },
    { uri: targets[1], device: 'http://127.0.0.1:1', ...common },
  ])
})

it('the mount of a path is the last of the longest matches', () => {
  const mountinfo = [
    '22 1 254:0 / / rw,relatime - ext4 /dev/root rw',
    '30 22 0:40 / /mnt rw - tmpfs tmpfs rw',
    '31 30 0:41 / /mnt/my\\040disk rw shared:1 - nfs4 server:/a\\040b rw,vers=4.2,nocto',
    '32 22 8:1 /sub /mnt rw master:2 - xfs /dev/sda1 rw',
  ].join('\n')
  const mountOf = (path: string): string =>
    Object.values(findMount(path, mountinfo) ?? {})
      .slice(0, 5)
      .join(' ')
  expect(findMount('/mnt/a', mountinfo)?.root).toBe('/sub')
  expect(mountOf('/home')).toBe('ext4 /dev/root / 254:0 rw')
  expect(mountOf('/mnt')).toBe('xfs /dev/sda1 /mnt 8:1 rw')
  expect(mountOf('/mnt2/a')).toBe('ext4 /dev/root / 254:0 rw')
  expect(mountOf('/mnt/my disk/a')).toBe('nfs4 server:/a b /mnt/my disk 0:41 rw,vers=4.2,nocto')
})
