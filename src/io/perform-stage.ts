/** Takes a stage through the engine, from its arming to its complete result. Its kind does the work: see `Runner.run`. */

import { unlessAborted } from '../shared/system/at-most.ts'
import { causeOf, withCauses } from '../work/results/causes.ts'
import type { Failure, PastStage, Run, RunOptions, StageContext, StageResult, StageWork } from '../work/types.ts'
import type { PlanRuntime } from './engine/plan/runtime.ts'
import { withAmendedEditions, withoutFigures } from './engine/running/editor.ts'
import { type Gate, hold } from './engine/running/gate.ts'
import { onStageClock } from './engine/running/late-start.ts'
import { withLease } from './engine/running/leased-stage.ts'
import { withProofs } from './engine/same-storage/stage-proofs.ts'
import type { Arming, Mounts, ReadyStage } from './hold-kind.ts'
import { runnerOf } from './kinds/table.ts'
import { untilAnswering } from './system/answering.ts'
import { failedNow, idle, runStage } from './system/begin.ts'
import { now, sleep } from './system/clock.ts'

/** How long a stage waits for a missing mount, ms. A host that has restarted may mount its volumes after it has started the agent. */
export const MOUNT_WAIT_MS = 30_000
const MOUNT_LOOK_MS = 200

export interface EngineStage {
  /** As the plan has it. */
  readonly work: StageWork
  readonly context: StageContext
  readonly runtime: PlanRuntime
  /** Arms the work in place of the stage that was armed before. */
  armKind(context: StageContext): Promise<Arming>
  /** See `Engine.recall`. */
  recall(past: PastStage): void
}

/** Arms a stage, waits at its gate, and runs it. `Arming` describes the four states in which the arming can end. */
export async function performStage(stage: EngineStage, gate: Gate): Promise<StageResult> {
  const { context, runtime } = stage
  let armed = await stage.armKind(context)

  const release = await gate.released()
  // Arming may wait for a mount, but a cancelled stage must end at once.
  if (!release.signal.aborted && isOutdated(armed, stage))
    armed = await unlessAborted(release.signal, stage.armKind(context))
  if (release.onLocked !== undefined) runtime.locks.onWait = release.onLocked

  if (armed.state === 'refused')
    return await onClockOf(context, async () => failedNow(armed.error))(await gate.giveUp())
  if (armed.state === 'unmounted') return await runOnceMounted(stage, armed, await gate.start())
  if (armed.state === 'over') {
    const options = await gate.start()
    // The next stage learns what the former process may have left.
    const startAt = options.startAt - (context.lateByMs ?? 0)
    stage.recall({ work: stage.work, context, startAt, isFinished: false, ownResult: () => null })
    return await onClockOf(context, idle)(options)
  }

  // If a mount has gone since, the arming isn't finished, because that would list the empty mount point. The stage waits for it below.
  const canRun = lacksMount(armed) || (await armed.kind.finishArming(release))
  const options = await (canRun ? gate.start() : gate.giveUp())
  // Another stage has been armed since. The run only returns that failure.
  if (armed.kind.isDropped()) return await armed.kind.run(options)

  runtime.knownMounts.tell(context, runtime.closing)
  if (lacksMount(armed)) {
    await armed.kind.drop()
    return await runOnceMounted(stage, armed, options)
  }

  const result = await runKind(stage, armed, options)
  return context.makeUp === undefined ? await completeResult(stage, armed, result, options.signal) : result
}

/** A stage is armed before the reports of the other agents arrive. Tells whether they have changed its objects. */
function isOutdated(armed: Arming, { context, runtime }: EngineStage): boolean {
  if (armed.state !== 'ready' || armed.kind.isDropped()) return false
  return usesObjects(armed) && runtime.inventory.hasGuessedWrong(context)
}

function usesObjects({ effects }: ReadyStage): boolean {
  return (effects.prepares ?? effects.loads ?? effects.cleans) !== undefined
}

function lacksMount({ needsMounts, mountFault }: Mounts): boolean {
  return needsMounts && mountFault() !== null
}

/** Waits until the stage's volumes are mounted, and then arms and runs it. Fails if they aren't mounted in time. */
async function runOnceMounted(stage: EngineStage, mounts: Mounts, options: RunOptions): Promise<StageResult> {
  const { work, context, runtime } = stage
  const { signal } = options
  const until = Math.max(now(), options.startAt) + (runnerOf(work).mountWaitMs?.(work) ?? MOUNT_WAIT_MS)
  options.onDelayed?.()
  while (runtime.knownMounts.fault(mounts.targets) !== null && now() < until && !signal.aborted) {
    // The look also wakes an automounter.
    await untilAnswering(mounts.targets, 0, signal).catch(() => {})
    await sleep(MOUNT_LOOK_MS, signal).catch(() => {})
  }
  const error = mounts.mountFault()
  if (error !== null) return await runStage(options, () => Promise.reject(error))

  const startAt = options.hasMissedStart === true ? options.startAt : Math.max(now(), options.startAt)
  const late = context.lateByMs === undefined ? {} : { lateByMs: context.lateByMs + startAt - options.startAt }
  const again = await hold((gate) => performStage({ ...stage, context: { ...context, ...late } }, gate))
  return await again.run({ ...options, startAt })
}

/** Runs the kind's work under the lease. */
async function runKind(
  { context, runtime }: EngineStage,
  armed: ReadyStage,
  options: RunOptions,
): Promise<StageResult> {
  const run: Run = (inner) => {
    // So a kind that shows nothing, such as a custom stage, still gets what the steps around it add to its editions.
    inner.draft?.show(() => withoutFigures(inner.startAt))
    return withLease(armed.run, runtime.lease)(inner)
  }
  const amended = withAmendedEditions(options, (soFar) => runtime.withHostFacts(soFar, { isFinal: false }))

  runtime.devices.releaseBefore(context.sequence)
  runtime.devices.tell(context.agent)
  const result = await onClockOf(context, run)(amended)
  runtime.devices.tell(context.agent)
  return result
}

/** Makes a process that has started in the middle of a stage count its times from the start of the other agents. */
function onClockOf({ lateByMs }: StageContext, run: Run): Run {
  return lateByMs === undefined ? run : onStageClock(run, lateByMs)
}

/** Adds what the engine knows about the storage, and tells the inventory what the stage has done. */
async function completeResult(
  { work, context, runtime }: EngineStage,
  armed: ReadyStage,
  result: StageResult,
  signal: AbortSignal,
): Promise<StageResult> {
  const { locks, markers, inventory, variants, knownMounts } = runtime
  const isMountDead = result.code === 'LANE_LOST'

  // An agent that finds the first agent's locks has proved that they share a storage.
  const mayLookForLocks = usesObjects(armed) && locks.haveFirstKeeper && !isMountDead && !signal.aborted
  const seesLocks = mayLookForLocks && (await markers.findLocks(context))
  const mayTry = result.status === 'ok' && !signal.aborted

  // Missing or changed objects may be the work of another run, if this plan's lock has gone.
  const hasBadReads = armed.effects.loads !== undefined && result.failures.some(isMissingOrChanged)
  const unheld = (hasBadReads || hasFaultyPuts(result)) && !isMountDead ? await locks.findUnheld() : undefined
  const notHeld = hasBadReads && unheld !== undefined ? causeOf('OBJECTS_NOT_HELD', { folder: unheld }) : null
  const warned = withCauses(result, [...armed.warnings, notHeld])
  const proven = await withProofs(warned, armed.proving, { seesLocks, mayTry })

  if (armed.effects.isUnknown && !isMountDead) knownMounts.noteCommand()
  const complete = {
    ...runtime.withHostFacts(proven, { isFinal: true }),
    storage: isMountDead ? [] : await armed.describeTargets(),
  }
  variants.noteEnd(context)
  inventory.noteEnd(work, context, complete)
  return complete
}

function isMissingOrChanged(failure: Failure): boolean {
  return failure.class === 'missing' || failure.class === 'wrong_data'
}

export function hasFaultyPuts({ putCheck = {} }: StageResult): boolean {
  return (putCheck.lost ?? putCheck.damaged) !== undefined || (putCheck.unlisted ?? 0) > 0
}
