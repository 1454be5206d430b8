/** What the messages of the core mean for connections. */

import type { Message } from '../../barrier/mod.ts'

/** Members ping their leader, silent members are queried, and a leader asks the members before it leaves. */
export const answeredAtOnce: ReadonlySet<Message['type']> = new Set(['ping', 'query', 'farewell'])

/**
 * Tells whether a message isn't worth a new connection, and so is only sent over an existing link: `leave` and `reject`, which a peer also
 * hears of from others, and `prevote`, `vote` and `heartbeat` without a plan. In an election without a plan, silence counts as consent, and
 * many peers that start together would otherwise all connect to each other. Several of them may win, so an idle leader doesn't dial either:
 * the others hear its gossip, and dial it.
 */
export function needsExistingLink(message: Message): boolean {
  const { type } = message
  if (type === 'heartbeat' || type === 'prevote' || type === 'vote') return message.plan === null
  return type === 'leave' || type === 'reject'
}
