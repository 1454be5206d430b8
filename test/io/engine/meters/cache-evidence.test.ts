/** What may keep a load from the storage: missing mounts, holes, memory. */

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { describe, expect, it, onTestFinished } from 'vitest'
import { watchCacheEvidence } from '../../../../src/io/engine/meters/cache-evidence.ts'
import { devicesOf } from '../../../../src/io/engine/meters/devices.ts'
import { findSparseFile } from '../../../../src/io/engine/meters/holes.ts'
import { MissingMounts, signOfMissingMount } from '../../../../src/io/engine/targets/missing-mounts.ts'
import { mountOf } from '../../../../src/io/stores/mounts.ts'
import { plainResult } from '../../../../src/work/results/result.ts'
import { tempFolder } from '../../helpers.ts'

describe('a missing mount', () => {
  const folders = ['/mnt/empty', '/mnt/used/file', '/mnt/nas', '/scratch', '/srv/db/file', '/srv/new', '/tmp', '/job']
  const host = {
    resolved: (place: string) => (place === '/db' ? '/srv/linked' : place),
    fstab:
      '# /dev/x /srv/new ext4\nUUID=1 / ext4 rw\nnas:/a /mnt/nas nfs rw\n/dev/sdb\t/srv/db/ xfs rw\n/f none swap sw\n/dev/sdc /db xfs rw',
    usual: ['/tmp', '/job'],
    mountPointOf: (place: string) => (place.startsWith('/mnt/nas') ? '/mnt/nas' : '/'),
    exists: (place: string) => folders.some((one) => `${one}/`.startsWith(`${place}/`)),
    isEmptyFolder: (place: string) => folders.includes(place),
  }

  it.each([
    ['/srv/db/bench', 'fstab', '/srv/db'],
    ['/srv/linked/bench', 'fstab', '/srv/linked'],
    ['/mnt/bench/a', 'created', '/mnt/bench'],
    ['/mnt/empty/a', 'created', '/mnt/empty'],
    ['/scratch/a', 'created', '/scratch'],
    ['/data/a', 'created', '/data'],
    ['/mnt/empty', 'empty', '/mnt/empty'],
  ])('is suspected for %s', (folder, sign, mountPoint) => {
    expect(signOfMissingMount(folder, host)).toEqual({ sign, folder, mountPoint })
  })

  it.each(['/mnt/nas/a', '/mnt/used/a', '/srv/new/a', '/srv/dbx', '/tmp/a/b', '/job/a'])(
    'is not suspected for %s',
    (folder) => {
      expect(signOfMissingMount(folder, host)).toBeNull()
    },
  )
})

describe('holes', () => {
  const SIZE = 1 << 20
  const isOnExt4 = statfsSync(tmpdir()).type === 0xef53 && devicesOf([tmpdir()]) !== null

  it('are found in a sparse file', async () => {
    const [full, sparse] = [`${tempFolder()}/full`, `${tempFolder()}/sparse`]
    writeFileSync(full, Buffer.alloc(SIZE, 1))
    writeFileSync(sparse, '')
    truncateSync(sparse, SIZE)
    expect(await findSparseFile([`${full}.gone`, full, sparse], false)).toBe(sparse)
  })

  // Like NFS, tmpfs answers direct reads without a disk, so every block of zeros there would look like a hole.
  it.skipIf(mountOf('/dev/shm')?.fileSystem !== 'tmpfs')(
    'are not found in written zeros on storage without a disk',
    async () => {
      const folder = mkdtempSync('/dev/shm/paceline-')
      onTestFinished(() => rmSync(folder, { recursive: true }))
      writeFileSync(`${folder}/zeros`, Buffer.alloc(SIZE))
      expect(await findSparseFile([`${folder}/zeros`], false)).toBeNull()
    },
  )

  it.skipIf(!isOnExt4)('are found in an allocated file, but not in zeros that were written', async () => {
    const [zeros, allocated] = [`${tempFolder()}/zeros`, `${tempFolder()}/allocated`]
    writeFileSync(zeros, Buffer.alloc(SIZE))
    execFileSync('fallocate', ['-l', String(SIZE), allocated])
    expect(await findSparseFile([zeros, allocated], true)).toBe(allocated)
  })
})

it.skipIf(mountOf('/dev/shm')?.fileSystem !== 'tmpfs')('a target in memory is named', async () => {
  const addReach = watchCacheEvidence(
    { uris: ['file:///dev/shm/a/'], reads: 'cached', syncs: 'none' },
    new MissingMounts(),
  ).finish
  const { reach } = await addReach(plainResult({ startedAt: 0, endedAt: 1 }))
  expect(reach).toMatchObject({ on: 'files', inMemory: { folder: '/dev/shm/a', fileSystem: 'tmpfs' } })
})
