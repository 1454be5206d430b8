/** Counts the errors of one lane by kind, and keeps the message of the first one of each kind. */

import {
  causeCodeOf,
  classOf,
  codeOf,
  describeOpError,
  describeReason,
  messageOf,
  replyOf,
} from '../../../shared/io-errors.ts'
import { ERROR_MESSAGE_CHARS_MAX, ERROR_SAMPLES_MAX } from '../../../work/limits.ts'
import { FAILURES_MAX } from '../../../work/results/result-schema.ts'
import type { Failure } from '../../../work/types.ts'
import type { ObjectRef, Store } from '../../stores/types.ts'
import type { ErrorCount } from '../jobs.ts'

/** Counts errors by kind, and keeps the message of the first error of each kind. `onNew` is called with that first error. */
export class ErrorCounter {
  readonly #counts = new Map<string, ErrorCount & { count: number }>()
  readonly #onNew: (error: ErrorCount) => void

  constructor(onNew: (error: ErrorCount) => void) {
    this.#onNew = onNew
  }

  /** Counts one error of the operation `op`. The name of the object is only looked up for the first error of a kind. */
  add(op: string, error: unknown, store: Pick<Store, 'describe'>, ref: ObjectRef, origin?: Failure['origin']): void {
    const code = codeOf(error)
    const errorClass = classOf(error)
    const sort = `${op} ${errorClass} ${origin}`
    const own = `${sort} ${code === '' ? messageOf(error).slice(0, 80) : code}`
    const isSurplus = this.#counts.size >= ERROR_SAMPLES_MAX && !this.#counts.has(own)
    const key = isSurplus ? sort : own
    const known = this.#counts.get(key)
    if (known !== undefined) {
      known.count++
      return
    }
    const object = store.describe(ref).slice(0, ERROR_MESSAGE_CHARS_MAX)
    const message = describeOpError(op, object, error).slice(0, ERROR_MESSAGE_CHARS_MAX)
    const first = {
      key,
      op,
      reason: describeReason(error).slice(0, ERROR_MESSAGE_CHARS_MAX),
      code: causeCodeOf(error).slice(0, 64),
      class: errorClass,
      ...replyOf(error),
      ...(errorClass === 'wrong_data' && { object }),
      ...(origin !== undefined && { origin }),
      message: isSurplus ? `other errors, such as: ${message}` : message,
      count: 1,
    }
    this.#counts.set(key, first)
    this.#onNew({ ...first })
  }

  totals(): ErrorCount[] {
    return [...this.#counts.values()].map((one) => ({ ...one }))
  }
}

/** Adds up the counts of several threads. The most frequent errors come first. */
function joined(lists: Iterable<readonly ErrorCount[]>): ErrorCount[] {
  const all = new Map<string, ErrorCount>()
  for (const one of [...lists].flat()) {
    const known = all.get(one.key)
    all.set(one.key, known === undefined ? one : { ...known, count: known.count + one.count })
  }
  return [...all.values()].sort((a, b) => b.count - a.count)
}

/** Adds up the error counts of several threads, and returns the messages of the ERROR_SAMPLES_MAX most frequent kinds, in that order. */
export function joinErrors(lists: Iterable<readonly ErrorCount[]>): { message: string; count: number }[] {
  const frequent = joined(lists).slice(0, ERROR_SAMPLES_MAX)
  return frequent.map(({ message, count }) => ({ message, count }))
}

/**
 * Adds up the error counts of several threads by operation and reason, for all objects together. The most frequent come first. Rare reasons
 * may be left out, but a rare class of errors never is.
 */
export function joinFailures(lists: Iterable<readonly ErrorCount[]>): Failure[] {
  const all = joined(lists).map(({ key: _key, message: _message, ...failure }) => failure)
  const isFirst = (one: Failure): boolean =>
    one === all.find((other) => other.op === one.op && other.class === one.class && other.origin === one.origin)
  return all.filter((one, at) => at < ERROR_SAMPLES_MAX || isFirst(one)).slice(0, FAILURES_MAX)
}
