/** The sorts of messages that agents send each other during a stage, and the newest states among them. The channel is in src/io. */

import type { z } from 'zod'
import type { Life } from '../life.ts'
import type { StageResult } from '../types.ts'

export interface Topic<Message = unknown> {
  /** Unique among all kinds. */
  readonly name: string
  /** Receivers drop a message that doesn't fit it. */
  readonly schema: z.ZodType<Message>
  /** The agent for which the message speaks. Receivers drop a message that another agent sent. Default: it names none. */
  authorOf?(message: Message): string
  /** Set it if a message describes a state. Without it, each message is an event: only listeners get it, and the submitter doesn't. */
  readonly state?: StateRule<Message>
}

/** A newer state replaces an older one, so receivers drop late messages, and a slow submitter may skip some. */
export interface StateRule<Message = unknown> {
  /** Messages with the same key describe the same thing. */
  keyOf(message: Message): string
  /** Higher is newer. */
  serialOf(message: Message): number
  /** States that a result contains. The barrier delivers them even if the channel has lost them. */
  inResult?(result: StageResult): readonly Message[]
  /** The state without the details that only its own stage needs. A plan of many hours keeps thousands of states. */
  thinned?(message: Message): Message
  /** The state as a later command gets it from a result folder. `life`: when the run was alive, by the clock of the state's author. */
  afterRun?(message: Message, life: Life): Message
  /** If set, every result folder keeps the newest states under this name in failover.json, and in its journal. */
  readonly keptAs?: string
  /** failover.json only has that name if there is such a state. */
  readonly isRare?: boolean
}

/** A message as it travels, with the name of its topic. */
export interface Post {
  readonly topic: string
  readonly message: unknown
}

/** Keeps the newest message for each key of one topic. */
export class States<Message = unknown> {
  readonly #rule: StateRule<Message>
  readonly #newest = new Map<string, Message>()

  constructor(rule: StateRule<Message>) {
    this.#rule = rule
  }

  /** Keeps the message as the newest of its key. Returns false, and drops it, if it isn't newer than the known one. */
  add(message: Message): boolean {
    const key = this.#rule.keyOf(message)
    const known = this.#newest.get(key)
    if (known !== undefined && this.#rule.serialOf(message) <= this.#rule.serialOf(known)) return false
    this.#newest.set(key, message)
    return true
  }

  all(): Message[] {
    return [...this.#newest.values()]
  }

  /** Removes the message. Does nothing if a newer message has replaced it. */
  forget(message: Message): void {
    const key = this.#rule.keyOf(message)
    if (this.#newest.get(key) === message) this.#newest.delete(key)
  }

  /** Strips the old messages of the details that only their own stage needed: see `StateRule.thinned`. */
  thin(isOld: (message: Message) => boolean): void {
    for (const [key, one] of this.#newest) if (isOld(one)) this.#newest.set(key, this.#rule.thinned?.(one) ?? one)
  }
}
