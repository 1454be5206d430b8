/** Target URIs. Paths are taken as written: `file:///a%20b` is a folder called `a%20b`. */

import { IoError, messageOf } from './io-errors.ts'
import { kindOf, localPath, SCHEMES, type Scheme, schemeOf, schemesWith, shortUri } from './schemes.ts'

export interface TargetUri {
  readonly scheme: Scheme
  /** What follows `://`: an absolute path for files, the bucket and the key for object storage. */
  readonly path: string
}

/**
 * Splits a target URI into its scheme and path. Throws the IoError BAD_URI for unknown schemes, relative paths, NUL characters and URIs
 * without a bucket.
 */
export function parseUri(uri: string): TargetUri {
  const scheme = schemeOf(uri)
  if (scheme === null) {
    const forms = Object.values(SCHEMES).map(({ form }) => form)
    throw new IoError('BAD_URI', `Cannot use ${uri}: a target is ${forms.slice(0, -1).join(', ')} or ${forms.at(-1)}`)
  }
  const path = shortUri(uri).slice(scheme.length + 3)
  if (path.includes('\0')) throw new IoError('BAD_URI', 'Cannot use a URI that contains a NUL character')
  const fault = SCHEMES[scheme].faultOf(path, scheme)
  if (fault !== null) throw new IoError('BAD_URI', `Cannot use ${uri}: ${fault}`)
  return { scheme, path }
}

/** Why a URI is invalid; null if it is valid. */
export function uriFault(uri: string): string | null {
  try {
    parseUri(uri)
    return null
  } catch (error) {
    return messageOf(error)
  }
}

/** Tells whether a scheme stands for files, with or without the page cache. They may be on a network file system. */
export function isLocal(scheme: Scheme): boolean {
  return SCHEMES[scheme].kind === 'files'
}

/** Tells whether a URI is one of object storage, which is reached with requests. */
export function isRemote(uri: string): boolean {
  return kindOf(uri) === 'objects'
}

/** Adds a slash at the end if there is none. */
export function asFolder(uri: string): string {
  return uri.endsWith('/') ? uri : `${uri}/`
}

/** Splits after the last slash of the path: `['file:///a/', 'b']`. */
export function splitName(uri: string): readonly [string, string] {
  const start = uri.indexOf('://') + 3
  const cut = Math.max(uri.lastIndexOf('/') + 1, start)
  return [uri.slice(0, cut), uri.slice(cut)]
}

/** How many folders deep `folder` is below the nearest of `targets`; 0 if it is below none. */
export function levelsBelow(folder: string, targets: readonly string[]): number {
  const above = targets.map(asFolder).filter((target) => folder.startsWith(target))
  return above.length === 0 ? 0 : Math.min(...above.map((target) => folder.slice(target.length).split('/').length - 1))
}

/**
 * Returns a key that is the same for URIs that reach one place in different ways, such as `file:` and `direct:`: the path for files, and
 * otherwise the URI in its short form.
 */
export function placeOf(uri: string): string {
  return localPath(uri) ?? shortUri(uri)
}

/** Returns the path of a URI of files without `.`, `..` and needless slashes. Null for other URIs, and for the root. Links aren't resolved. */
export function plainPath(uri: string): string | null {
  const parts: string[] = []
  for (const part of localPath(uri)?.split('/') ?? []) {
    if (part === '..') parts.pop()
    else if (part !== '' && part !== '.') parts.push(part)
  }
  return parts.length === 0 ? null : `/${parts.join('/')}`
}

/** Tells whether a plain path stands for a device by its name: it is in /dev, but not in /dev/shm or /dev/hugepages, which have regular files. */
export function isNamedLikeDevice(path: string): boolean {
  const [, top, below = ''] = path.split('/')
  return top === 'dev' && !['shm', 'hugepages'].includes(below)
}

const FILE_SCHEMES = schemesWith('files')

/** Returns a URI of files with each scheme that reaches its path, `file://` and `direct://`. Any other URI is returned alone. */
export function withEachScheme(uri: string): string[] {
  const path = localPath(uri)
  return path === null ? [uri] : FILE_SCHEMES.map((scheme) => scheme + path)
}

/**
 * Returns the index of the endpoint whose folder has this URI, or -1. Each load chooses between file:// and direct://, so the other
 * scheme counts too, unless the endpoints have both.
 */
export function endpointIndex(uri: string, endpoints: readonly string[]): number {
  const folders = endpoints.map(asFolder)
  const exact = folders.findIndex((folder) => uri.startsWith(folder))
  if (exact !== -1) return exact

  return folders.findIndex((folder) => withEachScheme(folder).some((one) => uri.startsWith(one)))
}

/** Takes the URIs that are below one of the endpoints, and returns their paths below every endpoint. Other URIs are left out. */
export function belowAllEndpoints(uris: readonly string[], endpoints: readonly string[] = []): string[] {
  const roots = endpoints.map(asFolder)
  const paths = uris.flatMap((uri) =>
    roots.flatMap(withEachScheme).flatMap((root) => (uri.startsWith(root) ? uri.slice(root.length) : [])),
  )
  return [...new Set(paths)].flatMap((path) => roots.map((root) => root + path))
}
