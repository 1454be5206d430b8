/** The work and the result of a replay that plays copies of a log in a folder of its own. See docs/guide/replays.md. */

import { z } from 'zod'
import { sha256 } from '../../../shared/sha256.ts'
import { amount, count } from '../../results/result-values.ts'

export const COPIES_MAX = 100_000

/** Each step of such a stage has an iteration for each of these, in this order. */
export const PHASES = ['create', 'play', 'remove'] as const

/** What decides how a log is read for such a replay. */
export interface LogOfCopies {
  /** Each step makes its folder in this one. Ends with a slash. */
  readonly base: string
  /** These four are as in `LoggedOps`. */
  readonly log: string
  readonly speed: number | null
  readonly from: string | null
  readonly putBytes?: number
}

export interface CopiesSpec extends LogOfCopies {
  /** `create` makes what the log expects to exist. `remove` first checks what the play has left. */
  readonly phase: (typeof PHASES)[number]
  /** Of all agents together. */
  readonly count: number
  /** Only if the base is written as a path: what the sizes of direct reads must be multiples of there. 0: it has no direct I/O. */
  readonly directUnit?: number
  /** The plan has set the number of lanes. Otherwise they follow the log. */
  readonly hasLanes: boolean
}

export interface CopiesWork {
  /** The settings that turn a workload into a phase of such a replay. */
  readonly replayed?: CopiesSpec
}

/** Returns the name of the folder that a step makes below its base. `sequence`: that of the step's first iteration. */
export function copiesFolder(planId: string, sequence: number): string {
  return `replay-${sha256(`${planId} ${sequence}`).slice(0, 12)}/`
}

/** The bounds of the time that a log took when it was recorded, at the speed of the replay. Null if it has no times to keep. */
export const recordedSeconds = z.object({ lower: amount, upper: amount }).nullable()

export const copiesResult = {
  /** `agents`: those that have divided the copies. */
  replayed: z.object({ copies: count, agents: count, recordedSeconds }).exactOptional(),
}

export const copiesCauses = {
  CAPTURE_INCOMPLETE: {
    severity: 'limit',
    when: "The captured program also used {what}, which strace can't follow. The replay lacks that I/O",
    text: 'The replay lacks the I/O that the program did with {what}',
  },
} as const
