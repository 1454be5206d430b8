/**
 * What a thread with lanes asks the engine's thread for. Renewing credentials would block it, and that time would be in the latency of all
 * its requests. Look-ups of host names are shared by all threads.
 */

import type { MessagePort } from 'node:worker_threads'
import { IoError } from '../../shared/io-errors.ts'
import type { Access } from '../stores/http/endpoint.ts'
import { type LookUp, lookUp, type Resolver } from '../stores/look-up.ts'
import { type Identity, renewAccess } from '../stores/remote.ts'
import type { FromThread, Question, ToThread } from './jobs.ts'

export interface EngineHelp {
  /** Throws IoError NO_CREDENTIALS if the renewal fails. */
  renew(identity: Identity): Promise<Access>
  readonly resolver: Resolver
}

/** Runs in the engine's thread. Null: the renewal has failed. */
export async function replyTo(question: Question): Promise<Access | LookUp | null> {
  return await ('host' in question ? lookUp(question.host) : renewAccess(question.identity).catch(() => null))
}

/** Returns the functions that ask the engine's thread. `LaneThread` replies at the other end of `port`. */
export function helpThrough(port: MessagePort): EngineHelp {
  const waiting = new Map<number, (reply: unknown) => void>()
  let asked = 0

  port.on('message', (message: ToThread) => {
    if (message.kind === 'reply') waiting.get(message.number)?.(message.reply)
  })

  async function ask<Reply>(question: Question): Promise<Reply> {
    const number = asked++
    port.postMessage({ kind: 'question', number, question } satisfies FromThread)

    const reply = await new Promise((resolve) => waiting.set(number, resolve))
    waiting.delete(number)
    return reply as Reply
  }

  return {
    resolver: (host) => ask<LookUp>({ host }),
    async renew(identity) {
      const access = await ask<Access | null>({ identity })
      if (access === null) throw new IoError('NO_CREDENTIALS', 'The credentials could not be renewed')
      return access
    },
  }
}
