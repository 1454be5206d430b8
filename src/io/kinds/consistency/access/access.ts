/**
 * The calls that promises make to the storage. A call never throws, never blocks the main thread, and is sent only once: a retry
 * would meet its own first attempt. Calls may run side by side, and each ends within the timeout.
 */

import { codeOf, describeReason } from '../../../../shared/io-errors.ts'
import type { Endpoint } from '../../../../work/kinds/consistency/data.ts'
import type { Ask, Facts } from '../../../../work/kinds/consistency/topic.ts'
import type { OnStores } from '../../../../work/types.ts'
import type { Permit } from '../../../engine/targets/permit.ts'
import type { StorageAccess } from '../../../stores/remote.ts'

/**
 * `lost`: the name exists, the version has changed, or another has the lock; the call had no effect. `missing`: there is no such name.
 * `refused`: the storage doesn't offer the call. `unknown`: any other error, or no answer; the call may take effect at any time.
 */
export type Outcome<Value = null> = {
  readonly requestId?: string
  readonly facts?: Facts
  /** When the call really began and ended, if it may have waited for a thread before. */
  readonly span?: readonly [number, number]
  /** For `unknown`: the storage only says that the call has met another one, which a race is meant to cause. */
  readonly isConflict?: true
  /** For `unknown`: status 429. Google and Cloudflare R2 allow one write a second to a name. */
  readonly isThrottled?: true
  /** For `unknown`: the call was given up at `op_timeout`. */
  readonly hasTimedOut?: true
} & (
  | { readonly is: 'done'; readonly value: Value }
  | { readonly is: 'lost' | 'missing' }
  | { readonly is: 'refused' | 'unknown'; readonly reason: string }
)

export type LockKind = 'flock' | 'range_lock'

/** An exclusive lock on a handle of its own, so two locks of one process exclude each other. */
export interface Lock {
  /** Writes and syncs a few bytes through the handle. Only `done` shows that the lock hasn't expired. */
  write(): Promise<Outcome>
  /** Closes the handle. */
  release(): Promise<Outcome>
}

/**
 * The stage's folder through one endpoint or mount. Names are relative to it and may contain slashes. Contents are ASCII: see long-contents.ts. `at`: a moment
 * within the next few ms at which a call on files begins. Its thread keeps that far more precisely than a timer.
 */
export interface Access {
  readonly endpoint: Endpoint
  readonly storage: 'files' | 'objects'
  /** Makes the folder and its parents; '' is the stage's folder. It may exist. Objects: only the bucket, if the plan asks for it. */
  makeFolder(name: string): Promise<Outcome>
  /** O_EXCL, write and close; or a put with If-None-Match. `isWritten` is false if the name was won, but writing or closing failed. */
  create(name: string, contents: string, at?: number): Promise<Outcome<{ readonly isWritten: boolean }>>
  /** Files only: one mkdir. */
  createFolder(name: string, at?: number): Promise<Outcome>
  /** Opens with O_CREAT and O_TRUNC, writes and closes; or puts. */
  write(name: string, contents: string): Promise<Outcome>
  /** Writes and closes a file with a fresh name in the same folder, and renames it; or puts. */
  replace(name: string, contents: string, at?: number): Promise<Outcome>
  /** Objects only: a put with metadata, whose outcome has `facts`. */
  putVersion?(name: string, contents: string, label: NonNullable<Ask['label']>, inParts: boolean): Promise<Outcome>
  /** Objects only: a put on the condition that the object still has this version. */
  swap(name: string, version: string, contents: string): Promise<Outcome>
  /** Objects only: `swap`, or `create` for null, as an upload in parts. `span` is that of its last request. */
  upload?(name: string, version: string | null, contents: string, at?: number): Promise<Outcome>
  /** Files only: opens an existing file with O_APPEND, makes one write for each record, and closes. `done` only if all were whole. */
  append(name: string, records: readonly string[], at?: number): Promise<Outcome>
  /** Opens, reads to the end and closes; or gets. Bytes are latin1. `version` is for `swap`, and empty for files. ESTALE is `unknown`. */
  read(name: string, at?: number): Promise<Outcome<{ readonly contents: string; readonly version: string }>>
  /** Files only: opens an existing file, and tries to lock it without waiting. */
  lock(name: string, kind: LockKind, at?: number): Promise<Outcome<Lock>>
  /** All names directly in the folder, without their path. On object storage, the outcome has the `facts` of the `wanted` one. */
  list(folder: string, wanted?: string): Promise<Outcome<readonly string[]>>
  /** Unlinks a file, or deletes an object. */
  remove(name: string): Promise<Outcome>
  /** Files only: one rmdir. */
  removeFolder(name: string): Promise<Outcome>
  /** Removes the stage's folder with all in it, except these names and what is below them. Gives the number of removed files or objects. */
  removeAll(except: ReadonlySet<string>, permit?: Permit): Promise<Outcome<number>>
  /** Releases all locks, and makes the calls that still run `unknown`. Doesn't wait for the storage. */
  close(): void
}

export interface AccessOptions extends OnStores, StorageAccess {
  /** Ends with a slash. */
  readonly base: string
  /** The stage's folder below it. Ends with a slash. */
  readonly folder: string
  readonly timeoutMs: number
}

export const DONE: Outcome = { is: 'done', value: null }

/** Returns the outcome of a call that failed or got no answer, and may still take effect. */
export const unknown = (reason: string): Outcome<never> => ({ is: 'unknown', reason })
const timedOut = (reason: string): Outcome<never> => ({ ...unknown(reason), hasTimedOut: true })

/** Whether `name` is one of `kept`, or lies below one. */
export function isKept(name: string, kept: ReadonlySet<string>): boolean {
  const parts = name.split('/')
  return parts.some((_, at) => {
    const start = parts.slice(0, at + 1).join('/')
    return kept.has(start) || kept.has(`${start}/`)
  })
}

/** Runs calls to the storage with a timeout. It turns errors, late answers and the end of the stage into the outcome `unknown`. */
export class Deadlines {
  readonly #timeoutMs: number
  readonly #running = new Set<(outcome: Outcome<never>) => void>()
  #isClosed = false

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs
  }

  /**
   * Makes a call and returns its outcome. Never rejects. `onLate` gets a value that came too late for the caller. `isLimited`: false if the
   * call needs no timeout, because it notices silence by itself.
   */
  run<Value>(
    call: () => Promise<Outcome<Value>>,
    { onLate, isLimited = true }: { onLate?: (value: Value) => void; isLimited?: boolean } = {},
  ): Promise<Outcome<Value>> {
    if (this.#isClosed) return Promise.resolve(unknown('the stage has ended'))
    return new Promise((resolve) => {
      const end = (outcome: Outcome<Value>): void => {
        clearTimeout(timer)
        if (this.#running.delete(end)) resolve(outcome)
        else if (outcome.is === 'done') onLate?.(outcome.value)
      }
      const onTimeout = (): void => end(timedOut(`no answer within ${this.#timeoutMs} ms`))
      const onError = (error: unknown): void =>
        end((codeOf(error) === 'TIMED_OUT' ? timedOut : unknown)(describeReason(error)))
      const timer = isLimited ? setTimeout(onTimeout, this.#timeoutMs) : undefined
      this.#running.add(end)
      Promise.try(call).then(end, onError)
    })
  }

  /** Ends all running and later calls as `unknown`. */
  close(): void {
    this.#isClosed = true
    for (const end of [...this.#running]) end(unknown('the storage did not answer before the stage ended'))
  }
}
