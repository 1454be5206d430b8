/**
 * Noise that prepares each key once, and reads messages without throwing errors. As shipped, it passes the key's bytes to OpenSSL
 * with each message, and reading them takes twice as long as encrypting a few kilobytes. After each message it also looks for the
 * length of the next one, and creates an error with a stack if that hasn't arrived yet.
 */

import { createCipheriv, createDecipheriv, createSecretKey, getFips, type KeyObject } from 'node:crypto'
import type { ICryptoInterface } from '@chainsafe/libp2p-noise'
import { defaultCrypto } from '@chainsafe/libp2p-noise/crypto'
import type { ConnectionEncrypter } from '@libp2p/interface'
import { Uint8ArrayList } from 'uint8arraylist'
import { MeshError } from '../errors.ts'
import { hasMembers } from '../members.ts'
import { type Components, keyedNoise } from './keyed-noise.ts'

/** Bytes in one piece, or in several that are used as one. */
type Parts = ReturnType<ICryptoInterface['chaCha20Poly1305Encrypt']>

const ALGORITHM = 'chacha20-poly1305'
const TAG_BYTES = 16
/** Below this, noise's own code for short messages is faster. */
const SHORT_BYTES = 800

/** Throws MeshError if FIPS mode forbids the cipher. Otherwise each connection would just break at its first long message. */
export function checkCipher(): void {
  if (!getFips()) return

  try {
    createCipheriv(ALGORITHM, new Uint8Array(32), new Uint8Array(12), { authTagLength: TAG_BYTES })
  } catch (error) {
    const problem = 'This Node runs in FIPS mode, which forbids ChaCha20-Poly1305, the cipher between agents'
    throw new MeshError('MESH_FIPS', `${problem}. If your rules allow it, use a Node without FIPS mode`, error)
  }
}

/** The functions of Noise, with our cipher for long messages. */
export const thriftyCrypto: ICryptoInterface = {
  ...defaultCrypto,
  chaCha20Poly1305Encrypt: (data, ...rest) =>
    data.byteLength < SHORT_BYTES ? defaultCrypto.chaCha20Poly1305Encrypt(data, ...rest) : seal(data, ...rest),
  chaCha20Poly1305Decrypt: (data, nonce, extra, key, into) =>
    data.byteLength < SHORT_BYTES
      ? defaultCrypto.chaCha20Poly1305Decrypt(data, nonce, extra, key, into)
      : open(data, nonce, extra, key),
}

/**
 * Returns the mesh's Noise encryption, which needs less CPU time for each message. If a version of noise lacks the private decoder, that
 * is used as shipped; a test then fails.
 */
export function thriftyNoise(secret: Uint8Array): (components: Components) => ConnectionEncrypter {
  const create = keyedNoise(secret, thriftyCrypto)
  return (components) => {
    const encrypter = create(components)
    const inbound = encrypter.secureInbound.bind(encrypter)
    const outbound = encrypter.secureOutbound.bind(encrypter)
    encrypter.secureInbound = async (stream, options) => patient(await inbound(stream, options))
    encrypter.secureOutbound = async (stream, options) => patient(await outbound(stream, options))
    return encrypter
  }
}

/** The longest frame. If the length hasn't arrived yet, wait as for a frame of this size. */
const FRAME_BYTES_MAX = 0xffff

function patient<Secured extends { readonly connection: object }>(secured: Secured): Secured {
  const { connection } = secured
  if (hasDecoder(connection)) {
    connection.decoder.lengthDecoder = (bytes) => (bytes.byteLength < 2 ? FRAME_BYTES_MAX : bytes.getUint16(0))
  }
  return secured
}

interface Decoder {
  lengthDecoder: (bytes: { readonly byteLength: number; getUint16(at: number): number }) => number
}

function hasDecoder(connection: object): connection is { readonly decoder: Decoder } {
  return 'decoder' in connection && hasMembers(connection.decoder, { lengthDecoder: 'function' })
}

const keys = new WeakMap<Uint8Array, KeyObject>()

function prepared(key: Uint8Array): KeyObject {
  const known = keys.get(key)
  if (known !== undefined) return known
  const fresh = createSecretKey(key)
  keys.set(key, fresh)
  return fresh
}

/** Encrypts the parts without joining them. A leader does this for each member, and the copies would cause full garbage collections. */
function seal(data: Parts, nonce: Uint8Array, extra: Uint8Array, key: Uint8Array): Parts {
  const cipher = createCipheriv(ALGORITHM, prepared(key), nonce, { authTagLength: TAG_BYTES })
  if (extra.length > 0) cipher.setAAD(extra, { plaintextLength: data.byteLength })
  const sealed = new Uint8ArrayList()
  for (const part of data instanceof Uint8Array ? [data] : data) sealed.append(cipher.update(part))
  cipher.final()
  sealed.append(cipher.getAuthTag())
  // Noise has the types of an older version of this list. The versions recognise each other.
  return sealed as unknown as Parts
}

/** Throws if the tag is wrong. */
function open(data: Parts, nonce: Uint8Array, extra: Uint8Array, key: Uint8Array): Uint8Array {
  const sealed = data.subarray()
  const end = sealed.length - TAG_BYTES
  const decipher = createDecipheriv(ALGORITHM, prepared(key), nonce, { authTagLength: TAG_BYTES })
  if (extra.length > 0) decipher.setAAD(extra, { plaintextLength: end })
  decipher.setAuthTag(sealed.subarray(end))
  const plain = decipher.update(sealed.subarray(0, end))
  decipher.final()
  return plain
}
