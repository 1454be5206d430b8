/** Names of runs and peers. */

/** They become folder names and gossip topics. */
export const namePattern = /^[A-Za-z0-9_][A-Za-z0-9._-]{0,63}$/

/** A text or a message names at most this many agents. */
export const NAMED_MAX = 8

/** Returns the first few of these agents, and the number of the others. */
export function firstOf<Agent>(all: readonly Agent[]): { agents: Agent[]; more: number } {
  return { agents: all.slice(0, NAMED_MAX), more: Math.max(0, all.length - NAMED_MAX) }
}

/**
 * Lists the first `most` items and counts the rest: "a, b, c and 197 more". A full list would be unreadable, and too long for the texts in
 * messages.
 */
export function someOf(items: readonly string[], most = NAMED_MAX): string {
  const more = items.length > most ? ` and ${items.length - most} more` : ''
  return items.slice(0, most).join(', ') + more
}
