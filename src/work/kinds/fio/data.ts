/** The work and the result of a fio job. */

import { z } from 'zod'
import { RESULT_JSON_BYTES_MAX } from '../../limits.ts'
import { amount, type Data, text } from '../../results/result-values.ts'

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
  /** Only for a later group: `numjobs` of each section before it, as written. fio numbers its threads through all groups, for logs and seeds. */
  readonly earlierNumjobs?: readonly string[]
  readonly env: Readonly<Record<string, string>>
  /** Drop the cached pages of the job's files before the start. Default: no. */
  readonly dropsCache?: boolean
}

/** Every agent gets each note about new files. A job whose names don't fit is refused. */
export const NOTE_CHARS_MAX = 32_000
export const SERIES_FILES_MAX = 100_000

/** Files whose names differ in one number, between `stem` and `tail`: `job.0.` with 3 numbers from 0. Without numbers, `stem` is a whole name. */
const seriesSchema = z.object({
  stem: text(NOTE_CHARS_MAX),
  from: z.number().int().min(0),
  numbers: z.number().int().min(0).max(SERIES_FILES_MAX),
  tail: text(NOTE_CHARS_MAX).exactOptional(),
})
export type Series = z.infer<typeof seriesSchema>

/** `folder` existed before the layout, and the names begin there. */
export const groupSchema = z.object({
  folder: text(NOTE_CHARS_MAX),
  identity: text(NOTE_CHARS_MAX),
  series: z.array(seriesSchema).max(NOTE_CHARS_MAX),
  /** When the newest of them was created, by the storage's clock, ms. Missing until all exist, or if the storage doesn't tell. */
  newestAt: z.number().exactOptional(),
  /** How far the storage's clock was ahead of the agent's at least, or behind it, ms. Missing if their times agreed. */
  aheadMs: z.number().exactOptional(),
})
export type NewFiles = Data<typeof groupSchema>

export const fioResult = {
  /** Such as "fio-3.33", from a validation stage that has checked a job. */
  fioVersion: text(100).exactOptional(),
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
    when: 'fio was the bottleneck: a thread was {percent} % busy, which raised the latencies',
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
    when: 'fio job {job} ended during its `ramp_time`, so it has no results',
    text: 'fio job {job} ended during its ramp_time, so it has no results. Set time_based and runtime, or shorten ramp_time',
  },
  FIO_FILES_LEFT: {
    severity: 'warning',
    checks: ['cleaned_up'],
    result: 'unchecked',
    verdict: 'doubtful',
    when: 'The cleanup may have missed files that fio created on an agent ({owner}) before that agent was lost',
    text: 'The cleanup may have missed files that fio created for a lost process of {owner}',
  },
  FIO_SHARED_FILE: {
    severity: 'note',
    when: 'Agents that share a file system all use the same file {file}. With `fio --client`, each host would get its own',
    text: 'Agents that have {file} on one file system use the same file, but "fio --client" would give each host its own',
    advice:
      'For a file per agent, put the variable PACELINE_PEER into filename. To share it without this note, set unique_filename=0',
  },
  FIO_SPACE_IF_SHARED: {
    severity: 'note',
    when: 'If the agents share this storage, it lacks the space for all their fio files: {reason}',
    text: "If the agents share this storage, fio's files of all agents don't fit: {reason}",
  },
  FIO_SPACE_UNCHECKED: {
    severity: 'note',
    when: "Free space wasn't checked for fio job {job}, because the amount that it writes is unknown",
    text: 'The free space was not checked for fio job {job}: how much it writes depends on the storage',
  },
} as const
