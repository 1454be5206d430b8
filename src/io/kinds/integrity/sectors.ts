/**
 * The contents of an integrity stage's objects. Each sector begins with a line of text that `strings` shows, continues with bytes that
 * depend only on that line, and ends with a CRC-32. Pure.
 */

import { crc32 } from 'node:zlib'
import { SECTOR_BYTES } from '../../../work/kinds/integrity/data.ts'
import { hashNumbers, hashText, Random } from '../../../work/random.ts'

export interface Identity {
  readonly run: string
  readonly name: string
}

/** What a sector with a right checksum says about itself. */
export interface Label extends Identity {
  readonly offset: number
  readonly version: number
}

const CHECKSUM_AT = SECTOR_BYTES - 4
const LINE = /^paceline version=(\d+) offset=(\d+) run=(\w+) object=([^\n]*)\n/

/** Versions have a fixed width, so that all versions of a sector have the same layout. */
const startOf = (version: number): string => `paceline version=${String(version).padStart(10, '0')} offset=`

/**
 * Builds `size` bytes of one version of an object, from the offset `from` on. Each sector has a label and a checksum. `size` and `from` are
 * multiples of SECTOR_BYTES.
 */
export function contentsOf({ run, name }: Identity, version: number, size: number, from = 0): Buffer {
  const words = new Uint32Array(size / 4)
  const data = Buffer.from(words.buffer)
  const seed = hashText(`${run} ${name}`)
  const start = startOf(version)
  for (let at = 0; at < size; at += SECTOR_BYTES) {
    const random = new Random(hashNumbers(seed, version, from + at))
    for (let word = at / 4; word < (at + CHECKSUM_AT) / 4; word++) words[word] = random.next()
    data.write(`${start}${from + at} run=${run} object=${name}\n`, at, CHECKSUM_AT)
    data.writeUInt32LE(crc32(data.subarray(at, at + CHECKSUM_AT)), at + CHECKSUM_AT)
  }
  return data
}

/** The version of an object whose sectors are all right and of one version; otherwise null. It takes one CRC for all of them. */
export function wholeVersion(data: Buffer, { run, name }: Identity): number | null {
  const version = claimedVersion(data)
  if (version === null || crc32(data) !== checksumOfWhole(data.length)) return null
  const [start, end] = [startOf(version), ` run=${run} object=${name}\n`]
  for (let at = 0; at < data.length; at += SECTOR_BYTES) {
    const offset = String(at)
    const isRight =
      hasText(data, at, start) &&
      hasText(data, at + start.length, offset) &&
      hasText(data, at + start.length + offset.length, end)
    if (!isRight) return null
  }
  return version
}

/** False for text that isn't ASCII. */
function hasText(data: Buffer, at: number, text: string): boolean {
  for (let index = 0; index < text.length; index++) {
    const code = text.charCodeAt(index)
    if (data[at + index] !== code || code > 127) return false
  }
  return true
}

const checksumsBySize = new Map<number, number>()

/** A sector that ends with its own CRC changes a running CRC in the same way whatever it contains. */
function checksumOfWhole(size: number): number {
  let checksum = checksumsBySize.get(size)
  if (checksum !== undefined) return checksum
  const sector = contentsOf({ run: '', name: '' }, 0, SECTOR_BYTES)
  checksum = 0
  for (let at = 0; at < size; at += SECTOR_BYTES) checksum = crc32(sector, checksum)
  checksumsBySize.set(size, checksum)
  return checksum
}

/**
 * Parses the line at the start of a sector: its run, object, offset and version. Null if the checksum is wrong, or there is no such line.
 */
export function labelOf(sector: Buffer): Label | null {
  if (crc32(sector.subarray(0, CHECKSUM_AT)) !== sector.readUInt32LE(CHECKSUM_AT)) return null
  const [, version, offset, run, name] = LINE.exec(sector.toString('utf8', 0, sector.indexOf('\n') + 1)) ?? []
  return run === undefined || name === undefined
    ? null
    : { run, name, offset: Number(offset), version: Number(version) }
}

/** The version that a sector claims, whatever its checksum; null if it claims none. */
export function claimedVersion(sector: Buffer): number | null {
  const [, digits] = /^paceline version=(\d{10})/.exec(sector.toString('latin1', 0, 32)) ?? []
  return digits === undefined ? null : Number(digits)
}
