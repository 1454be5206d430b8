/** Opens the access to one endpoint or mount. */

import { isRemote } from '../../../../shared/uri.ts'
import type { Access, AccessOptions } from './access.ts'
import { openFiles } from './files.ts'

/**
 * Opens the access to a stage's folder through one endpoint or mount. It changes nothing on the storage, and doesn't wait for storage that
 * hangs. Throws IoError.
 */
export async function openAccess(options: AccessOptions): Promise<Access> {
  return isRemote(options.base) ? await (await import('./objects.ts')).openObjects(options) : await openFiles(options)
}
