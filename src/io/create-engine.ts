/**
 * The engine runs the stages of one plan, one at a time, and keeps its lanes from stage to stage.
 *
 * This file orders the calls of the agent. Read on in perform-stage.ts, which has the whole life of one stage, and then in hold-kind.ts.
 *
 * To arm a stage is to start an async function, and to hold it at a gate until the start (`hold` in gate.ts). Two are held, one in the other:
 *
 * - The whole stage is `performStage`. The agent's call of `arm` holds it once, and the agent opens its gate with `run`.
 * - The kind's work, such as a workload with its lanes, is held by `holdKind`. Only `performStage` opens this inner gate.
 *
 * `performStage` asks for the kind's work through `stage.armKind`. It asks again if the reports of the other agents
 * outdate that arming. Each time, the kind's work that was armed before is dropped.
 */

import { IoError } from '../shared/io-errors.ts'
import { HANDED_OVER } from '../work/kinds/topics.ts'
import { describeAgentCause } from '../work/results/causes.ts'
import type {
  ArmedStage,
  Containment,
  Engine,
  LeftFiles,
  PastStage,
  RestoreStep,
  Resumption,
  RunOptions,
  StageContext,
  StageResult,
  StageWork,
} from '../work/types.ts'
import { NOT_BEGUN } from './engine/commands/during.ts'
import { checkAllowedAhead } from './engine/plan/allowed-ahead.ts'
import { withLastCount } from './engine/plan/last-count.ts'
import { type EngineOptions, PlanRuntime } from './engine/plan/runtime.ts'
import { beforeLoad, withEditions } from './engine/running/editor.ts'
import { type HeldStage, hold } from './engine/running/gate.ts'
import { type Arming, holdKind } from './hold-kind.ts'
import { runnerOf } from './kinds/table.ts'
import { PastStages } from './past-stages.ts'
import { type EngineStage, hasFaultyPuts, performStage } from './perform-stage.ts'
import { Restorer } from './restorer.ts'

/**
 * Creates the engine that runs and measures the stages of one plan on an agent. `containment` says what every stage may access. Close the
 * engine, or its threads keep the process alive.
 */
export function createEngine(containment: Containment, options: EngineOptions): Engine {
  return new PlanEngine(containment, options)
}

/** The interface `Engine` describes the methods. */
class PlanEngine implements Engine {
  readonly #runtime: PlanRuntime
  readonly #past: PastStages
  readonly #closing = new AbortController()
  /** Only in a resumed plan. */
  #restorer: Restorer | undefined
  /** The kind's work that was armed last. It holds the lanes until it has run or is dropped. */
  #armedKind: HeldStage | undefined
  /** Whether the latest stage has ended, and neither failed nor was stopped. `close` then waits longer to remove the locks. */
  #hasEndedWell = false
  /** The outcome of `checkAllowed`. If it rejects, every stage fails. */
  #allowed: Promise<void> = Promise.resolve()
  /** Settles when all tasks of `#enqueue` have ended. */
  #queue: Promise<unknown>

  constructor(containment: Containment, options: EngineOptions) {
    const runtime = new PlanRuntime(containment, options, runnerOf, this.#closing.signal, HANDED_OVER)
    this.#runtime = runtime
    this.#past = new PastStages(runtime)

    noteInterruptedStages(runtime)
    // Kinds get ready for their stages, as by starting a thread. If that fails, the stage that needs it reports the error.
    this.#queue = Promise.allSettled(options.works.map((work) => runnerOf(work).prepareAhead?.(work, runtime)))
  }

  async arm(work: StageWork, context: StageContext): Promise<ArmedStage> {
    const runtime = this.#runtime
    const stage: EngineStage = {
      work,
      context,
      runtime,
      armKind: (currentContext) => this.#enqueue(() => this.#armKind(work, currentContext)),
      recall: (past) => this.recall([past]),
    }
    const wholeStage = await hold((gate) => performStage(stage, gate))
    if (runtime.closing.aborted) throw new IoError('CLOSED', 'The engine was closed')

    return {
      finishArming: wholeStage.finishArming,
      // `withEditions` publishes the result so far (an edition) every second. It adds a `draft` to the options, which says how to make one.
      run: (options) => withEditions(options, (withDraft) => this.#runHeld(wholeStage, withDraft)),
    }
  }

  /** Opens the gate of a whole stage, and notes how the stage has ended. */
  async #runHeld(wholeStage: HeldStage, options: RunOptions): Promise<StageResult> {
    this.#hasEndedWell = false
    reportUntilLoad(this.#runtime, options)

    const result = await wholeStage.run(options)
    this.#hasEndedWell = result.status === 'ok' && !options.signal.aborted
    return result
  }

  /** Arms the kind's work in place of the one before. An error becomes the state `refused`. */
  async #armKind(work: StageWork, context: StageContext): Promise<Arming> {
    try {
      await this.#armedKind?.drop()
      await this.#allowed
      const armed = await holdKind(work, context, this.#runtime, this.#past)
      if (armed.state !== 'ready') return armed

      this.#armedKind = armed.kind
      return { ...armed, warnings: [...(this.#restorer?.notesFor(context) ?? []), ...armed.warnings] }
    } catch (error) {
      return { state: 'refused', error }
    }
  }

  /** Runs a task after all that were requested before it. Arming, restoring and counting need the same threads. */
  #enqueue<Result>(task: () => Promise<Result>): Promise<Result> {
    const done = this.#queue.then(task)
    this.#queue = done.catch(() => {})
    return done
  }

  countPuts(work: StageWork, context: StageContext, result: StageResult, signal: AbortSignal): Promise<StageResult> {
    const runtime = this.#runtime
    return this.#enqueue(async () => {
      // A step may have been armed before it was left out.
      await this.#armedKind?.drop()
      const counted = await withLastCount({ work, context, result }, runtime.options.stages, runtime, signal)
      // Another run may have caused the faults that the count has found, if this plan's locks have gone.
      if (counted !== null && hasFaultyPuts(counted)) await runtime.locks.updateWasExposed()

      const latest = counted ?? result
      return runtime.locks.wasExposed ? { ...latest, wasExposed: true } : latest
    })
  }

  recall(stages: readonly PastStage[]): void {
    // It is queued, so it only affects stages that are armed from now on.
    void this.#enqueue(async () => this.#past.add(stages))
  }

  checkAllowed(stages: Resumption['later']): void {
    this.#allowed = this.#enqueue(() => checkAllowedAhead(stages, this.#runtime))
  }

  async checkResumed(resumption: Resumption, context: StageContext, signal: AbortSignal): Promise<RestoreStep[]> {
    const restorer = new Restorer(this.#runtime, resumption, context)
    this.#restorer = restorer
    const steps = await this.#enqueue(() => restorer.check(this.#past, signal))
    return steps.map((step) => (stepSignal) => this.#enqueue(() => step(stepSignal)))
  }

  async loadAfterMs(work: StageWork, context: StageContext): Promise<number> {
    const runner = runnerOf(work)
    if (runner.loadAfterMs === undefined) return 0

    await this.#runtime.handover.catchUp(context, this.#runtime.closing)
    return runner.loadAfterMs(work, context, this.#runtime)
  }

  async close(onRelease?: (leftFiles: Promise<readonly LeftFiles[]>) => void): Promise<void> {
    const { states, pool, locks, opLog, devices } = this.#runtime
    this.#closing.abort()
    await this.#armedKind?.drop()
    for (const state of states.values()) await state.close?.()
    await pool.close()
    // A stage may still be arming. Without lanes it ends soon, and must then be dropped too.
    await this.#queue
    await this.#armedKind?.drop()

    devices.releaseBefore(Number.POSITIVE_INFINITY)
    const leftFiles = locks.close(this.#hasEndedWell)
    onRelease?.(leftFiles)
    await leftFiles
    const logFault = (await opLog?.close()) ?? null
    if (logFault !== null) throw new IoError('FAILED', describeAgentCause(logFault))
  }
}

/** In a resumed plan, tells the kinds which stages an earlier attempt has begun, or may have begun. Those may have left something behind. */
function noteInterruptedStages(runtime: PlanRuntime): void {
  for (const { begun, next } of runtime.options.interruptions) {
    for (const { work, context } of begun.concat(next ?? [])) runnerOf(work).noteInterrupted?.(work, context, runtime)
  }
}

/** Sets what a stage reports until the kind's work begins, and reports for itself. */
function reportUntilLoad({ locks }: PlanRuntime, { onProgress, draft }: RunOptions): void {
  // While another run has the lock of a folder, the progress names that folder.
  locks.onWait = (folder) => onProgress?.({ ...NOT_BEGUN, lockedFolder: folder ?? undefined })
  // The editions say that nothing has been done. By default they would say that the figures are unknown.
  draft?.show(beforeLoad)
}
