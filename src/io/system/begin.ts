/** Starts a stage on the main thread at the agreed time. */

import { IoError } from '../../shared/io-errors.ts'
import { OTHERS_BEGIN_MS } from '../../work/limits.ts'
import { failResult, plainResult } from '../../work/results/result.ts'
import type { Run, RunOptions, StageResult } from '../../work/types.ts'
import { now, sleep } from '../system/clock.ts'
import { native } from '../system/native.ts'

/** `setTimeout` may be this late under load, ms. The last part of the wait is precise. */
const COARSE_MARGIN_MS = 3

const never = new Int32Array(new SharedArrayBuffer(4))

/**
 * Waits until `at` (about 0.1 ms late; not at all if it has passed) and returns the actual start time. A short pause lets the other
 * agents of this host start too. Rejects with the signal's reason if it is aborted.
 */
export async function beginAt(at: number, signal: AbortSignal): Promise<number> {
  signal.throwIfAborted()
  const left = at - now() - COARSE_MARGIN_MS
  if (left > 0) await sleep(left, signal)

  native()?.urgency(2)
  for (let rest = at - now(); rest > 0; rest = at - now()) Atomics.wait(never, 0, 0, rest)
  const began = Math.max(at, now())
  native()?.urgency(0)

  Atomics.wait(never, 0, 0, OTHERS_BEGIN_MS)
  return began
}

/** Waits until the stage's agreed start, reports it to `onStarted`, and returns the actual start time. Rejects if the signal is aborted. */
export async function announceStart({ startAt, signal, onStarted }: RunOptions): Promise<number> {
  const startedAt = await beginAt(startAt, signal)
  onStarted?.(startedAt)
  return startedAt
}

/**
 * Waits until the stage's start, runs `work` and returns its result. A thrown error gives a failed result. If the signal was aborted, the
 * result fails as CANCELLED, whatever its status was.
 */
export async function runStage(
  options: RunOptions,
  work: (startedAt: number) => Promise<StageResult>,
): Promise<StageResult> {
  let startedAt = Math.max(options.startAt, now())
  let result: StageResult
  try {
    startedAt = await announceStart(options)
    result = await work(startedAt)
  } catch (error) {
    result = failResult(resultSince(startedAt), error)
  }
  if (!options.signal.aborted) return result
  const { cause: _, ...measured } = result
  return failResult({ ...measured, status: 'ok' }, new IoError('CANCELLED', 'The stage was cancelled'))
}

/** Runs nothing, for an agent that has no work in a stage. */
export const idle: Run = async ({ startAt }) => plainResult({ startedAt: startAt, endedAt: startAt })

/** A successful result without measurements that ends now. */
export function resultSince(startedAt: number): StageResult {
  return plainResult({ startedAt, endedAt: Math.max(now(), startedAt) })
}

/** Returns the failed result of a stage that couldn't start because of `error`. Its time is now, or `notBefore` if that is later. */
export function failedNow(error: unknown, notBefore = 0): StageResult {
  return failResult(resultSince(Math.max(now(), notBefore)), error)
}
