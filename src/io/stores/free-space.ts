/** Checks that file systems have room for what a plan will write, beside the reserve that it must leave. */

import { existsSync, openSync, type StatsFs, statfsSync, statSync } from 'node:fs'
import path from 'node:path'
import { formatCount } from '../../shared/format.ts'
import { IoError, messageOf, orElse } from '../../shared/io-errors.ts'
import { sum } from '../../shared/numbers.ts'
import { binaryBytesText } from '../../work/objects/sizes.ts'
import { type AgentCause, causeOf } from '../../work/results/causes.ts'
import {
  lackOf,
  type Resource,
  type Room,
  roomOf,
  type Safeguards,
  type Space,
  spaceOf,
  usableIn,
} from '../../work/safeguards.ts'
import { closingFile } from '../system/disposables.ts'
import { native } from '../system/native.ts'
import { reclaimSpace } from './late-space.ts'
import { isOnMountedBucket } from './mounted-buckets.ts'

export interface SpaceNeed {
  /** An absolute path, which may not exist yet. */
  readonly folder: string
  readonly bytes: number
  /** Default: 0. */
  readonly inodes?: number
  /** The share of both that is there already, 0..1. It is only called if the space would otherwise be short. */
  existingShare?(): number
}

export const SMALLER_OBJECTS = 'free some space, or use fewer or smaller objects'

/**
 * Checks that each file system has room for the sum of its needs, and keeps its reserve. Throws IoError NO_SPACE with `advice` if one
 * hasn't. Returns a note for each whose free space is unknown.
 */
export function checkFreeSpace(needs: readonly SpaceNeed[], advice: string, safeguards?: Safeguards): AgentCause[] {
  const placed = needs
    .filter(({ bytes, inodes = 0 }) => bytes > 0 || inodes > 0)
    .map((need) => ({ need, folder: nearestExisting(need.folder) }))
  const notes: AgentCause[] = []
  for (const together of Map.groupBy(placed, ({ folder }) => statSync(folder).dev).values()) {
    const [first] = together
    if (first === undefined) continue
    const uri = first.need.folder
    const read = (): Room => readRoom(first.folder, safeguards)
    let room: Room
    try {
      room = read()
    } catch (error) {
      notes.push(causeOf('SPACE_UNKNOWN', { uri, reason: messageOf(error) }))
      continue
    }

    const own = together.map(({ need }) => need)
    if (fits(totalOf(own), room)) continue
    const missing = totalOf(own.map(missingOf))
    if (fits(missing, room)) continue

    reclaimSpace(first.folder, () => fits(missing, read()))
    checkRoom(uri, read(), missing, advice)
  }
  return notes
}

const fits = (needed: Space, room: Room): boolean => lackOf(needed, usableIn(room)) === undefined

/** Throws if the file system has no size. */
function readRoom(folder: string, safeguards: Safeguards | undefined): Room {
  const counts = statfsSync(folder)
  if (!hasSize(counts, folder)) throw new Error('the file system reports no size')
  return roomOf(counts, unitOf(counts, folder), safeguards)
}

/** Tells whether a folder's counts from statfs mean anything. A bucket has no size, so the program that mounts it makes one up. */
export function hasSize({ blocks }: Pick<StatsFs, 'blocks'>, folder: string): boolean {
  return blocks > 0 && !isOnMountedBucket(folder)
}

/** Returns the part of a need that isn't on the storage yet. It looks at files, and blocks the thread. */
export function missingOf({
  folder,
  bytes,
  inodes = 0,
  existingShare,
}: SpaceNeed): Required<Omit<SpaceNeed, 'existingShare'>> {
  const share = 1 - (existingShare?.() ?? 0)
  return { folder, bytes: share * bytes, inodes: share * inodes }
}

function totalOf(needs: readonly SpaceNeed[]): Space {
  return spaceOf((resource) => sum(needs, (need) => need[resource] ?? 0))
}

/** Throws IoError NO_SPACE with `advice` if the file system of `folder` can't take `needed` and keep its reserve. Pure. */
export function checkRoom(folder: string, room: Room, needed: Space, advice: string): void {
  const resource = lackOf(needed, usableIn(room))
  if (resource === undefined) return

  const [free, kept, wanted] = [room.free, room.kept, needed].map((space) => amountText(space, resource))
  const isReserved = needed[resource] <= room.free[resource]
  const lower = resource === 'bytes' ? 'lower keep_free' : 'set keep_free to 0'
  const end = isReserved ? `, and ${kept} must stay free: ${advice}, or ${lower}` : `: ${advice}`
  throw new IoError('NO_SPACE', `${folder} has ${free} free, but the plan needs up to ${wanted}${end}`)
}

/** Returns one resource of a space as a text, such as "10 MiB" or "2,560 inodes". */
export function amountText(space: Space, resource: Resource): string {
  const amount = Math.ceil(space[resource])
  return resource === 'bytes' ? binaryBytesText(amount) : `${formatCount(amount)} inodes`
}

/** Returns the bytes of the blocks that statfs counts. `bsize` is the preferred size of a transfer, which can be 256 times as large. */
export function unitOf(counts: StatsFs & { frsize?: number }, folder: string): number {
  return counts.frsize || blockUnit(folder) || counts.bsize
}

/** For runtimes that don't report `frsize`. 0 without the C module. */
function blockUnit(folder: string): number {
  using opened = closingFile(openSync(folder, 'r'))
  return Math.max(0, native()?.blockUnit(opened.fd) ?? 0)
}

function nearestExisting(place: string): string {
  return place === '/' || existsSync(place) ? place : nearestExisting(path.dirname(place))
}

/** Returns the size of a file in bytes; 0 if it is missing or hidden from this process. */
export function sizeOfFile(file: string): number {
  return orElse(() => statSync(file, { throwIfNoEntry: false })?.size ?? 0, 0)
}
