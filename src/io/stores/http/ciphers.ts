/** Which ciphers a connection offers, and which one it got. */

import tls from 'node:tls'
import { orElse } from '../../../shared/io-errors.ts'
import type { TlsUse } from '../../../work/results/evidence.ts'
import { Variables } from './variables.ts'

/** Go's clients, such as warp, ask for it first. Node asks for AES-256, which takes a third more CPU time. */
const PREFERRED = 'TLS_AES_128_GCM_SHA256'

/** A context that offers the runtime's ciphers, the cheapest first. A list from `--tls-cipher-list` keeps its order. */
export function secureContext(options: tls.SecureContextOptions = {}): tls.SecureContext {
  const offered = tls.DEFAULT_CIPHERS.split(':')
  const flags = [...process.execArgv, new Variables(process.env).get('NODE_OPTIONS') ?? '']
  const isChosen = flags.some((flag) => flag.includes('--tls-cipher-list'))
  if (isChosen || !offered.includes(PREFERRED)) return tls.createSecureContext(options)

  const ciphers = [PREFERRED, ...offered.filter((name) => name !== PREFERRED)].join(':')
  return tls.createSecureContext({ ...options, ciphers })
}

/**
 * Returns the TLS version and the cipher of a connection. Call it after the handshake. A name that the runtime doesn't tell
 * is "unknown".
 */
export function tlsUseOf(socket: tls.TLSSocket): TlsUse {
  return {
    version: orElse(() => socket.getProtocol(), null) || 'unknown',
    cipher: orElse(() => socket.getCipher().standardName, null) || 'unknown',
  }
}
