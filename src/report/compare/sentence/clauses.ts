/** Keeps the first sentence within 40 words, however long its labels and loads are. Pure. */

import type { Tone } from '../../shown.ts'
import type { GridRow } from '../rows.ts'

export const WORDS_MAX = 40

/**
 * Ways to say one thing, from the shortest to the longest. Each begins with its own punctuation. The first is '' if the clause may be
 * left out. The shortest forms of an answer have at most 21 words together, and those of its caveats 19.
 */
export type Clause = readonly string[]

export interface Sentence {
  readonly clauses: readonly Clause[]
  readonly tone?: Tone | undefined
  /** The row that it begins with. */
  readonly row?: GridRow | undefined
  /** The column that is surely the best. */
  readonly best?: number | undefined
}

/**
 * Joins the clauses into a sentence without a full stop, using the longest forms that fit into `wordsMax` words. It begins with the
 * shortest forms, and the clauses then take turns to grow.
 */
export function fitClauses(clauses: readonly Clause[], wordsMax = WORDS_MAX): string {
  let chosen = clauses.map(([shortest = '']) => shortest)

  for (let round = 1; clauses.some(({ length }) => round < length); round += 1) {
    for (const [at, forms] of clauses.entries()) {
      const longer = chosen.with(at, forms[round] ?? chosen[at] ?? '')
      if (longer.join('').split(/\s+/).length <= wordsMax) chosen = longer
    }
  }
  return chosen.join('')
}

/**
 * Shortens a user's text to `wordsMax` words, an even number, and to 12 characters for each of those, by cutting out its middle: "a
 * very…setting 2". Labels often differ only at their ends.
 */
export function abridged(text: string, wordsMax = 4): string {
  const words = text.trim().split(/\s+/)
  const half = wordsMax / 2
  const kept =
    words.length > wordsMax ? `${words.slice(0, half).join(' ')}…${words.slice(-half).join(' ')}` : words.join(' ')

  const letters = [...kept]
  const end = 12 * half
  return letters.length > 2 * end ? `${letters.slice(0, end).join('')}…${letters.slice(-end).join('')}` : kept
}
