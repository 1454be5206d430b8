/**
 * The engine runs the stages of one plan, one at a time, and keeps its lanes from stage to stage.
 *
 * This file orders the calls of the agent. Read on in perform-stage.ts, which has the whole life of one stage, and then in arm-stage.ts.
 *
 * A stage is armed in three steps:
 *
 * 1. The agent calls `arm`. That starts `performStage`, and holds it at its gate.
 * 2. `performStage` calls back `stage.arm`. It does so again if the reports of the other agents outdate that arming.
 * 3. Each such call queues `#armKind`, which drops the stage that was armed before, and calls `armStage`.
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
  Run,
  StageContext,
  StageResult,
  StageWork,
} from '../work/types.ts'
import { type Arming, armStage } from './arm-stage.ts'
import { NOT_BEGUN } from './engine/commands/during.ts'
import { checkAllowedAhead } from './engine/plan/allowed-ahead.ts'
import { withLastCount } from './engine/plan/last-count.ts'
import { type EngineOptions, PlanRuntime } from './engine/plan/runtime.ts'
import { beforeLoad, withEditions } from './engine/running/editor.ts'
import { type HeldStage, hold } from './engine/running/gate.ts'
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
  /** The stage that was armed last. It holds the lanes until it has run or is dropped. */
  #lastArmed: HeldStage | undefined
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

    const interrupted = options.interruptions.flatMap(({ begun, next }) => begun.concat(next ?? []))
    for (const { work, context } of interrupted) runnerOf(work).noteInterrupted?.(work, context, runtime)
    // If a preparation fails, the stage that needs it reports that.
    this.#queue = Promise.allSettled(options.works.map((work) => runnerOf(work).ahead?.(work, runtime)))
  }

  async arm(work: StageWork, context: StageContext): Promise<ArmedStage> {
    const runtime = this.#runtime
    const stage: EngineStage = {
      work,
      context,
      runtime,
      arm: (currentContext) => this.#enqueue(() => this.#armKind(work, currentContext)),
      recall: (past) => this.recall([past]),
    }
    const held = await hold((gate) => performStage(stage, gate))
    if (runtime.closing.aborted) throw new IoError('CLOSED', 'The engine was closed')

    const run: Run = async (options) => {
      this.#hasEndedWell = false
      runtime.locks.onWait = (folder) => options.onProgress?.({ ...NOT_BEGUN, lockedFolder: folder ?? undefined })
      options.draft?.show(beforeLoad)
      const result = await held.run(options)
      this.#hasEndedWell = result.status === 'ok' && !options.signal.aborted
      return result
    }
    return { finishArming: held.finishArming, run: (options) => withEditions(options, run) }
  }

  async #armKind(work: StageWork, context: StageContext): Promise<Arming> {
    try {
      await this.#lastArmed?.drop()
      await this.#allowed
      const armed = await armStage(work, context, this.#runtime, this.#past)
      if (armed.state !== 'ready') return armed

      this.#lastArmed = armed.kind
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
      await this.#lastArmed?.drop()
      const counted = await withLastCount({ work, context, result }, runtime.options.stages, runtime, signal)
      // Another run may have caused the faults. The look at the locks updates `wasExposed`.
      if (counted !== result && hasFaultyPuts(counted)) await runtime.locks.findUnheld()
      return runtime.locks.wasExposed ? { ...counted, wasExposed: true } : counted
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
    await this.#lastArmed?.drop()
    for (const state of states.values()) await state.close?.()
    await pool.close()
    // A stage may still be arming. Without lanes it ends soon, and must then be dropped too.
    await this.#queue
    await this.#lastArmed?.drop()

    devices.releaseBefore(Number.POSITIVE_INFINITY)
    const leftFiles = locks.close(this.#hasEndedWell)
    onRelease?.(leftFiles)
    await leftFiles
    const logFault = (await opLog?.close()) ?? null
    if (logFault !== null) throw new IoError('FAILED', describeAgentCause(logFault))
  }
}
