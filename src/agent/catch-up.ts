/**
 * Brings the engine of a process up to date if that process hasn't been in its plan from the start:
 * - A process that joins a running plan collects the decisions so far. When it is admitted, `enter` gives them to the engine.
 * - A resumed plan does the same with the decisions of its earlier attempts. `resumeIn` then checks and restores the storage.
 */

import { isFinal } from '../barrier/mod.ts'
import { firstSequenceOf, noteOf } from '../results/mod.ts'
import { PacelineError } from '../shared/errors.ts'
import type { RestoreStep } from '../work/types.ts'
import type { OpenPlan } from './open-plan.ts'
import { ownAbout } from './own-about.ts'
import type { Participant } from './own-parts.ts'
import type { Beginning } from './plan-course.ts'

interface Newcomer extends Participant {
  /** Leader's clock minus the own one, ms. */
  readonly offsetMs: () => number
}

export class CatchUp {
  readonly #self: Newcomer
  readonly #open: Promise<OpenPlan>
  /** The decisions that the engine has missed. Null while it is up to date. */
  #missed: Beginning[] | null
  #recalled: Promise<void> = Promise.resolve()
  #restored: Promise<void> = Promise.resolve()
  /** The steps that `resumeIn` still has to run. */
  #restoreSteps: RestoreStep[] = []

  constructor(self: Newcomer, open: Promise<OpenPlan>, isBehind: boolean) {
    this.#self = self
    this.#open = open
    this.#missed = isBehind ? [] : null
  }

  /** Waits for the last `enter`, and rejects if that has failed. */
  recalled(): Promise<void> {
    return this.#recalled
  }

  /** Waits for the last `resumeIn`, and rejects if that has failed. */
  restored(): Promise<void> {
    return this.#restored
  }

  note(beginning: Beginning): void {
    this.#missed?.push(beginning)
  }

  /** Tells the engine about the stages that this process has missed. Unless it `mayWork`, the running stage counts as missed too. */
  enter(mayWork: boolean): void {
    const { course, offsetMs } = this.#self
    const missed = this.#missed ?? []
    this.#missed = null

    const released = missed.flatMap((one) => (one.kind === 'release' ? one.reports : []))
    const reports = [...released, ...course.keptReports].filter(isFinal)
    const past = mayWork ? missed.slice(0, -1) : missed
    this.#recalled = this.#open.then(({ parts, engine }) => engine.recall(parts.pastStages(past, reports, offsetMs())))
    this.#recalled.catch(() => {})
  }

  /**
   * Does the next step of checking and restoring the storage for a resumed plan. Throws if the plan can't go on.
   *
   * The stages that earlier attempts have finished have no work left, so each runs one step. Their barriers make all agents check before one
   * deletes, and delete before one writes. If the plan goes on at stage 4, stage 1 checks, stage 2 deletes, and stage 3 prepares objects
   * again. With fewer stages, the last call runs all remaining steps: if the plan goes on at stage 1 or 2, stage 1 runs all three.
   */
  resumeIn(sequence: number, signal: AbortSignal): Promise<void> {
    const perform = async (): Promise<void> => {
      if (sequence === 1) this.#restoreSteps = await this.#checkResumed(signal)
      else await this.#restoreSteps.shift()?.(signal)

      const isLastCall = sequence + 1 >= firstSequenceOf(this.#self.start.spec)
      if (isLastCall) for (const step of this.#restoreSteps.splice(0)) await step(signal)
    }
    this.#restored = perform()
    return this.#restored
  }

  /** Checks that this version and the storage can continue the plan, and returns the steps that restore the storage. */
  async #checkResumed(signal: AbortSignal): Promise<RestoreStep[]> {
    const { spec } = this.#self.start
    checkVersionOfRun(noteOf(spec)?.origin.version)
    this.enter(true)

    const { parts, engine } = await this.#open
    await this.#recalled
    return await engine.checkResumed(parts.resumption(), parts.partIn(firstSequenceOf(spec)).context, signal)
  }
}

/** Throws the PacelineError OTHER_VERSION unless this agent runs `version`, which the earlier attempts of a resumed plan have used. */
function checkVersionOfRun(version: string | undefined): void {
  const own = ownAbout().version
  if (version === own) return

  const message = `This agent runs Paceline ${own}, but the run used ${version}: install that version everywhere`
  throw new PacelineError('OTHER_VERSION', message)
}
