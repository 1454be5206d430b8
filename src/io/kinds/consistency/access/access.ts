/**
 * The calls that promises make to the storage. A call never throws, never blocks the main thread, and is sent only once: a retry
 * would meet its own first attempt. Calls may run side by side, and each ends within the timeout.
 */

import type { Endpoint } from '../../../../work/kinds/consistency/data.ts'
import type { Containment, OnStores } from '../../../../work/types.ts'
import type { Permit } from '../../../engine/targets/permit.ts'

/**
 * `lost`: the name exists, the version has changed, or another has the lock; the call had no effect. `missing`: there is no such name.
 * `refused`: the storage doesn't offer the call. `unknown`: any other error, or no answer; the call may take effect at any time.
 */
export type Outcome<Value = null> = {
  readonly requestId?: string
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
 * The stage's folder through one endpoint or mount. Names are relative to it and may contain slashes. Contents are ASCII, 64 KiB at most. `at`: a moment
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
  /** All names directly in the folder, without their path. */
  list(folder: string): Promise<Outcome<readonly string[]>>
  /** Unlinks a file, or deletes an object. */
  remove(name: string): Promise<Outcome>
  /** Files only: one rmdir. */
  removeFolder(name: string): Promise<Outcome>
  /** Removes the stage's folder with all in it, except these names and what is below them. Gives the number of removed files or objects. */
  removeAll(except: ReadonlySet<string>, permit?: Permit): Promise<Outcome<number>>
  /** Releases all locks, and makes the calls that still run `unknown`. Doesn't wait for the storage. */
  close(): void
}

export interface AccessOptions extends OnStores {
  /** Ends with a slash. */
  readonly base: string
  /** The stage's folder below it. Ends with a slash. */
  readonly folder: string
  readonly timeoutMs: number
  readonly containment: Containment
  /** See `StorageAccess`. */
  readonly openUploads?: Int32Array
  readonly endpoint: string | null
}
