/** Compares the copies of decisions.jsonl that several processes have written, and keeps the outcome in the result folder. */

import path from 'node:path'
import { z } from 'zod'
import { type Outline, outlineSchema } from '../../criteria/mod.ts'
import { jsonIn } from '../../shared/json-in.ts'
import { type DecisionLine, decisionLineSchema } from '../reports/plan-record.ts'
import { writeWhole } from './files/atomic-files.ts'
import { linesIn, readText } from './files/reading.ts'
import { checkJson } from './reader.ts'

export type Disagreement = NonNullable<Outline['disagreement']>

export interface DecisionLog {
  /** An agent's name, or words for the command. */
  readonly owner: string
  /** One for each of its processes. */
  readonly files: readonly string[]
}

export interface ComparedLogs {
  /** The owners whose logs were read, with the number of agreed decisions in each. A process that ended early has fewer. */
  readonly read: readonly { readonly owner: string; readonly decisions: number }[]
  /** The owners of whom no decision was found, or who have a damaged file. */
  readonly unread: readonly string[]
  /** The earliest decision on which two logs differ; null if there is none. */
  readonly disagreement: Disagreement | null
}

export interface LogComparison {
  readonly decisions: ComparedLogs
  /** The owners of the logs are result folders, which don't say whose they are. */
  readonly isOfFolders?: true | undefined
}

/** The owner of a command's own decisions.jsonl. No agent can have this name. */
export const OF_COMMAND = 'this command'

const COMPARISON_FILE = 'compared.json'

const comparisonSchema = z.object({
  decisions: z.object({
    read: z.array(z.object({ owner: z.string(), decisions: z.number() })),
    unread: z.array(z.string()),
    disagreement: outlineSchema.shape.disagreement.unwrap().nullable(),
  }),
  isOfFolders: z.literal(true).optional(),
})

/** Stores a comparison in a result folder, for its page. Throws ResultsError. */
export async function writeLogComparison(dir: string, { decisions, isOfFolders }: LogComparison): Promise<void> {
  await writeWhole(path.join(dir, COMPARISON_FILE), `${JSON.stringify({ decisions, isOfFolders })}\n`)
}

/** Reads the comparison that a result folder has stored. Undefined if there is none, or it is damaged: the results don't depend on it. */
export async function readLogComparison(dir: string): Promise<LogComparison | undefined> {
  const text = await readText(path.join(dir, COMPARISON_FILE), '').catch(() => '')
  return comparisonSchema.safeParse(jsonIn(text)).data
}

/**
 * Compares several copies of decisions.jsonl, and returns the earliest decision on which two differ, and whose logs could be read. It reads
 * one file after another, because the logs of a thousand agents don't fit into memory.
 */
export async function compareDecisionLogs(logs: readonly DecisionLog[]): Promise<ComparedLogs> {
  const known = new Map<number, { readonly owner: string; readonly text: string }>()
  const read: { owner: string; decisions: number }[] = []
  const unread: string[] = []
  let disagreement: Disagreement | null = null

  for (const { owner, files } of logs) {
    const seen = new Set<number>()
    let isDamaged = false
    for (const file of files) {
      try {
        for await (const line of agreedIn(file)) {
          const { sequence } = line
          const text = JSON.stringify(line)
          const first = known.getOrInsertComputed(sequence, () => ({ owner, text }))
          seen.add(sequence)
          if (first.text !== text && (disagreement === null || sequence < disagreement.sequence)) {
            disagreement = { sequence, one: first.owner, other: owner }
          }
        }
      } catch {
        isDamaged = true
      }
    }
    if (isDamaged || seen.size === 0) unread.push(owner)
    else read.push({ owner, decisions: seen.size })
  }
  return { read, unread, disagreement }
}

/** Under `best_effort`, an agent that is cut off goes on alone, and marks those decisions. Nobody claims that they were agreed. */
async function* agreedIn(file: string): AsyncGenerator<DecisionLine> {
  const [dir, name] = [path.dirname(file), path.basename(file)]
  for await (const lines of linesIn(dir, name)) {
    const decisions = lines.filter((line) => line !== '').map((line) => checkJson(dir, name, decisionLineSchema, line))
    yield* decisions.filter(({ unilateral }) => unilateral !== true)
  }
}
