/** The work and the result of a fio job. */

import { RESULT_JSON_BYTES_MAX } from '../../shared/limits.ts'
import { text } from '../../shared/results/result-values.ts'

/** A fio job takes two stages: `layout` creates its files and starts fio's threads, and `run` starts their I/O. */
export interface FioWork {
  readonly type: 'fio'
  readonly phase: 'layout' | 'run'
  /** Text of a job file whose sections run at the same time. */
  readonly job: string
  readonly env: Readonly<Record<string, string>>
  /** Drop the cached pages of the job's files before the start. Default: no. */
  readonly dropsCache?: boolean
}

export const fioResult = {
  /** fio's last JSON document. */
  fioJson: text(RESULT_JSON_BYTES_MAX).exactOptional(),
}

export const fioDiagnostics = {
  FIO_THREAD_BUSY: {
    severity: 'warning',
    isLimit: true,
    text: 'fio was the limit, not the storage: a thread was busy for {percent} % of the time, and latencies include waiting for it',
  },
  FIO_PERCENTILES_END: {
    severity: 'note',
    text: "fio's percentiles end at 17.1 s, but the slowest operation took {seconds} s. Only mean and max include longer times",
  },
} as const
