/** The shared secret of a private mesh: a libp2p pnet key file. */

import { generateKey } from '@libp2p/pnet'
import { MeshError } from '../errors.ts'

const keyFileBytes = 95
const shape = /^\/key\/swarm\/psk\/1\.0\.0\/\s+\/base16\/\s+[0-9a-f]{64}\s*$/

/** Returns the text of a new key file with a random secret. */
export function generateSecret(): string {
  const bytes = new Uint8Array(keyFileBytes)
  generateKey(bytes)
  return `${new TextDecoder().decode(bytes)}\n`
}

/**
 * Checks the content of a key file, and returns it in the form that libp2p wants. Throws MeshError for anything that is not a key file. The
 * message names the source as `from`, and never shows the content.
 */
export function normalizeSecret(content: Uint8Array, from = 'The secret'): Uint8Array {
  const text = new TextDecoder().decode(content.subarray(0, 1024))
  if (!shape.test(text)) {
    throw new MeshError('MESH_SECRET', `${from} is not a key file: make one with "paceline keygen FILE"`)
  }
  return new TextEncoder().encode(text.trim().split(/\s+/).join('\n'))
}
