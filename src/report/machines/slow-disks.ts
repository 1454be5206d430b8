/** Finds the disks that were much slower than their equals. Pure. */

import { medianOf } from '../../shared/numbers.ts'
import type { DiskUse } from './row-figures.ts'

/** A slow disk needs this many times as long as its equals, and this many µs more. */
const SLOWER_MIN = 4
const SLOWER_US_MIN = 300
/** The mean of fewer operations may be chance. */
const OPS_MIN = 30
const EQUALS_MIN = 3
/** An equal did this many times the operations of the slow disk. A disk that gets much more work than others is slow because of its queue. */
const EQUAL_RATES = { from: 0.67, to: 10 }
/** The requests of equals differ by at most this factor in size, and by this much in their share of reads. */
const SIZE_FACTOR_MAX = 2
const READ_SHARE_GAP_MAX = 0.25

export interface SlowDisk extends DiskUse {
  /** The median time of its equals for an operation, µs. */
  readonly usualUs: number
}

/**
 * Returns the slow disks, the slowest first. The counters don't say what kind a disk is, and hard disks have the same names as many SSDs.
 * So a disk only counts as slow if it is an exception: the only one like it in its server, and most servers have none.
 */
export function slowDisksAmong(disks: readonly DiskUse[]): SlowDisk[] {
  const families = Map.groupBy(
    disks.filter(({ ops }) => ops >= OPS_MIN),
    ({ device }) => familyOf(device),
  )
  return [...families.values()].flatMap(slowInFamily).sort((a, b) => b.value - a.value)
}

/** "nvme" for nvme2n1, "sd" for sdab. */
function familyOf(device: string): string {
  return /^(?:sd|vd|xvd|hd|ubd|dasd|\D*)/.exec(device)?.[0] ?? ''
}

function slowInFamily(family: readonly DiskUse[]): SlowDisk[] {
  const servers = [...Map.groupBy(family, ({ machine }) => machine).values()]

  const slow = servers.flatMap((own): SlowDisk[] => {
    const [slowest, next] = own.toSorted((a, b) => b.value - a.value)
    if (slowest === undefined || (next !== undefined && next.value > slowest.value / 2)) return []

    const equals = family.filter((other) => other !== slowest && hasLikeWork(other, slowest))
    if (equals.length < EQUALS_MIN) return []

    const usualUs = medianOf(equals.map(({ value }) => value))
    const isSlow = (disk: DiskUse): boolean => disk.value >= Math.max(SLOWER_MIN * usualUs, usualUs + SLOWER_US_MIN)
    const isOnlyOne = isSlow(slowest) && (next === undefined || !isSlow(next))
    // A disk that reports no times would make any other look slow.
    return isOnlyOne && usualUs > 0 ? [{ ...slowest, usualUs }] : []
  })
  return slow.length === 1 || slow.length < servers.length / 2 ? slow : []
}

function hasLikeWork(other: DiskUse, disk: DiskUse): boolean {
  const rate = other.ops / disk.ops
  const [small, large] = [Math.min(other.bytesPerOp, disk.bytesPerOp), Math.max(other.bytesPerOp, disk.bytesPerOp)]
  return (
    rate >= EQUAL_RATES.from &&
    rate <= EQUAL_RATES.to &&
    large <= SIZE_FACTOR_MAX * small &&
    Math.abs(other.readShare - disk.readShare) <= READ_SHARE_GAP_MAX
  )
}
