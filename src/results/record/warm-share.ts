/** Estimates how much of what an agent has read its host had read or written before. It assumes that a cache forgets nothing. Pure. */

import type { StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { transferOf } from '../../work/operations.ts'
import { REACHED_MIN } from '../../work/results/evidence.ts'
import type { Touch } from '../../work/touches.ts'

/** Keeps which files each host has read or written in each iteration of a run, and estimates how much of a read its cache could answer. */
export class CacheHistory {
  /** The latest first. */
  readonly #iterations: readonly { readonly sequence: number; readonly byCache: Map<string, Touch[]> }[]

  constructor(iterations: readonly Pick<StageSummary, 'sequence' | 'agents'>[]) {
    this.#iterations = iterations
      .map((one) => ({ sequence: one.sequence, byCache: Map.groupBy(touchesIn(one), ({ cache }) => cache) }))
      .sort((a, b) => b.sequence - a.sequence)
  }

  /**
   * Estimates the share of the operations of `reader` whose blocks or names its host had used before, 0..1. `reader`: one of the touches of
   * the iteration `sequence`.
   */
  warmShare(reader: Touch, sequence: number): number {
    let byOthers = 0

    for (const iteration of this.#iterations) {
      if (iteration.sequence > sequence) continue

      const touches = iteration.byCache.get(reader.cache) ?? []
      const others = touches.filter((other) => other !== reader && mayWarm(other, reader))
      byOthers += sum(others, (other) => warmedBy(other, reader, iteration.sequence === sequence))

      if (byOthers >= 1) return 1
      if (touches.some((other) => dropsFor(other, reader))) break
    }

    const { passes, warmPasses } = reader
    const firstTimes = covered(reader, warmPasses + passes) - covered(reader, warmPasses)
    return 1 - (passes === 0 ? 1 : firstTimes / passes) * (1 - byOthers)
  }

  /**
   * Tells whether the files of `reader` may be cached from before the run. They aren't if the run has dropped them from this cache, or has
   * written them itself.
   */
  mayBeWarmFromBefore(reader: Touch, sequence: number): boolean {
    if (reader.dropsItself) return false

    const soFar = this.#iterations.filter((iteration) => iteration.sequence <= sequence)
    if (soFar.some(({ byCache }) => byCache.get(reader.cache)?.some((other) => dropsFor(other, reader)))) return false

    // Two iterations may have written the same files, so they aren't added up.
    return soFar.every(({ byCache }) => {
      const all = [...byCache.values()].flat()
      const writers = all.filter((other) => transferOf(other.op) === 'put' && mayShareFiles(other, reader))
      const written = sum(writers, (other) => other.files * covered(other, other.warmPasses + other.passes))
      return written < REACHED_MIN * reader.files
    })
  }
}

/** Returns the touches of all agents in an iteration. A touch says which files an operation used, in which order and how often. */
export function touchesIn({ agents }: Pick<StageSummary, 'agents'>): Touch[] {
  return agents.flatMap(({ touches = [] }) => touches)
}

const readsData = ({ op }: Touch): boolean => transferOf(op) === 'get'

/** The share of its blocks that a touch has used after some passes. One pass at random misses 37 %. */
function covered({ order }: Touch, passes: number): number {
  return order === 'random' ? -Math.expm1(-passes) : Math.min(1, passes)
}

/** A drop only covers the files that its agent reads through the cache, and it leaves their names there. */
function dropsFor(other: Touch, reader: Touch): boolean {
  const hasPieceOfReader = Object.entries(other.pieces).every(([division, piece]) => reader.pieces[division] === piece)
  const hasSameFiles = other.list === reader.list && other.prefix === reader.prefix && hasPieceOfReader
  return other.isDropped && !other.skipsCache && readsData(other) && readsData(reader) && hasSameFiles
}

/** Any operation leaves its name in a cache, but only a buffered transfer leaves data. */
function mayWarm(other: Touch, reader: Touch): boolean {
  if (readsData(reader) && (other.skipsCache || transferOf(other.op) === undefined)) return false
  return mayShareFiles(other, reader)
}

function mayShareFiles(other: Touch, reader: Touch): boolean {
  if (!other.prefix.startsWith(reader.prefix) && !reader.prefix.startsWith(other.prefix)) return false

  return Object.entries(reader.pieces).every(([division, piece]) => (other.pieces[division] ?? piece) === piece)
}

/** The share of the reader's operations on blocks or names that `other` may have used first. */
function warmedBy(other: Touch, reader: Touch, isAtSameTime: boolean): number {
  if (isAtSameTime && other.order === 'new') return 0
  if (other.op === 'list') return 1

  const passes = other.warmPasses + (isAtSameTime ? other.passes / 2 : other.passes)
  const blocksOfFile = ratio(other.count, other.passes * other.files)
  const density = covered(other, readsData(reader) ? passes : passes * blocksOfFile)

  // One large file among many small ones is a small share of the files, and a large share of the bytes.
  const bytesOf = (touch: Touch): number => ratio(touch.bytes, touch.passes)
  const share = density * Math.max(ratio(other.files, reader.files), ratio(bytesOf(other), bytesOf(reader)))

  // The entries of one iteration shuffle alike.
  const isScattered = ({ order }: Touch): boolean => order === 'random' || (order === 'shuffled' && !isAtSameTime)
  if (isScattered(other)) return Math.min(density, share)
  if (isScattered(reader)) return share

  // Both may begin at the same block.
  return ratio(share, Math.min(1, reader.passes))
}

function ratio(part: number, whole: number): number {
  return whole === 0 ? 0 : part / whole
}
