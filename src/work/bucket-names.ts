/** Finds the bucket in an `s3:` or `gs:` URI, and checks its name. */

import { SCHEMES, schemeOf, shortUri, supports } from '../shared/schemes.ts'
import { asFolder, parseUri } from '../shared/uri.ts'

export interface S3Place {
  /** `host:port` if the URI names one, as with several endpoints; null: the configured endpoint. */
  readonly host: string | null
  readonly bucket: string
  /** All keys start with it: '' or with a slash at its end. */
  readonly prefix: string
}

/** A host with a port, or an IP address. No bucket has such a name. */
export const HOST = /^(?:[^/]+:\d{1,5}|\d{1,3}(?:\.\d{1,3}){3}|\[[0-9a-fA-F:]+\])$/
const BUCKET = /^[A-Za-z0-9][A-Za-z0-9._-]{1,254}$/

/** Splits the URI of a folder on object storage into its host, bucket and key prefix. */
export function splitPlace(uri: string): S3Place {
  const [first = '', ...rest] = parseUri(asFolder(uri)).path.split('/')
  const host = HOST.test(first) ? first : null
  const bucket = host === null ? first : (rest.shift() ?? '')
  return { host, bucket, prefix: rest.join('/') }
}

/** Why no request can name the bucket of this URI, or null. `isInHost`: the name must become a part of a host name. */
export function bucketFault(uri: string, isInHost = false): string | null {
  const scheme = schemeOf(uri)
  if (scheme === null) return null

  // For Azure, this is the whole rule.
  const fault = SCHEMES[scheme].faultOf(shortUri(uri).slice(`${scheme}://`.length), scheme)
  if (fault !== null || !supports(uri, 'profiles')) return fault

  const { host, bucket } = splitPlace(uri)
  if (!BUCKET.test(bucket)) {
    const form = `${scheme}://${host === null ? '' : `${host}/`}bucket/prefix/`
    const rule = '2 to 255 letters, digits, dots, hyphens or underscores, and starts with a letter or digit'
    return `"${bucket}" is not a bucket name; write ${form}. A name has ${rule}`
  }

  // Google ignores `addressing` unless the agent has HMAC keys, which only the agent knows.
  if (isInHost && supports(uri, 'hosts') && !fitsHostName(bucket)) {
    return 'addressing: virtual_host needs a bucket name of small letters, digits, dots and hyphens'
  }
  return null
}

/** Tells whether a bucket's name can be a part of a host name, as virtual-host addressing needs. */
export function fitsHostName(bucket: string): boolean {
  return /^[a-z0-9][a-z0-9.-]*[a-z0-9]$/.test(bucket)
}
