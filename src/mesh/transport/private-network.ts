/**
 * libp2p's private network, for a process with thousands of connections. Its cipher keeps the state of each in one WebAssembly memory,
 * and as shipped never frees it. After about 5,000 connections that memory has to grow. From then on it grows with almost every message,
 * because each cipher takes its outdated view for a lack of room, and at 64 MiB the process crashes.
 */

import type { ConnectionProtector } from '@libp2p/interface'
import { preSharedKey } from '@libp2p/pnet'
import { hasMembers } from '../members.ts'

/** Private members of pnet's connections and of the package xsalsa20 that we use. */
interface Sealed {
  readonly inboundXor: Cipher
  readonly outboundXor: Cipher
}

interface Cipher {
  update: (bytes: Uint8Array) => Uint8Array
  finalize(): void
  readonly _xor: object
}

interface InWebAssembly {
  /** It is empty once the memory has grown. */
  _memory: Uint8Array
  update: (input: Uint8Array, output: Uint8Array) => void
}

let newestView: Uint8Array = new Uint8Array(0)

/**
 * Returns libp2p's protector that encrypts connections with the pre-shared key, patched to free the cipher of each closed connection. If a
 * version of pnet lacks the private members that this needs, it is used as shipped; a test then fails.
 */
export function privateNetwork(psk: Uint8Array): ConnectionProtector {
  const protector = preSharedKey({ psk })()
  return {
    protect: async (raw, options) => {
      const sealed = await protector.protect(raw, options)
      if (!hasMembers<Sealed>(sealed, { inboundXor: 'object', outboundXor: 'object' })) return sealed

      for (const cipher of [sealed.inboundXor, sealed.outboundXor]) {
        keepViewFresh(cipher)
        raw.addEventListener('close', () => setImmediate(free, cipher), { once: true })
      }
      return sealed
    },
  }
}

function keepViewFresh({ _xor: inner }: Cipher): void {
  if (!hasMembers<InWebAssembly>(inner, { _memory: 'object', update: 'function' })) return
  const update = inner.update.bind(inner)
  inner.update = (input, output) => {
    if (inner._memory.length === 0) inner._memory = newestView
    update(input, output)
    newestView = inner._memory
  }
}

/** Whatever still comes from the closed connection, or goes to it, is dropped. */
function free(cipher: Cipher): void {
  // Freeing writes to the memory, so it needs a fresh view too.
  cipher.update(new Uint8Array(1))
  cipher.finalize()
  cipher.update = () => new Uint8Array(0)
}
