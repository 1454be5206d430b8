/** What the table consists of. A job is measured, and a row compares two jobs. */

import type { Site } from './site.ts'

/** How much work was done, and in what time. The unit of `work` is that of the job. */
export interface Figure {
  readonly work: number
  readonly seconds: number
  readonly cpuSeconds: number
}

/** The ways in which users get Paceline. `other` is the checkout of `--against`. */
export type Form = 'checkout' | 'package' | 'executable' | 'Deno' | 'other'

/** Rows that have the same object as their job or yardstick share its measurements. */
export interface Job {
  readonly name: string
  /** What it counts, in the plural. */
  readonly unit: string
  /** The Paceline that it runs. Undefined for other programs. */
  readonly form?: Form
  /** A program that must be on the PATH. */
  readonly needs?: string
  /** How often it is measured in each turn. Default: once. */
  readonly repeats?: number
  measure(site: Site): Promise<Figure>
}

export interface Row {
  readonly job: Job
  readonly yardstick: Job
  /** Default: `CPU second`. */
  readonly per?: 'second' | 'CPU second'
  /** The lowest ratio that is good enough. */
  readonly budget?: number
}

/** Work on storage must reach this share of its yardstick. */
export const HALF = 0.5
/** Work that is no slower than in the other version, beyond noise. */
export const NO_SLOWER = 0.9

export const KIB = 1024
export const MIB = 1024 * KIB

/** Returns a row with the budget of work on storage. */
export function atLeastHalf(job: Job, yardstick: Job): Row {
  return { job, yardstick, budget: HALF }
}

/** Returns a row that compares a job with the same job in the other version. */
export function besideOther(job: Job, more: Pick<Row, 'per' | 'budget'> = {}): Row {
  return { job, yardstick: { ...job, name: 'the other version', form: 'other' }, ...more }
}

/** Returns the same job for another form of Paceline. */
export function inForm(form: Form, job: Job): Job {
  return { ...job, name: `${job.name}, ${form}`, form }
}

/** Returns a size as flags and names have it, such as 4KiB. */
export function sizeText(bytes: number): string {
  return bytes >= MIB ? `${bytes / MIB}MiB` : `${bytes / KIB}KiB`
}
