/**
 * Notices messages that gossipsub drops silently: those with a wrong signature, and floods. The peer that passed them on is
 * reported, and its budget pays for the work.
 */

import { hasMembers } from '../members.ts'

export interface GossipWatch {
  /** Takes one message or packet from the budget of the peer that passed it on. Returns false if nothing is left. */
  admit(source: string): boolean
  onForged(source: string, fault: string): void
  onFlood(source: string): void
}

/** Private members of gossipsub that we use. */
interface Validator {
  validateReceivedMessage: (source: { toString(): string }, message: unknown) => Promise<unknown>
  acceptFrom: (source: string) => boolean
}

/**
 * Patches gossipsub so that `watch` limits each peer's rate, and hears of floods and forged messages. If a version of gossipsub lacks the
 * private members that this needs, it is used as shipped; a test then fails.
 */
export function watchGossip(pubsub: object, watch: GossipWatch): void {
  if (!hasMembers<Validator>(pubsub, { validateReceivedMessage: 'function', acceptFrom: 'function' })) return
  const accept = pubsub.acceptFrom.bind(pubsub)
  pubsub.acceptFrom = (source) => {
    if (watch.admit(source)) return accept(source)
    watch.onFlood(source)
    return false
  }
  const validate = pubsub.validateReceivedMessage.bind(pubsub)
  pubsub.validateReceivedMessage = async (source, message) => {
    // Before the signature is checked, because that is the expensive part.
    if (!watch.admit(source.toString())) {
      watch.onFlood(source.toString())
      return { code: 'invalid', reason: 'ignore' }
    }
    const result = await validate(source, message)
    const fault = faultOf(result)
    if (fault !== undefined) watch.onForged(source.toString(), fault)
    return result
  }
}

/** Set if the message was refused before its content was read, for example "invalid signature". */
function faultOf(result: unknown): string | undefined {
  if (typeof result !== 'object' || result === null) return undefined
  if (!('reason' in result) || result.reason !== 'error' || !('error' in result)) return undefined
  return String(result.error).replaceAll('_', ' ')
}
