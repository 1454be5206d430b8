/**
 * Noise whose handshake only succeeds between peers with the same key. As with Noise's own pre-shared keys, which the package lacks, the
 * key goes into the hash of the handshake and into every key that is derived from it. Messages need no second cipher, so the key costs
 * nothing once a connection is open.
 */

import type { Buffer } from 'node:buffer'
import { createHmac } from 'node:crypto'
import { noise } from '@chainsafe/libp2p-noise'
import type { ConnectionEncrypter } from '@libp2p/interface'
import { hasMembers } from '../members.ts'

export type Components = Parameters<ReturnType<typeof noise>>[0]

/** The private member of noise that derives its keys. */
interface Deriving {
  hkdf: (chainingKey: Uint8Array, material: Uint8Array) => unknown
}

/**
 * Returns the name under which peers with this key offer their handshake. It protects nothing, and doesn't reveal the key. It lets a node
 * tell from a connection's first bytes that the other side has another key.
 */
export function protocolOf(secret: Uint8Array): string {
  return `/paceline/noise/${derive(secret, 'name').toString('hex', 0, 16)}`
}

/** Returns the encrypter of a mesh with this key. It throws if a version of noise lacks the private member that it needs. */
export function keyedNoise(secret: Uint8Array): (components: Components) => ConnectionEncrypter {
  const create = noise({ prologueBytes: derive(secret, 'prologue') })
  const key = derive(secret, 'keys')
  return (components) => {
    const encrypter = create(components)
    if (!('crypto' in encrypter && hasMembers<Deriving>(encrypter.crypto, { hkdf: 'function' }))) {
      throw new Error("This version of noise can't use the key of a mesh")
    }
    const { hkdf } = encrypter.crypto
    encrypter.crypto.hkdf = (chainingKey, material) => hkdf(chainingKey, derive(key, material))
    encrypter.protocol = protocolOf(secret)
    return encrypter
  }
}

function derive(key: Uint8Array, input: string | Uint8Array): Buffer {
  return createHmac('sha256', key).update(input).digest()
}
