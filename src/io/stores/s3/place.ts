/** Reads `s3:` and `gs:` URIs. Pure. */

import { IoError } from '../../shared/errors.ts'
import { asFolder, parseUri } from '../../shared/uri.ts'

export interface S3Place {
  /** `host:port` if the URI names one, as with several endpoints; null: the configured endpoint. */
  readonly host: string | null
  readonly bucket: string
  /** All keys start with it: '' or with a slash at its end. */
  readonly prefix: string
}

/** A host with a port, or an IP address. No bucket has such a name. */
const HOST = /^(?:[^/]+:\d{1,5}|\d{1,3}(?:\.\d{1,3}){3}|\[[0-9a-fA-F:]+\])$/
const BUCKET = /^[A-Za-z0-9][A-Za-z0-9._-]{1,254}$/

/** Reads `s3://bucket/prefix/` and `s3://host:port/bucket/prefix/`. Throws IoError BAD_URI. */
export function parsePlace(uri: string): S3Place {
  const [first = '', ...rest] = parseUri(asFolder(uri)).path.split('/')
  const host = HOST.test(first) ? first : null
  const bucket = host === null ? first : (rest.shift() ?? '')
  if (!BUCKET.test(bucket)) {
    throw new IoError(
      'BAD_URI',
      `Cannot use ${uri}: "${bucket}" is not a bucket name; write ${parseUri(uri).scheme}://bucket/prefix/`,
    )
  }
  return { host, bucket, prefix: rest.join('/') }
}

/** Whether a valid URI names only a host, so that the next name below it would become the bucket. */
export function lacksBucket(uri: string): boolean {
  return HOST.test(parseUri(asFolder(uri)).path.replace(/\/+$/, ''))
}

/** Base URL for a host that a URI names. It uses https like the configured endpoint, or with port 443. Throws IoError BAD_URI. */
export function endpointFor(host: string, configured: string): string {
  const isSecure = host.endsWith(':443') || configured.startsWith('https://')
  const url = URL.parse(`${isSecure ? 'https' : 'http'}://${host}`)
  if (url === null) throw new IoError('BAD_URI', `Cannot use s3://${host}/: "${host}" is not a host and port`)
  return url.origin
}
