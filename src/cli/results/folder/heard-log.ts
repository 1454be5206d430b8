/**
 * failover.json: the states that this peer has heard on the channel, and the commands that it ran as the submitter. No decision contains
 * these, and `paceline verify` needs the states even if every host loses power.
 */

import path from 'node:path'
import { z } from 'zod'
import { type Action, actionSchema, type Post, type StageResult, States, TOPICS, type Topic } from '../../../io/mod.ts'
import { writeWhole } from './atomic-files.ts'
import { ResultsError } from './errors.ts'
import { readText } from './reader.ts'

const FILE = 'failover.json'
/** The file is written at most this often, ms. */
const INTERVAL_MS = 1000

/** The topics that ask to be kept, each with its field in the file. */
const KEPT = TOPICS.flatMap((topic) => {
  const { state } = topic
  return state?.keptAs === undefined ? [] : [{ topic, state, field: state.keptAs }]
})

const statesSchema = z.object(
  Object.fromEntries(KEPT.map(({ topic, field }) => [field, z.array(topic.schema).default([])])),
)
const actionsSchema = z.object({ actions: z.array(z.object({ sequence: z.number(), action: actionSchema })) })

export interface Heard extends z.infer<typeof actionsSchema> {
  statesOf<Message>(topic: Topic<Message>): readonly Message[]
}

export class HeardLog {
  readonly #dir: string
  readonly #kept = KEPT.map((one) => ({ ...one, states: new States(one.state) }))
  readonly #actions = new Map<string, Heard['actions'][number]>()
  #hasRead = false
  #isSaved = true
  #saving: Promise<void> = Promise.resolve()
  #timer: NodeJS.Timeout | null = null
  #dueAt = 0

  constructor(dir: string) {
    this.#dir = dir
  }

  /** Ignores a post whose topic isn't kept. */
  addPost({ topic, message }: Post): void {
    if (this.#kept.find((one) => one.topic.name === topic)?.states.add(message)) this.#saveSoon()
  }

  /** Adds the states that a result contains. */
  addResult(result: StageResult): void {
    for (const { topic, state } of KEPT) {
      for (const message of state.inResult?.(result) ?? []) this.addPost({ topic: topic.name, message })
    }
  }

  addAction(sequence: number, action: Action): void {
    this.#actions.set(`${sequence} ${action.name}`, { sequence, action })
    this.#saveSoon()
  }

  #saveSoon(): void {
    this.#isSaved = false
    // If it fails, the next change or the end of the plan tries again, and reports it.
    this.#timer ??= setTimeout(() => void this.save().catch(() => {}), Math.max(0, this.#dueAt - performance.now()))
  }

  /** Throws ResultsError. */
  save(): Promise<void> {
    clearTimeout(this.#timer ?? undefined)
    this.#timer = null
    this.#dueAt = performance.now() + INTERVAL_MS
    this.#saving = this.#saving.catch(() => {}).then(() => this.#write())
    return this.#saving
  }

  async #write(): Promise<void> {
    if (this.#isSaved) return
    // A folder that is rebuilt keeps what its peer had heard.
    if (!this.#hasRead) {
      const heard = await readHeard(this.#dir)
      for (const { topic, states } of this.#kept) for (const message of heard.statesOf(topic)) states.add(message)
      for (const one of heard.actions) this.#actions.set(`${one.sequence} ${one.action.name}`, one)
      this.#hasRead = true
    }
    this.#isSaved = true
    const fields = Object.fromEntries(this.#kept.map(({ field, states }) => [field, states.all()]))
    const content = { ...fields, actions: [...this.#actions.values()] }
    await writeWhole(path.join(this.#dir, FILE), `${JSON.stringify(content)}\n`).catch((error) => {
      this.#isSaved = false
      throw error
    })
  }
}

/** Empty if the folder has no such file. Throws ResultsError. */
export async function readHeard(dir: string): Promise<Heard> {
  const file = path.join(dir, FILE)
  const text = await readText(file, '')
  try {
    const content: unknown = text === '' ? { actions: [] } : JSON.parse(text)
    const fields = statesSchema.parse(content)
    return {
      ...actionsSchema.parse(content),
      statesOf: <Message>({ state }: Topic<Message>) => (fields[state?.keptAs ?? ''] ?? []) as Message[],
    }
  } catch (error) {
    const advice = 'use the result folder of another agent'
    throw new ResultsError('RESULTS_DAMAGED', `${file} is damaged: ${advice}`, { cause: error })
  }
}
