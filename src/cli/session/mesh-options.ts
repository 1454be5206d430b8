/** Shared by the commands that join a mesh. */

import { stat } from 'node:fs/promises'
import { waitForAgent } from '../../agent/control/ask-peers.ts'
import type { Mesh, MeshEvent } from '../../mesh/mod.ts'
import { inputError } from '../../shared/errors.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { readText } from '../../shared/system/text-files.ts'
import { rendezvousDir } from '../../shared/system/user-folder.ts'
import { ownVersion } from '../../shared/system/version.ts'
import type { ClientFlags } from '../arguments/command-table.ts'
import { say } from '../terminal/say.ts'
import { noPeerError, type Search } from './no-peer.ts'

const STARTING_POLL_MS = 1000
/** A load may leave its agent little CPU time for a handshake. */
export const BUSY_PEER_MS = 25_000

/**
 * Reads the key of a mesh from a file; null if `file` is null. Warns about a file that everybody can read. Throws a PacelineError
 * `SECRET_UNREADABLE`, or a MeshError `MESH_SECRET` if the file doesn't contain a key.
 */
export async function readSecret(file: string): Promise<Uint8Array>
export async function readSecret(file: string | null): Promise<Uint8Array | null>
export async function readSecret(file: string | null): Promise<Uint8Array | null> {
  if (file === null) return null
  const { normalizeSecret } = await import('../../mesh/mod.ts')
  return normalizeSecret(await readKeyFile(file), file)
}

/** Resolves when an agent is connected, when `isStarting` turns false, or at `stop`. */
async function whileStarting(mesh: Mesh, isStarting: () => boolean, stop?: AbortSignal): Promise<void> {
  while (isStarting() && stop?.aborted !== true) {
    if (await waitForAgent(mesh, STARTING_POLL_MS, stop)) return
  }
}

async function readKeyFile(file: string): Promise<Uint8Array> {
  try {
    const { mode } = await stat(file)
    if (process.getuid !== undefined && (mode & 0o004) !== 0) {
      say(`warning: everybody on this host can read ${file}: run "chmod 600 ${file}"`)
    }
    return new TextEncoder().encode(await readText(file))
  } catch (error) {
    throw inputError(
      'SECRET_UNREADABLE',
      `Cannot read the secret file: ${describeFailure(error).message}. "paceline keygen ${file}" creates one`,
    )
  }
}

/**
 * Joins a run as a client and waits until one of its peers is found; the caller closes the mesh. Throws a PacelineError
 * with code `NO_PEER`. `secret`: its content, if it has been read already. `stop`: ends the search.
 * `busyPeerMs`: further time for a peer that is running but hasn't answered yet; by default, only a named peer gets some. `isStarting`:
 * `wait` only begins once this is false.
 */
export async function joinAsClient(
  flags: ClientFlags & Pick<Search, 'hosts'> & { readonly busyPeerMs?: number; readonly isStarting?: () => boolean },
  secret?: Uint8Array | null,
  stop?: AbortSignal,
): Promise<Mesh> {
  const { createMesh } = await import('../../mesh/mod.ts')
  const key = secret === undefined ? await readSecret(flags.secretFile) : secret
  const mesh = await createMesh({
    runId: flags.runId,
    name: `client-${process.pid}`,
    listen: [],
    join: flags.peer,
    secret: key,
    mdns: !flags.noMdns,
    rendezvousDir: rendezvousDir(),
    role: 'client',
    version: ownVersion(),
  })
  const refused: Extract<MeshEvent, { type: 'refused' }>[] = []
  // A path that loses large packets shows only some seconds after the peer was found.
  mesh.onEvent((event) => {
    if (event.type === 'trouble') say(`warning: ${event.error.message}`)
  })
  const stopListening = mesh.onEvent((event) => {
    if (event.type === 'refused') refused.push(event)
  })
  const isNamed = flags.peer.length > 0 && flags.hosts === undefined
  const { wait, busyPeerMs = isNamed ? BUSY_PEER_MS : 0 } = flags
  if (flags.isStarting !== undefined) await whileStarting(mesh, flags.isStarting, stop)

  let isFound = await waitForAgent(mesh, wait, stop)
  const isBusy = !isFound && busyPeerMs > 0 && mesh.awaitsBusyPeer()
  if (isBusy) {
    if (isNamed) say(`No peer has answered yet, but one may only be busy. Waiting up to ${busyPeerMs / 1000} s more.`)
    isFound = await waitForAgent(mesh, busyPeerMs, stop)
  }
  stopListening()
  if (isFound) return mesh
  await mesh.close()
  throw noPeerError({ ...flags, wait: isBusy ? wait + busyPeerMs : wait, hasSecret: key !== null, refused })
}
