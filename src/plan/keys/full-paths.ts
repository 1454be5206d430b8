/** A full path may stand for the URI of a folder. This turns each into its URI, so that the rest of the plan's code only sees URIs. */

import { devicePath } from '../../shared/system/paths.ts'
import { parsePattern } from '../../work/objects/glob.ts'
import type { DirectUnits } from '../../work/paths.ts'
import type { KnownKey, Path } from '../language/schema-walk.ts'
import { asFolder, isRelative } from '../language/storage.ts'
import type { WrittenAgent } from './schema.ts'

export interface FullPath {
  /** Where the plan has it. */
  readonly key: Path
  readonly text: string
  /** False for the `path` of an entry and the like, which may end with a name or a pattern. */
  readonly isFolder: boolean
}

/**
 * Returns the keys whose values are full paths on a host, such as `target: /mnt/bench`. A `path` or `base_uri` that starts with a slash
 * only counts if the plan has no target, no endpoints and no `base_uri` that is a URI. Otherwise it is below the target, as in sai3-bench.
 */
export function fullPathsAmong(known: readonly KnownKey[]): FullPath[] {
  const places = known.flatMap(({ path, value, meta }) =>
    meta.storage === undefined || typeof value !== 'string'
      ? []
      : { key: path, text: value, isFolder: meta.storage === 'target' },
  )
  const hasTarget = places.some(
    ({ key, text, isFolder }) => isFolder || (key.at(-1) === 'base_uri' && !isRelative(text)),
  )

  return places.filter(({ text, isFolder }) => text.startsWith('/') && (isFolder || !hasTarget))
}

const isDevice = ({ text }: FullPath): boolean => devicePath(`file://${text}`) !== null

/** Returns a copy of a plan's values with direct:// URIs in place of `paths`. Folders without direct I/O get file://. */
export function withUris(plan: unknown, paths: readonly FullPath[], units: DirectUnits): unknown {
  return paths.reduce((value, path) => replaced(value, path.key, uriOf(path, units)), plan)
}

function uriOf(path: FullPath, units: DirectUnits): string {
  if (isDevice(path)) return `direct://${path.text.replace(/\/+$/, '')}`

  const uri = `${units.get(folderOf(path)) === 0 ? 'file' : 'direct'}://${path.text}`
  return path.isFolder ? asFolder(uri) : uri
}

/**
 * Returns the units with 0 for the plan's target and all its endpoints, if one of them has no direct I/O. Each load uses them all, and paths
 * are only recognized below an endpoint with the same scheme.
 */
export function withRootsAlike(units: DirectUnits, paths: readonly FullPath[]): DirectUnits {
  const roots = foldersAmong(paths.filter(({ key, isFolder }) => isFolder && !key.includes('stages')))
  if (!roots.some((root) => units.get(root) === 0)) return units

  return new Map([...units, ...roots.map((root) => [root, 0] as const)])
}

function replaced(value: unknown, [key, ...rest]: Path, uri: string): unknown {
  if (key === undefined) return uri
  if (Array.isArray(value)) return value.with(Number(key), replaced(value[Number(key)], rest, uri))

  const mapping = value as Record<PropertyKey, unknown>
  return { ...mapping, [key]: replaced(mapping[key], rest, uri) }
}

/**
 * Returns the distinct folders of these paths, in which agents test whether they can use direct I/O. Raw devices are left out, because they
 * always use it.
 */
export function foldersAmong(paths: readonly FullPath[]): string[] {
  return [...new Set(paths.filter((path) => !isDevice(path)).map(folderOf))]
}

function folderOf({ key, text }: FullPath): string {
  return key.at(-1) === 'path' ? parsePattern(`file://${text}`).folder.slice('file://'.length) : text
}

/**
 * Returns the paths that apply to the agent `name`. Leaves out the paths of other agents, and those that this agent's own settings replace.
 */
export function pathsOfAgent(paths: readonly FullPath[], agents: readonly WrittenAgent[], name: string): FullPath[] {
  const position = agents.findIndex(({ id }) => id === name)
  const own = agents[position]

  return paths.filter(({ key: [section, list, index] }) => {
    if (section === 'target') return own?.target_override === undefined
    if (section === 'multi_endpoint') return own?.multi_endpoint === undefined
    return list !== 'agents' || index === position
  })
}
