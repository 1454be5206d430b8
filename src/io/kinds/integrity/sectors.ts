/**
 * The contents of an integrity stage's objects. Each sector begins with a line of text that `strings` shows, continues with bytes that
 * depend only on that line, and ends with a CRC-32. Pure.
 *
 *   paceline version=0000000007 offset=4096 run=RUN object=agent-1.0.3.0.dat
 */

import { crc32 } from 'node:zlib'
import { SECTOR_BYTES } from '../../../work/kinds/integrity/sector.ts'
import { hashNumbers, hashText, Random } from '../../../work/random.ts'

export interface Identity {
  readonly run: string
  readonly name: string
}

/** One version of an object. */
export interface Version extends Identity {
  readonly version: number
  readonly size: number
}

/** What a sector with a right checksum says about itself. */
export interface Label extends Identity {
  readonly offset: number
  readonly version: number
}

const CHECKSUM_AT = SECTOR_BYTES - 4
const DIGIT_ZERO = 0x30
const LINE = /^paceline version=(\d+) offset=(\d+) run=(\w+) object=([^\n]*)\n/

/** Versions have a fixed width, so that all versions of a sector have the same layout. */
const startOf = (version: number): string => `paceline version=${String(version).padStart(10, '0')} offset=`

/**
 * Writes or compares the line of each sector of one version of an object, in the order of their offsets. Lines differ only in their
 * offset, so the rest is encoded once. It works on four bytes at a time, and the last four may overlap with those before.
 */
class Lines {
  readonly #start: string
  readonly #end: string
  readonly #bytes = Buffer.allocUnsafe(CHECKSUM_AT)
  readonly #line = viewOf(this.#bytes)
  #length = 0
  #digitsEnd = 0
  /** The first offset that has more digits than the current line. */
  #longerAt = 0

  constructor({ run, name }: Identity, version: number) {
    this.#start = startOf(version)
    this.#end = ` run=${run} object=${name}\n`
  }

  /** Writes the line for `offset` to the start of a sector. */
  write(view: DataView, offset: number): void {
    this.#moveTo(offset)
    const line = this.#line
    const last = this.#length - 4
    for (let index = 0; index < last; index += 4) view.setInt32(index, line.getInt32(index, true), true)
    view.setInt32(last, line.getInt32(last, true), true)
  }

  /** Tells whether the sector at this offset of a whole object begins with its line. */
  isAt(view: DataView, offset: number): boolean {
    this.#moveTo(offset)
    const line = this.#line
    const last = this.#length - 4
    for (let index = 0; index < last; index += 4) {
      if (view.getInt32(offset + index, true) !== line.getInt32(index, true)) return false
    }
    return view.getInt32(offset + last, true) === line.getInt32(last, true)
  }

  /** Puts `offset` into the line. It only overwrites the digits, unless there are more of them than before. */
  #moveTo(offset: number): void {
    if (offset < this.#longerAt) {
      for (let at = this.#digitsEnd - 1, rest = offset; rest > 0; at--, rest = (rest / 10) | 0)
        this.#bytes[at] = DIGIT_ZERO + (rest % 10)
      return
    }
    const digits = String(offset)
    this.#length = this.#bytes.write(this.#start + digits + this.#end)
    this.#digitsEnd = this.#start.length + digits.length
    this.#longerAt = 10 ** digits.length
  }
}

/** Builds `size` bytes of one version of an object, from the offset `from` on. Both are multiples of SECTOR_BYTES. */
export function contentsOf(identity: Identity, version: number, size: number, from = 0): Buffer {
  return fillContents(Buffer.alloc(size), identity, version, from)
}

/** Each sector is made here and then copied, which costs less than a new view of it for its checksum. */
const draft = Buffer.alloc(SECTOR_BYTES)
const draftView = viewOf(draft)
const draftBody = draft.subarray(0, CHECKSUM_AT)

/** Like `contentsOf`, into `data`, which it returns. */
export function fillContents<Data extends Buffer>(data: Data, identity: Identity, version: number, from = 0): Data {
  const seed = hashText(`${identity.run} ${identity.name}`)
  const lines = new Lines(identity, version)
  for (let at = 0; at < data.length; at += SECTOR_BYTES) {
    new Random(hashNumbers(seed, version, from + at)).fill(draftView, 0, CHECKSUM_AT)
    lines.write(draftView, from + at)
    draftView.setUint32(CHECKSUM_AT, crc32(draftBody), true)
    data.set(draft, at)
  }
  return data
}

/** The version of an object whose sectors are all right and of one version; otherwise null. It takes one CRC for all of them. */
export function wholeVersion(data: Buffer, identity: Identity): number | null {
  const version = claimedVersion(data)
  if (version === null || data.length % SECTOR_BYTES !== 0 || crc32(data) !== checksumOfWhole(data.length)) return null
  const view = viewOf(data)
  const lines = new Lines(identity, version)
  for (let at = 0; at < data.length; at += SECTOR_BYTES) {
    if (!lines.isAt(view, at)) return null
  }
  return version
}

function viewOf(data: Buffer): DataView {
  return new DataView(data.buffer, data.byteOffset, data.length)
}

const checksumsBySize = new Map<number, number>()

/** Returns the CRC that all intact objects of this size have: a sector that ends with its own CRC changes a running CRC in one fixed way. */
function checksumOfWhole(size: number): number {
  return checksumsBySize.getOrInsertComputed(size, () => {
    const sector = contentsOf({ run: '', name: '' }, 0, SECTOR_BYTES)
    let checksum = 0
    for (let at = 0; at < size; at += SECTOR_BYTES) checksum = crc32(sector, checksum)
    return checksum
  })
}

/** Parses the line at the start of a sector. Null if the checksum is wrong, or there is no such line. */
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
