/** Target URIs. Paths are taken as written: `file:///a%20b` is a folder called `a%20b`. */

import { IoError, messageOf } from './errors.ts'

export type RemoteScheme = 's3' | 'az' | 'gs'
export type Scheme = 'file' | 'direct' | RemoteScheme | 'null'

const SCHEMES: readonly string[] = ['file', 'direct', 's3', 'az', 'gs', 'null']

export interface TargetUri {
  readonly scheme: Scheme
  /** `file`, `direct`: an absolute path. `s3`: `bucket/key` or `host:port/bucket/key`. `az`: `account/container/key`. `gs`: `bucket/key`. `null`: anything. */
  readonly path: string
}

/** Throws IoError BAD_URI for other schemes, relative paths, NUL characters and URIs without a bucket. */
export function parseUri(uri: string): TargetUri {
  const match = /^([a-z][a-z0-9+.-]*):\/\/(.*)$/s.exec(uri)
  const scheme = match?.[1]
  const path = match?.[2]
  if (scheme === undefined || path === undefined || !isScheme(scheme)) {
    throw new IoError(
      'BAD_URI',
      `Cannot use ${uri}: a target is file:///path, direct:///path, s3://bucket/prefix, az://account/container/prefix, gs://bucket/prefix or null://`,
    )
  }
  if (path.includes('\0')) throw new IoError('BAD_URI', 'Cannot use a URI that contains a NUL character')
  if ((scheme === 'file' || scheme === 'direct') && !path.startsWith('/')) {
    throw new IoError(
      'BAD_URI',
      `Cannot use ${uri}: the path must be absolute (${scheme}:///${path.replace(/^\.?\/*/, '')})`,
    )
  }
  // The account becomes a part of a host name.
  if (scheme === 'az' && !/^[a-z0-9]{3,24}\/[a-z0-9$][a-z0-9-]{2,62}(?:\/|$)/.test(path)) {
    throw new IoError(
      'BAD_URI',
      `Cannot use ${uri}: write az://account/container/prefix/, with names of at least three small letters or digits`,
    )
  }
  if ((scheme === 's3' || scheme === 'gs') && path.replace(/^\/+/, '') === '')
    throw new IoError('BAD_URI', `Cannot use ${uri}: the bucket is missing`)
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

function isScheme(text: string): text is Scheme {
  return SCHEMES.includes(text)
}

/** True for files, with or without the page cache. */
export function isLocal(scheme: Scheme): boolean {
  return scheme === 'file' || scheme === 'direct'
}

/** True for object storage, which is reached with requests. */
export function isRemote(uri: string): boolean {
  return /^(?:s3|az|gs):/.test(uri)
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
