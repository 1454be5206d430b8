/** Tells from the first bytes of an incoming connection whether its peer has this node's secret. */

import { Buffer } from 'node:buffer'
import type { MessageStream, StreamMessageEvent } from '@libp2p/interface'
import { protocolOf } from './keyed-noise.ts'

/** Each handshake of libp2p begins with this, and then names its encryption. */
const GREETING = Buffer.from('\x13/multistream/1.0.0\n')

/** Resolves to the first bytes that arrive, and leaves them for the next reader. Undefined if the connection ends first. */
export function peek(connection: MessageStream): Promise<Uint8Array | undefined> {
  const { promise, resolve } = Promise.withResolvers<Uint8Array | undefined>()
  const giveUp = (): void => resolve(undefined)
  const onMessage = ({ data }: StreamMessageEvent): void => {
    connection.removeEventListener('message', onMessage)
    if (connection.status === 'open') connection.unshift(data)
    resolve(data.subarray())
  }

  if (connection.status !== 'open') giveUp()
  connection.addEventListener('message', onMessage)
  connection.addEventListener('close', giveUp)
  return promise.finally(() => {
    connection.removeEventListener('message', onMessage)
    connection.removeEventListener('close', giveUp)
  })
}

/** Returns the bytes with which a peer that has this secret begins a handshake. */
export function openingOf(secret: Uint8Array): Buffer {
  const line = Buffer.from(`${protocolOf(secret)}\n`)
  return Buffer.concat([GREETING, Uint8Array.of(line.length), line])
}

/** Tells whether these first bytes are from a peer whose opening differs from `opening`, and not from another program. */
export function hasAnotherSecret(bytes: Uint8Array, opening: Buffer): boolean {
  const length = Math.min(bytes.length, opening.length)
  return (
    GREETING.equals(bytes.subarray(0, GREETING.length)) &&
    !opening.subarray(0, length).equals(bytes.subarray(0, length))
  )
}
