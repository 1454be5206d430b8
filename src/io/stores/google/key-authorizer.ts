/** Signs with an HMAC key. Google takes the signature of AWS, but refuses a request that has both x-amz- and x-goog- headers. */

import type { Header } from '../http/checksum.ts'
import type { Authorizer } from '../http/endpoint.ts'
import { service as s3 } from '../s3/mod.ts'
import type { S3Settings } from '../s3/settings.ts'
import { type SignatureNames, Signer } from '../s3/signer.ts'

const GOOGLE: SignatureNames = { version: 'GOOG4', service: 'storage', prefix: 'x-goog-' }

/**
 * Returns an authorizer that signs requests to Google with an HMAC key, as for S3. A request with a header of Google gets Google's
 * signature, and Google's names for all its headers.
 */
export function keyAuthorizer(uri: string, settings: S3Settings): Authorizer {
  const usual = s3.authorizer(uri, settings)
  const { host } = new URL(s3.urlOf(uri, settings))
  const signer = new Signer({ ...settings.credentials, sessionToken: null }, settings.region, host, GOOGLE)
  // The signer is faster with a list that it knows.
  const renamed = new WeakMap<readonly Header[], readonly Header[]>()

  return {
    secrets: usual.secrets,
    headersFor(request, more) {
      if (!more.some(([name]) => name.startsWith(GOOGLE.prefix))) return usual.headersFor(request, more)

      const headers = renamed.get(more) ?? more.map(withGoogleName)
      renamed.set(more, headers)
      const extra = request.extra && withGoogleName(request.extra)
      return signer.sign(request.method, request.path, request.query, extra, Date.now(), headers)
    },
  }
}

function withGoogleName([name, value]: Header): Header {
  return [name.replace(/^x-amz-/, GOOGLE.prefix), value]
}
