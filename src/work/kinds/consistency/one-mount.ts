/** One mount can't show what is safe between hosts, because its agents share the locks and caches of one kernel. Pure. */

import { isOfOneHost } from '../../../shared/file-systems.ts'
import type { Endpoint } from './data.ts'

/**
 * Returns why a check can't use these endpoints of one host: they are all one mount of a file system that other hosts may share. Null for
 * several mounts, a local disk, a bucket, or if the system doesn't name the file system.
 */
export function faultOfOneMount(endpoints: readonly Pick<Endpoint, 'through' | 'fileSystem'>[]): string | null {
  const [first] = endpoints
  if (first === undefined || first.fileSystem === '' || isOfOneHost(first.fileSystem)) return null
  if (endpoints.some(({ through }) => through !== first.through)) return null

  const why = `all agents would use one ${first.fileSystem} mount of one host, which can't show what is safe between hosts`
  return `${why}. Use several hosts with --hosts, or name a second mount of the same storage. To check this mount alone, add --one-mount`
}
