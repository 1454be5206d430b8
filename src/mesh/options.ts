/** Checks the names and addresses that a mesh is created with. */

import { multiaddr } from '@multiformats/multiaddr'
import { namePattern } from '../barrier/mod.ts'
import { MeshError } from './errors.ts'
import type { MeshOptions } from './types.ts'

/** Throws MeshError if the peer's name, the run ID, or an address in `listen` or `join` is invalid. */
export function checkOptions(options: MeshOptions): void {
  const rule = 'use letters, digits, ".", "_" and "-", at most 64'
  const { name, runId } = options
  if (!namePattern.test(name)) throw new MeshError('MESH_NAME', `"${name}" is not a valid peer name: ${rule}`)
  if (!namePattern.test(runId)) throw new MeshError('MESH_RUN_ID', `"${runId}" is not a valid run ID: ${rule}`)
  for (const address of [...options.listen, ...options.join]) checkAddress(address)
}

function checkAddress(address: string): void {
  try {
    multiaddr(address)
  } catch (error) {
    throw new MeshError(
      'MESH_ADDRESS',
      `"${address}" is not a multiaddr: write it like /ip4/192.0.2.7/tcp/4001 or /dns4/host.example/tcp/4001`,
      error,
    )
  }
}
