/** Restores the objects that the interrupted stage of a resumed plan first had: deletes its puts, and prepares damaged objects again. */

import { IoError, isIoErrorCode, messageOf } from '../shared/io-errors.ts'
import { kindOf } from '../shared/schemes.ts'
import { isRemote, placeOf } from '../shared/uri.ts'
import { crewOf } from '../work/crew.ts'
import { withCommonFolders } from '../work/inventory/common-folders.ts'
import type { Break, Repair } from '../work/inventory/damage.ts'
import { EMPTY_INVENTORY } from '../work/inventory/inventory.ts'
import { areNear, foldersOfOp, haveOnePlace, onAllEndpoints } from '../work/inventory/places.ts'
import { agentFolder, setsIn, stageMark } from '../work/objects/collections.ts'
import { type AgentCause, causeOf } from '../work/results/causes.ts'
import type {
  CleanupWork,
  PrepareWork,
  RestoreStep,
  Resumption,
  Run,
  StageContext,
  StageResult,
} from '../work/types.ts'
import { LaneStage } from './engine/arming/lane-stage.ts'
import { checkNeeded, checkServers } from './engine/arming/needed-objects.ts'
import type { PlanRuntime } from './engine/plan/runtime.ts'
import { hold } from './engine/running/gate.ts'
import { compute, inThread } from './engine/tasks/run-task.ts'
import { lock } from './hold-kind.ts'
import { setUpLanes } from './kinds/cleanup/runner.ts'
import { surveyMemory } from './kinds/prepare/survey.ts'
import type { PastStages } from './past-stages.ts'
import { MOUNT_WAIT_MS } from './perform-stage.ts'
import { longWork, untilAnswering } from './system/answering.ts'
import { now, sleep } from './system/clock.ts'
import { isAllowed } from './system/containment.ts'

export class Restorer {
  readonly #runtime: PlanRuntime
  readonly #resumption: Resumption
  /** The context of the first stage that is left to run. */
  readonly #nextStage: StageContext
  /** The same under the stage name `restoring`, which operation logs show. */
  readonly #restoring: StageContext
  /** How many objects the restoring steps have deleted and prepared. */
  readonly #counts = { deleted: 0, prepared: 0 }
  readonly #warnings: AgentCause[] = []

  constructor(runtime: PlanRuntime, resumption: Resumption, context: StageContext) {
    this.#runtime = runtime
    this.#resumption = resumption
    this.#nextStage = context
    this.#restoring = { ...context, stage: 'restoring' }
  }

  /**
   * Checks that the objects can be restored and that the later stages have theirs, and returns the restoring steps. It changes no object.
   * Throws IoError, such as NOT_RESTORABLE or OBJECTS_GONE.
   */
  async check(past: PastStages, signal: AbortSignal): Promise<RestoreStep[]> {
    const runtime = this.#runtime
    const context = this.#restoring
    const { later, removals } = this.#resumption
    await this.#checkStorage(past, signal)

    const inventory = await runtime.inventory.before(context)
    const stages = later.map((one) => ({
      effects: runtime.effectsOf(withCommonFolders(one.work, inventory)),
      crew: crewOf(one.context),
    }))
    const last = runtime.inventory.lastBreak as Break
    const { losses, needs, repairs } = await compute(runtime, 'restorationOf', last, removals, stages, context.agent)
    if (losses.length > 0) {
      throw new IoError('NOT_RESTORABLE', `The interrupted stage ${losses[0]}. Run the plan from its start`)
    }

    const ofKinds = later.flatMap((one) => runtime.runnerOf(one.work).needs?.(one.work, one.context, runtime) ?? [])
    await checkNeeded([...needs, ...ofKinds], context, runtime, { signal })

    // The deletes come first, because they make room.
    return [
      (stepSignal) => this.#deletePuts(stepSignal).catch(refuse('delete what the interrupted stage has put')),
      (stepSignal) => this.#repair(repairs, stepSignal).catch(refuse('prepare its objects again')),
    ]
  }

  /** Checks that the servers and mounts are those of the earlier attempt, repeats the validation, and takes the locks. */
  async #checkStorage(past: PastStages, signal: AbortSignal): Promise<void> {
    const runtime = this.#runtime
    const context = this.#nextStage
    const { targets = [] } = context
    const { later, validation, mounts, isSameHost, cleanup } = this.#resumption
    const [first] = later
    await checkServers(this.#resumption, runtime)
    await untilAnswering([...targets, ...mounts.map(({ uri }) => uri)], MOUNT_WAIT_MS, signal)
    runtime.knownMounts.checkSameAs(mounts, isSameHost)
    // It must see the targets before the validation creates their folders.
    await runtime.targetLog.watch(targets, runtime.endpoint, validation?.store)
    if (first !== undefined) await past.recallBefore(first.work, { isMounted: true })

    if (validation !== null) {
      const inventory = await runtime.inventory.before(context)
      const held = await hold((gate) =>
        runtime.runnerOf(validation).run(validation, { context, runtime, inventory, gate }),
      )
      const { status, code, reason } = await held.run({ startAt: now(), signal })
      if (status !== 'ok') throw new IoError(isIoErrorCode(code) ? code : 'FAILED', reason)
    }
    // Restoring changes the objects of the interrupted stage before that stage is armed.
    if (first !== undefined) await lock(first.work, first.context, runtime, signal)
    runtime.locks.expectFormer(cleanup, context)
  }

  /** Returns the notes about what was restored, for the result of the attempt's first stage. Other stages get none. */
  notesFor({ sequence }: StageContext): AgentCause[] {
    if (sequence !== this.#nextStage.sequence) return []

    const { deleted, prepared } = this.#counts
    const notes = deleted + prepared > 0 ? [causeOf('OBJECTS_RESTORED', { deleted, prepared })] : []
    return [...notes, ...this.#warnings]
  }

  /** Deletes what the interrupted stages have put. If that fails, it only warns, unless the objects would change a later stage. */
  async #deletePuts(signal: AbortSignal): Promise<void> {
    const work = this.#cleanupOfPuts()
    if (work === null) return

    try {
      const result = await this.#run((stage) => setUpLanes(stage, work, EMPTY_INVENTORY), signal)
      this.#counts.deleted += result.objects.deleted

      const left = result.diagnostics?.find(({ code }) => code === 'OBJECTS_LEFT')
      if (left !== undefined) throw new IoError('CLEANUP_INCOMPLETE', `${left.values.folder} still lists some of it`)
    } catch (error) {
      if (signal.aborted || this.#wouldAffectLaterStage(work.putUris)) throw error
      this.#warnings.push(
        causeOf('PUTS_STAY', { folders: work.putUris.slice(0, 3).join(', '), reason: messageOf(error) }),
      )
    }
  }

  /** Returns the cleanup that deletes only the puts of the interrupted stages. Null if they create nothing under new names. */
  #cleanupOfPuts(): CleanupWork | null {
    const { containment } = this.#runtime
    const stages = this.#runtime.options.interruptions
      .filter(({ sequence }) => sequence === this.#restoring.sequence)
      .flatMap(({ begun, next }) => begun.concat(next ?? []))

    const uris = stages.flatMap(({ work }) => {
      const { owns, loads, scripts } = this.#runtime.effectsOf(work)
      return (loads ?? scripts) === undefined ? [] : (owns?.putUris ?? [])
    })
    // Every replay claims the folders into which a trace would put. A log doesn't need to be allowed there.
    const putUris = [...new Set(uris)].filter((uri) => kindOf(uri) !== 'nothing' && isAllowed(uri, containment))
    if (putUris.length === 0) return null

    const onlyStages = stages.map(({ context }) => stageMark(context))
    return { ...this.#resumption.cleanup, objects: [], trees: [], putUris, onlyStages, mode: 'tolerant' }
  }

  /** Whether objects that stay there would change a stage that is left. Files always may, because they take space. */
  #wouldAffectLaterStage(uris: readonly string[]): boolean {
    const places = uris.map(placeOf)
    const isUsed = this.#resumption.later.some(({ work, context }) => {
      const { loads, cleans } = this.#runtime.effectsOf(work)
      const looks = loads?.ops.filter(({ op }) => op !== 'put') ?? []
      return cleans !== undefined || looks.some((op) => areNear(places, foldersOfOp(onAllEndpoints(op, context))))
    })
    return isUsed || !uris.every(isRemote)
  }

  /** Prepares the damaged objects again, and then waits for the prepare's `postDelayMs` if it has written any. */
  async #repair(repairs: readonly Repair[], signal: AbortSignal): Promise<void> {
    await this.#checkSpace(repairs, signal)

    let delayMs = 0
    for (const repair of repairs) {
      const work = this.#prepareOf(repair)
      const { objects } = await this.#run((stage) => setUpRepair(stage, work, repair), signal)
      this.#counts.prepared += objects.created
      if (objects.created > 0) delayMs = Math.max(delayMs, work.postDelayMs)
    }
    await sleep(delayMs, signal)
  }

  async #checkSpace(repairs: readonly Repair[], signal: AbortSignal): Promise<void> {
    const uris = repairs.flatMap(({ set }) => set.baseUris).filter((uri) => kindOf(uri) === 'files')
    if (uris.length === 0) return

    const { cleanup } = this.#resumption
    const { pool, containment } = this.#runtime
    const watched = longWork('The check of free space', uris, cleanup, signal)
    const folder = agentFolder(cleanup.sharing, this.#restoring.agent)
    await inThread(pool, watched, 'checkSpaceForRepairs', repairs, folder, containment.safeguards)
  }

  /** Returns a prepare of only this set, with the lanes, credentials and headers of the stage that has prepared it. */
  #prepareOf({ set }: Repair): PrepareWork {
    const earlier = this.#runtime.options.stages.slice(0, this.#restoring.sequence - 1)
    const prepares = earlier.flatMap((work) => this.#runtime.effectsOf(work).prepares ?? [])
    const work = prepares.findLast((one) => setsIn(one).some((other) => haveOnePlace(set, other)))
    if (work === undefined) throw new IoError('BAD_WORK', `No earlier stage has prepared ${set.baseUris[0]}`)

    const sets = 'count' in set ? { objects: [set], trees: [] } : { objects: [], trees: [set] }
    return { ...work, ...sets, forceOverwrite: false, skipVerification: false }
  }

  /** Arms and runs lanes at once, and returns their result. Throws unless all operations succeed. */
  async #run(setUp: (stage: LaneStage) => Promise<Run>, signal: AbortSignal): Promise<StageResult> {
    await using stage = new LaneStage(this.#restoring, this.#runtime)
    const run = await setUp(stage)
    signal.throwIfAborted()
    const result = await run({ startAt: now(), signal })

    const reason = result.status === 'ok' ? result.errorSamples[0]?.message : result.reason
    if (reason !== undefined) throw new IoError('FAILED', reason)
    return result
  }
}

async function setUpRepair(stage: LaneStage, work: PrepareWork, { own, variant }: Repair): Promise<Run> {
  await stage.connect(work, { createsBuckets: false })
  const cursors = surveyMemory(stage.remote === null ? 0 : own.count)
  const launched = await stage.launch(work, () => ({ variant, cursors, shares: [{ ...own, index: 0 }] }))
  return (options) => stage.watch(launched, options, { done: () => null })
}

/** Returns an error handler that throws NOT_RESTORABLE with "Cannot `deed`", the reason and advice. */
function refuse(deed: string): (error: unknown) => never {
  return (error) => {
    const advice = 'Fix that and resume again, or run the plan from its start'
    throw new IoError('NOT_RESTORABLE', `Cannot ${deed}: ${messageOf(error)}. ${advice}`, { cause: error })
  }
}
