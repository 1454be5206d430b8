/** Notices when the lanes of a stage stand still, by the rules of work/progress.ts. */

import type { LaneWork } from '../../../work/lanes/lane-plan.ts'
import { isWorkload, urisOf } from '../../../work/lanes/lane-plan.ts'
import { CHUNK_BYTES } from '../../../work/limits.ts'
import { largestOf } from '../../../work/objects/sizes.ts'
import { deadServerMs, limitsOfUnmeasuredWork, patienceOf, Stillness } from '../../../work/progress.ts'
import { CONTROL, FILE_CALL, HEAD } from '../../lanes/counters/board.ts'
import type { Launched } from '../../lanes/launched.ts'
import { untilAnswering } from '../../system/answering.ts'
import { sleep } from '../../system/clock.ts'
import { totalsOf } from '../meters/gauge.ts'

const LOOK_MS = 200
/** Operations get this long in addition to their limit, so that they can end by themselves, ms. */
export const GRACE_MS = 1000
/** A mount is probed once a long call has lasted this share of the limit on silence: 2 s. */
const PROBE_SHARE = 1 / 30
/** Requests time out one after another. The first one speaks for all if the others have been silent for this share of its time. */
const NEARLY = 0.9

/**
 * Resolves when a lane's call on a file, or the thread that looks after the lanes, has made no progress within the work's time limit.
 * Rejects if the signal is aborted.
 */
export async function untilCallHangs({ boards, control, job }: Launched, signal: AbortSignal): Promise<void> {
  const { silenceMs, longCallMs } = patienceOf(job.work)
  const hasLongCalls = longCallMs > silenceMs && !deletesOnlySmallFiles(job.work)
  const lanes = boards.map(({ head }) => ({ head, stillness: new Stillness() }))
  const thread = new Stillness()
  const probe = new MountProbe(urisOf(job.work), silenceMs, signal)

  for (;;) {
    await sleep(LOOK_MS, signal)

    // While the thread lists a folder, it neither beats nor brings the boards of its lanes up to date.
    const folderReads = Atomics.load(control, CONTROL.FOLDER_READS)

    let waitsForLongCall = false
    for (const { head, stillness } of lanes) {
      const call = head[HEAD.FILE_CALL]
      const stillMs = stillness.look((head[HEAD.MOVED_AT] ?? 0) + folderReads, LOOK_MS)
      if (call === FILE_CALL.NONE) continue

      const isLong = call === FILE_CALL.LONG && hasLongCalls
      if (stillMs >= (isLong && !probe.hasFailed ? longCallMs : silenceMs) + GRACE_MS) return
      waitsForLongCall ||= isLong && stillMs >= PROBE_SHARE * silenceMs
    }

    if (thread.look(Atomics.load(control, CONTROL.BEAT) + folderReads, LOOK_MS) >= silenceMs + GRACE_MS) return
    if (waitsForLongCall) void probe.ask()
  }
}

/** The lanes of a cleanup don't know sizes, so they take each deletion for a long call. A frozen file system would answer its probes. */
function deletesOnlySmallFiles(work: LaneWork): boolean {
  if (!('putUris' in work) || work.putUris.length > 0) return false

  return [...work.objects, ...work.trees].every(({ size }) => largestOf(size) <= CHUNK_BYTES)
}

class MountProbe {
  /** The last probe got no answer in time. */
  hasFailed = false
  readonly #uris: readonly string[]
  readonly #ms: number
  readonly #signal: AbortSignal
  #isBusy = false

  constructor(uris: readonly string[], ms: number, signal: AbortSignal) {
    this.#uris = uris
    this.#ms = ms
    this.#signal = signal
  }

  async ask(): Promise<void> {
    if (this.#isBusy) return

    this.#isBusy = true
    try {
      await untilAnswering(this.#uris, this.#ms, this.#signal, true)
      this.hasFailed = false
      await sleep(PROBE_SHARE * this.#ms, this.#signal)
    } catch {
      this.hasFailed = true
    }
    this.#isBusy = false
  }
}

/**
 * Resolves when no request of any lane has had a response or made progress within the work's time limit, and returns that limit, ms. Time
 * without requests doesn't count. Each request times out by itself, but a fixed amount of work would then wait again for each of its
 * objects. `hasFaults`: outages are expected, so a longer limit applies.
 */
export async function untilServerIsSilent(
  { boards, control, job }: Launched,
  hasFaults: () => boolean,
  signal: AbortSignal,
): Promise<number> {
  const { work } = job
  const { silenceMs, longCallMs } = patienceOf(limitsOfUnmeasuredWork(work))
  const deadMs = isWorkload(work) ? null : deadServerMs(work)
  const read = (): Record<'progress' | 'waited' | 'givenUp' | 'alive', number> => ({
    progress: Atomics.load(control, CONTROL.ANSWERED) + (job.usesQueues ? totalsOf(boards).ops : 0),
    waited: Atomics.load(control, CONTROL.WAITED),
    givenUp: Atomics.load(control, CONTROL.GIVEN_UP),
    alive: Atomics.load(control, CONTROL.ALIVE),
  })

  let before = read()
  let stillMs = 0
  let lifelessMs = 0
  for (;;) {
    await sleep(LOOK_MS, signal)
    const seen = read()

    // A test of a failover wants to see the storage come back.
    const expectsOutage = hasFaults() || (isWorkload(work) && work.retries != null)
    const limitMs = expectsOutage ? longCallMs : silenceMs
    // If only puts hang, for example, each timeout is followed by a few answers. Only the last objects get another attempt.
    const hasMoreWork = Atomics.load(control, CONTROL.DONE) === 0
    if (seen.givenUp !== before.givenUp && hasMoreWork && stillMs > 0 && stillMs + 2 * LOOK_MS >= NEARLY * limitMs)
      return limitMs

    if (seen.progress !== before.progress) stillMs = 0
    else if (seen.waited !== before.waited) stillMs += LOOK_MS
    if (stillMs >= limitMs + 2 * GRACE_MS) return limitMs

    if (stillMs === 0 || seen.alive !== before.alive) lifelessMs = 0
    else if (seen.waited !== before.waited) lifelessMs += LOOK_MS
    if (deadMs !== null && !expectsOutage && lifelessMs >= deadMs) return deadMs

    before = seen
  }
}
