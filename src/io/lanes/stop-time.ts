/** When a stage was stopped before its end. No operation becomes due after that, although a lane that sleeps notices it later. */

import type { Job } from './jobs.ts'

type Clocked = Pick<Job, 'clock'>

/** Notes in shared memory that the stage was stopped at `at`, by the engine's clock, ms. The first stop counts. */
export function noteStop(job: Clocked, at: number): void {
  new Float64Array(job.clock)[1] = Math.min(at, stoppedAt(job))
}

/** Returns when the stage was stopped before its end, by the engine's clock, ms. Infinity if it wasn't stopped. */
export function stoppedAt({ clock }: Clocked): number {
  return new Float64Array(clock)[1] || Number.POSITIVE_INFINITY
}
