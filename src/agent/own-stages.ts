/** The stages of one plan on this agent: it begins and stops them, and keeps what lasts from one to the next. stage-pass.ts runs each. */

import type { Output, Unreported } from '../barrier/mod.ts'
import { now } from '../io/mod.ts'
import type { MeshEvent } from '../mesh/mod.ts'
import { atMost } from '../shared/system/at-most.ts'
import { HeardCommands } from './heard-commands.ts'
import { Outages } from './outages.ts'
import { ownAbout } from './own-about.ts'
import type { RunStage } from './plan-course.ts'
import { ProgressReports } from './progress-reports.ts'
import { afterStop, StagePass, StageStop, type StageTools } from './stage-pass.ts'
import { stillWorking } from './unreported.ts'

export type OwnStagesOptions = Omit<StageTools, 'commands' | 'outages' | 'progressReports' | 'finalReports'>

/** An agent that leaves waits this long for its stage to stop. After that, its last edition counts. */
const STOP_MS = 1000

/** Carries out the barrier core's orders about stages: run, stop, cancel, and the lease on the storage. */
export class OwnStages {
  readonly commands: HeardCommands
  readonly #tools: StageTools
  /** The running stage, or the last one. Null before the first. */
  #latest: { readonly pass: StagePass; readonly done: Promise<void> } | null = null
  /** Stops the latest stage, with a `StageStop`. */
  #stop = new AbortController()

  constructor(options: OwnStagesOptions) {
    const { start, agent, channelEnd } = options.runtime
    this.commands = new HeardCommands(channelEnd.channel, agent)
    this.#tools = {
      ...options,
      commands: this.commands,
      outages: new Outages(now),
      progressReports: new ProgressReports(start.plan.uid, start.members.length, ownAbout().host),
      finalReports: { last: null },
    }
  }

  /** Begins a released stage, and returns at once. `ended` waits for it. */
  run(event: RunStage): void {
    this.#stop = new AbortController()
    this.commands.stageBegins()
    const pass = new StagePass(this.#tools, event, this.#stop.signal)
    this.#latest = { pass, done: pass.run() }
  }

  /** Stops the running stage. Only the first stop counts. */
  stop(reason: string, next: StageStop['next']): void {
    this.#stop.abort(new StageStop(reason, next))
  }

  async ended(): Promise<void> {
    await this.#latest?.done
  }

  /** Returns the members that may still be working when the plan has ended like this. */
  stillWorking(end: Extract<Output, { type: 'plan_finished' }>): Unreported[] {
    const pass = this.#latest?.pass
    const begun = this.#tools.runtime.start.spec.stages.slice(0, pass?.event.sequence)
    const policies = begun.map(({ barrier }) => barrier.policy)
    return stillWorking(end, policies, pass?.loadLeftMs() ?? null)
  }

  /** Stops the stage, and gives its report to another member. */
  async handOver(reason: string): Promise<void> {
    const { mesh, exchange } = this.#tools
    if (this.#latest === null) return
    const { pass, done } = this.#latest
    this.stop(reason, 'hand over')
    await atMost(STOP_MS, done)

    const held = exchange.editions.get({ sequence: pass.event.sequence, peer: mesh.peerId })
    const { plan, members } = mesh.status()
    // If the stage hasn't stopped yet, the witnesses have its last edition.
    if (held === undefined || held.samples !== null || plan === null || members.length < 2) return
    await mesh.editions.deposit(plan, held.report)
  }

  /**
   * Renews or ends the engine's lease as the event says. A stage that needs a lease hears of it right after `run_stage`, before any of its
   * work.
   */
  noteLease(event: MeshEvent): void {
    const { lease } = this.#tools.runtime
    if (event.type === 'run_stage') lease.renew(Number.POSITIVE_INFINITY)
    if (event.type === 'lease') lease.renew(event.until)
    // This agent must not even remove the file that it was writing, although `best_effort` has given it no lease.
    if (event.type === 'cancel_stage' && this.#mayHaveLostShare(event.sequence)) lease.renew(0)
  }

  /** Tells whether other agents may take over this agent's work in a cancelled stage. */
  #mayHaveLostShare(sequence: number): boolean {
    const stage = this.#tools.runtime.start.spec.stages[sequence - 1]
    const isAborting = afterStop(this.#stop.signal) === 'report'
    return stage?.isMadeUp === true && stage.barrier.policy !== 'all_or_nothing' && !isAborting
  }

  noteOutage(event: MeshEvent): void {
    this.#tools.outages.note(event, () => this.#tools.mesh.status())
  }
}
