/**
 * Asks other agents over the channel, and answers them. An answer may take any time: pings show whether the other agent still works on
 * it, has lost the question, or is silent. Each question arrives at most once.
 *
 * A ping is the ID of a question without its body. Any note shows that its sender is alive. If the pinged agent isn't working on that
 * question, it sends an answer without a body, and the question ends as `lost`.
 */

import type { Note } from '../../../work/channel/asking.ts'
import type { Topic } from '../../../work/channel/topic.ts'
import type { Clock } from '../../system/clock.ts'
import type { Channel } from './channel.ts'

/** An agent that owes an answer for this long gets a ping. */
export const PING_MS = 250
/** By default, an agent is silent once it has missed this many pings. */
const SILENT_PINGS = 20
const IDS_PER_WRITER = 2 ** 36
/** No question has the ID 0, so this ping only asks for a sign of life. */
const NO_QUESTION = 0

/** `lost`: the question or its answer didn't arrive. `silent`: the agent may be dead. `over`: the asker's time is up. */
export type NoAnswer = 'lost' | 'silent' | 'over'

export interface AskingOptions<Question, Answer> {
  readonly channel: Channel
  readonly topic: Topic<Note<Question, Answer>>
  readonly clock: Clock
  /** Only agents with the same scope hear each other. It keeps the runs of a stage apart. */
  readonly scope?: string
  /** This agent's name, if it also asks itself. */
  readonly self?: string
  readonly silentPings?: number
  /** See work/writers.ts. It gives this process IDs of its own, so that it takes no answer that was meant for its predecessor. */
  readonly writerNumber?: number
  /** Calls `flush` soon. All that is asked and answered until then shares one message. */
  readonly soon?: (flush: () => void) => void
  /** Must not reject. `id` differs for each question of one asker. */
  answer(question: Question, asker: string, id: number): Answer | Promise<Answer>
}

/** This agent's dealings with one other. */
class Conversation<Question, Answer> {
  /** This agent's open questions, by their IDs. */
  readonly waiting = new Map<number, { sent: number; deadline: number; resolve(answer: Answer | NoAnswer): void }>()
  /** The IDs of its questions that this agent works on. */
  readonly running = new Set<number>()
  /** The note that is being filled, and is sent soon. */
  unsent: Note<Question, Answer> | null = null
  missedPings = 0
}

export class Asking<Question, Answer extends object> {
  readonly #options: Required<AskingOptions<Question, Answer>>
  readonly #conversations = new Map<string, Conversation<Question, Answer>>()
  readonly #listening: Disposable
  #lastId: number
  #isClosed = false

  /** Answers from now on, until it is closed. */
  constructor(options: AskingOptions<Question, Answer>) {
    this.#options = {
      scope: '',
      self: '',
      writerNumber: 0,
      silentPings: SILENT_PINGS,
      soon: queueMicrotask,
      ...options,
    }
    this.#lastId = this.#options.writerNumber * IDS_PER_WRITER
    this.#listening = options.channel.listen(options.topic, (note, from) => this.#receive(note, from))
  }

  /** Tells whether an agent has missed too many pings. That lasts until the agent says something. */
  isSilent(agent: string): boolean {
    const { self, silentPings } = this.#options
    return agent !== self && (this.#conversations.get(agent)?.missedPings ?? 0) >= silentPings
  }

  /** Whether a question with this deadline would end as `over` at once. */
  isOver(deadline: number): boolean {
    return this.#isClosed || this.#options.clock.now() >= deadline
  }

  /** Asks an agent once, and returns its answer or the reason why there is none. Never rejects. Call `watch` while it waits. */
  async ask(agent: string, body: Question, deadline = Number.POSITIVE_INFINITY): Promise<Answer | NoAnswer> {
    if (this.isOver(deadline)) return 'over'
    if (this.isSilent(agent)) return 'silent'
    const id = ++this.#lastId
    return await new Promise((resolve) => {
      this.#conversationWith(agent).waiting.set(id, { sent: this.#options.clock.now(), deadline, resolve })
      if (agent === this.#options.self) void this.#serve(agent, id, body)
      else this.#noteTo(agent).questions.push({ id, body })
    })
  }

  /**
   * Asks an agent until it answers: repeats a lost question, and watches that agent. So the question may be answered twice. Returns null if
   * the agent is silent, or at the signal.
   */
  async insist(agent: string, body: Question, signal: AbortSignal): Promise<Answer | null> {
    for (let asked = this.ask(agent, body); !signal.aborted;) {
      const got = await Promise.race([asked, this.#options.clock.sleep(PING_MS)])
      if (got === undefined) this.watch([agent])
      else if (got === 'lost') asked = this.ask(agent, body)
      else return typeof got === 'string' ? null : got
    }
    return null
  }

  /** Call it every PING_MS. It pings agents whose answers are late, and ends questions that are overdue or wait for a silent agent. */
  watch(agents: Iterable<string> = this.#conversations.keys()): void {
    const time = this.#options.clock.now()
    for (const agent of agents) {
      const conversation = this.#conversationWith(agent)
      const isSilent = this.isSilent(agent)
      for (const [id, { deadline }] of conversation.waiting) {
        if (time >= deadline || isSilent) this.#end(agent, id, time >= deadline ? 'over' : 'silent')
      }
      const late = [...conversation.waiting].flatMap(([id, { sent }]) => (time - sent >= PING_MS ? { id } : []))
      if (agent === this.#options.self || (late.length === 0 && !isSilent)) continue
      conversation.missedPings++
      this.#noteTo(agent).questions.push(...(isSilent ? [{ id: NO_QUESTION }] : late))
    }
  }

  /** Stops answering. All open and later questions end as `over`. */
  close(): void {
    this.#isClosed = true
    this.#listening[Symbol.dispose]()
    for (const [agent, { waiting }] of this.#conversations)
      for (const id of waiting.keys()) this.#end(agent, id, 'over')
  }

  #receive({ scope, questions, answers }: Note<Question, Answer>, from: string): void {
    if (scope !== this.#options.scope) return
    const conversation = this.#conversationWith(from)
    conversation.missedPings = 0
    for (const { id, body } of answers) this.#end(from, id, body ?? 'lost')
    for (const { id, body } of questions) {
      // A ping. If the question isn't running, it or its answer was lost: notes arrive in order, so no answer can come after this one.
      if (body === undefined) this.#noteTo(from).answers.push(...(conversation.running.has(id) ? [] : [{ id }]))
      else void this.#serve(from, id, body)
    }
  }

  async #serve(asker: string, id: number, question: Question): Promise<void> {
    const { running } = this.#conversationWith(asker)
    running.add(id)
    const body = await this.#options.answer(question, asker, id)
    running.delete(id)
    if (asker === this.#options.self) this.#end(asker, id, body)
    else this.#noteTo(asker).answers.push({ id, body })
  }

  #end(agent: string, id: number, outcome: Answer | NoAnswer): void {
    const { waiting } = this.#conversationWith(agent)
    waiting.get(id)?.resolve(outcome)
    waiting.delete(id)
  }

  #conversationWith(agent: string): Conversation<Question, Answer> {
    return this.#conversations.getOrInsertComputed(agent, () => new Conversation())
  }

  /** Returns the next note to an agent, to be filled. The first call schedules its sending. */
  #noteTo(agent: string): Note<Question, Answer> {
    const conversation = this.#conversationWith(agent)
    if (conversation.unsent !== null) return conversation.unsent
    const { channel, topic, scope, soon } = this.#options
    const note = { scope, questions: [], answers: [] }
    conversation.unsent = note
    soon(() => {
      conversation.unsent = null
      if (!this.#isClosed) channel.send(topic, note, [agent])
    })
    return note
  }
}
