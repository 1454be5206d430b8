/**
 * The engine runs the stages of one plan, one at a time, and keeps its lanes from stage to stage.
 *
 * Start reading at `#arm`. A stage goes through `#reachTargets`, `#checkStorage` and `#armRunner`, and after the barrier through
 * `#finishArming`, `#run` and `#completeResult`. `recall` and `checkResumed` only serve restarted agents and resumed runs.
 */

import { IoError, isIoErrorCode } from '../shared/io-errors.ts'
import { crewOf } from '../work/crew.ts'
import { withCommonFolders } from '../work/inventory/common-folders.ts'
import type { Inventory } from '../work/inventory/inventory.ts'
import { withSameFolders } from '../work/inventory/twins.ts'
import { HANDED_OVER } from '../work/kinds/topics.ts'
import { type AgentCause, causeOf, describeAgentCause, withCauses } from '../work/results/causes.ts'
import type {
  ArmedStage,
  ArmingOptions,
  Containment,
  Engine,
  Failure,
  LeftFiles,
  PastStage,
  RestoreStep,
  Resumption,
  RunOptions,
  StageContext,
  StageResult,
  StageWork,
} from '../work/types.ts'
import { idle, untilCommonEnd } from './engine/arming/missed-start.ts'
import { checkServers } from './engine/arming/needed-objects.ts'
import { NOT_BEGUN } from './engine/commands/during.ts'
import { watchResultFolders } from './engine/meters/devices.ts'
import { checkAllowedAhead } from './engine/plan/allowed-ahead.ts'
import { withLastCount } from './engine/plan/last-count.ts'
import { type Armed, type EngineOptions, PlanRuntime } from './engine/plan/runtime.ts'
import { beforeLoad, withAmendedEditions, withEditions, withoutFigures } from './engine/running/editor.ts'
import { onStageClock } from './engine/running/late-start.ts'
import { withLease } from './engine/running/leased-stage.ts'
import { compareTwins, findDoubleRemoval, withProofs } from './engine/same-storage/stage-proofs.ts'
import { targetsOfGroups } from './engine/targets/group-targets.ts'
import { unmountedAmong } from './engine/targets/missing-mounts.ts'
import { TargetLog } from './engine/targets/target-log.ts'
import { runnerOf } from './kinds/table.ts'
import { Restorer } from './restorer.ts'
import { untilAnswering } from './system/answering.ts'
import { failedNow, runStage } from './system/begin.ts'
import { now, sleep, within } from './system/clock.ts'

/** A host that has restarted may mount its volumes after it has started the agent, ms. */
const MOUNT_WAIT_MS = 30_000
const MOUNT_LOOK_MS = 200

interface StageToArm {
  /** The work as the plan has it. */
  readonly whole: StageWork
  /** The work that this process does. It is less than `whole` if the process has started in the middle of the stage. */
  readonly work: StageWork
  readonly context: StageContext
  readonly effects: ReturnType<PlanRuntime['effectsOf']>
  readonly targets: readonly string[]
  /** Its places whose mount was missing when it was armed, although fstab lists it. */
  readonly unmounted: readonly string[]
}

interface CheckedStage extends StageToArm {
  readonly inventory: Inventory
  readonly describeTargets: Awaited<ReturnType<TargetLog['watch']>>
}

interface ReadyStage extends CheckedStage {
  readonly armed: Armed
  /** Arms the kind again with less work, after a missed start. */
  readonly armFor: (part: StageWork) => Promise<Armed>
  /** What `withProofs` needs to find out whether agents or endpoints have one storage. */
  readonly proving: Parameters<typeof withProofs>[1]
  readonly warnings: readonly AgentCause[]
}

/**
 * Creates the engine that runs and measures the stages of one plan on an agent. `containment` says what every stage may access. Close the
 * engine, or its threads keep the process alive.
 */
export function createEngine(containment: Containment, options: EngineOptions): Engine {
  return new PlanEngine(containment, options)
}

class PlanEngine implements Engine {
  readonly #runtime: PlanRuntime
  readonly #options: EngineOptions
  readonly #targets: TargetLog
  readonly #targetsOfGroups: readonly string[]
  #restorer: Restorer | undefined
  readonly #markResults: (result: StageResult) => StageResult
  /** The stage that is armed and hasn't started. Null if there is none. */
  #armed: Armed | null = null
  /** The stages from `recall` that their kinds haven't been told about yet. */
  #past: PastStage[] = []
  #hasCaughtUp = false
  /** Whether the latest stage has ended well. A stage that is running, failed or was stopped hasn't. */
  #hasEndedWell = false
  /** The outcome of `checkAllowed`. If it rejects, every stage fails. */
  #allowed: Promise<void> = Promise.resolve()
  /** Settles when the last requested stage is armed. Stages are armed one after another. */
  #arming: Promise<unknown>
  readonly #closing = new AbortController()

  constructor(containment: Containment, options: EngineOptions) {
    this.#runtime = new PlanRuntime(containment, options, runnerOf, this.#closing.signal, HANDED_OVER)
    this.#options = options
    this.#markResults = watchResultFolders(options.resultFolders)
    this.#targets = new TargetLog(this.#runtime.mounts, this.#runtime.knownMounts)
    this.#targetsOfGroups = targetsOfGroups(options.works)
    const interrupted = options.interruptions.flatMap(({ begun, next }) => begun.concat(next ?? []))
    for (const { work, context } of interrupted) {
      runnerOf(work).noteInterrupted?.(work, context, this.#runtime)
    }
    // If a preparation fails, the stage that needs it reports that.
    this.#arming = Promise.allSettled(options.works.map((work) => runnerOf(work).ahead?.(work, this.#runtime)))
  }

  countPuts(work: StageWork, context: StageContext, result: StageResult, signal: AbortSignal): Promise<StageResult> {
    return this.#enqueue(async () => {
      // A step may have been armed before it was left out.
      await this.#disarm()
      const counted = await withLastCount({ work, context, result }, this.#options.stages, this.#runtime, signal)
      if (counted !== result && hasFaultyPuts(counted)) await this.#runtime.locks.findUnheld()
      return { ...counted, ...this.#exposure() }
    })
  }

  recall(stages: readonly PastStage[]): void {
    // Only for a stage that is armed from now on.
    this.#arming = this.#arming.then(() => this.#past.push(...stages))
  }

  checkAllowed(stages: Resumption['later']): void {
    this.#allowed = this.#enqueue(() => checkAllowedAhead(stages, this.#runtime))
  }

  async checkResumed(resumption: Resumption, context: StageContext, signal: AbortSignal): Promise<RestoreStep[]> {
    const steps = await this.#enqueue(() => this.#checkResumed(resumption, context, signal))
    return steps.map((step) => (own) => this.#enqueue(() => step(own)))
  }

  /** Runs a task after all arming and restoring that was requested before it. */
  #enqueue<Result>(task: () => Promise<Result>): Promise<Result> {
    const done = this.#arming.then(task)
    this.#arming = done.catch(() => {})
    return done
  }

  /** Checks that the servers and mounts are those of the earlier attempt, repeats the validation, and returns the restoring steps. */
  async #checkResumed(resumption: Resumption, context: StageContext, signal: AbortSignal): Promise<RestoreStep[]> {
    const runtime = this.#runtime
    const { later, validation, mounts, isSameHost } = resumption
    await checkServers(resumption, runtime)
    await untilAnswering([...(context.targets ?? []), ...mounts.map(({ uri }) => uri)], MOUNT_WAIT_MS, signal)
    runtime.knownMounts.checkSameAs(mounts, isSameHost)
    // It must see the targets before the validation creates their folders.
    await this.#targets.watch(context.targets ?? [], runtime.endpoint, validation?.store)
    for (const { work } of later.slice(0, 1)) await this.#recallBefore(work, true)

    if (validation !== null) {
      const armed = await runnerOf(validation).arm(
        validation,
        context,
        runtime,
        await runtime.inventory.before(context),
      )
      const { status, code, reason } = await armed.run({ startAt: now(), signal })
      if (status !== 'ok') throw new IoError(isIoErrorCode(code) ? code : 'FAILED', reason)
    }
    // Restoring changes the objects of the interrupted stage before that stage is armed.
    for (const next of later.slice(0, 1)) await this.#lock(next.work, next.context, signal)
    runtime.locks.expectFormer(resumption.cleanup, context)
    this.#restorer = new Restorer(runtime, this.#options, resumption, context)
    return await this.#restorer.check(signal)
  }

  /**
   * Lets each kind learn what the recalled stages have left, before `next` is armed. One failure doesn't keep the later stages from being
   * recalled. Throws the first.
   */
  async #recallBefore(next: StageWork, isMounted: boolean): Promise<void> {
    const runtime = this.#runtime
    const stages = this.#past
    // Recalling may write locks or objects. So without the mount, only the kind that runs without it is recalled now.
    this.#past = isMounted ? [] : stages.filter(({ work }) => runnerOf(work) !== runnerOf(next))
    const works = [...stages.map(({ work }) => work), next]
    const errors: unknown[] = []
    runtime.devices.recall(stages)
    for (const [at, past] of stages.entries()) {
      const { work, context } = past
      runtime.attendance.enter(context)
      runtime.claim(work)
      if (this.#past.includes(past)) continue
      const own = { ...past, context: crewOf(context) }
      try {
        await runnerOf(work).recall?.(own, runtime, works.slice(at + 1))
      } catch (error) {
        errors.push(error)
      }
    }
    if (errors.length > 0) throw errors[0]
  }

  async arm(work: StageWork, context: StageContext): Promise<ArmedStage> {
    const stage = await this.#enqueue(() => this.#arm(work, context))
    const run = async (options: RunOptions): Promise<StageResult> => {
      this.#hasEndedWell = false
      const result = await withEditions(options, stage.run)
      this.#hasEndedWell = result.status === 'ok' && !options.signal.aborted
      return result
    }
    return { ...stage, run }
  }

  async loadAfterMs(work: StageWork, context: StageContext): Promise<number> {
    const runner = runnerOf(work)
    if (runner.loadAfterMs === undefined) return 0

    await this.#runtime.handover.catchUp(context, this.#runtime.closing)
    return runner.loadAfterMs(work, context, this.#runtime)
  }

  /** Asks the other agents, once after a restart, what this agent's former processes have found and written. */
  async #catchUp(context: StageContext): Promise<void> {
    if (this.#hasCaughtUp || (this.#past.length === 0 && context.lateByMs === undefined)) return
    const { handover, knownMounts, closing } = this.#runtime
    this.#hasCaughtUp = true
    await handover.catchUp(context, closing)
    knownMounts.inherit(context.agent)
  }

  /** Arms the stage anew when its volumes are mounted, and fails if they aren't in time. */
  async #runIfMounted(stage: StageToArm, options: RunOptions): Promise<StageResult> {
    const { whole: work, context, targets } = stage
    const fault = (): IoError | null => this.#runtime.knownMounts.fault(targets)
    const until = Math.max(now(), options.startAt) + (runnerOf(work).mountWaitMs?.(work) ?? MOUNT_WAIT_MS)
    await this.#disarm()
    options.onDelayed?.()
    options.draft?.show(beforeLoad)
    while (fault() !== null && now() < until && !options.signal.aborted) {
      // The look also wakes an automounter.
      await untilAnswering(targets, 0, options.signal).catch(() => {})
      await sleep(MOUNT_LOOK_MS, options.signal).catch(() => {})
    }
    const error = this.#mountFault(stage)
    if (error !== null) return await runStage(options, () => Promise.reject(error))
    const startAt = options.hasMissedStart === true ? options.startAt : Math.max(now(), options.startAt)
    const late = context.lateByMs === undefined ? {} : { lateByMs: context.lateByMs + startAt - options.startAt }
    return await (await this.arm(work, { ...context, ...late })).run({ ...options, startAt })
  }

  /** Gets a stage ready, so that only its start is missing. If a check fails, the stage reports that when it runs. */
  async #arm(whole: StageWork, context: StageContext): Promise<ArmedStage> {
    const runtime = this.#runtime
    const left = workLeftOf(whole, context)

    let checked: CheckedStage
    try {
      await this.#disarm()
      const targets = await this.#reachTargets(left ?? whole, context)
      const work = this.#beforeMounts(left ?? whole)
      const places = runnerOf(work).needsAnswer?.(work).uris ?? targets
      const unmounted = await runtime.mounts.findUnmounted(places, runtime.containment.safeguards)
      const stage = { whole, work, context, effects: runtime.effectsOf(work), targets, unmounted }
      const isMounted = this.#mountFault(stage) === null
      if (!isMounted && needsMounts(stage)) return { run: (options) => this.#runIfMounted(stage, options) }

      await this.#recallBefore(work, isMounted)
      if (left === null) return onClockOf(context, this.#sitOut(whole, context))

      checked = await this.#checkStorage(stage)
    } catch (error) {
      if (runtime.closing.aborted) throw new IoError('CLOSED', 'The engine was closed')
      return { ...failing(error), run: onClockOf(context, failing(error)).run }
    }

    const ready = await this.#armRunner(checked)
    const armed: ArmedStage = {
      finishArming: (options) => this.#finishArming(ready, options),
      run: (options) => this.#run(ready, options),
    }
    if (!usesObjects(ready)) return armed

    const isOutdated = (): boolean => this.#armed === ready.armed && runtime.inventory.hasGuessedWrong(context)
    return armedAgainIf(isOutdated, armed, () => this.#enqueue(() => this.#arm(whole, context)))
  }

  /** Waits until the stage's folders answer, and returns the URIs of its targets. */
  async #reachTargets(work: StageWork, context: StageContext): Promise<string[]> {
    const runner = runnerOf(work)
    const { uris = [], ms = Number.POSITIVE_INFINITY } = runner.needsAnswer?.(work) ?? {}
    await this.#allowed
    await untilAnswering(uris, ms, this.#runtime.closing)
    await this.#catchUp(context)
    const { targets = [] } = context
    const ofPlan = targets.length > 0 ? targets : this.#targetsOfGroups
    return [...ofPlan, ...(runner.targets?.(work, this.#runtime, context) ?? [])]
  }

  /** Notes which storage the stage uses, and throws if it must not run there. */
  async #checkStorage(stage: StageToArm): Promise<CheckedStage> {
    const runtime = this.#runtime
    const { work, context, effects, targets } = stage
    const store = ('store' in work ? work.store : undefined) ?? {}
    const describeTargets = await this.#targets.watch(targets, runtime.endpoint, store)
    runtime.knownMounts.noteFolders(runnerOf(work).needsAnswer?.(work)?.uris ?? [])

    runtime.closing.throwIfAborted()
    if (context.agents[context.agentIndex] === undefined) {
      throw new IoError('BAD_WORK', `${context.agent} is not one of the agents of this stage`)
    }
    runtime.attendance.enter(context)

    if ((effects.prepares ?? effects.loads ?? effects.scripts) !== undefined) runtime.locks.throwIfRefused()
    await runtime.checkConsent(work, context, false)
    await runtime.retention.guard(effects.fills ?? [], context, runtime, store, runtime.closing)
    return { ...stage, describeTargets, inventory: await runtime.inventory.before(context) }
  }

  /** Lets the stage's kind get this agent's share ready. An agent without a share stays idle. */
  async #armRunner(stage: CheckedStage): Promise<ReadyStage> {
    const runtime = this.#runtime
    const { locks, markers } = runtime
    const { work, context, effects } = stage
    const runner = runnerOf(work)
    locks.inherit(context.makeUp === undefined ? context : crewOf(context))
    const own = { ...crewOf(context), ...(runner.inherits === true ? {} : { heirOf: [] }) }

    // Twins are sets with equal names on two endpoints. The agents of a cleanup needn't agree on whether they are one set:
    // an agent without the proof only tries to delete its share of both.
    const twins = effects.cleans && (await compareTwins({ effects, inventory: stage.inventory, context: own, markers }))
    const inventory = withSameFolders(stage.inventory, twins?.sameFolders ?? [])
    const proving = { effects, inventory, context: own, markers }
    const refusal = effects.loads && (await findDoubleRemoval(effects.loads, proving))

    const armFor = async (part: StageWork): Promise<Armed> =>
      refusal ? failing(refusal) : await runner.arm(withCommonFolders(part, inventory), own, runtime, inventory)
    const armed = await this.#withLocks(stage, own.agentIndex < own.agents.length ? await armFor(work) : idle)
    this.#armed = armed
    return { ...stage, inventory, armed, armFor, proving, warnings: twins?.warnings ?? [] }
  }

  /**
   * Makes a stage fail if another run uses its objects. A workload is locked now, so that its start isn't delayed. A prepare is locked when
   * it runs, because its folder must not be created before that.
   */
  async #withLocks({ work, context, effects }: StageToArm, armed: Armed): Promise<Armed> {
    const locked = async (signal: AbortSignal): Promise<Armed> => {
      try {
        await this.#lock(work, context, signal)
        return armed
      } catch (error) {
        await armed.disarm?.()
        return failing(error)
      }
    }
    if (effects.prepares === undefined || armed === idle) return await locked(this.#runtime.closing)

    const run = async (options: RunOptions): Promise<StageResult> => {
      // A prepare that couldn't be armed only says why.
      const hasFailed = (await armed.finishArming?.(options)) === false
      return await (hasFailed ? armed : await locked(options.signal)).run(options)
    }
    return { ...armed, run }
  }

  /** Takes the locks that a prepare or a workload still lacks. A cleanup waits for other runs itself. */
  async #lock(work: StageWork, context: StageContext, signal: AbortSignal): Promise<void> {
    const { prepares, loads, scripts } = this.#runtime.effectsOf(work)
    if ((prepares ?? loads ?? scripts) !== undefined) await this.#runtime.locks.takeFor(work, context, signal)
  }

  #lacksMount(stage: StageToArm): boolean {
    return needsMounts(stage) && this.#mountFault(stage) !== null
  }

  /** Returns an error if a volume of the stage is no longer mounted, or if fstab lists one that never was. Otherwise null. */
  #mountFault({ targets, unmounted }: StageToArm): IoError | null {
    const { knownMounts, containment } = this.#runtime
    const [stillUnmounted = null] = unmountedAmong(unmounted, containment.safeguards).values()
    return knownMounts.fault(targets) ?? stillUnmounted
  }

  /** In a plan with commands, a stage that only looks ahead leaves out the places that aren't mounted yet. */
  #beforeMounts(work: StageWork): StageWork {
    const runtime = this.#runtime
    const runner = runnerOf(work)
    const { stages, surroundings } = this.#options
    const isCommand = (one: StageWork): boolean =>
      runtime.effectsOf(one).isUnknown === true && runnerOf(one).mountWaitMs?.(one) === null
    if (runner.beforeMounts === undefined || !(stages.some(isCommand) || surroundings.commandsIn.length > 0))
      return work

    const isUnmounted = (uri: string): boolean => unmountedAmong([uri], runtime.containment.safeguards).size > 0
    return runner.beforeMounts(work, isUnmounted, runtime)
  }

  /** Does what had to wait for the end of the stage before, such as a listing. False if the stage has failed or was replaced. */
  async #finishArming(stage: ReadyStage, options: ArmingOptions): Promise<boolean> {
    // An empty mount point must not be listed. `#run` waits for the mount, and arms the stage anew.
    if (this.#lacksMount(stage)) return true
    this.#runtime.locks.onWait = (folder) => options.onLocked?.(folder)
    return this.#armed === stage.armed && ((await stage.armed.finishArming?.(options)) ?? true)
  }

  /** Runs an armed stage under the lease, and returns its completed result. If a mount is missing, it first waits for that. */
  async #run(stage: ReadyStage, options: RunOptions): Promise<StageResult> {
    const runtime = this.#runtime
    const { work, context, armed, armFor } = stage
    if (this.#armed !== armed) return failedNow(new IoError('BAD_WORK', 'Another stage has been armed since'))

    runtime.knownMounts.tell(context, runtime.closing)
    if (this.#lacksMount(stage)) return await this.#runIfMounted(stage, options)

    this.#armed = null
    runtime.locks.onWait = (folder) => options.onProgress?.({ ...NOT_BEGUN, lockedFolder: folder ?? undefined })
    runtime.devices.releaseBefore(context.sequence)
    runtime.devices.tell(context.agent)

    const timed = armed === idle ? idle : untilCommonEnd(armed, work, runnerOf(work), armFor)
    const runnable = onClockOf(context, withFirstDraft(withLease(timed, runtime.lease)))
    const result = await runnable.run(
      withAmendedEditions(options, (soFar) => this.#withHostFacts(soFar, { isFinal: false })),
    )
    runtime.devices.tell(context.agent)

    return context.makeUp === undefined ? await this.#completeResult(stage, result, options.signal) : result
  }

  /** Adds what the engine knows about the storage, and tells the inventory what the stage has done. */
  async #completeResult(stage: ReadyStage, result: StageResult, signal: AbortSignal): Promise<StageResult> {
    const { locks, markers, inventory, variants, knownMounts } = this.#runtime
    const { whole, context, effects } = stage
    const isMountDead = result.code === 'LANE_LOST'

    const mayLook = usesObjects(stage) && locks.haveFirstKeeper && !isMountDead && !signal.aborted
    const seesLocks = mayLook && (await markers.findLocks(context))
    const mayTry = result.status === 'ok' && !signal.aborted
    const hasBadReads = effects.loads !== undefined && result.failures.some(isMissingOrChanged)
    const unheld = (hasBadReads || hasFaultyPuts(result)) && !isMountDead ? await locks.findUnheld() : undefined
    const notHeld = hasBadReads && unheld !== undefined ? causeOf('OBJECTS_NOT_HELD', { folder: unheld }) : null
    const warned = withCauses(this.#restorer?.describeIn(result, context) ?? result, [...stage.warnings, notHeld])
    const proven = await withProofs(warned, stage.proving, { seesLocks, mayTry })

    if (effects.isUnknown && !isMountDead) knownMounts.noteCommand()
    const complete = {
      ...this.#withHostFacts(proven, { isFinal: true }),
      storage: isMountDead ? [] : await stage.describeTargets(),
    }
    variants.noteEnd(context)
    inventory.noteEnd(whole, context, complete)
    return complete
  }

  /** Adds this host's raw devices and mounts to a result, and what it knows about its result folders and its locks. */
  #withHostFacts(result: StageResult, { isFinal }: { isFinal: boolean }): StageResult {
    const { devices, knownMounts } = this.#runtime
    return {
      ...this.#markResults(result),
      ...devices.forResult(),
      ...knownMounts.forResult(isFinal),
      ...this.#exposure(),
    }
  }

  #exposure(): Pick<StageResult, 'wasExposed'> {
    return this.#runtime.locks.wasExposed ? { wasExposed: true } : {}
  }

  /**
   * Returns an idle stage in place of a running one that this process can't take up. The next stage learns what the former process may have
   * left.
   */
  #sitOut(work: StageWork, context: StageContext): ArmedStage {
    return {
      run: (options) => {
        const startAt = options.startAt - (context.lateByMs ?? 0)
        this.recall([{ work, context, startAt, isFinished: false, ownResult: () => null }])
        return idle.run(options)
      },
    }
  }

  /** Releases a stage that was armed and not run, because the members changed or the plan is over. */
  async #disarm(): Promise<void> {
    const armed = this.#armed
    this.#armed = null
    await armed?.disarm?.()
  }

  async close(onRelease?: (left: Promise<readonly LeftFiles[]>) => void): Promise<void> {
    const { states, pool, locks, opLog, devices } = this.#runtime
    this.#closing.abort()
    await this.#disarm()
    for (const state of states.values()) await state.close?.()
    await pool.close()
    // Without lanes, the stage that is being armed fails soon.
    await this.#arming
    await this.#disarm()
    devices.releaseBefore(Number.POSITIVE_INFINITY)
    const left = locks.close(this.#hasEndedWell)
    onRelease?.(left)
    await left
    const unlogged = (await opLog?.close()) ?? null
    if (unlogged !== null) throw new IoError('FAILED', describeAgentCause(unlogged))
  }
}

/** Returns the work that is left for this process. Null if it has started in the middle of a stage that it can't take up. */
function workLeftOf(whole: StageWork, { lateByMs, agentIndex }: StageContext): StageWork | null {
  if (lateByMs === undefined) return whole
  if (agentIndex < 0) return null
  return runnerOf(whole).takeUp?.(whole, lateByMs) ?? null
}

/** Makes a process that has started in the middle of a stage count its times from the start of the other agents. */
function onClockOf({ lateByMs }: StageContext, stage: ArmedStage): ArmedStage {
  return lateByMs === undefined ? stage : onStageClock(stage, lateByMs)
}

/** Tells whether a stage must wait for its mounts. It must, unless its kind's `mountWaitMs` returns null. */
function needsMounts({ whole, context }: StageToArm): boolean {
  return runnerOf(whole).mountWaitMs?.(whole, context.lateByMs) !== null
}

function isMissingOrChanged(failure: Failure): boolean {
  return failure.class === 'missing' || failure.class === 'wrong_data'
}

function hasFaultyPuts({ putCheck = {} }: StageResult): boolean {
  return (putCheck.lost ?? putCheck.damaged) !== undefined || (putCheck.unlisted ?? 0) > 0
}

function usesObjects({ effects }: StageToArm): boolean {
  return (effects.prepares ?? effects.loads ?? effects.cleans) !== undefined
}

/**
 * Wraps a stage so that it is armed once more if it `isOutdated` when it is used. A stage is armed before the reports of the other agents
 * arrive, and they may change its objects.
 */
function armedAgainIf(isOutdated: () => boolean, first: ArmedStage, arm: () => Promise<ArmedStage>): ArmedStage {
  let second: Promise<ArmedStage> | undefined
  const current = async (signal: AbortSignal): Promise<ArmedStage> => {
    if (!signal.aborted && isOutdated()) second ??= arm()
    return second === undefined ? first : await unlessCancelled(second, signal)
  }
  return {
    finishArming: async (options) => (await (await current(options.signal)).finishArming?.(options)) ?? true,
    run: async (options) => await (await current(options.signal)).run(options),
  }
}

/**
 * Waits for the arming, or returns a failing stage if it fails or is cancelled. Arming may wait for a mount, but a cancelled stage must end
 * at once.
 */
function unlessCancelled(arming: Promise<ArmedStage>, signal: AbortSignal): Promise<ArmedStage> {
  const cancelled = new IoError('CANCELLED', 'The stage was cancelled before it started')
  return within(Number.POSITIVE_INFINITY, arming, signal).catch((error) => failing(signal.aborted ? cancelled : error))
}

/** Returns a stage that fails at once with this error. */
function failing(error: unknown): Required<ArmedStage> {
  return { finishArming: () => Promise.resolve(false), run: () => Promise.resolve(failedNow(error)) }
}

/**
 * Wraps a stage so that it begins with an edition without figures. So a kind that shows nothing, such as a custom stage, still gets what
 * the steps around it add to its editions.
 */
function withFirstDraft(stage: ArmedStage): ArmedStage {
  return {
    run: (options) => {
      options.draft?.show(() => withoutFigures(options.startAt))
      return stage.run(options)
    },
  }
}
