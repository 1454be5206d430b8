/** What a host has found out about direct I/O in the folders that a plan names by their paths. Pure. */

/** For each such folder, what the sizes of direct requests must be multiples of. 0: it has no direct I/O. */
export type DirectUnits = ReadonlyMap<string, number>

/** Why a load goes through the page cache, although its target is a path. */
export type NotDirect = { readonly path: string; readonly reason: string }

/** Returns why requests of these sizes can't be direct in a path with this unit. Null if they can. */
export function whyNotDirect(path: string, unit: number, sizes: Iterable<number>): NotDirect | null {
  if (unit === 0) return { path, reason: 'its file system has none' }

  for (const bytes of sizes) {
    if (bytes % unit !== 0) return { path, reason: `blocks of ${bytes} bytes aren't a multiple of ${unit}` }
  }
  return null
}
