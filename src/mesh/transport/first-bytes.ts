/** Tells from the first bytes of an incoming connection whether its peer has this node's secret. */

import { Buffer } from 'node:buffer'
import type { MessageStream, StreamMessageEvent } from '@libp2p/interface'

/** Each handshake of libp2p begins with this. In a private network it is encrypted, and follows a nonce. */
const GREETING = Buffer.from('\x13/multistream/1.0.0\n')
const NONCE_BYTES = 24

/** Resolves to the first bytes that arrive, and leaves them for the next reader. Undefined if the connection or the time ends first. */
export function peek(connection: MessageStream, signal?: AbortSignal): Promise<Uint8Array | undefined> {
  const { promise, resolve } = Promise.withResolvers<Uint8Array | undefined>()
  const giveUp = (): void => resolve(undefined)
  const onMessage = ({ data }: StreamMessageEvent): void => {
    connection.removeEventListener('message', onMessage)
    if (connection.status === 'open') connection.unshift(data)
    resolve(data.subarray())
  }

  if (connection.status !== 'open' || signal?.aborted) giveUp()
  connection.addEventListener('message', onMessage)
  connection.addEventListener('close', giveUp)
  signal?.addEventListener('abort', giveUp)
  return promise.finally(() => {
    connection.removeEventListener('message', onMessage)
    connection.removeEventListener('close', giveUp)
    signal?.removeEventListener('abort', giveUp)
  })
}

/** Tells whether these bytes can be the start of a handshake. Decrypted with another secret, they are random. */
export function isGreeting(bytes: Uint8Array): boolean {
  const length = Math.min(bytes.length, GREETING.length)
  return GREETING.subarray(0, length).equals(bytes.subarray(0, length))
}

/** Returns which kind of peer begins a connection with these bytes; undefined if it is another program. */
export function senderOf(bytes: Uint8Array): 'with a secret' | 'without a secret' | undefined {
  if (bytes.length >= GREETING.length && isGreeting(bytes)) return 'without a secret'
  return bytes.length === NONCE_BYTES ? 'with a secret' : undefined
}
