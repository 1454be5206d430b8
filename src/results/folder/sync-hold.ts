/**
 * Keeps the syncs of a result folder out of short measurements: one sync can stall a load on the same disk for half a second. Meanwhile the
 * folder only gets appended lines, so a power cut can shorten it, but not damage it. Pure.
 */

import type { PlanSpec } from '../../barrier/mod.ts'
import type { StageProgress } from '../../work/types.ts'
import { noteOf } from '../reports/plan-note.ts'

/** From the end of the warm-up. */
const HOLD_SECONDS = 60
/** A sync that begins this close to the end of a load might last into the next one. */
const LAST_SECONDS = 10

/**
 * Tells whether a plan's result folder postpones its syncs during short measurements. That is so for plans that a command has made: they
 * can't be resumed, so nothing depends on their newest lines after a power cut.
 */
export function holdsSyncs(spec: Pick<PlanSpec, 'note'>): boolean {
  return noteOf(spec)?.origin.isGenerated === true
}

/** Follows the running stage, and says when the result folder must not be synced: until 60 s after the warm-up, and in the last 10 s. */
export class SyncHold {
  /** No sync may begin. */
  isOn = true
  #decided = 0

  /** Notes that the stage `sequence` is over, and holds syncs for the start of the next one. */
  decided(sequence: number): void {
    this.#decided = sequence
    this.isOn = true
  }

  /** Sets `isOn` from the progress of the stage `sequence`. It ignores a stage that is over. */
  progressed(sequence: number, { seconds, done }: Pick<StageProgress, 'seconds' | 'done'>, warmupSeconds = 0): void {
    if (sequence <= this.#decided) return

    const secondsLeft = done === null ? Number.POSITIVE_INFINITY : seconds / done - seconds
    this.isOn = seconds <= warmupSeconds + HOLD_SECONDS || secondsLeft < LAST_SECONDS
  }
}
