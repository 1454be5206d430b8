/**
 * What an agent knows about the commands of `during` that run in the submitter. Every member waits for their outcomes before it
 * reports ready, so the barrier's decision contains them whoever is lost, and a long command makes no member later than the others.
 */

import { type Channel, now } from '../io/mod.ts'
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

/** Keeps an agent's news of the commands of `during` that the submitter runs, and lets the agent wait for their outcomes. */
export class SubmitterCommands {
  readonly #channel: Channel
  readonly #agent: string
  readonly #silentMs: number
  /** The newest stage that the submitter has told about, and the commands of it that have begun, by name. */
  #sequence = 0
  readonly #actions = new Map<string, ToldAction>()
  #heardAt = now()
  #isGone = false
  #news = Promise.withResolvers<void>()

  constructor(channel: Channel, agent: string, silentMs = SILENT_MS) {
    this.#channel = channel
    this.#agent = agent
    this.#silentMs = silentMs
    channel.listen(commandsTopic, (news) => this.#hear(news))
  }

  /** Records the submitter's news, and sends it to the other members, because the submitter only talks to the peer that it follows. */
  passOn({ sequence, actions }: CommandNews): void {
    this.#channel.send(commandsTopic, { via: this.#agent, sequence, actions })
    this.#hear({ sequence, actions })
  }

  #hear({ sequence, actions }: CommandNews): void {
    if (sequence < this.#sequence) return
    if (sequence > this.#sequence) this.#actions.clear()
    this.#sequence = sequence
    // News that the submitter sent through an earlier peer may arrive late.
    for (const action of actions) {
      if (action.hasEnded || !this.#actions.get(action.name)?.hasEnded) this.#actions.set(action.name, action)
    }
    this.#heardAt = now()
    this.#isGone = false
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

  known(sequence: number): ToldAction[] {
    return sequence === this.#sequence ? [...this.#actions.values()] : []
  }
}
