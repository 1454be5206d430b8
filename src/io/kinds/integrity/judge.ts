/** The rules that judge one read. If an honest store can explain what was read, it is right. Pure. */

import type { Wrong } from '../../../work/kinds/integrity/data.ts'
import { SECTOR_BYTES } from '../../../work/kinds/integrity/sector.ts'
import { claimedVersion, contentsOf, type Label, labelOf, type Version, wholeVersion } from './sectors.ts'

/**
 * What a read returned. Null: the storage says that the object doesn't exist. `right`: the thread that read the bytes has found that
 * `isRight` holds, and has left them out.
 */
export type Returned = Buffer | null | 'right'

/** What the reader knew before the read began. */
export interface Known extends Version {
  /** The last acknowledged version, at least 1. Later versions are right too. */
  readonly version: number
  /** Object stores replace an object as a whole. Files are overwritten in place. */
  readonly isAtomic: boolean
  /**
   * What may have happened to the object since that version. `none`: nothing. `stopped`: a write failed, or its writer died, so a
   * file may hold parts of it. `running`: writes may overlap with the read.
   */
  readonly writes: 'none' | 'stopped' | 'running'
  /** A raw device: until a write arrives, the object's place has other contents. */
  readonly isOnDevice?: boolean
  /** The version of the write that failed, if that is known. */
  readonly attempted?: number
}

/** A torn sector names only its first version. The other one is among this many, because writers skip versions of wrong objects. */
const EARLIER_VERSIONS = 64

/** A tear replaces whole runs of random bytes. If only this many bytes of a sector are wrong, another version must explain them. */
const FLIPPED_BYTES_MAX = 2
/** A tear this close to either end of the random bytes may change only a few of them. */
const EDGE_BYTES = 16

/** Tells whether `data` is the whole object, in the expected version or a later one. That is right on any storage, at any time. */
export function isRight(data: Buffer, expected: Version): boolean {
  return data.length === expected.size && (wholeVersion(data, expected) ?? 0) >= expected.version
}

/**
 * Compares what a read returned with the last acknowledged version of the object. Returns null if the read is right, or else how the data
 * is old or corrupt.
 */
export function judge(data: Returned, known: Known): Wrong | null {
  if (data === null) return { kind: 'old', offset: 0, found: null, detail: 'no object' }
  if (data === 'right' || isRight(data, known)) return null
  // File systems store a name and a size before the data, so a first write that is lost or late leaves zeros or a short file.
  if (!known.isAtomic && data.length > 0 && data.every((byte) => byte === 0)) {
    return { kind: 'old', offset: 0, found: null, detail: 'only zeros' }
  }
  if (data.length > known.size) return corrupt(known.size, `more than ${known.size} bytes`)
  if (data.length < known.size) {
    const detail = `${data.length} of ${known.size} bytes`
    return { kind: known.isAtomic ? 'corrupt' : 'old', offset: data.length, found: null, detail }
  }
  const versions = new Map<number, number>()
  const damaged: number[] = []
  let torn: Wrong | null = null
  for (let offset = 0; offset < data.length; offset += SECTOR_BYTES) {
    const label = labelOf(sectorAt(data, offset))
    if (known.isOnDevice && isUnwritten(sectorAt(data, offset), label, known)) {
      torn ??= { kind: 'old', offset, found: null, detail: 'what the device held before the run' }
    } else if (label === null) damaged.push(offset)
    else if (label.run !== known.run || label.name !== known.name || label.offset !== offset) {
      return corrupt(offset, `data of ${label.name}, offset ${label.offset}, run ${label.run}`.slice(0, 500))
    } else if (!versions.has(label.version)) versions.set(label.version, offset)
  }
  for (const offset of damaged) {
    const wrong = judgeDamaged(sectorAt(data, offset), offset, known, [...versions.keys()])
    if (wrong?.kind === 'corrupt') return wrong
    torn ??= wrong
  }
  return judgeVersions(versions, known) ?? torn
}

/** A damaged sector of this run still has the start of its line, or the run's ID. */
function isUnwritten(sector: Buffer, label: Label | null, { run }: Known): boolean {
  return label === null ? claimedVersion(sector) === null && !sector.includes(` run=${run} `) : label.run !== run
}

/** `versions`: the first offset of each version that was found. */
function judgeVersions(versions: ReadonlyMap<number, number>, known: Known): Wrong | null {
  const [first, second] = versions
  if (known.isAtomic && first !== undefined && second !== undefined) {
    return corrupt(second[1], `a mix of the versions ${first[0]} and ${second[0]}`)
  }
  const oldest = versions.keys().reduce((a, b) => Math.min(a, b), known.version)
  if (oldest === known.version) return null
  return { kind: 'old', offset: versions.get(oldest) ?? 0, found: oldest, behind: oldest, detail: `version ${oldest}` }
}

/** A sector with a wrong checksum. `found`: the versions of the other sectors. */
function judgeDamaged(sector: Buffer, offset: number, known: Known, found: readonly number[]): Wrong | null {
  if (known.isAtomic) return corrupt(offset, 'a wrong checksum')
  if (known.writes === 'running') return mayBeTorn(sector, offset, known) ? null : corrupt(offset, 'a wrong checksum')
  const earlier = Array.from({ length: EARLIER_VERSIONS }, (_, back) => known.version - back)
  const near = [...earlier, known.attempted ?? 0, claimedVersion(sector) ?? 0, ...found]
  const versions = [...new Set(near.flatMap((version) => [version - 1, version, version + 1]))].filter((one) => one > 0)
  const images = versions.map((version) => contentsOf(known, version, SECTOR_BYTES, offset))
  const allowed = images.filter((_, at) => (versions[at] ?? 0) >= known.version)
  if (known.writes === 'stopped' && isMixOf(sector, allowed)) return null
  // A replica that lags behind may show an earlier write half done.
  if (isMixOf(sector, images))
    return { kind: 'old', offset, found: null, behind: known.version - 1, detail: 'a part of an older version' }
  return corrupt(offset, 'a wrong checksum')
}

/** Any number of writes may have passed, so this only looks for damage that no mix of versions has. */
function mayBeTorn(sector: Buffer, offset: number, known: Known): boolean {
  const claimed = claimedVersion(sector)
  if (claimed === null) return false
  const image = contentsOf(known, claimed, SECTOR_BYTES, offset)
  const lineEnd = image.indexOf('\n')
  const wrong = [...sector.keys()].filter((at) => sector[at] !== image[at])
  // All versions have the same line of text, except for their number.
  if (wrong.some((at) => at <= lineEnd)) return false
  const isAtEdge = (at: number): boolean => at <= lineEnd + EDGE_BYTES || at >= SECTOR_BYTES - EDGE_BYTES
  if (wrong.length > FLIPPED_BYTES_MAX || wrong.some(isAtEdge)) return true
  // A read and a write that overtake each other tear twice, which can leave a single byte of the other version.
  const others = [known.version, claimed - 1, claimed + 1].filter((version) => version >= known.version)
  return others.some((version) => {
    const other = contentsOf(known, version, SECTOR_BYTES, offset)
    return wrong.every((at) => sector[at] === other[at])
  })
}

/** Each byte must match together with a neighbour: a single damaged byte may match another version by chance. */
function isMixOf(sector: Buffer, images: readonly Buffer[]): boolean {
  const fits = (image: Buffer, at: number): boolean => image[at] === sector[at]
  return sector.every((_, at) =>
    images.some((image) => fits(image, at) && (fits(image, at - 1) || fits(image, at + 1))),
  )
}

function sectorAt(data: Buffer, offset: number): Buffer {
  return data.subarray(offset, offset + SECTOR_BYTES)
}

function corrupt(offset: number, detail: string): Wrong {
  return { kind: 'corrupt', offset, found: null, detail }
}
