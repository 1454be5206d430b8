/**
 * Finds out when this agent starts the load of a stage. There are three kinds of start:
 * - announced: the release of the barrier names the time. That is the usual one.
 * - common: the arming may take long, as with a listing. Each agent says when it is armed, and then the leader names the time.
 * - late: this process was admitted in the middle of the stage, and joins the running load.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { atEnd, NOT_BEGUN, now } from '../io/mod.ts'
import type { Mesh } from '../mesh/mod.ts'
import { unlessAborted } from '../shared/system/at-most.ts'
import type { StageProgress, StageResult } from '../work/types.ts'
import type { AgentRuntime } from './agent-runtime.ts'
import { PROGRESS_INTERVAL_SECONDS } from './control/feed.ts'
import type { RunStage } from './plan-course.ts'

/** An announced start is computed again this long before it, with the clock offset known by then. */
const REFINE_AHEAD_MS = 60
/** A late process arms again once it knows how late it is. That takes this long, because the first arming has done the slow part. */
const ARM_AGAIN_MS = 200
/** An arming begins to report its progress after this time. */
const QUIET_MS = 200
/** An agent that learns a start at most this late does its whole load, ms. */
const IN_TIME_MS = 500
/** A healthy but busy host may be this late, ms. Up to this share of the load, that isn't an absence. */
const BUSY_MS = 2000
const BUSY_SHARE = 0.1
/** Rounding may put two equal times this far apart. */
const ROUNDING_MS = 0.002

export interface Start {
  /** Own clock, ms. */
  readonly startAt: number
  /** Leader's clock minus the own one, as used to compute it. */
  readonly offsetMs: number
  /** The most by which that offset can be wrong; undefined if it wasn't measured. */
  readonly offsetErrorMs?: number | undefined
  /** Only in the stage in which this process was admitted: how long its load has run at `startAt`. */
  readonly lateByMs?: number
  /** The others have begun at `startAt` without this agent. */
  readonly isMissed?: boolean
  /** See `RunOptions.excusedMs`. */
  readonly excusedMs?: number
}

/** A stage that the members have released. */
export interface ReleasedStage {
  readonly event: RunStage
  readonly runtime: AgentRuntime
  readonly mesh: Mesh
  readonly signal: AbortSignal
  readonly onProgress: (progress: StageProgress) => void
}

/**
 * Returns when this agent's load of a released stage starts, on its own clock. It waits until shortly before the agreed time, or until all
 * agents are armed if the stage asks for that. Never rejects: a stage that can't be armed, or is cancelled, says so when it runs.
 */
export async function waitForStageStart(stage: ReleasedStage): Promise<Start> {
  const { event, runtime } = stage
  if (event.late !== undefined) return await lateStart(stage, event.late.byMs)

  // If the members have changed, the stage is armed again in the time until its start.
  runtime.armer.arm(event.sequence, event.members).catch(() => {})
  const announced = await announcedStart(stage)
  // A stage has only one common start, and a make-up comes after it.
  if (event.makeUp === undefined && runtime.waitsUntilArmed(event.sequence)) {
    const common = await commonStart(stage)
    return common === null ? announced : markedIfMissed(stage, common)
  }

  // Without a measured offset, a start that has passed may only show that the clocks differ.
  // An announced offset of 0 may mean "not measured", so it only counts if the mesh has measured 0 too.
  const isOffsetMeasured = announced.offsetMs !== 0 || stage.mesh.status().clock?.offsetMs === 0
  return isOffsetMeasured ? markedIfMissed(stage, announced) : announced
}

/** Marks a start as missed if it has passed too long ago for this agent to do its whole load. */
function markedIfMissed({ event, runtime, mesh }: ReleasedStage, start: Start): Start {
  // Hosts with many agents get this much more time.
  const crowdedMs = mesh.crowdedMs()
  const lateMs = now() - start.startAt - crowdedMs
  if (lateMs <= IN_TIME_MS || event.members.length === 1) return start

  const loadMs = 1000 * (runtime.planned(event.sequence)?.expectedSeconds ?? 0)
  // A short load would have no time left, and fio would have to start again.
  if (loadMs < BUSY_MS && lateMs <= BUSY_MS) return start
  return { ...start, isMissed: true, excusedMs: crowdedMs + Math.min(BUSY_MS, BUSY_SHARE * loadMs) }
}

/**
 * Waits until shortly before the start that the release has announced, and returns that start with the newest clock offset. The first start
 * of a plan is announced early, while the offset is still being measured.
 */
async function announcedStart({ event, runtime, mesh, signal }: ReleasedStage): Promise<Start> {
  const { startAt, offsetMs, offsetErrorMs } = event
  const announced = { startAt, offsetMs, offsetErrorMs }
  const left = startAt - REFINE_AHEAD_MS - now()
  if (left <= 0) return announced
  await sleep(left, undefined, { signal }).catch(() => {})
  const { clock, leader } = mesh.status()
  // The offset is measured to the current leader, but `runtime.start.startAt` is by the clock of the leader that started the plan.
  if (clock === null || leader?.peer !== runtime.start.ballot.peer) return announced

  // The announced error includes the drift of the clocks. A new measurement has had no time to drift, so its error is half a round trip.
  const errorOfKeptOffsetMs = clock.offsetMs === offsetMs ? offsetErrorMs : undefined
  const announcedByLeaderClock = startAt + offsetMs
  // Without a measurement, the core has cut the wait short if the leader's clock is ahead. No stage starts before the plan does.
  const startByLeaderClock = Math.max(announcedByLeaderClock, runtime.start.startAt)
  return {
    startAt: startByLeaderClock - clock.offsetMs,
    offsetMs: clock.offsetMs,
    offsetErrorMs: errorOfKeptOffsetMs ?? clock.roundTripMs / 2,
  }
}

/**
 * Returns the start of a process that is admitted in the middle of a stage, `byMs` after its release. Its load must end with that of the
 * other agents, however long its arming takes.
 */
async function lateStart(stage: ReleasedStage, byMs: number): Promise<Start> {
  const { event, runtime } = stage
  const { sequence, members, offsetMs, offsetErrorMs } = event
  if (runtime.waitsUntilArmed(sequence)) {
    // The others may have listed for an hour, or still be listing. Only the leader knows when their load begins.
    const common = await commonStart(stage, { lateByMs: 0 })
    if (common === null) return { startAt: now(), offsetMs, offsetErrorMs, lateByMs: 0 }

    // If the others wrote their first objects for 20 s, a process that enters at second 50 is only 30 s late for the load.
    // What fails here also fails the arming, and the stage then says why.
    const loadAfterMs = await runtime.loadAfterMs(sequence, members).catch(() => 0)
    const startAt = Math.max(event.startAt, common.startAt, now() + ARM_AGAIN_MS)
    return { startAt, offsetMs, offsetErrorMs, lateByMs: Math.max(0, startAt - common.startAt - loadAfterMs) }
  }

  await runtime.armer.arm(sequence, members, byMs).catch(() => {})
  // If the arming has lasted past the planned entry, the process enters later.
  const delayMs = now() > event.startAt ? now() + ARM_AGAIN_MS - event.startAt : 0
  return { startAt: event.startAt + delayMs, offsetMs, offsetErrorMs, lateByMs: byMs + delayMs }
}

/** Finishes the arming, and waits for the other agents. Null if the stage has failed or was cancelled: it then waits for nobody. */
async function commonStart(stage: ReleasedStage, { lateByMs }: Pick<Start, 'lateByMs'> = {}): Promise<Start | null> {
  const { event, runtime, signal } = stage
  let progress: StageProgress = NOT_BEGUN
  const onListed = (listed: number): void => {
    progress = { ...NOT_BEGUN, listed }
  }
  const onLocked = (folder: string | null): void => {
    progress = { ...progress, lockedFolder: folder ?? undefined }
  }
  const report = (): void => {
    stage.onProgress(progress)
    timer = setTimeout(report, PROGRESS_INTERVAL_SECONDS * 1000)
  }
  let timer = setTimeout(report, QUIET_MS)
  using _reporting = atEnd(() => clearTimeout(timer))

  try {
    const armed = await unlessAborted(signal, runtime.armer.arm(event.sequence, event.members, lateByMs))
    if (!(await armed.finishArming({ signal, onListed, onLocked }))) return null
    progress = { ...progress, isArmed: true }
    return await untilAllArmed(stage)
  } catch {
    return null
  }
}

/** Tells the leader that this agent is armed, and returns the common start that the leader answers with. */
async function untilAllArmed({ event, mesh, signal }: ReleasedStage): Promise<Start> {
  const answer = Promise.withResolvers<Start>()
  using _listening = atEnd(
    mesh.onEvent((one) => {
      if (one.type !== 'start_load') return
      const offsetErrorMs = one.offsetMs === null ? event.offsetErrorMs : one.offsetErrorMs
      answer.resolve({ startAt: one.startAt, offsetMs: one.offsetMs ?? event.offsetMs, offsetErrorMs })
    }),
  )
  signal.throwIfAborted()
  mesh.loadArmed(event.plan, event.sequence)
  return await unlessAborted(signal, answer.promise)
}

/** Tells whether a stage has run for any time. One that was cancelled before its start hasn't, and has no results. */
export function hasBegun({ startedAt, endedAt }: StageResult): boolean {
  return endedAt > startedAt
}

/**
 * Tells whether a process that joined a stage late did no work in it: its result is ok, and it ended at the moment that it joined. That
 * happens if the engine can't enter the stage midway.
 */
export function hasSatOut({ status, startedAt, endedAt, lateByMs }: StageResult): boolean {
  if (status !== 'ok' || lateByMs === undefined) return false
  const workedMs = endedAt - startedAt - lateByMs
  return workedMs < ROUNDING_MS
}
