/** Runs the commands of `during` that name no agent, in the process that submitted the plan, and tells the agents what became of them. */

import { barrierLimits, type Decision } from '../../barrier/mod.ts'
import {
  type CommandNews,
  LoadStart,
  now,
  runAction,
  type StageProgress,
  type ToldAction,
  userEnvironment,
} from '../../io/mod.ts'
import { SUBMITTER } from '../model/mod.ts'
import type { Plan } from '../plan/mod.ts'
import { COMMAND_NEWS_MS } from './client-protocol.ts'
import type { PlanView } from './progress.ts'

/** Whoever submits a plan has allowed its commands on their own host. */
const OWN_HOST = { allow: [], allowExec: true }

export function hasOwnCommands({ stages }: Plan): boolean {
  return stages.some(({ during = [] }) => during.some(({ on }) => on === null))
}

interface Stage {
  readonly sequence: number
  readonly start: LoadStart
  readonly ended: AbortController
  /** By name. `begunAt`: by the engine's clock, ms; null if the command never ran. */
  readonly told: Map<string, { readonly action: ToldAction; readonly begunAt: number | null }>
}

function newStage(sequence: number, startAt: number): Stage {
  return { sequence, start: new LoadStart(startAt), ended: new AbortController(), told: new Map() }
}

export class TimedCommands {
  readonly #plan: Plan
  readonly #runId: string
  readonly #watchers = new Set<(news: CommandNews) => void>()
  readonly #cancel = new AbortController()
  readonly #actions: Promise<void>[] = []
  #stage = newStage(0, 0)
  /** Only set during a stage with commands. */
  #repeating: NodeJS.Timeout | undefined

  constructor(plan: Plan, runId: string) {
    this.#plan = plan
    this.#runId = runId
  }

  /** Calls `tell` at once, after each change and once a second, during stages with commands. Returns a function that ends this. */
  watch(tell: (news: CommandNews) => void): () => void {
    this.#watchers.add(tell)
    this.#tell()
    return () => this.#watchers.delete(tell)
  }

  #tell(): void {
    if (this.#repeating === undefined || this.#cancel.signal.aborted) return
    const { sequence, start, told } = this.#stage
    // The start of the load gets more exact with each progress report.
    const actions = [...told.values()].map(({ action, begunAt }) =>
      begunAt === null ? action : { ...action, atMs: Math.round(Math.max(0, begunAt - start.at)) },
    )
    for (const tell of this.#watchers) tell({ sequence, actions })
  }

  #endStage(): void {
    this.#stage.ended.abort()
    clearInterval(this.#repeating)
    this.#repeating = undefined
  }

  /** A decision ends one stage, and may begin the next. A stage that was decided twice doesn't run its commands again. */
  decided(decision: Decision): void {
    const sequence = decision.sequence + 1
    if (sequence <= this.#stage.sequence) return
    this.#endStage()
    const planned = this.#plan.stages[decision.sequence]
    if (decision.kind === 'abort' || planned === undefined) return
    // The start is in the leader's clock, which may differ from this one by any amount.
    const leadMs = Math.min(Math.max(0, decision.startAt - now()), barrierLimits.startLeadMaxMs)
    const startAt = planned.isDelayed || planned.waitsUntilArmed ? Number.POSITIVE_INFINITY : now() + leadMs
    const stage = newStage(sequence, startAt)
    this.#stage = stage
    const agents = decision.members.map(({ name }) => name)
    const where = { run: this.#runId, plan: decision.plan.number, stage: planned.name, sequence }
    const options = {
      context: { ...where, agent: SUBMITTER, agentIndex: 0, agents, seed: 0 },
      containment: OWN_HOST,
      start: stage.start,
      ended: stage.ended.signal,
      signal: this.#cancel.signal,
      inherited: userEnvironment(),
    }
    for (const { on, ...own } of planned.during ?? []) {
      if (on !== null) continue
      const note = (action: ToldAction, begunAt: number | null): void => {
        stage.told.set(action.name, { action, begunAt })
        this.#tell()
      }
      let begunAt: number | null = null
      const onBegun = (): void => {
        begunAt = now()
        note({ name: own.name, atMs: own.atMs, ms: 0, exitCode: null, reason: '', hasEnded: false }, begunAt)
      }
      const done = runAction(own, { ...options, onBegun })
      this.#actions.push(done.then((action) => note({ ...action, hasEnded: true }, begunAt)))
      this.#repeating ??= setInterval(() => this.#tell(), COMMAND_NEWS_MS).unref()
    }
    this.#tell()
  }

  progressed(sequence: number, { seconds, isOver }: Pick<StageProgress, 'seconds' | 'isOver'>): void {
    if (sequence === this.#stage.sequence && isOver !== true) this.#stage.start.progressed(seconds)
  }

  /** The agents wait for all outcomes. Once none of them works any more, commands that haven't begun never run. */
  viewed({ sequence, agents }: Pick<PlanView, 'sequence' | 'agents'>): void {
    if (sequence !== this.#stage.sequence || this.#repeating === undefined) return
    if (agents.every(({ state, progress }) => state !== 'working' || progress?.isOver)) this.#stage.ended.abort()
  }

  /** Begins no more commands, and waits for those that run. */
  async finish(): Promise<void> {
    this.#endStage()
    await Promise.all(this.#actions)
  }

  /** Ends the commands that run. The agents aren't told, so that they don't take an abort for a failed command. */
  cancel(): void {
    this.#endStage()
    this.#cancel.abort()
  }
}
