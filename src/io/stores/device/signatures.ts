/** Recognizes the common signatures by their marks at fixed places, and joins them with those that blkid has found. Pure. */

import { isExfatInUse, isExtInUse, isFatInUse, type ReadAt } from './in-use.ts'

export type { ReadAt }

export interface Signature {
  /** "an ext2, ext3 or ext4 file system". */
  readonly what: string
  /** The device is a part of something that may span other devices, which a write would destroy too. */
  readonly isMember: boolean
  /** The file system says that it is mounted, here or on another host. */
  readonly isInUse?: true
  /** blkid hasn't found it, so wipefs may not remove it. */
  readonly isUnconfirmed?: boolean
  /** The partition or disk that has it, if that isn't the device itself. */
  readonly on?: string
}

interface Mark {
  readonly what: string
  /** blkid's names for it, with spaces between them. */
  readonly types: string
  /** Any of them counts. Each character is one byte. */
  readonly magics: readonly string[]
  /** Offsets in bytes, for a device of this size. */
  places(bytes: number): readonly number[]
  readonly isMember?: true
  /** Missing if the file system has no flag for that. */
  isInUse?(read: ReadAt): boolean
}

const KIB = 1024
const roundDown = (bytes: number, unit: number): number => bytes - (bytes % unit)
const markAt = (what: string, types: string, magic: string, ...places: number[]): Mark => ({
  what,
  types,
  magics: [magic],
  places: () => places,
})
const member = (mark: Mark): Mark => ({ ...mark, isMember: true })

/** ZFS has two labels of 256 KiB at each end. The second half of each is a ring of blocks, not all of which are used. */
function zfsPlaces(bytes: number): number[] {
  const label = 256 * KIB
  const labels = [0, label, roundDown(bytes, label) - 2 * label, roundDown(bytes, label) - label]
  return labels.flatMap((start) => Array.from({ length: 128 }, (_, slot) => start + (128 + slot) * KIB))
}

const MBR = markAt('an MBR partition table or boot sector', 'dos PMBR', '\x55\xaa', 510)

const MARKS: readonly Mark[] = [
  member(markAt('an LVM physical volume', 'LVM2_member', 'LVM2 001', 24, 536, 1048, 1560)),
  member({
    what: 'a member of an md RAID array',
    types: 'linux_raid_member',
    magics: ['\xfc\x4e\x2b\xa9', '\xa9\x2b\x4e\xfc'],
    // Metadata 1.1, 1.2, 1.0 and 0.90.
    places: (bytes) => [0, 4 * KIB, roundDown(bytes - 8 * KIB, 4 * KIB), roundDown(bytes, 64 * KIB) - 64 * KIB],
  }),
  member({
    what: 'a member of a firmware RAID array',
    types: 'isw_raid_member ddf_raid_member',
    magics: ['Intel Raid ISM Cfg Sig. ', '\xde\x11\xde\x11'],
    // In the last two sectors, which have 512 bytes or 4 KiB.
    places: (bytes) => [bytes - 1024, bytes - 512, bytes - 8 * KIB, bytes - 4 * KIB],
  }),
  member({
    what: 'a member of a ZFS pool',
    types: 'zfs_member',
    magics: ['\x0c\xb1\xba\0\0\0\0\0', '\0\0\0\0\0\xba\xb1\x0c'],
    places: zfsPlaces,
  }),
  member(markAt('a member of a bcache set', 'bcache', '\xc6\x85\x73\xf6\x4e\x1a\x45\xca', 4 * KIB + 24)),
  member({
    what: 'a member of a DRBD resource',
    types: 'drbd',
    magics: ['\x83\x74\x02\x6b', '\x83\x74\x02\x6c', '\x83\x74\x02\x6d'],
    places: (bytes) => [roundDown(bytes, 4 * KIB) - 4 * KIB + 60],
  }),
  member(markAt('a Ceph OSD', 'ceph_bluestore', 'bluestore block device', 0)),
  member(markAt('a member of an Oracle ASM disk group', 'oracleasm', 'ORCLDISK', 32)),
  member(markAt('a member of a VMFS volume', 'VMFS_volume_member', '\x0d\xd0\x01\xc0', 1024 * KIB)),
  {
    what: 'a GPT partition table',
    types: 'gpt PMBR',
    magics: ['EFI PART'],
    places: (bytes) => [512, 4 * KIB, bytes - 512, bytes - 4 * KIB],
  },
  markAt('a LUKS encrypted volume', 'crypto_LUKS', 'LUKS\xba\xbe', 0),
  markAt('a BitLocker encrypted volume', 'BitLocker', '-FVE-FS-', 3),
  { ...markAt('an ext2, ext3 or ext4 file system', 'ext2 ext3 ext4 ext4dev', '\x53\xef', 1080), isInUse: isExtInUse },
  markAt('an XFS file system', 'xfs', 'XFSB', 0),
  markAt('a Btrfs file system', 'btrfs', '_BHRfS_M', 64 * KIB + 64),
  markAt('an F2FS file system', 'f2fs', '\x10\x20\xf5\xf2', KIB),
  markAt('an NTFS file system', 'ntfs', 'NTFS    ', 3),
  { ...markAt('an exFAT file system', 'exfat dos', 'EXFAT   ', 3), isInUse: isExfatInUse },
  {
    what: 'a FAT file system',
    types: 'vfat',
    magics: ['FAT12   ', 'FAT16   ', 'FAT32   '],
    places: () => [54, 82],
    isInUse: isFatInUse,
  },
  markAt('an ISO 9660 file system', 'iso9660', 'CD001', 32 * KIB + 1),
  markAt('a SquashFS file system', 'squashfs squashfs3', 'hsqs', 0),
  markAt('an EROFS file system', 'erofs', '\xe2\xe1\xf5\xe0', KIB),
  markAt('an APFS container', 'apfs', 'NXSB', 32),
  markAt('a GFS2 file system', 'gfs gfs2', '\x01\x16\x19\x70', 64 * KIB),
  markAt('an OCFS2 file system', 'ocfs2', 'OCFSV2', KIB, 2 * KIB, 4 * KIB, 8 * KIB),
  // At the end of the first page, whose size depends on the host.
  markAt('swap space', 'swap', 'SWAPSPACE2', ...[4, 8, 16, 64].map((page) => page * KIB - 10)),
  MBR,
]

/** Where a Btrfs superblock has the number of its devices. */
const BTRFS_DEVICES_AT = 64 * KIB + 0x88

/** blkid's names for members that it doesn't count as RAID. External journals and logs belong to a file system elsewhere. */
export const MEMBER_TYPES: readonly string[] =
  'zfs_member bcache ceph_bluestore oracleasm VMFS_volume_member LVM1_member LVM2_member drbd drbdmanage_control_volume drbdproxy_datalog stratis mpool jbd xfs_external_log DM_snapshot_cow'.split(
    ' ',
  )

/** A signature as blkid names it. */
export interface Probed extends Signature {
  readonly type: string
}

/** Returns the signatures on a device of this size: those in MARKS, and the others that blkid has `probed` (null: it wasn't asked). */
export function signaturesOf(read: ReadAt, bytes: number, probed: readonly Probed[] | null = null): Signature[] {
  const has = (offset: number, magic: string): boolean =>
    offset >= 0 && String.fromCharCode(...read(offset, magic.length)) === magic
  const isSame = ({ types }: Mark, { type }: Probed): boolean => types.split(' ').includes(type)
  const isConfirmed = (mark: Mark): boolean => probed?.some((one) => isSame(mark, one)) === true
  // wipefs leaves some of the many marks of ZFS, so only blkid can tell whether a pool was wiped.
  const found = MARKS.filter((mark) =>
    mark.types === 'zfs_member' && probed !== null
      ? isConfirmed(mark)
      : mark.places(bytes).some((offset) => mark.magics.some((magic) => has(offset, magic))),
  )
  // These begin with a sector that ends like an MBR.
  const hasOwnBootSector = found.some(({ what }) => /GPT|FAT|NTFS|BitLocker/.test(what))
  const own = found
    .filter((mark) => mark !== MBR || !hasOwnBootSector)
    .map((mark) => ({ ...describeMark(mark, read), isUnconfirmed: !isConfirmed(mark) }))
  return [...own, ...(probed ?? []).filter((one) => !found.some((mark) => isSame(mark, one)))]
}

function describeMark(mark: Mark, read: ReadAt): Signature {
  const spansDevices = mark.types === 'btrfs' && (read(BTRFS_DEVICES_AT, 1)[0] ?? 0) > 1
  return {
    what: spansDevices ? 'a member of a Btrfs file system on several devices' : mark.what,
    isMember: spansDevices || mark.isMember === true,
    ...(mark.isInUse?.(read) === true && { isInUse: true }),
  }
}
