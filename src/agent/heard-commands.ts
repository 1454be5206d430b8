/**
 * What an agent knows about commands that run elsewhere. Every member waits for the outcomes of the submitter's commands of `during` before
 * it reports ready, so the barrier's decision contains them whoever is lost, and a long command makes no member later than the others.
 */

import { type Channel, now } from '../io/mod.ts'
import type { PlannedCommand } from '../plan/types.ts'
import { atMost } from '../shared/system/at-most.ts'
import { commandsTopic } from '../work/channel/commands.ts'
import type { CommandNews, ToldAction } from '../work/timed-command.ts'
import { COMMAND_NEWS_MS } from './control/client-protocol.ts'

/** After this long without news, the submitter counts as gone. It needs up to 7 s to replace a peer whose host lost power. */
const SILENT_MS = 15_000
/** A cancelled stage waits this long at most. */
const LOOK_MS = 100

export interface WaitOptions {
  readonly signal: AbortSignal
  /** Called at once and then about once a second, while an outcome is missing. */
  readonly onWaiting: () => void
  /** On a crowded host, messages take this much longer, ms. */
  readonly crowdedMs: number
}

export interface OutcomeOptions extends Omit<WaitOptions, 'onWaiting'> {
  /** The silence to bear, if that is longer than usual, ms. */
  readonly patienceMs: number
  /** While this agent is cut off, the silence says nothing about the command. */
  readonly isCutOff: () => boolean
  /** Being cut off excuses a silence for at most this long, ms. An agent that has lost the majority may never get a leader again. */
  readonly cutOffMaxMs: number
}

/** Keeps an agent's news of the commands that the submitter and other agents run, and lets the agent wait for their outcomes. */
export class HeardCommands {
  readonly #channel: Channel
  readonly #agent: string
  readonly #silentMs: number
  /** The newest stage that there is news of, and the commands of it that have begun, by name. */
  #sequence = 0
  readonly #actions = new Map<string, ToldAction>()
  /** When the submitter was last heard, and each agent that runs commands. */
  #heardAt = now()
  readonly #agentsHeardAt = new Map<string, number>()
  #isGone = false
  #news = Promise.withResolvers<void>()

  constructor(channel: Channel, agent: string, silentMs = SILENT_MS) {
    this.#channel = channel
    this.#agent = agent
    this.#silentMs = silentMs
    channel.listen(commandsTopic, (news) => this.#hear(news, news.isOwn ? news.via : null))
  }

  /** Records the submitter's news, and sends it to the other members, because the submitter only talks to the peer that it follows. */
  passOn({ sequence, actions }: CommandNews): void {
    this.#channel.send(commandsTopic, { via: this.#agent, sequence, actions })
    this.#hear({ sequence, actions }, null)
  }

  /** Tells the other members about the commands that this agent runs. */
  tellOwn(news: CommandNews): void {
    this.#channel.send(commandsTopic, { via: this.#agent, isOwn: true, ...news })
    this.#hear(news, this.#agent)
  }

  /** `on`: the agent that runs these commands; null for the submitter. */
  #hear({ sequence, actions }: CommandNews, on: string | null): void {
    if (sequence < this.#sequence) return
    if (sequence > this.#sequence) this.#actions.clear()
    this.#sequence = sequence
    // News that the submitter sent through an earlier peer may arrive late.
    for (const action of actions) {
      if (action.hasEnded || !this.#actions.get(action.name)?.hasEnded) this.#actions.set(action.name, action)
    }
    if (on === null) {
      this.#heardAt = now()
      this.#isGone = false
    } else this.#agentsHeardAt.set(on, now())
    this.#news.resolve()
    this.#news = Promise.withResolvers()
  }

  /**
   * Restarts the wait for the submitter, which is silent between stages with commands. If it was gone in an earlier stage, nobody waits for
   * it again.
   */
  stageBegins(): void {
    if (!this.#isGone) this.#heardAt = now()
  }

  /** Resolves when the named commands have ended, the submitter is gone, or the plan has moved on without this agent. */
  async untilEnded(sequence: number, names: readonly string[], options: WaitOptions): Promise<void> {
    const hasEnded = (name: string): boolean => sequence === this.#sequence && !!this.#actions.get(name)?.hasEnded
    let toldAt = Number.NEGATIVE_INFINITY
    while (!options.signal.aborted && this.#sequence <= sequence && !names.every(hasEnded)) {
      this.#isGone = now() - this.#heardAt > this.#silentMs + options.crowdedMs
      if (this.#isGone) break
      if (now() - toldAt >= COMMAND_NEWS_MS) {
        toldAt = now()
        options.onWaiting()
      }
      await atMost(LOOK_MS, this.#news.promise)
    }
  }

  /**
   * Waits for one command to end, however long it runs, and returns its outcome. Null if the process that runs it has fallen silent, the
   * plan has moved on without this agent, or the wait is cancelled.
   */
  async outcomeOf(
    sequence: number,
    { name, on }: Pick<PlannedCommand, 'name' | 'on'>,
    { signal, crowdedMs, patienceMs, isCutOff, cutOffMaxMs }: OutcomeOptions,
  ): Promise<ToldAction | null> {
    let listensSince = now()
    let connectedAt = now()
    while (!signal.aborted && !this.isPast(sequence)) {
      const [action] = this.known(sequence, [name])
      if (action?.hasEnded) return action

      const heardAt = on === null ? this.#heardAt : (this.#agentsHeardAt.get(on) ?? 0)
      const silentMs = now() - Math.max(listensSince, heardAt)
      if (silentMs > Math.max(this.#silentMs, patienceMs) + crowdedMs) return null

      const lookedAt = now()
      await atMost(LOOK_MS, this.#news.promise)
      if (!isCutOff()) connectedAt = now()
      else if (now() - connectedAt < cutOffMaxMs) listensSince = now()
      // A process that stood still hasn't read its messages yet.
      if (now() - lookedAt > COMMAND_NEWS_MS) listensSince = now()
    }
    return null
  }

  /** Tells whether commands of a later stage have been heard of. */
  isPast(sequence: number): boolean {
    return this.#sequence > sequence
  }

  /** Returns the news of those of the named commands that have begun. */
  known(sequence: number, names: readonly string[]): ToldAction[] {
    return sequence === this.#sequence ? [...this.#actions.values()].filter(({ name }) => names.includes(name)) : []
  }
}
