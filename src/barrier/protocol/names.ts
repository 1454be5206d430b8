/** Names of runs and peers. */

/** They become folder names and gossip topics. */
export const namePattern = /^[A-Za-z0-9_][A-Za-z0-9._-]{0,63}$/

/**
 * Lists the first `most` items and counts the rest: "a, b, c and 197 more". A full list would be unreadable, and too long for the texts in
 * messages.
 */
export function someOf(items: readonly string[], most = 8): string {
  const more = items.length > most ? ` and ${items.length - most} more` : ''
  return items.slice(0, most).join(', ') + more
}
