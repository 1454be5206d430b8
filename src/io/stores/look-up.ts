/**
 * Asks the system's resolver for the addresses of a host name. Node runs only two look-ups at once in a process, so all threads with lanes
 * ask through the engine's thread, where those that ask at the same time share one look-up.
 */

import dns, { type LookupAddress } from 'node:dns'
import { codeOf, messageOf } from '../../shared/io-errors.ts'

/** The addresses that one look-up has found. */
export type Answer = readonly LookupAddress[]

/** Plain data, so that it can be sent to another thread. */
export interface LookUp {
  /** After a failure: the last one that this process got. Null if there never was one. */
  readonly answer: Answer | null
  readonly failure: { readonly code: string; readonly message: string } | null
  readonly ms: number
}

/** Never rejects. */
export type Resolver = (host: string) => Promise<LookUp>

const underWay = new Map<string, Promise<LookUp>>()
const lastAnswers = new Map<string, Answer>()

/** Looks a name up as a socket would, with /etc/hosts and search domains. */
export const lookUp: Resolver = (host) => {
  const shared = underWay.get(host) ?? ask(host).finally(() => underWay.delete(host))
  underWay.set(host, shared)
  return shared
}

async function ask(host: string): Promise<LookUp> {
  const begunAt = performance.now()
  try {
    const answer = await new Promise<Answer>((resolve, reject) => {
      const options = { all: true, hints: dns.ADDRCONFIG } as const
      dns.lookup(host, options, (error, all) => (error === null ? resolve(all) : reject(error)))
    })
    lastAnswers.set(host, answer)
    return { answer, failure: null, ms: performance.now() - begunAt }
  } catch (error) {
    const failure = { code: codeOf(error), message: messageOf(error) }
    return { answer: lastAnswers.get(host) ?? null, failure, ms: performance.now() - begunAt }
  }
}
