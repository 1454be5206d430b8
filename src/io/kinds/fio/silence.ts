/** Notices a fio that stands still. Any of its calls may be a long one, such as a sync, unless the system says otherwise. */

import { readdirSync, readFileSync } from 'node:fs'
import { orElse } from '../../../shared/io-errors.ts'
import type { Patience } from '../../../work/progress.ts'
import { whileAnswering, whileMoving } from '../../system/answering.ts'
import { now } from '../../system/clock.ts'

/** The numbers of `openat` and `io_submit`, as /proc shows them. */
const SHORT_CALLS: Readonly<Record<string, readonly string[]>> = { x64: ['257', '209'], arm64: ['56', '2'] }
/** Those of `read`, `write`, `pread64` and `pwrite64`. They are short up to SHORT_BYTES_MAX: a block of 1 GiB may take minutes. */
const TRANSFERS: typeof SHORT_CALLS = { x64: ['0', '1', '17', '18'], arm64: ['63', '64', '67', '68'] }
const SHORT_BYTES_MAX = 4 * 1024 * 1024
/** Linux gives threads rising IDs, and starts again below this one. */
const THREAD_IDS = 2 ** 22
/** fio starts its main thread and a helper before the threads of the job. */
export const OWN_THREADS = 2
/** Threads are only looked at when reports have shown no new operation for this long, ms. */
const REPORTED_MS = 2000

export interface FioWatch extends Patience {
  readonly uris: readonly string[]
  readonly signal: AbortSignal
}

interface RunningJob<T> {
  readonly pid: number | undefined
  readonly isSlow: boolean
  readonly ended: Promise<T>
}

/**
 * Runs `act` and watches its storage for a hang. Throws IoError LANE_LOST if a mount gives no answer, or if `progress` stays the same for
 * longer than a long call may last. `what` names the work in that error.
 */
export function whileWorking<T>(
  what: string,
  watch: FioWatch,
  progress: () => number,
  act: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { uris, signal, silenceMs, longCallMs } = watch
  return whileAnswering({ what, uris, signal, progress, ms: silenceMs, stillMs: longCallMs }, act)
}

/**
 * Runs `act` while the fio process `pid` creates its files, and throws IoError if fio hangs: if a mount doesn't respond, fio makes no
 * progress, or its main thread stays in one system call that should be short. Only the last shows a frozen file system, which still answers
 * probes.
 */
export function whileLayingOut<T>(
  pid: number | undefined,
  watch: FioWatch,
  act: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  let switches = 0
  const progress = (): number => {
    // Empty files have no bytes, but the thread sleeps once more for each of them.
    if (isInShortCall(pid)) switches = numberIn(aboutProcess(pid, 'status'), 'voluntary_ctxt_switches')
    return bytesMovedBy(pid) + switches
  }
  const ofShortCall = (): number => (isInShortCall(pid) ? progress() : now())

  return whileWorking('fio', watch, progress, (signal) =>
    whileMoving(watch.uris.join(', '), watch.silenceMs, ofShortCall, act(signal)),
  )
}

/**
 * Waits for the end of a fio job, and returns the value of `ended`. Throws IoError if it hangs: if a mount doesn't respond, `reported` (its
 * operations so far) stands still, or all threads stay in system calls that should be short, as on a frozen file system. A slow job may not
 * report, so there the waking of its threads counts as progress: one that works or waits for its rate wakes at least once a second.
 */
export function whileRunning<T>(
  { pid, isSlow, ended }: RunningJob<T>,
  watch: FioWatch,
  reported: () => number,
): Promise<T> {
  let last = { ops: reported(), at: now() }
  /** Empty while reports show progress, and where the system doesn't tell. */
  const suspects = (): string[] => {
    if (reported() !== last.ops) last = { ops: reported(), at: now() }
    return now() - last.at < REPORTED_MS ? [] : threadsOfJob(pid)
  }
  const progress = (): number => reported() + (isSlow ? activityOf(suspects()) : 0)
  // Without reports and without /proc, only the probes can tell.
  const isBlind = isSlow && threadsOfJob(pid).length === 0
  const limits = isBlind ? { ...watch, longCallMs: Number.POSITIVE_INFINITY } : watch
  const ofShortCalls = (): number => {
    const threads = suspects()
    return threads.length > 0 && threads.every(isInShortCall) ? activityOf(threads) : now()
  }

  return whileWorking('fio', limits, progress, () =>
    whileMoving(watch.uris.join(', '), watch.silenceMs, ofShortCalls, ended),
  )
}

/** Their folders below /proc. */
function threadsOfJob(pid = 0): string[] {
  const order = (id: string): number => (Number(id) - pid + THREAD_IDS) % THREAD_IDS
  const ids = orElse(() => readdirSync(`/proc/${pid}/task`), []).sort((a, b) => order(a) - order(b))
  return ids.slice(OWN_THREADS).map((id) => `${pid}/task/${id}`)
}

/** It changes whenever one of the threads has run. */
function activityOf(threads: readonly string[]): number {
  return threads.reduce((sum, thread) => {
    const status = aboutProcess(thread, 'status')
    return sum + numberIn(status, 'voluntary_ctxt_switches') + numberIn(status, 'nonvoluntary_ctxt_switches')
  }, 0)
}

function isInShortCall(thread: number | string | undefined): boolean {
  const [call = '', _file, _buffer, bytes] = aboutProcess(thread, 'syscall').split(' ')
  if (TRANSFERS[process.arch]?.includes(call) === true) return Number(bytes) <= SHORT_BYTES_MAX

  return SHORT_CALLS[process.arch]?.includes(call) === true
}

/** Where the system doesn't tell, the number changes all the time, so that only probes count. */
function bytesMovedBy(pid: number | undefined): number {
  const text = aboutProcess(pid, 'io')
  if (text === '') return now()

  // `rchar` also grows while fio reads the statistics of disks.
  return numberIn(text, 'wchar') + numberIn(text, 'read_bytes') + numberIn(text, 'write_bytes')
}

function aboutProcess(pid: number | string | undefined, file: string): string {
  return orElse(() => readFileSync(`/proc/${pid}/${file}`, 'latin1'), '')
}

function numberIn(text: string, key: string): number {
  return Number(new RegExp(`^${key}:\\s*(\\d+)`, 'm').exec(text)?.[1] ?? 0)
}
