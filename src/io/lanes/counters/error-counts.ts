/** Counts the errors of one lane by kind, and keeps the message of the first one of each kind. */

import { causeCodeOf, codeOf, describeOpError, describeReason, messageOf } from '../../shared/errors.ts'
import { ERROR_MESSAGE_CHARS_MAX, ERROR_SAMPLES_MAX } from '../../shared/limits.ts'
import type { Failure } from '../../shared/types.ts'
import type { ObjectRef, Store } from '../../stores/types.ts'
import type { ErrorCount } from '../jobs.ts'

const OTHER = 'other'

export class ErrorCounter {
  readonly #counts = new Map<string, ErrorCount & { count: number }>()
  readonly #onNew: (error: ErrorCount) => void

  constructor(onNew: (error: ErrorCount) => void) {
    this.#onNew = onNew
  }

  /** The name of the object is only looked up for the first error of a kind. */
  add(op: string, error: unknown, store: Pick<Store, 'describe'>, ref: ObjectRef): void {
    const code = codeOf(error)
    let key = `${op} ${code === '' ? messageOf(error).slice(0, 80) : code}`
    const known = this.#counts.get(key)
    if (known !== undefined) {
      known.count++
      return
    }
    let message = describeOpError(op, store.describe(ref), error).slice(0, ERROR_MESSAGE_CHARS_MAX)
    if (this.#counts.size >= ERROR_SAMPLES_MAX) {
      key = OTHER
      const other = this.#counts.get(OTHER)
      if (other !== undefined) {
        other.count++
        return
      }
      message = `other errors, such as: ${message}`
    }
    const reason = describeReason(error).slice(0, ERROR_MESSAGE_CHARS_MAX)
    const first = { key, op, reason, code: causeCodeOf(error).slice(0, 64), message, count: 1 }
    this.#counts.set(key, first)
    this.#onNew({ ...first })
  }

  totals(): ErrorCount[] {
    return [...this.#counts.values()].map((one) => ({ ...one }))
  }
}

/** Adds up the counts of several threads. The most frequent errors come first. */
export function joinErrors(lists: Iterable<readonly ErrorCount[]>): { message: string; count: number }[] {
  const joined = new Map<string, { message: string; count: number }>()
  for (const { key, message, count } of [...lists].flat()) {
    const known = joined.get(key)
    if (known === undefined) joined.set(key, { message, count })
    else known.count += count
  }
  return [...joined.values()].sort((a, b) => b.count - a.count).slice(0, ERROR_SAMPLES_MAX)
}

/** The same counts by operation and reason, for all objects together; the most frequent first. */
export function joinFailures(lists: Iterable<readonly ErrorCount[]>): Failure[] {
  const joined = new Map<string, Failure>()
  for (const { key, op, reason, code, count } of [...lists].flat()) {
    const known = joined.get(key)
    joined.set(key, { op, reason: known?.reason ?? reason, code, count: count + (known?.count ?? 0) })
  }
  return [...joined.values()].sort((a, b) => b.count - a.count).slice(0, ERROR_SAMPLES_MAX)
}
