/** The key that the peers of a mesh share. Its file has the format of libp2p and IPFS (swarm.key). */

import { randomBytes } from 'node:crypto'
import { MeshError } from '../errors.ts'

const KEY_BYTES = 32
const shape = /^\/key\/swarm\/psk\/1\.0\.0\/\s+\/base16\/\s+[0-9a-f]{64}\s*$/

/** Returns the text of a new key file with a random secret. */
export function generateSecret(): string {
  return `/key/swarm/psk/1.0.0/\n/base16/\n${randomBytes(KEY_BYTES).toString('hex')}\n`
}

/** Tells whether this is the content of a key file. */
export function isSecret(content: Uint8Array): boolean {
  return shape.test(textOf(content))
}

/**
 * Checks the content of a key file, and returns it in a form that doesn't depend on its line breaks. Throws MeshError for anything that is
 * not a key file. The message names the source as `from`, and never shows the content.
 */
export function normalizeSecret(content: Uint8Array, from = 'The secret'): Uint8Array {
  if (!isSecret(content)) {
    throw new MeshError('MESH_SECRET', `${from} is not a key file: make one with "paceline keygen FILE"`)
  }
  return new TextEncoder().encode(textOf(content).trim().split(/\s+/).join('\n'))
}

function textOf(content: Uint8Array): string {
  return new TextDecoder().decode(content.subarray(0, 1024))
}
