/** Why a command can't write its result folder. */

import { causeCodeOf, describeReason, isFull } from '../../shared/io-errors.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { shortPath } from './short-path.ts'

export interface Unwritten {
  /** The parent of the result folder. */
  readonly out: string
  readonly code: string
  /** The whole error, with its file. */
  readonly message: string
  /** What the system has answered. */
  readonly why: string
  readonly isFull: boolean
  /** The agents that have confirmed that their own result folders are whole. */
  readonly writtenBy?: readonly string[]
}

/** Keeps what the user needs of an error from writing a result folder below `out`. */
export function unwrittenOf(error: unknown, out: string): Unwritten {
  const { code, message } = describeFailure(error)
  const why = describeReason(error instanceof Error && error.cause !== undefined ? error.cause : error)
  return { out, code, message, why, isFull: isFull(causeCodeOf(error)) }
}

/** Returns one sentence. */
export function describeUnwritten({ out, why }: Unwritten): string {
  return `Cannot write the results to ${shortPath(out)}: ${why}.`
}
