/**
 * The reference storage as a network file system: each request takes its time, not only reads and writes.
 *
 * The kernel keeps the names of folders that contain something, and looks up all other names each time. So a short test makes the
 * requests of a long one, which outlasts the client's cache of names. Writes to one file wait for each other.
 */

import { Files } from './folder.ts'
import { CALL, mountFuse } from './fuse.ts'
import { Service } from './service.ts'

export interface Request {
  /** Such as `lookup` or `unlink`. */
  readonly kind: string
  /** Below the mount. */
  readonly path: string
  readonly thread: number
  /** Ms since 1970. */
  readonly arrivedAt: number
}

export interface RemoteFolder {
  /** In the order of arrival. */
  readonly log: readonly Request[]
  unmount(): Promise<void>
}

const KINDS = new Map<number, string>(Object.entries(CALL).map(([name, code]) => [code, name.toLowerCase()]))

/** Needs root. A request is answered when `wait` resolves. The calling thread must not use the folder synchronously. */
export async function mountRemoteFolder(folder: string, wait: (request: Request) => unknown): Promise<RemoteFolder> {
  const files = new Files(new Service({ ms: 0 }), { isRemote: true })
  const log: Request[] = []

  const unmount = await mountFuse(
    folder,
    async (call) => {
      // The kernel makes an unknown call only once.
      const kind = KINDS.get(call.code)
      if (kind !== undefined) {
        const request = { kind, path: files.pathOf(call), thread: call.thread, arrivedAt: call.arrivedAt }
        log.push(request)
        await wait(request)
      }
      files.serve(call)
    },
    { servesOpens: true },
  )
  return { log, unmount }
}
