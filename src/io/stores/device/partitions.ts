/** Reads MBR and GPT partition tables, because the kernel doesn't map those of multipath devices, volumes and most loop devices. Pure. */

import { Buffer } from 'node:buffer'
import type { ReadAt } from './signatures.ts'

/** Bytes of a device. */
export interface Region {
  readonly offset: number
  readonly bytes: number
}

/** Limits for a damaged table. A usual GPT has 128 entries, and Linux maps at most 256 partitions. */
const [ENTRIES_MAX, LOGICAL_MAX] = [8192, 256]
const EXTENDED_TYPES: readonly number[] = [0x05, 0x0f, 0x85]
const PROTECTIVE_TYPE = 0xee

/**
 * Returns the byte ranges of the partitions in a disk's MBR and GPT tables. `bytes`: the size of the disk. A partition that goes beyond the
 * disk is cut.
 */
export function partitionsOf(read: ReadAt, bytes: number, sectorBytes: number): Region[] {
  const at = (offset: number, length: number): Buffer =>
    Buffer.concat([offset < 0 ? Buffer.of() : read(offset, length)], length)
  // The disk of a virtual machine may have other sectors than the device that stores it.
  const all = [...new Set([sectorBytes, 512, 4096])].flatMap((unit) => [
    ...inGpt(at, unit, unit),
    ...inGpt(at, bytes - unit, unit),
    ...(unit <= sectorBytes ? inMbr(at, unit) : []),
  ])
  const inside = all
    .filter((one) => one.offset > 0 && one.offset < bytes && one.bytes > 0)
    .map(({ offset, bytes: size }) => ({ offset, bytes: Math.min(size, bytes - offset) }))
  return [...new Map(inside.map((one) => [`${one.offset} ${one.bytes}`, one])).values()]
}

/** Returns exactly `length` bytes, with zeros after the end of the disk. */
type ReadWhole = (offset: number, length: number) => Buffer

function inGpt(at: ReadWhole, headerAt: number, unit: number): Region[] {
  const header = at(headerAt, 92)
  if (header.toString('latin1', 0, 8) !== 'EFI PART') return []
  const [first, count, entryBytes] = [
    Number(header.readBigUInt64LE(72)),
    header.readUInt32LE(80),
    header.readUInt32LE(84),
  ]
  return Array.from({ length: Math.min(count, ENTRIES_MAX) }, (_, index) => at(first * unit + index * entryBytes, 48))
    .filter((entry) => entry.subarray(0, 16).some((byte) => byte !== 0))
    .map((entry) => {
      const [start, last] = [Number(entry.readBigUInt64LE(32)), Number(entry.readBigUInt64LE(40))]
      return { offset: start * unit, bytes: (last - start + 1) * unit }
    })
}

/** An extended partition is a chain of tables. Each has one logical partition, and the place of the next table within the first. */
function inMbr(at: ReadWhole, unit: number): Region[] {
  const found: Region[] = []
  const tables = [{ offset: 0, extended: 0 }]
  for (const { offset, extended } of tables) {
    const sector = at(offset, 512)
    if (sector.readUInt16BE(510) !== 0x55aa) continue
    for (const entry of [446, 462, 478, 494]) {
      const type = sector.readUInt8(entry + 4)
      const [start, bytes] = [sector.readUInt32LE(entry + 8) * unit, sector.readUInt32LE(entry + 12) * unit]
      if (!EXTENDED_TYPES.includes(type)) {
        if (type !== PROTECTIVE_TYPE) found.push({ offset: offset + start, bytes })
      } else if (tables.length <= LOGICAL_MAX) tables.push({ offset: extended + start, extended: extended || start })
    }
  }
  return found
}
