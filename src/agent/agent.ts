/**
 * One agent's part in a plan. When a plan is proposed, it reads the plan, starts the engine and arms stage 1 before it
 * accepts. When the plan starts, it opens its journal. It runs each stage that is released, reports ready, and arms the next
 * one while it waits. When the plan ends, it completes the results. plan-work.ts has the steps from the start to the end,
 * stage-pass.ts those of one stage, and the agreement itself is in src/barrier.
 */

import { describeEnding, type PlanRef, type StartDecision, type Unreported } from '../barrier/mod.ts'
import type { MeshEvent } from '../mesh/mod.ts'
import { jsonIn } from '../shared/json-in.ts'
import type { CommandNews } from '../work/timed-command.ts'
import { AgentRuntime } from './agent-runtime.ts'
import type { Wires } from './channel-end.ts'
import type { Closing } from './control/client-protocol.ts'
import { notePredecessors } from './editions/folder-heirs.ts'
import { watchLosses } from './editions/lost-members.ts'
import { firstWitnesses } from './editions/witnesses.ts'
import type { NodeRules } from './open-plan.ts'
import { LEFT, type PlanFinished, PlanWork, type WorkOptions } from './plan-work.ts'

export interface AgentOptions extends WorkOptions, NodeRules {
  /** The parent of the result folders of a command that has started this node on its own machine. It writes there during the stages. */
  readonly parentOut?: string | undefined
}

/** Makes a peer an agent: it takes part in every plan whose roster contains it, one at a time. */
export class Agent {
  readonly #options: AgentOptions
  readonly #wires: Wires
  /** The runtime that was prepared for a proposed plan, until that plan starts or is withdrawn. */
  #proposed: AgentRuntime | null = null
  /** The running plan, or the last one. */
  #work: PlanWork | null = null
  /** The open barrier of a plan that runs without this peer. */
  #openSequence = 0

  constructor(options: AgentOptions) {
    const { mesh } = options
    this.#options = options
    this.#wires = {
      send: (peer, text) => mesh.posts.send(peer, text),
      spread: (data) => mesh.publishProgress(data, true),
      isLost: watchLosses(mesh),
    }

    mesh.posts.onPost((from, text) => this.#work?.hear(from, jsonIn(text)))
    mesh.editions.keep((plan, wanted) => this.#workOn(plan)?.editionFor(wanted))
    mesh.onProposed((start) => this.#prepare(start))
    mesh.onEvent((event) => this.#take(event))
  }

  /** Tells all members of the submission's plan what its submitter says about its commands. */
  passOn(submission: string, news: CommandNews): void {
    this.#work?.passOn(submission, news)
  }

  /** Resolves when no stage runs, and the last one has published its report. */
  async stageEnded(): Promise<void> {
    await this.#work?.stages.ended()
  }

  /** Returns the members that may still be working when the latest plan has ended like this. */
  stillWorking(end: PlanFinished): Unreported[] {
    return this.#work?.stages.stillWorking(end) ?? []
  }

  /**
   * Resolves when the submission's plan has ended here, or to `releasing` each second while the agent removes its lock files. Null at once
   * if it isn't the latest plan.
   */
  async untilWritten(submission: string): Promise<Closing | null> {
    return (await this.#work?.untilWritten(submission)) ?? null
  }

  /** Stops the stage, and gives its report to another member. Call it before the peer leaves a running plan. */
  async handOver(): Promise<void> {
    await this.#work?.stages.handOver(describeEnding(LEFT))
  }

  /**
   * Ends the plan for this agent, whose peer has left the run: cancels the stage and completes the results. Resolves to the
   * exit code of the plan: `exit`, unless the plan had ended already; null if there was no plan.
   */
  async leave(exit: number): Promise<number | null> {
    await this.#withdraw()
    return (await this.#work?.leave(exit)) ?? null
  }

  /** Gets ready for a proposed plan. The mesh accepts the plan when this has settled. */
  async #prepare(start: StartDecision): Promise<void> {
    const runtime = this.#runtimeFor(start)
    this.#proposed = runtime
    this.#options.mesh.posts.keepLinks(firstWitnesses(runtime.agent, start.members))

    // If this process was cut off, its former work must have stopped before it is admitted again.
    const stopped = this.#workOn(start.plan)?.stopped()
    await Promise.all([
      runtime.ready(this.#openSequence),
      stopped,
      runtime.entry === 'returned' && notePredecessors(this.#options, start),
    ])
  }

  #take(event: MeshEvent): void {
    if (event.type === 'plan_elsewhere') this.#openSequence = event.sequence
    if (event.type === 'plan_withdrawn') void this.#withdraw()
    if (event.type === 'plan_started') {
      const runtime = this.#proposed ?? this.#runtimeFor(event.decision)
      this.#proposed = null
      this.#work = new PlanWork(this.#options, runtime, this.#work)
    }
    this.#work?.take(event)
  }

  /** Stops the engine of a proposed plan that won't start. */
  async #withdraw(): Promise<void> {
    const runtime = this.#proposed
    this.#proposed = null
    await runtime?.close().catch((error) => this.#options.observers.warn('Could not stop the engine', error))
  }

  /** Returns this process's work on a plan, if that is its latest one. */
  #workOn({ uid }: PlanRef): PlanWork | undefined {
    return this.#work?.planId === uid ? this.#work : undefined
  }

  #runtimeFor(start: StartDecision): AgentRuntime {
    const { mesh, out, parentOut } = this.#options
    return new AgentRuntime({
      ...this.#options,
      start,
      wires: this.#wires,
      self: { peer: mesh.peerId, name: mesh.name },
      resultFolders: parentOut === undefined ? [out] : [out, parentOut],
      wasMember: this.#workOn(start.plan) !== undefined,
      versionOf: (peer) => mesh.peers().find(({ peerId }) => peerId === peer)?.version,
      sharesHost: (peer) => mesh.sharesHost(peer),
      offsetMs: () => mesh.status().clock?.offsetMs ?? 0,
    })
  }
}
