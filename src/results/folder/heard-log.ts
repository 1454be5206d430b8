/**
 * failover.json: the states that this peer has heard on the channel. No decision contains
 * these, and `paceline verify` needs the states even if every host loses power. A journal has the states of the last second.
 * In a long plan, states that no longer change wait in the journal's archive until the end, so that the file stays small.
 */

import path from 'node:path'
import { z } from 'zod'
import { type Post, States, type Topic } from '../../work/channel/topic.ts'
import { stateKeyOf, TOPICS } from '../../work/kinds/topics.ts'
import type { StageResult } from '../../work/types.ts'
import { ResultsError } from './errors.ts'
import { writeWhole } from './files/atomic-files.ts'
import { readText } from './files/reading.ts'
import { ARCHIVE, HeardJournal, readHeardJournal } from './heard-journal.ts'

const FILE = 'failover.json'
/** The file is written at most this often, ms. */
const INTERVAL_MS = 1000
/** If the file has more characters, the states that haven't changed since it was written move to the archive. */
const CHARS_MAX = 64 * 1024

/** The topics that ask to be kept, each with its field in the file. */
const KEPT = TOPICS.flatMap((topic) => {
  const { state } = topic
  return state?.keptAs === undefined ? [] : [{ topic, state, field: state.keptAs }]
})

const statesSchema = z.object(
  Object.fromEntries(KEPT.map(({ topic, field }) => [field, z.array(topic.schema).default([])])),
)

export interface Heard {
  /** The fields of the file that belong to no topic. They stay when it is written again. */
  readonly others: Readonly<Record<string, unknown>>
  statesOf<Message>(topic: Topic<Message>): readonly Message[]
  /** All states that the journal has, also those that later ones replace. */
  journalOf<Message>(topic: Topic<Message>): readonly Message[]
}

/**
 * Keeps the newest states that a peer has heard on the channel, and writes them to failover.json about once a second, for `paceline
 * verify`.
 */
export class HeardLog {
  readonly #dir: string
  readonly #journal: HeardJournal
  readonly #kept = KEPT.map((one) => ({ ...one, states: new States(one.state) }))
  #others: Heard['others'] = {}
  /** The states that the file has, if it is too large. */
  #surplus = new Set<unknown>()
  /** `states` has all that the folder knows. */
  #isWhole = false
  #hasRead = false
  /** Calls of `save` that haven't ended. */
  #finishing = 0
  #isSaved = true
  #saving: Promise<void> = Promise.resolve()
  /** Writes that run or wait. */
  #writes = 0
  #timer: NodeJS.Timeout | null = null
  #dueAt = 0

  constructor(dir: string) {
    this.#dir = dir
    this.#journal = new HeardJournal(dir)
  }

  /** Keeps the state in a post if it is new, and journals it. It ignores a post whose topic isn't kept. */
  addPost(post: Post): void {
    if (this.#keep(post)) this.#journal.add(stateKeyOf(post) ?? '', post)
  }

  /** False if it isn't news. */
  #keep({ topic, message }: Post): boolean {
    const isNews = this.#kept.find((one) => one.topic.name === topic)?.states.add(message) === true
    if (isNews) this.#saveSoon()
    return isNews
  }

  /** Adds the states that a result contains. */
  addResult(result: StageResult): void {
    for (const { topic, state } of KEPT) {
      for (const message of state.inResult?.(result) ?? []) this.#keep({ topic: topic.name, message })
    }
  }

  #saveSoon(): void {
    this.#isSaved = false
    // If it fails, the next change or the end of the plan tries again, and reports it.
    this.#timer ??= setTimeout(() => void this.#saveNow().catch(() => {}), Math.max(0, this.#dueAt - performance.now()))
  }

  /** Writes all states to failover.json at once, and removes the journal. Throws ResultsError. */
  async save(): Promise<void> {
    this.#finishing++
    try {
      await this.#saveNow()
      await this.#journal.remove(() => this.#isSaved && this.#isWhole && this.#writes === 0)
    } finally {
      this.#finishing--
    }
  }

  #saveNow(): Promise<void> {
    clearTimeout(this.#timer ?? undefined)
    this.#timer = null
    this.#dueAt = performance.now() + INTERVAL_MS
    // While the disk hangs, one more write waits, and it will have all that is new.
    if (this.#writes > 1) return this.#saving
    this.#writes++
    this.#saving = this.#saving
      .catch(() => {})
      .then(() => this.#write())
      .finally(() => this.#writes--)
    return this.#saving
  }

  async #write(): Promise<void> {
    const lacksArchive = this.#finishing > 0 && this.#hasRead && !this.#isWhole
    if (this.#isSaved && !lacksArchive) return
    // A folder that is rebuilt keeps what its peer had heard.
    if (!this.#hasRead || lacksArchive) {
      const heard = await readHeard(this.#dir)
      for (const { topic, states } of this.#kept) for (const message of heard.statesOf(topic)) states.add(message)
      this.#others = heard.others
      this.#hasRead = true
      this.#isWhole = true
    }
    if (this.#finishing === 0) await this.#archive()
    this.#isSaved = true
    const onSaved = this.#journal.beforeSave()
    const written = this.#kept.filter(({ state, states }) => !state.isRare || states.all().length > 0)
    const fields = Object.fromEntries(written.map(({ field, states }) => [field, states.all()]))
    const text = JSON.stringify({ ...fields, ...this.#others })
    this.#surplus = new Set(text.length > CHARS_MAX ? Object.values(fields).flat() : [])
    await writeWhole(path.join(this.#dir, FILE), `${text}\n`).catch((error) => {
      this.#isSaved = false
      throw error
    })
    onSaved()
  }

  async #archive(): Promise<void> {
    const unchanged = this.#kept.flatMap(({ topic, states }) =>
      states.all().flatMap((message) => (this.#surplus.has(message) ? { topic: topic.name, message, states } : [])),
    )
    if (unchanged.length === 0) return
    if (!(await this.#journal.archive(unchanged.map(({ topic, message }) => ({ topic, message }))))) return
    this.#isWhole = false
    for (const { message, states } of unchanged) states.forget(message)
  }
}

/**
 * Reads the newest states that agents have published during stages, as this peer heard them, from a result folder's failover.json and that
 * file's journal. Empty if the folder has neither. Throws ResultsError.
 */
export async function readHeard(dir: string): Promise<Heard> {
  const file = path.join(dir, FILE)
  // In this order nothing is missed while a peer still writes.
  const posts = await readHeardJournal(dir)
  const text = await readText(file, '')
  const archived = await readHeardJournal(dir, [ARCHIVE])
  try {
    const content = z.looseObject({}).parse(text === '' ? {} : JSON.parse(text))
    const fields = statesSchema.parse(content)
    const journalOf = <Message>({ name }: Topic<Message>, among = posts): Message[] =>
      among.flatMap(({ topic, message }) => (topic === name ? [message as Message] : []))
    const statesOf = <Message>(topic: Topic<Message>): Message[] => {
      const { state } = topic
      if (state?.keptAs === undefined) return []
      const states = new States(state)
      const all = [...journalOf(topic, archived), ...(fields[state.keptAs] ?? []), ...journalOf(topic)]
      for (const message of all) states.add(message as Message)
      return states.all()
    }
    const others = Object.fromEntries(Object.entries(content).filter(([field]) => !(field in fields)))
    return { others, statesOf, journalOf }
  } catch (error) {
    const advice = 'use the result folder of another agent'
    throw new ResultsError('RESULTS_DAMAGED', `${file} is damaged: ${advice}`, { cause: error })
  }
}
