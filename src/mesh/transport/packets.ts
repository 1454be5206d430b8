/**
 * A TCP transport that writes each message at once. As shipped, it writes length, header, content and tag one by one. With
 * Nagle's algorithm off, each write costs a system call, a packet and a wake-up of the other side.
 */

import type { Writable } from 'node:stream'
import type { MultiaddrConnection, Transport, Upgrader } from '@libp2p/interface'
import { hasMembers } from '../members.ts'

type Data = Parameters<MultiaddrConnection['send']>[0]

/** The parts of a longer message go to the system as a list, which saves a copy. */
const JOINED_BYTES_MAX = 16 * 1024

/** Private members of TCP connections that we use. */
interface SocketConnection {
  readonly socket: Writable
  sendData: (data: Data) => { sentBytes: number; canSendMore: boolean }
}

/**
 * Wraps a TCP transport so that it writes all parts of a message in one system call. If a version of the transport lacks the private
 * members that this needs, it is used as shipped; a test then fails.
 */
export function withWholePackets<Components>(
  create: (components: Components) => Transport,
): (components: Components) => Transport {
  return (components) => {
    const transport = create(components)
    const dial = transport.dial.bind(transport)
    const createListener = transport.createListener.bind(transport)
    transport.dial = (address, options) => dial(address, { ...options, upgrader: joining(options.upgrader) })
    transport.createListener = (options) => createListener({ ...options, upgrader: joining(options.upgrader) })
    return transport
  }
}

/** Makes the upgrader use connections that write whole messages. */
function joining(upgrader: Upgrader): Upgrader {
  const wrapped = Object.create(upgrader) as Upgrader
  wrapped.upgradeInbound = (connection, options) => upgrader.upgradeInbound(joined(connection), options)
  wrapped.upgradeOutbound = (connection, options) => upgrader.upgradeOutbound(joined(connection), options)
  return wrapped
}

function joined(connection: MultiaddrConnection): MultiaddrConnection {
  if (isSocketConnection(connection)) {
    const { socket } = connection
    connection.sendData = (data) => ({ sentBytes: data.byteLength, canSendMore: writeAtOnce(socket, data) })
  }
  return connection
}

/** Returns false if the socket is full. */
function writeAtOnce(socket: Writable, data: Data): boolean {
  if (data instanceof Uint8Array) return socket.write(data)
  if (data.byteLength <= JOINED_BYTES_MAX) return socket.write(data.subarray())
  socket.cork()
  for (const part of data) socket.write(part)
  socket.uncork()
  return !socket.writableNeedDrain
}

function isSocketConnection(connection: object): connection is SocketConnection {
  return (
    hasMembers<SocketConnection>(connection, { sendData: 'function', socket: 'object' }) &&
    hasMembers(connection.socket, { write: 'function' })
  )
}
