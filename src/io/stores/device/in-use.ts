/**
 * Reads the flags by which a file system says that it is mounted. Only they show a mount on another host, or in a virtual machine. They
 * also stay set after a crash. Pure.
 */

/** Returns the bytes at `offset`, or fewer at the end of the device. */
export type ReadAt = (offset: number, length: number) => Uint8Array

/** Bytes beyond the end of the device are zeros. */
function fieldsAt(read: ReadAt, offset: number, length: number): DataView {
  const bytes = new Uint8Array(length)
  bytes.set(read(offset, length))
  return new DataView(bytes.buffer)
}

const EXT = { AT: 1024, LOG_BLOCK_SIZE: 0x18, STATE: 0x3a, REVISION: 0x4c, INCOMPATIBLE: 0x60, LENGTH: 0x64 } as const
const EXT_IS_CLEAN = 1
const EXT_NEEDS_RECOVERY = 4

/** With a journal, a mount of ext3 or ext4 sets the feature `needs_recovery`. Without one, it clears the state `clean`. */
export function isExtInUse(read: ReadAt): boolean {
  const fields = fieldsAt(read, EXT.AT, EXT.LENGTH)
  // The magic number has only two bytes, so the random data of an earlier load may contain it.
  const isSuperblock = fields.getUint32(EXT.LOG_BLOCK_SIZE, true) <= 6 && fields.getUint32(EXT.REVISION, true) <= 1
  const isClean = (fields.getUint16(EXT.STATE, true) & EXT_IS_CLEAN) !== 0
  return isSuperblock && (!isClean || (fields.getUint32(EXT.INCOMPATIBLE, true) & EXT_NEEDS_RECOVERY) !== 0)
}

const FAT = { SECTORS_PER_TABLE: 22, STATE: 37, STATE_OF_FAT32: 65, LENGTH: 66 } as const
const FAT_IS_DIRTY = 1

export function isFatInUse(read: ReadAt): boolean {
  const fields = fieldsAt(read, 0, FAT.LENGTH)
  const isFat32 = fields.getUint16(FAT.SECTORS_PER_TABLE, true) === 0
  return (fields.getUint8(isFat32 ? FAT.STATE_OF_FAT32 : FAT.STATE) & FAT_IS_DIRTY) !== 0
}

const EXFAT_FLAGS_AT = 106
const EXFAT_IS_DIRTY = 2

export function isExfatInUse(read: ReadAt): boolean {
  return (fieldsAt(read, EXFAT_FLAGS_AT, 1).getUint8(0) & EXFAT_IS_DIRTY) !== 0
}
