/** Whether the stages of a plan may change what a path matches, on any agent. In doubt they may. Pure. */

import { kindOf, shortUri } from '../../shared/schemes.ts'
import { asFolder, isRemote, placeOf } from '../../shared/uri.ts'
import type { Pattern } from '../objects/glob.ts'

/** The folders in and below which a stage may create, replace or remove objects. Null: anywhere. */
export type Changes = readonly string[] | null

/** `file:` and `direct:` reach the same files. */
const folderOf = (uri: string): string => asFolder(placeOf(uri))

/** `s3://bucket` or `s3://host:port`. */
const originOf = (uri: string): string => shortUri(uri).split('/', 3).join('/')

/**
 * Tells whether changes in the folder `changed` may alter what a pattern matches; true in doubt. `targets` are those of all agents.
 * `resolve` says where a folder is after links, or gives undefined if that is unknown.
 *
 * Two mounts or endpoints may show the same storage, and other agents have the same paths below their own targets. So folders are only
 * apart if their paths below the targets are: `/mnt/a/new/` may be `/mnt/b/new/`, but not `/mnt/b/old/`.
 */
export function mayAffect(
  changed: string,
  { folder, rest }: Pattern,
  targets: readonly string[],
  resolve: (uri: string) => string | undefined,
): boolean {
  if (kindOf(changed) === 'nothing') return false

  const overlap = (written: string, listed: string): boolean =>
    listed.startsWith(written) || (written.startsWith(listed) && rest.allowsStart(written.slice(listed.length)))

  const realChanged = isRemote(changed) ? changed : resolve(changed)
  if (realChanged === undefined) return true
  if (overlap(folderOf(realChanged), folderOf(resolve(folder) ?? folder))) return true

  const roots = targets.map(folderOf)
  const pathsTo = (place: string): string[] =>
    roots.flatMap((root) => (place.startsWith(root) ? place.slice(root.length) : []))
  const written = pathsTo(folderOf(changed))
  if (written.some((path) => roots.some((root) => overlap(root + path, folderOf(folder))))) return true
  if (written.length > 0 && pathsTo(folderOf(folder)).length > 0) return false

  return !isRemote(folder) || originOf(changed) !== originOf(folder)
}
