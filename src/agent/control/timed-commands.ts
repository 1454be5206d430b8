/** Runs the commands of `before` and `during` that name no agent, in the process that submitted the plan, and tells the agents the outcomes. */

import { setTimeout as sleep } from 'node:timers/promises'
import { barrierLimits, type Decision } from '../../barrier/mod.ts'
import { SUBMITTER } from '../../criteria/mod.ts'
import { LoadStart, now, runAction, runAtOnce, userEnvironment } from '../../io/mod.ts'
import type { Plan, PlannedCommand } from '../../plan/mod.ts'
import type { CommandNews, ToldAction } from '../../work/timed-command.ts'
import type { StageProgress } from '../../work/types.ts'
import { COMMAND_NEWS_MS } from './client-protocol.ts'
import type { Contact } from './contact.ts'
import { leaderlessMaxMs } from './leaderless.ts'
import type { PlanView } from './progress.ts'

/** Whoever submits a plan has allowed its commands on their own host. */
const OWN_HOST = { allow: [], allowExec: true }

/** Time for the progress of all agents to arrive, which may show that the iteration is over. */
const CATCH_UP_MS = 2000
/** A timer with a longer time fires at once. */
const TIMER_MAX_MS = 2 ** 31 - 1

/** The end of a stage that an agent says is over. */
const LONG_AGO = 0

const UNCONFIRMED = "it didn't begin, because no agent could confirm that the step was still waiting for it"

interface CommandsOfStage {
  readonly sequence: number
  /** When the load begins. Progress reports correct it. */
  readonly start: LoadStart
  /** Fires when the stage is over, so that no further command begins. */
  readonly ended: AbortController
  /** When its duration is over, ms, by the wall clock, which also counts sleep. Null if that is unknown. */
  plannedEnd: number | null
  /** The same, from what agents have said. Late news would put it too late, so the earliest counts. */
  reportedEnd: number | null
  /** Starts each command of `before` that no agent has asked for yet, by its name. */
  readonly unasked: Map<string, () => ReturnType<typeof runAtOnce>>
  /** The commands that have begun or ended, by name. `begunAt`: by `now()`; null if the command never ran, or is one of `before`. */
  readonly outcomes: Map<string, { readonly action: ToldAction; readonly begunAt: number | null }>
}

function newStage(sequence: number, startAt: number): CommandsOfStage {
  return {
    sequence,
    start: new LoadStart(startAt),
    ended: new AbortController(),
    plannedEnd: null,
    reportedEnd: null,
    unasked: new Map(),
    outcomes: new Map(),
  }
}

/** Tells whether any of the stage's duration is left. */
function durationState({ plannedEnd, reportedEnd }: CommandsOfStage): 'left' | 'over' | 'unknown' {
  const end = reportedEnd ?? plannedEnd
  if (end === null) return 'unknown'
  return Date.now() < end ? 'left' : 'over'
}

/** Returns the timing for `runAction` once a command's wait is over. It is a copy, so that later news can't delay or drop the command. */
function timingNow({ start, ended }: CommandsOfStage): { start: LoadStart; ended: AbortSignal } {
  return { start: new LoadStart(start.at), ended: ended.signal.aborted ? ended.signal : new AbortController().signal }
}

/** Runs those of `before` when an agent waits for them, and those of `during` at their times. Its watchers tell the agents. */
export class TimedCommands {
  readonly #onNotice: (text: string) => void
  readonly #plan: Plan
  readonly #runId: string
  readonly #contact: Pick<Contact, 'isCurrent' | 'confirm'>
  readonly #watchers = new Set<(news: CommandNews) => void>()
  readonly #cancel = new AbortController()
  readonly #pending: Promise<void>[] = []
  /** Settles when the last command of `before` has ended. One that the agents have given up must not last into a later step. */
  #lastBefore: Promise<void> = Promise.resolve()
  #stage = newStage(0, 0)
  /** Repeats the news. Only set during a stage with commands. */
  #newsTimer: NodeJS.Timeout | undefined

  /** `onNotice` gets sentences for the terminal: the output of a failed command that the results hide, and that a command starts unconfirmed. */
  constructor(
    plan: Plan,
    runId: string,
    contact: Pick<Contact, 'isCurrent' | 'confirm'>,
    onNotice: (text: string) => void,
  ) {
    this.#onNotice = onNotice
    this.#contact = contact
    this.#plan = plan
    this.#runId = runId
  }

  /** Calls `tell` at once, after each change and once a second, during stages with commands. Returns a function that ends this. */
  watch(tell: (news: CommandNews) => void): () => void {
    this.#watchers.add(tell)
    this.#tellWatchers()
    return () => this.#watchers.delete(tell)
  }

  /** Gives the watchers all news of the running stage's commands. */
  #tellWatchers(): void {
    if (this.#newsTimer === undefined || this.#cancel.signal.aborted) return
    const { sequence, start, outcomes } = this.#stage
    // The start of the load gets more exact with each progress report.
    const actions = [...outcomes.values()].map(({ action, begunAt }) =>
      begunAt === null ? action : { ...action, atMs: Math.round(Math.max(0, begunAt - start.at)) },
    )
    for (const tell of this.#watchers) tell({ sequence, actions })
  }

  #endStage(): void {
    this.#stage.ended.abort()
    clearInterval(this.#newsTimer)
    this.#newsTimer = undefined
  }

  /**
   * Ends the running stage, and schedules the commands of the stage that the decision begins, if any. A stage that was decided twice
   * doesn't run its commands again.
   */
  decided(decision: Decision): void {
    const sequence = decision.sequence + 1
    if (sequence <= this.#stage.sequence) return
    this.#endStage()
    const planned = this.#plan.stages[decision.sequence]
    if (decision.kind === 'abort' || planned === undefined) return

    // The start is in the leader's clock, which may differ from this one by any amount.
    const leadMs = Math.min(Math.max(0, decision.startAt - now()), barrierLimits.startLeadMaxMs)
    // If the agents first wait for each other, only their progress will tell when the load begins.
    const startAt = planned.waitsUntilArmed ? Number.POSITIVE_INFINITY : now() + leadMs
    const stage = newStage(sequence, startAt)
    this.#stage = stage
    if (!planned.waitsUntilArmed) stage.plannedEnd = this.#endOfLoad({ startsInMs: leadMs })

    const agents = decision.members.map(({ name }) => name)
    const where = { run: this.#runId, plan: decision.plan.number, stage: planned.name, sequence }
    const options = {
      context: { ...where, agent: SUBMITTER, agentIndex: 0, agents, seed: 0 },
      containment: OWN_HOST,
      signal: this.#cancel.signal,
      host: { inherited: userEnvironment(), onHiddenOutput: this.#onNotice },
    }

    // Commands that name an agent in `on` run there.
    const before = planned.before?.filter(({ on }) => on === null) ?? []
    const during = planned.during?.filter(({ on }) => on === null) ?? []
    for (const { on: _, ...command } of before) stage.unasked.set(command.name, () => runAtOnce(command, options))
    for (const { on: _, ...command } of during) this.#pending.push(this.#runWhenDue(stage, command, options))

    if (before.length + during.length > 0)
      this.#newsTimer = setInterval(() => this.#tellWatchers(), COMMAND_NEWS_MS).unref()
    this.#tellWatchers()
  }

  /** Runs a command of `during` at its time, and tells the agents when it begins and when it has ended. */
  async #runWhenDue(
    stage: CommandsOfStage,
    command: Omit<PlannedCommand, 'on'>,
    options: Parameters<typeof runAtOnce>[1],
  ): Promise<void> {
    const { name, atMs } = command
    let begunAt: number | null = null
    const onBegun = (): void => {
      begunAt = now()
      this.#record(stage, { name, atMs, ms: 0, exitCode: null, reason: '', hasEnded: false }, begunAt)
    }

    await this.#untilDue(stage, command)
    const action = await runAction(command, { ...options, ...timingNow(stage), onBegun })
    this.#record(stage, { ...action, hasEnded: true }, begunAt)
  }

  #record({ outcomes }: CommandsOfStage, action: ToldAction, begunAt: number | null): void {
    outcomes.set(action.name, { action, begunAt })
    this.#tellWatchers()
  }

  /** Starts a command of `before`, unless it was asked for already. */
  #startBefore(name: string): void {
    const stage = this.#stage
    const run = stage.unasked.get(name)
    if (run === undefined) return

    stage.unasked.delete(name)
    this.#lastBefore = this.#lastBefore.then(async () => {
      // A command that doesn't run needs an outcome too, because an agent waits for one as long as it hears this process.
      const unconfirmed = { name, atMs: 0, ms: 0, exitCode: null, reason: UNCONFIRMED }
      const action = (await this.#isStillOpen(stage)) ? await run() : unconfirmed
      this.#record(stage, { ...action, hasEnded: true }, null)
    })
    this.#pending.push(this.#lastBefore)
  }

  /** Finds out whether the agents are still in this iteration. After a sleep, their request may be old, and only an agent with a leader can tell. */
  async #isStillOpen({ sequence, ended: { signal } }: CommandsOfStage): Promise<boolean> {
    const givesUpAt = now() + leaderlessMaxMs(this.#plan.stages[sequence - 1]?.spec.barrier)
    while (!signal.aborted) {
      if (this.#contact.isCurrent || (await this.#contact.confirm(sequence)) === 'yes') break
      if (now() >= givesUpAt) return false
      await sleep(CATCH_UP_MS, null, { signal }).catch(() => {})
    }
    return !signal.aborted
  }

  /** Takes an agent's progress report: starts the command that it waits for, and corrects the start and the end of the running load. */
  progressed(sequence: number, progress: Pick<StageProgress, 'seconds' | 'isOver' | 'command'>): void {
    const { seconds, isOver, command } = progress
    if (sequence !== this.#stage.sequence || isOver === true) return
    if (command !== undefined) this.#startBefore(command)
    this.#stage.start.progressed(seconds)

    const end = seconds > 0 ? this.#endOfLoad({ startsInMs: -seconds * 1000 }) : null
    if (end !== null) this.#stage.reportedEnd = Math.min(end, this.#stage.reportedEnd ?? end)
  }

  /** Returns the load's end by the wall clock; null without a duration, or if the news may be old. `startsInMs` is negative once it runs. */
  #endOfLoad({ startsInMs }: { startsInMs: number }): number | null {
    const seconds = this.#plan.stages[this.#stage.sequence - 1]?.expectedSeconds ?? null
    return seconds === null || !this.#contact.isCurrent ? null : Date.now() + seconds * 1000 + startsInMs
  }

  /** Whether a command before `atMs` may have silenced the agents: one that has begun here, or one of an agent. */
  #mayHaveFault({ sequence, outcomes }: CommandsOfStage, atMs: number): boolean {
    const earlier = this.#plan.stages[sequence - 1]?.during?.filter((one) => one.atMs < atMs) ?? []
    return earlier.some(({ on, name }) => on !== null || outcomes.get(name)?.begunAt != null)
  }

  /**
   * Waits until a command is due and its iteration is known to be running, or until that has ended. After a fault, this command may
   * be the one that brings the agents back. If none answers, it then starts within the iteration's duration.
   */
  async #untilDue(stage: CommandsOfStage, { name, atMs }: Pick<PlannedCommand, 'name' | 'atMs'>): Promise<void> {
    const { signal } = stage.ended
    const leftMs = (): number => stage.start.at + atMs - now()
    for (let ms = leftMs(); !signal.aborted && ms > 0; ms = leftMs()) {
      const woken = AbortSignal.any([signal, stage.start.moved])
      await sleep(Math.min(ms, TIMER_MAX_MS), null, { signal: woken }).catch(() => {})
    }

    // The command is due. If this process has slept or lost contact, the stage may be over, so an agent must confirm that it isn't.
    while (!signal.aborted) {
      if (this.#contact.isCurrent && durationState(stage) !== 'over') return

      const isRunning = await this.#contact.confirm(stage.sequence)
      if (isRunning === 'yes') return
      if (isRunning === 'no') stage.reportedEnd = LONG_AGO
      if (durationState(stage) === 'left' && this.#mayHaveFault(stage, atMs)) {
        const doubt = 'no agent confirms that the stage still runs, so the plan may have been aborted'
        return this.#onNotice(`starting the command ${name}, although ${doubt}; Ctrl-C stops the commands`)
      }
      await sleep(CATCH_UP_MS, null, { signal }).catch(() => {})
    }
  }

  /** Drops the commands that haven't begun once no agent works on the stage any more, because the agents wait for all outcomes. */
  viewed({ sequence, agents }: Pick<PlanView, 'sequence' | 'agents'>): void {
    if (sequence !== this.#stage.sequence || this.#newsTimer === undefined) return
    if (agents.every(({ state, progress }) => state !== 'working' || progress?.isOver)) this.#stage.ended.abort()
  }

  /** Begins no more commands, and waits for those that run. */
  async finish(): Promise<void> {
    this.#endStage()
    await Promise.all(this.#pending)
  }

  /** Ends the commands that run. The agents aren't told, so that they don't take an abort for a failed command. */
  cancel(): void {
    this.#endStage()
    this.#cancel.abort()
  }
}
