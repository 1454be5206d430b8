/** Checks and splits `s3:` and `gs:` URIs, and finds the endpoint of a host that they name. Pure. */

import { IoError } from '../../../shared/io-errors.ts'
import { asFolder, parseUri } from '../../../shared/uri.ts'
import { bucketFault, HOST, type S3Place, splitPlace } from '../../../work/bucket-names.ts'

/** Splits `s3://bucket/prefix/` or `s3://host:port/bucket/prefix/` into host, bucket and prefix. Throws IoError BAD_URI. */
export function parsePlace(uri: string): S3Place {
  const fault = bucketFault(uri)
  if (fault !== null) throw new IoError('BAD_URI', `Cannot use ${uri}: ${fault}`)

  return splitPlace(uri)
}

/** Whether a valid URI names only a host, so that the next name below it would become the bucket. */
export function lacksBucket(uri: string): boolean {
  return HOST.test(parseUri(asFolder(uri)).path.replace(/\/+$/, ''))
}

/**
 * Returns the base URL for the `host:port` in an s3:// URI: https if the port is 443 or the `configured` endpoint uses https, else http.
 * `configured`: null if nobody has named one. Throws IoError BAD_URI.
 */
export function endpointFor(host: string, configured: string | null): string {
  const isSecure = host.endsWith(':443') || configured?.startsWith('https://') === true
  const url = URL.parse(`${isSecure ? 'https' : 'http'}://${host}`)
  if (url === null) throw new IoError('BAD_URI', `Cannot use s3://${host}/: "${host}" is not a host and port`)
  return url.origin
}
