/** Asks the storage for the size of one object, before a plan starts. */

import { stat } from 'node:fs/promises'
import { localPath } from '../../shared/schemes.ts'
import { isRemote } from '../../shared/uri.ts'
import type { StoreOptions } from '../../work/store-options.ts'
import { untilAnswering } from '../system/answering.ts'
import { checkAllowed } from '../system/containment.ts'
import type { StorageAccess } from './remote.ts'
import { RemoteProbe } from './remote-probe.ts'

/**
 * Returns the bytes of the object at `path` below the folder `base`. Null if it is missing, or if the storage doesn't tell within `ms`: the
 * first stage that uses the folder then says what is wrong.
 */
export async function sizeOfObject(
  { base, path }: { readonly base: string; readonly path: string },
  access: StorageAccess,
  options: StoreOptions,
  ms: number,
): Promise<number | null> {
  try {
    await untilAnswering([base], ms)
    checkAllowed(base, access.containment)
    if (isRemote(base)) return await new RemoteProbe(access, options, AbortSignal.timeout(ms)).sizeOf(base, path)

    const file = localPath(base + path)
    return file === null ? null : (await stat(file)).size
  } catch {
    return null
  }
}
