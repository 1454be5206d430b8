/** The signatures and rules of raw devices, without any device. */

import { describe, expect, it } from 'vitest'
import { type Device, describeDevice, numberOf, regionIn } from '../../../../src/io/stores/device/device.ts'
import { checkWritable } from '../../../../src/io/stores/device/hold.ts'
import { signaturesOf } from '../../../../src/io/stores/device/signatures.ts'
import { allowPlan } from '../../../../src/io/system/containment.ts'
import { devicePath } from '../../../../src/shared/system/paths.ts'

const [KIB, MIB] = [1024, 2 ** 20]
const BYTES = 4 * MIB

type Marks = readonly (readonly [number, string])[]

function signaturesIn(marks: Marks): ReturnType<typeof signaturesOf> {
  const image = Buffer.alloc(BYTES)
  for (const [offset, magic] of marks) image.write(magic, offset, 'latin1')
  return signaturesOf((offset, length) => image.subarray(offset, offset + length), BYTES)
}

function found(marks: Marks): string[] {
  return signaturesIn(marks).map(({ what, isMember }) => `${what}${isMember ? '!' : ''}`)
}

describe('signatures', () => {
  it.each([
    [1080, '\x53\xef', 'an ext2, ext3 or ext4 file system'],
    [0, 'XFSB', 'an XFS file system'],
    [0, 'LUKS\xba\xbe', 'a LUKS encrypted volume'],
    [4086, 'SWAPSPACE2', 'swap space'],
    [510, '\x55\xaa', 'an MBR partition table or boot sector'],
    [BYTES - 512, 'EFI PART', 'a GPT partition table'],
    [536, 'LVM2 001', 'an LVM physical volume!'],
    [4 * KIB, '\xfc\x4e\x2b\xa9', 'a member of an md RAID array!'],
    [BYTES - 8 * KIB, '\xfc\x4e\x2b\xa9', 'a member of an md RAID array!'],
    [BYTES - 64 * KIB, '\xfc\x4e\x2b\xa9', 'a member of an md RAID array!'],
    [BYTES - 3 * KIB, '\x0c\xb1\xba', 'a member of a ZFS pool!'],
  ])('finds the mark at %i', (offset, magic, what) => expect(found([[offset, magic]])).toEqual([what]))

  it.each<[string, boolean, Marks]>([
    ['a clean ext4', false, [[1080, '\x53\xef\x01']]],
    ['a mounted ext2', true, [[1080, '\x53\xef\x00']]],
    [
      'a mounted ext4',
      true,
      [
        [1080, '\x53\xef\x01'],
        [1120, '\x06'],
      ],
    ],
    [
      'random data with the magic of ext4',
      false,
      [
        [1080, '\x53\xef\x00'],
        [1048, 'data'],
      ],
    ],
    [
      'a clean FAT16',
      false,
      [
        [22, '\x20'],
        [54, 'FAT16   '],
        [65, '\x01'],
      ],
    ],
    [
      'a mounted FAT16',
      true,
      [
        [22, '\x20'],
        [54, 'FAT16   '],
        [37, '\x01'],
      ],
    ],
    [
      'a clean FAT32',
      false,
      [
        [82, 'FAT32   '],
        [37, '\x01'],
      ],
    ],
    [
      'a mounted FAT32',
      true,
      [
        [82, 'FAT32   '],
        [65, '\x01'],
      ],
    ],
    ['a clean exFAT', false, [[3, 'EXFAT   ']]],
    [
      'a mounted exFAT',
      true,
      [
        [3, 'EXFAT   '],
        [106, '\x02'],
      ],
    ],
  ])('%s says that it is in use: %s', (_, isInUse, marks) => {
    expect(signaturesIn(marks).map((one) => one.isInUse === true)).toEqual([isInUse])
  })

  it('finds nothing on an empty device', () => expect(found([])).toEqual([]))

  it("doesn't name the protective MBR of a GPT", () => {
    expect(found([[510, '\x55\xaaEFI PART']])).toEqual(['a GPT partition table'])
  })

  it('counts a Btrfs as a member only if it has several devices', () => {
    const withDevices = (count: string) =>
      found([
        [65_600, '_BHRfS_M'],
        [65_672, count],
      ])
    expect(withDevices('\x01')).toEqual(['a Btrfs file system'])
    expect(withDevices('\x02')).toEqual(['a member of a Btrfs file system on several devices!'])
  })
})

const disk: Device = {
  ...{ path: '/dev/none1', number: '8:17', bytes: 8 * MIB, sectorBytes: 4096, model: 'Disk 9' },
  ...{ signatures: [{ what: 'an XFS file system', isMember: false }], uses: [] },
}
const allowing = (...places: string[]) => ({ allow: places.map((place) => `file://${place}`), allowExec: false })

describe('consent', () => {
  it('needs exactly this device, and says what it contains', () => {
    checkWritable(disk, allowing('/dev/none1'))
    for (const place of ['/', '/dev', '/dev/none', '/dev/none10']) {
      expect(() => checkWritable(disk, allowing(place))).toThrow(/8 MiB, model Disk 9.*XFS.*--allow \/dev\/none1$/)
    }
  })

  it("isn't given by the plan that names the device", () => {
    const own = allowPlan({ ...allowing('/tmp/paceline'), isDefault: true }, ['direct:///dev/none1'])
    expect(() => checkWritable(disk, own)).toThrow('add --allow /dev/none1')
  })

  it.each<Partial<Device>>([
    {},
    { uses: ['/dev/none1 is used as swap space'] },
    { signatures: [{ what: 'an LVM physical volume', isMember: true }] },
    { probeFailure: 'blkid crashed' },
  ])('is refused with the assurance that nothing was written: %j', (more) => {
    expect(() => checkWritable({ ...disk, ...more }, allowing('/tmp'))).toThrow('This stage has written nothing to it')
  })

  it("doesn't cover a device that is in use or a member", () => {
    const check = (more: Partial<Device>) => () => checkWritable({ ...disk, ...more }, allowing(disk.path))
    expect(check({ uses: ['/dev/none1 is a part of /dev/md0'] })).toThrow('is in use: /dev/none1 is a part of /dev/md0')
    expect(check({ signatures: [{ what: 'an LVM physical volume', isMember: true }] })).toThrow('wipefs')
  })
})

it('a region has whole blocks, and must fit the device and its sectors', () => {
  expect(regionIn(disk, { offset: 4096, bytes: null }, MIB)).toEqual({ offset: 4096, bytes: 7 * MIB })
  expect(() => regionIn(disk, { offset: 8 * MIB, bytes: null }, 4096)).toThrow('beyond the device')
  expect(() => regionIn(disk, { offset: 4096, bytes: 8 * MIB }, 4096)).toThrow('beyond the device')
  expect(() => regionIn(disk, { offset: 512, bytes: MIB }, 4096)).toThrow('offset 512 must be a multiple')
  expect(() => regionIn(disk, { offset: 0, bytes: MIB }, 512)).toThrow('block_size 512 must be a multiple')
  expect(() => regionIn(disk, { offset: 0, bytes: 4096 }, MIB)).toThrow('is larger than')
})

it('names, numbers and descriptions', () => {
  const uris = ['direct:///dev/x/', 'file:////tmp/../dev/./x', 'file:///dev/shm/x', 'file:///devel/x', 's3://dev/x']
  expect(uris.map(devicePath)).toEqual(['/dev/x', '/dev/x', null, null, null])
  expect([0x811n, 0x110303n].map(numberOf)).toEqual(['8:17', '259:259'])
  expect(describeDevice({ ...disk, model: null, signatures: [] })).toBe(
    '/dev/none1 (8 MiB, unknown model) has no known signature',
  )
})
