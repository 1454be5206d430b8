/** For kinds that measure requests on the engine's own thread. A renewal of credentials would block it, so another thread does that. */

import type { Access } from '../../stores/http/endpoint.ts'
import {
  type Identity,
  openRemote,
  type Remote,
  type RemoteOptions,
  type RemoteSettings,
  renewalHelpers,
} from '../../stores/remote.ts'
import { compute, newPool } from './run-task.ts'

/**
 * Opens a client for object storage whose credentials are renewed in another thread. It is for kinds that measure requests on the engine's
 * own thread, which a renewal would block.
 */
export async function openMeasuredRemote(settings: RemoteSettings, options: RemoteOptions): Promise<Remote> {
  const remote = await openRemote(settings, options)
  if (settings.every(({ access }) => access.expiresAt === null)) return remote

  const threads = { pool: newPool(), closing: new AbortController().signal }
  // If it can't start now, the first renewal tries again.
  await threads.pool.take(1).catch(() => {})

  const helper = (identity: Identity): Promise<Access> => compute(threads, 'renewAccess', identity)
  renewalHelpers.add(helper)

  return {
    ...remote,
    close() {
      renewalHelpers.delete(helper)
      remote.close()
      void threads.pool.close()
    },
  }
}
