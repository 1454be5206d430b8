/** Checks the names and addresses that a mesh is created with. */

import { multiaddr } from '@multiformats/multiaddr'
import { namePattern } from '../barrier/mod.ts'
import { MeshError } from './errors.ts'
import type { MeshOptions } from './types.ts'

/** Throws MeshError if the peer's name, the run ID, or an address in `listen` or `join` is invalid. */
export function checkOptions(options: MeshOptions): void {
  if (!namePattern.test(options.name)) {
    throw new MeshError(
      'MESH_NAME',
      `"${options.name}" is not a valid peer name: use letters, digits, ".", "_" and "-", at most 64`,
    )
  }
  if (!namePattern.test(options.runId)) {
    throw new MeshError(
      'MESH_RUN_ID',
      `"${options.runId}" is not a valid run ID: use letters, digits, ".", "_" and "-", at most 64`,
    )
  }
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
