/** Keeps a mount whose server doesn't answer from holding the command. */

import { stat, statfs } from 'node:fs/promises'
import { checkWritable } from '../../results/mod.ts'
import { PacelineError } from '../../shared/errors.ts'
import { EXIT_INTERRUPTED } from '../../shared/exit-codes.ts'
import { localPath } from '../../shared/schemes.ts'
import { atMost } from '../../shared/system/at-most.ts'
import { printable } from '../../shared/width.ts'
import { say } from '../terminal/say.ts'
import { holdStop, quitFromNow } from './stop.ts'

/** The user hears about a call that takes longer, ms. */
const QUIET_MS = 2000
/** A mount that is silent for this long counts as dead, ms. */
const PATIENCE_MS = 15_000
/** A look at a folder takes at most this long, ms. Lustre answers `statfs` while one of its targets is dead. */
const LOOK_MS_MAX = 120_000

/**
 * Waits for `work` and returns its result, but gives up if the file system of `place` hangs. For the first `limitMs`, an answer to `statfs`
 * counts as a sign of life; after that, only the end of `work` does. Throws PacelineError MOUNT_HANGS after about 15 s without such a sign,
 * or if the user ends the wait. `isHurried`: the user has asked to quit at once.
 */
export async function whileAnswering<T>(
  place: string,
  work: Promise<T>,
  isHurried = false,
  limitMs = LOOK_MS_MAX,
): Promise<T> {
  for (let waitedMs = 0; ; waitedMs += QUIET_MS) {
    const answer = Promise.race(waitedMs < limitMs ? [work, statfs(place)] : [work]).then(
      () => null,
      () => null,
    )
    if ((await atMost(QUIET_MS, answer)) === 'late') await waitFor(answer, place, isHurried)
    const done = await atMost(
      QUIET_MS,
      work.then((result) => ({ result })),
    )
    if (done !== 'late') return done.result
  }
}

async function waitFor(answer: Promise<null>, place: string, isHurried: boolean): Promise<void> {
  const hangs = (exitCode: number): PacelineError =>
    new PacelineError('MOUNT_HANGS', `the file system of ${place} doesn't answer. Check its server`, { exitCode })
  if (isHurried) throw hangs(EXIT_INTERRUPTED)
  say(printable(`Waiting up to ${PATIENCE_MS / 1000} s for the file system of ${place}; press Ctrl-C to quit now`))
  const quit = quitFromNow()
  if ((await atMost(PATIENCE_MS - QUIET_MS, answer, quit)) === 'late') throw hangs(quit.aborted ? EXIT_INTERRUPTED : 2)
}

/**
 * Throws MOUNT_HANGS if the file system of `file` doesn't answer. Call it before reading a file that the user has named. A missing file is
 * an answer.
 */
export async function checkAnswering(file: string): Promise<void> {
  await whileAnswering(
    file,
    statfs(file).catch(() => null),
  )
}

/** Tells whether this is a regular file, which can be read twice and without waiting, unlike a pipe. Throws MOUNT_HANGS. */
export async function isFile(file: string): Promise<boolean> {
  const looking = stat(file).catch(() => null)
  return (await whileAnswering(file, looking))?.isFile() === true
}

/**
 * Throws MOUNT_HANGS if the file system of a local place in `--allow` doesn't answer. Call it before those places are resolved, which
 * blocks the thread.
 */
export async function checkAllowedMounts(places: readonly string[]): Promise<void> {
  for (const place of places) {
    const folder = place.startsWith('/') ? place : localPath(place)
    if (folder !== null) await checkAnswering(folder)
  }
}

/** Throws unless result folders can be made in `out`. */
export async function checkOut(out: string): Promise<void> {
  using _whileProbing = holdStop()
  await whileAnswering(out, checkWritable(out))
}
