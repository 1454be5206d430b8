/** Names of runs and peers, and their order. */

import { namePattern } from '../barrier/mod.ts'

/** For run IDs and peer names, which become folder names and gossip topics. */
export const plainName = {
  pattern: namePattern,
  words: '1 to 64 letters, digits, ".", "_" or "-" not starting with "." or "-"',
} as const

let collator: Intl.Collator | undefined

/** Compares two names for sorting, with their numbers by value: "agent-2" comes before "agent-10". */
export function compareNames(a: string, b: string): number {
  collator ??= new Intl.Collator('en', { numeric: true })
  return collator.compare(a, b)
}
