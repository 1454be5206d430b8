/**
 * The commands of `before`, as one agent sees them. They run after the barrier before their iteration, one after another. An agent arms its
 * load only when it knows that all have succeeded, and the common start waits for every agent's arming.
 *
 * No message starts a command. An agent runs its own when it is their turn. Its progress names the command that it waits for, and the
 * submitter runs its own when it reads that. So no command runs for a step that the agents leave out.
 */

import type { CoreStatus } from '../barrier/mod.ts'
import { cancelledBeforeStart, NOT_BEGUN } from '../io/mod.ts'
import type { PlannedCommand } from '../plan/types.ts'
import { IoError } from '../shared/io-errors.ts'
import { unlessAborted } from '../shared/system/at-most.ts'
import type { Action, ToldAction } from '../work/timed-command.ts'
import { COMMAND_NEWS_MS } from './control/client-protocol.ts'
import { isHopeless, leaderlessMaxMs } from './control/leaderless.ts'
import type { HeardCommands } from './heard-commands.ts'
import type { ReleasedStage } from './stage-start.ts'

/** Takes this agent through the commands of `before` in one iteration. */
export class BeforeCommands {
  /** Of the commands that `pass` has seen end. */
  readonly outcomes: Action[] = []
  readonly #stage: ReleasedStage
  readonly #heard: HeardCommands
  /** The commands that this process has begun, by name. */
  readonly #own = new Map<string, ToldAction>()
  #repeating: NodeJS.Timeout | undefined

  constructor(stage: ReleasedStage, heard: HeardCommands) {
    this.#stage = stage
    this.#heard = heard
  }

  /** Runs or awaits each command in its turn. Returns why the iteration must not run; null if it may. */
  async pass(): Promise<IoError | null> {
    const { event, runtime, signal } = this.#stage
    // A load that has begun shows that the commands have succeeded.
    if (event.late?.hasLoadBegun === true || event.makeUp !== undefined) return null

    const commands = await unlessAborted(signal, runtime.commandsBefore(event.sequence, event.members)).catch(() => [])
    for (const command of commands) {
      const outcome = await this.#outcomeOf(command)
      if (signal.aborted) break
      if (outcome !== null) this.outcomes.push(outcome)
      if (outcome?.reason !== '') return faultOf(command, outcome)
    }
    return signal.aborted ? cancelledBeforeStart() : null
  }

  /** Stops repeating the outcomes of the own commands. Once the load has its start, every member has heard them. */
  [Symbol.dispose](): void {
    clearInterval(this.#repeating)
  }

  /** Null if the outcome is unknown. The progress reports also hold off the barrier's default limits. */
  async #outcomeOf(command: PlannedCommand): Promise<Action | null> {
    const { event, runtime, mesh, signal, onProgress } = this.#stage
    const { name, on } = command
    if (signal.aborted || (on !== null && !event.members.some((member) => member.name === on))) return null

    const report = (): void => onProgress({ ...NOT_BEGUN, command: name })
    using _reporting = setInterval(report, COMMAND_NEWS_MS)
    report()
    // A process that replaces a lost one doesn't know whether that has run the command.
    if (on === runtime.agent && event.late === undefined) return await this.#run(command)

    const barrier = runtime.start.spec.stages[event.sequence - 1]?.barrier
    return await this.#heard.outcomeOf(event.sequence, command, {
      signal,
      crowdedMs: mesh.crowdedMs(),
      // An agent may be silent for as long as the barrier waits for it.
      patienceMs: on === null ? 0 : (barrier?.lostAfterMs ?? 0),
      isCutOff: () => awaitsLeader(mesh.status()),
      // An agent that goes on alone has already waited for the others.
      cutOffMaxMs: mesh.status().unilateral ? 0 : leaderlessMaxMs(barrier),
    })
  }

  async #run(command: PlannedCommand): Promise<Action | null> {
    const { event, runtime, signal } = this.#stage
    // `best_effort` has gone on without this agent, so the command would fall into a later step.
    if (this.#heard.isPast(event.sequence)) return null

    this.#repeating ??= setInterval(() => this.#tell(), COMMAND_NEWS_MS)
    this.#note({ name: command.name, atMs: 0, ms: 0, exitCode: null, reason: '', hasEnded: false })

    const action = await runtime.runBefore(command, event, signal)
    // The others must not take an abort for a failed command.
    if (!signal.aborted) this.#note({ ...action, hasEnded: true })
    return action
  }

  #note(action: ToldAction): void {
    this.#own.set(action.name, action)
    this.#tell()
  }

  #tell(): void {
    this.#heard.tellOwn({ sequence: this.#stage.event.sequence, actions: [...this.#own.values()] })
  }
}

/** Tells whether this agent has no leader, but can still get one. */
function awaitsLeader({ leader, leaderless }: CoreStatus): boolean {
  return leader === null && (leaderless === null || !isHopeless(leaderless))
}

function faultOf({ name, on }: PlannedCommand, outcome: Action | null): IoError {
  const what =
    outcome === null
      ? `has an unknown outcome: there is no news of it from ${on ?? 'the submitter'}`
      : `failed${on === null ? '' : ` on ${on}`}: ${outcome.reason}`
  return new IoError('COMMAND_FAILED', `The step didn't run, because the command before it (${name}) ${what}`)
}
