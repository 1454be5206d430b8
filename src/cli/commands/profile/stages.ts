/** Which stages a profile has, with their depths and their times. Pure. */

import { sum } from '../../../shared/numbers.ts'
import { PROFILE_STAGES } from '../../arguments/planless-commands.ts'

export type StageName = (typeof PROFILE_STAGES)[number]

/** What the flags of a profile say about its load. Null or missing: the default. */
export interface ProfileLoad {
  /** For the whole profile. */
  readonly timeMs: number
  readonly only?: readonly StageName[] | null
  readonly concurrency?: number | null
  readonly blockSize?: number | null
  /** The largest depth of the peaks without `concurrency`, if the host can't have the usual one. */
  readonly depthMax?: number | undefined
}

/** For a peak: its first step. Large transfers start low, because a link of 10 MiB/s needs 6 s to empty a queue of 64. */
export const USUAL_LANES: Readonly<Record<StageName, number>> = {
  'sequential-write': 4,
  'sequential-read': 4,
  'random-write': 32,
  'random-read': 32,
  latency: 1,
  sync: 1,
  'small-files': 16,
  'peak-read': 4,
  'peak-iops': 16,
  'peak-write': 4,
}

const DEPTH_MAX = 256
const DEPTH_FACTOR = 4
/** Each lane has a buffer, so large blocks lower the largest depth. */
const BYTES_IN_FLIGHT_MAX = 2 ** 30

/** Shares of the whole time: for the start and the cleanup, for each stage that creates data for others, and for all peaks. */
export const TIME_SHARES = { overhead: 1 / 8, filling: 1 / 8, peaks: 1 / 2 }
/** Each peak keeps the time of this many steps free, for the operations that are in flight when its steps end. */
const DRAIN_STEPS = 1
/**
 * The share of a step of writes that isn't measured. Deep writes take longest to reach their rate: new connections and the server's
 * buffers have to grow first. The rest is as long as a step of reads.
 */
export const WRITE_WARMUP_SHARE = 1 / 3
/** In a shorter step, the ramp-up decides the rate, and nobody can tell whether the client had CPU time to spare. */
const STEP_MS_MIN = 600

/** Tells whether a stage of the profile searches for a peak rate by raising the queue depth step by step. */
export function isPeak(name: string): boolean {
  return name.startsWith('peak-')
}

export function onlyReads(name: StageName): boolean {
  return name.endsWith('-read') || name === 'latency' || name === 'peak-iops'
}

/** Returns the profile's stages that `--only` names, or all of them, in their usual order. */
export function chosenStages({ only }: ProfileLoad): StageName[] {
  return PROFILE_STAGES.filter((name) => only?.includes(name) ?? true)
}

/**
 * Returns the queue depths that a peak stage steps through, such as 16, 64 and 256; with `--concurrency 100`, 16 and 100. Each is at least
 * twice the one before, so that a flat curve means something.
 */
export function depthsOf(peak: StageName, { concurrency, blockSize, depthMax = DEPTH_MAX }: ProfileLoad): number[] {
  const largest = concurrency ?? Math.min(depthMax, Math.floor(BYTES_IN_FLIGHT_MAX / (blockSize ?? 1)))
  const first = Math.min(USUAL_LANES[peak], Math.ceil(largest / DEPTH_FACTOR))

  const depths: number[] = []
  for (let depth = first; 2 * depth <= largest; depth *= DEPTH_FACTOR) depths.push(depth)
  return [...depths, largest]
}

/**
 * Divides the profile's time, and returns the milliseconds of each stage, or of each step of a peak with its warm-up. The map lacks the
 * peaks if their steps would be too short. `sharedMs` returns the time that the given stages have together.
 */
export function durationsOf(
  names: readonly StageName[],
  load: ProfileLoad,
  sharedMs: (names: readonly StageName[]) => number,
): Map<StageName, number> {
  const peaks = names.filter(isPeak)
  const rows = names.filter((name) => !isPeak(name))
  const peaksMs = rows.length === 0 ? sharedMs(names) : TIME_SHARES.peaks * load.timeMs
  const factorOf = (name: StageName): number => (onlyReads(name) ? 1 : 1 / (1 - WRITE_WARMUP_SHARE))
  const stepMs = peaksMs / sum(peaks, (name) => factorOf(name) * depthsOf(name, load).length + DRAIN_STEPS)

  if (peaks.length === 0 || stepMs < STEP_MS_MIN) return durationsOfRows(rows, sharedMs(rows), load)

  const durations = durationsOfRows(rows, sharedMs(names) - peaksMs, load)
  for (const name of peaks) durations.set(name, factorOf(name) * stepMs)
  return durations
}

/** The time of `sequential-write` decides how much data the others use, so the peaks take none of it. */
function durationsOfRows(rows: readonly StageName[], allMs: number, { timeMs }: ProfileLoad): Map<StageName, number> {
  const equalMs = allMs / rows.length
  const firstMs = rows[0] === 'sequential-write' ? Math.max(equalMs, TIME_SHARES.filling * timeMs) : equalMs

  return new Map(rows.map((name, at) => [name, at === 0 ? firstMs : (allMs - firstMs) / (rows.length - 1)]))
}
