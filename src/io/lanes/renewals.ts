/**
 * A thread with lanes gets new credentials from the engine's thread. Loading a cloud's library, parsing certificates or starting a
 * program would block it, and that time would be in the latency of all its requests.
 */

import type { MessagePort } from 'node:worker_threads'
import { IoError } from '../../shared/io-errors.ts'
import type { Access } from '../stores/http/endpoint.ts'
import type { Identity } from '../stores/remote.ts'
import type { FromThread, ToThread } from './jobs.ts'

/**
 * Returns a function that asks the engine's thread for new credentials; `LaneThread` answers at the other end of `port`. That function
 * throws IoError NO_CREDENTIALS if the renewal fails.
 */
export function renewerThrough(port: MessagePort): (identity: Identity) => Promise<Access> {
  const waiting = new Map<number, (access: Access | null) => void>()
  let asked = 0

  port.on('message', (message: ToThread) => {
    if (message.kind === 'renewed') waiting.get(message.renewal)?.(message.access)
  })

  return async (identity) => {
    const renewal = asked++
    port.postMessage({ kind: 'renew', renewal, identity } satisfies FromThread)

    const access = await new Promise<Access | null>((resolve) => waiting.set(renewal, resolve))
    waiting.delete(renewal)
    if (access === null) throw new IoError('NO_CREDENTIALS', 'The credentials could not be renewed')
    return access
  }
}
