/** Finds out whether anything listens at an address. A refusal comes within a millisecond and costs next to nothing. */

import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Endpoint, endpointOf } from './addresses.ts'

export type Knock =
  /** The host answered: nothing listens at any of the addresses. */
  | 'refused'
  /** A process accepts connections; it may be another one. */
  | 'open'
  /** No answer in time, no route, or addresses that only libp2p can dial. */
  | 'unknown'

/** Tries all addresses at the same time. Never rejects. */
export async function knock(addresses: readonly string[], timeoutMs: number): Promise<Knock> {
  const targets = addresses.map(endpointOf)
  if (targets.length === 0 || targets.includes(undefined)) return 'unknown'
  const late = new AbortController()
  const answers = targets.map((target) => (target === undefined ? 'unknown' : knockAt(target, late.signal)))
  const timeout = sleep(timeoutMs, 'unknown' as const, { signal: late.signal }).catch(() => 'unknown' as const)
  const open = Promise.withResolvers<'open'>()
  for (const answer of answers) void Promise.resolve(answer).then((one) => one === 'open' && open.resolve(one))
  const all = Promise.all(answers).then((list) => (list.every((one) => one === 'refused') ? 'refused' : 'unknown'))
  try {
    return await Promise.race([open.promise, all, timeout])
  } finally {
    late.abort()
  }
}

function knockAt({ host, port }: Endpoint, signal: AbortSignal): Promise<Knock> {
  return new Promise((resolve) => {
    const socket = connect({ host, port })
    const end = (knocked: Knock) => {
      resolve(knocked)
      socket.destroy()
    }
    signal.addEventListener('abort', () => end('unknown'), { once: true })
    socket.on('connect', () => end('open'))
    socket.on('error', (error) => end('code' in error && error.code === 'ECONNREFUSED' ? 'refused' : 'unknown'))
  })
}
