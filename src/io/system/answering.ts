/**
 * Finds out whether mounts answer, without blocking this thread. Checks of paths are synchronous, and an agent whose main thread hangs in
 * one would look lost to the others.
 */

import { stat, statfs } from 'node:fs/promises'
import path from 'node:path'
import { codeOf, IoError } from '../../shared/io-errors.ts'
import { localPath } from '../../shared/schemes.ts'
import { diskCountersOf } from '../../shared/system/disk-counters.ts'
import { Scope } from '../../shared/system/scope.ts'
import { limitsOfUnmeasuredWork, patienceOf, SILENCE_MS, Stillness, type TimeLimits } from '../../work/progress.ts'
import { sleep } from './clock.ts'

const LOOK_MS = 200
/** A look that can be left out waits this long for an answer, ms. */
const SOON_MS = 2000
/** How often a mount must answer while something works on it, ms. */
const ASK_MS = 500

/** Questions without an answer, by path. Each one holds one of the runtime's few threads for files, so none is asked twice. */
const open = new Map<string, Promise<void>>()

/**
 * Waits until the file system of each URI answers a statfs, without blocking this thread. An error is an answer.
 * Ignores URIs that aren't files. Throws IoError NOT_REACHABLE after `ms` without an answer. `hasDisk`: a local disk must also be idle or
 * finish a request.
 */
export async function untilAnswering(
  uris: readonly string[],
  ms: number,
  signal?: AbortSignal,
  hasDisk = false,
): Promise<void> {
  const seenDisks = new Set<number>()
  for (const uri of new Set(uris)) {
    const place = localPath(uri)
    if (place === null) continue
    const question = open.getOrInsertComputed(place, () => ask(place).finally(() => open.delete(place)))
    using waiting = new Scope(signal)
    const answer = hasDisk ? question.then(() => untilDiskMoves(place, seenDisks, waiting.signal)) : question
    await Promise.race([answer, giveUp(uri, ms, waiting.signal)])
  }
}

/** Tells whether the file systems of these URIs answer within `ms`. */
export function isAnswering(uris: readonly string[], ms = SOON_MS): Promise<boolean> {
  return untilAnswering(uris, ms).then(
    () => true,
    () => false,
  )
}

export interface Watched {
  /** The subject of the error's sentence. */
  readonly what: string
  readonly uris: readonly string[]
  /** How long a mount may take to answer. Undefined: the default. */
  readonly ms: number | undefined
  /** The longest time without progress, because a mount may answer statfs while other calls hang. Default: no limit. */
  readonly stillMs?: number
  /** Any number that changes when the work makes progress, such as the names listed so far. Default: only its end is progress. */
  readonly progress?: () => number
  readonly signal: AbortSignal
}

/** Returns the limits for work beside a load, such as a sync, whose calls may take long without showing progress. */
export function longWork(what: string, uris: readonly string[], limits: TimeLimits, signal: AbortSignal): Watched {
  const stillMs = patienceOf(limitsOfUnmeasuredWork(limits)).longCallMs
  return { what, uris, ms: patienceOf(limits).silenceMs, stillMs, signal }
}

/**
 * Runs `act`, which must not block this thread, and returns its value. Throws IoError LANE_LOST if a mount of `watched.uris` doesn't answer
 * for `watched.ms` meanwhile, or if there is no progress for `watched.stillMs`.
 */
export async function whileAnswering<T>(watched: Watched, act: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const { what, uris, ms = SILENCE_MS, stillMs, progress, signal } = watched
  using working = new Scope(signal)
  const stop = working.signal
  const untilHanging = async (): Promise<never> => {
    for (;;) {
      const before = progress?.()
      await sleep(ASK_MS, stop)
      if (progress?.() === before) await untilAnswering(uris, ms, stop, true)
    }
  }
  const limits = [untilHanging()]
  if (stillMs !== undefined) limits.push(giveUp(uris.join(', '), stillMs, stop, progress))

  const hang = Promise.race(limits).catch((error) => {
    throw stop.aborted ? error : new IoError('LANE_LOST', `${what} hangs. ${error.message}`)
  })
  return await Promise.race([hang, act(stop)])
}

/** Waits for work on `place`. Throws IoError NOT_REACHABLE once `progress` has stayed the same for `ms`. */
export async function whileMoving<T>(
  place: string,
  ms: number,
  progress: () => number,
  work: Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  using waiting = new Scope(signal)
  return await Promise.race([work, giveUp(place, ms, waiting.signal, progress)])
}

/** Network file systems and FUSE pass statfs on to the server, whereas they answer stat from their cache. */
async function ask(place: string): Promise<void> {
  try {
    await statfs(place)
  } catch (error) {
    if (codeOf(error) === 'ENOENT' && place !== '/') await ask(path.dirname(place))
  }
}

/**
 * A local file system answers statfs from memory. Its disk is alive if it has no request, or finishes one. A look at a busy disk takes
 * LOOK_MS, so it skips the devices in `seenDisks`, and adds its own.
 */
async function untilDiskMoves(place: string, seenDisks: Set<number>, signal: AbortSignal): Promise<void> {
  const found = await stat(place).catch(() => null)
  if (found === null) return place === '/' ? undefined : await untilDiskMoves(path.dirname(place), seenDisks, signal)

  const device = found.isBlockDevice() ? found.rdev : found.dev
  if (seenDisks.has(device)) return
  seenDisks.add(device)

  const before = await diskCountersOf(device)
  for (let seen = before; seen.waiting > 0 && seen.finished === before.finished; seen = await diskCountersOf(device)) {
    await sleep(LOOK_MS, signal)
  }
}

/** Throws once `progress` has stayed the same for `ms`. */
async function giveUp(uri: string, ms: number, signal: AbortSignal, progress = (): number => 0): Promise<never> {
  // A busy host needs a moment even for a good answer.
  const limit = Math.max(ms, 5 * LOOK_MS)
  const stillness = new Stillness()
  while (stillness.look(progress(), LOOK_MS) < limit) await sleep(LOOK_MS, signal)

  const what = `The storage of ${uri} does not answer (waited ${limit / 1000} s)`
  throw new IoError('NOT_REACHABLE', `${what}. Check its mount and its server, or raise op_timeout`)
}
