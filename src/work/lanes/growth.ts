/** How much space the writes of a workload may take in each of its folders, and how fast. Pure. */

import { sum } from '../../shared/numbers.ts'
import { kindOf } from '../../shared/schemes.ts'
import { canUse, setsInUse } from '../inventory/choices.ts'
import { PAGE_BYTES } from '../limits.ts'
import { blockOf, bytesOfMix, mayMatch, meanBytes } from '../objects/amounts.ts'
import type { PreparedSet } from '../objects/collections.ts'
import { placesOf } from '../objects/glob.ts'
import { isOnRawDevice } from '../objects/raw-devices.ts'
import { largestOf } from '../objects/sizes.ts'
import { OPERATIONS } from '../operations.ts'
import { opsPerSecondAt } from '../rates.ts'
import { NO_SPACE, type Space, spaceOf } from '../safeguards.ts'
import type { ExecuteWork, SizeSpec, StageContext, WorkloadOp } from '../types.ts'
import { type LaneGroup, laneGroups } from './lane-plan.ts'

/** What one agent's writes add to one folder. */
export interface Growth {
  readonly uri: string
  /** What they are sure to add, because neither a duration nor deletes can make it less. */
  readonly least: Space
  /** What they add at most. Infinite if that depends on the speed of the storage. */
  readonly most: Space
  /** What the writes in flight add after the lanes have stopped beginning new ones. */
  readonly atOnce: Space
  /** The same if all lanes are busy. At a fixed rate, they only are when the storage lags. Default: `atOnce`. */
  readonly inBacklog?: Space
  /** What they add in a second at most. */
  readonly perSecond: Space
  /**
   * `together`: `least` and `most` include the shares of the other agents. `alike`: each agent adds as much to the same folder. `apart`:
   * other agents may write elsewhere, or nothing.
   */
  readonly others: 'together' | 'alike' | 'apart'
}

/** About the most that one CPU writes in a second, into memory. */
const ONE_CPU: Space = { bytes: 2 * 2 ** 30, inodes: 500_000 }
/** At a fixed rate, the writes that are due in this time count as in flight. */
const USUAL_WRITE_SECONDS = 0.05
/** More CPUs than this are no faster. */
const BUSY_CPUS_MAX = 8

/** Returns the most that this many CPUs write in a second. */
export function speedOf(cpus: number): Space {
  return spaceOf((resource) => ONE_CPU[resource] * Math.min(cpus, BUSY_CPUS_MAX))
}

/** Returns what some lanes take with their writes in flight, and in a second, if each write makes a file of this size. */
export function paceOf(
  size: SizeSpec,
  lanes: number,
  opsPerSecond = Number.POSITIVE_INFINITY,
): Pick<Growth, 'atOnce' | 'perSecond'> {
  // Each file takes whole blocks.
  const [mean, largest] = [Math.max(PAGE_BYTES, meanBytes({ size })), Math.max(PAGE_BYTES, largestOf(size))]
  const most = speedOf(lanes)
  const ops = Math.min(opsPerSecond, most.inodes, most.bytes / mean)
  return {
    // If sizes vary, the lanes never all have the largest one.
    atOnce: { bytes: Math.min(lanes * largest, largest + 2 * lanes * mean), inodes: lanes },
    perSecond: { bytes: ops * mean, inodes: ops },
  }
}

/** Tells whether a workload deletes anything, which makes room for its own writes and for those of later stages. */
export function removesAny({ ops }: ExecuteWork): boolean {
  return ops.some(({ op, weight }) => weight > 0 && OPERATIONS[op].does === 'remove')
}

/** Tells whether a set's files get their size without taking space. */
export function takesNoSpace({ isSparse, isReserved }: PreparedSet): boolean {
  return isSparse === true && isReserved !== true
}

/**
 * Returns what this agent's entries add to their folders. Reads and overwrites add nothing. `holes`: for each entry that writes blocks, by
 * its position, the bytes of its files that have no space yet.
 */
export function growthOf(work: ExecuteWork, context: StageContext, holes: readonly number[] = []): Growth[] {
  const groups = laneGroups(work, context)
  const weights = sum(
    groups.flatMap(({ ops }) => ops),
    (position) => work.ops[position]?.weight ?? 0,
  )

  return groups.flatMap((group) => {
    const writers = group.ops.flatMap((position) => {
      const op = work.ops[position]
      const isGrowing = op !== undefined && (makesFiles(op, work) || (holes[position] ?? 0) > 0)
      return isGrowing ? { op, holes: holes[position] ?? 0 } : []
    })
    const ofWriters = sum(writers, ({ op }) => op.weight)
    return writers.flatMap(({ op, holes }) => {
      const writer = { op, holes, group, ofCount: op.weight / weights, ofLanes: op.weight / ofWriters }
      return growthOfWriter(writer, work, context)
    })
  })
}

interface Writer {
  readonly op: WorkloadOp
  readonly holes: number
  readonly group: LaneGroup
  /** Its share of the agent's operations, and of its group's writes. */
  readonly ofCount: number
  readonly ofLanes: number
}

function growthOfWriter(writer: Writer, work: ExecuteWork, { agents }: StageContext): Growth[] {
  const { op, holes, group, ofLanes } = writer
  const mix = group.ops.flatMap((position) => work.ops[position] ?? [])
  const opsPerSecond =
    (opsPerSecondAt(group.rate, bytesOfMix(mix, work, 'least')) * op.weight) / sum(mix, ({ weight }) => weight)
  const count = countsOf(writer, work, opsPerSecond)

  const size = op.size ?? { kind: 'fixed', bytes: blockOf(op) }
  const each = { bytes: meanBytes({ size }), inodes: holes > 0 ? 0 : 1 }
  const lanes = Math.min(group.lanes * ofLanes, op.concurrency ?? group.lanes, count.most)
  const { atOnce, perSecond } = paceOf(size, Math.min(lanes, 1 + USUAL_WRITE_SECONDS * opsPerSecond), opsPerSecond)
  const bytes = count.most * Math.max(PAGE_BYTES, each.bytes)

  // The agents fill the same holes, unless each has its own files.
  const fillsTogether = holes > 0 && work.sharing !== 'isolated'
  const most =
    holes > 0
      ? { bytes: Math.min(holes, bytes * (fillsTogether ? agents.length : 1)), inodes: 0 }
      : { bytes, inodes: count.most }
  const least = holes > 0 ? NO_SPACE : spaceOf((resource) => count.least * each[resource])
  const isAlike = op.sharers === undefined && op.agents === undefined

  const uris = placesOf(op)
  const partOf = (space: Space): Space => spaceOf((resource) => space[resource] / uris.length)
  const forWrites = (space: Space): Space => partOf({ ...space, inodes: each.inodes * space.inodes })
  return uris
    .filter((uri) => kindOf(uri) === 'files')
    .map((uri) => ({
      uri,
      least: partOf(least),
      most: partOf(most),
      atOnce: forWrites(atOnce),
      inBacklog: forWrites(paceOf(size, lanes).atOnce),
      perSecond: forWrites(perSecond),
      others: fillsTogether ? 'together' : isAlike ? 'alike' : 'apart',
    }))
}

/** How many operations an entry does at least and at most, with those of the warm-up. */
function countsOf({ ofCount }: Writer, work: ExecuteWork, opsPerSecond: number): { least: number; most: number } {
  const { opsMax, durationMs, warmupMs, ops } = work
  const within = (ms: number): number => (ms === 0 ? 0 : (opsPerSecond * ms) / 1000)
  const inTime = within(durationMs ?? Number.POSITIVE_INFINITY)
  if (opsMax === null) return { least: 0, most: within(warmupMs) + inTime }

  // Entries with a rate of their own take an unknown share of the operations.
  const hasShare = ops.every(({ rate }) => rate === undefined)
  const counted = hasShare ? opsMax * ofCount : opsMax
  const isSure = hasShare && durationMs === null && !removesAny(work)
  return { least: isSure ? counted : 0, most: within(warmupMs) + Math.min(inTime, counted) }
}

/** A put into a prepared tree replaces its files, so it only takes space if they are sparse or smaller. */
function makesFiles(op: WorkloadOp, work: ExecuteWork): boolean {
  if (OPERATIONS[op.op].does !== 'create' || isOnRawDevice(op)) return false

  const { size } = op
  const replaced = size === null ? [] : setsInUse(work).filter((set) => canUse(op, set) && mayMatch(op, set))
  const isLarger = (set: PreparedSet): boolean => size !== null && meanBytes({ size }) > meanBytes(set)
  return replaced.length === 0 || replaced.some((set) => takesNoSpace(set) || isLarger(set))
}
