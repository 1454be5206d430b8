/**
 * Noise whose handshake only succeeds between peers with the same key. As with Noise's own pre-shared keys, which the package lacks, the
 * key goes into the hash of the handshake and into every key that is derived from it. Messages need no second cipher, so the key costs
 * nothing once a connection is open.
 */

import type { Buffer } from 'node:buffer'
import { createHmac } from 'node:crypto'
import { type ICryptoInterface, noise } from '@chainsafe/libp2p-noise'
import type { ConnectionEncrypter } from '@libp2p/interface'

export type Components = Parameters<ReturnType<typeof noise>>[0]

/**
 * Returns the name under which peers with this key offer their handshake. It protects nothing, and doesn't reveal the key. It lets a node
 * tell from a connection's first bytes that the other side has another key.
 */
export function protocolOf(secret: Uint8Array): string {
  return `/paceline/noise/${derive(secret, 'name').toString('hex', 0, 16)}`
}

/** Returns the encrypter of a mesh with this key. It uses the functions of `crypto`, and mixes the key into each key that they derive. */
export function keyedNoise(
  secret: Uint8Array,
  crypto: ICryptoInterface,
): (components: Components) => ConnectionEncrypter {
  const key = derive(secret, 'keys')
  const create = noise({
    prologueBytes: derive(secret, 'prologue'),
    crypto: { ...crypto, getHKDF: (chainingKey, material) => crypto.getHKDF(chainingKey, derive(key, material)) },
  })
  return (components) => Object.assign(create(components), { protocol: protocolOf(secret) })
}

function derive(key: Uint8Array, input: string | Uint8Array): Buffer {
  return createHmac('sha256', key).update(input).digest()
}
