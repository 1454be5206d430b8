/**
 * failover.json: the last ledger that this peer has heard from each writer, and the commands that it ran as the submitter. No decision
 * contains these, and `paceline verify` needs the ledgers even if every host loses power.
 */

import path from 'node:path'
import { z } from 'zod'
import { type Action, actionSchema, type Ledger, ledgerSchema } from '../../../io/mod.ts'
import { writeWhole } from './atomic-files.ts'
import { ResultsError } from './errors.ts'
import { readText } from './reader.ts'

const FILE = 'failover.json'
/** The file is written at most this often, ms. */
const INTERVAL_MS = 1000

const fileSchema = z.object({
  ledgers: z.array(ledgerSchema),
  actions: z.array(z.object({ sequence: z.number(), action: actionSchema })),
})
export type FailoverFile = z.infer<typeof fileSchema>

export class FailoverLog {
  readonly #dir: string
  readonly #ledgers = new Map<string, Ledger>()
  readonly #actions = new Map<string, FailoverFile['actions'][number]>()
  #hasRead = false
  #isSaved = true
  #saving: Promise<void> = Promise.resolve()
  #timer: NodeJS.Timeout | null = null
  #dueAt = 0

  constructor(dir: string) {
    this.#dir = dir
  }

  addLedger(ledger: Ledger): void {
    if (this.#keep(ledger)) this.#saveSoon()
  }

  addAction(sequence: number, action: Action): void {
    this.#actions.set(`${sequence} ${action.name}`, { sequence, action })
    this.#saveSoon()
  }

  /** False if a ledger of this writer is known that isn't older. */
  #keep(ledger: Ledger): boolean {
    const key = `${ledger.run} ${ledger.writer}`
    const isNewer = ledger.serial > (this.#ledgers.get(key)?.serial ?? -1)
    if (isNewer) this.#ledgers.set(key, ledger)
    return isNewer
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
      const { ledgers, actions } = await readFailover(this.#dir)
      for (const ledger of ledgers) this.#keep(ledger)
      for (const one of actions) this.#actions.set(`${one.sequence} ${one.action.name}`, one)
      this.#hasRead = true
    }
    this.#isSaved = true
    const content: FailoverFile = { ledgers: [...this.#ledgers.values()], actions: [...this.#actions.values()] }
    await writeWhole(path.join(this.#dir, FILE), `${JSON.stringify(content)}\n`).catch((error) => {
      this.#isSaved = false
      throw error
    })
  }
}

/** Empty if the folder has no such file. Throws ResultsError. */
export async function readFailover(dir: string): Promise<FailoverFile> {
  const file = path.join(dir, FILE)
  const text = await readText(file, '')
  try {
    return text === '' ? { ledgers: [], actions: [] } : fileSchema.parse(JSON.parse(text))
  } catch (error) {
    const advice = 'use the result folder of another agent'
    throw new ResultsError('RESULTS_DAMAGED', `${file} is damaged: ${advice}`, { cause: error })
  }
}
