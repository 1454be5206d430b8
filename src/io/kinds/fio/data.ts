/** The work and the result of a fio job. */

import { z } from 'zod'
import { RESULT_JSON_BYTES_MAX } from '../../shared/limits.ts'
import { amount, text } from '../../shared/results/result-values.ts'

/** A fio job takes two stages: `layout` creates its files and starts fio's threads, and `run` starts their I/O. */
export interface FioWork {
  readonly type: 'fio'
  readonly phase: 'layout' | 'run'
  /** How long its storage may give no answer, outside the job's `runtime`, ms. Default: 60 s. */
  readonly silenceMs?: number | undefined
  /** Text of a job file whose sections run at the same time. */
  readonly job: string
  /**
   * Only for a later group of a job with delays: its position from 0, and the job's time at its start if the groups before it take
   * their `runtime`.
   */
  readonly group?: { readonly position: number; readonly plannedAtMs: number }
  readonly env: Readonly<Record<string, string>>
  /** Drop the cached pages of the job's files before the start. Default: no. */
  readonly dropsCache?: boolean
}

export const fioResult = {
  /** fio's last JSON document. */
  fioJson: text(RESULT_JSON_BYTES_MAX).exactOptional(),
  /** The measured time of each section that has figures, and its begin after the start of the stage. Missing if unknown. */
  parts: z
    .array(z.object({ name: text(1000), afterMs: amount, ms: amount }))
    .max(1000)
    .exactOptional(),
}

export const fioCauses = {
  FIO_THREAD_BUSY: {
    severity: 'limit',
    explainedBy: ['client_had_room'],
    text: 'fio was the limit, not the storage: a thread was busy for {percent} % of the time, and latencies include waiting for it',
  },
  FIO_PERCENTILES_END: {
    severity: 'note',
    text: "fio's percentiles end at 17.1 s, but the slowest operation took {seconds} s. Only mean and max include longer times",
  },
  FIO_MOVES_NO_DATA: {
    severity: 'note',
    text: 'fio job {job} uses the engine {engine}, which transfers no data, so its results have no bytes',
  },
  FIO_ENDED_IN_RAMP: {
    severity: 'warning',
    text: 'fio job {job} ended during its ramp_time, so it has no results. Set time_based and runtime, or shorten ramp_time',
  },
  FIO_SPACE_UNCHECKED: {
    severity: 'note',
    text: 'The free space was not checked for fio job {job}: how much it writes depends on the storage',
  },
} as const
