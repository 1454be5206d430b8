/** `s3://`: Amazon S3, and every server with its interface. */

import { isIP } from 'node:net'
import { IoError } from '../../../shared/io-errors.ts'
import { fitsHostName } from '../../../work/bucket-names.ts'
import type { Service } from '../http/service.ts'
import type { StoreParts } from '../http/store.ts'
import { endpointFor, parsePlace } from './place.ts'
import { connectionFor, readS3Settings, type S3Connection, type S3Settings } from './settings.ts'
import { Signer } from './signer.ts'
import { S3Store } from './store.ts'

function urlOf(uri: string, { endpoint, isAws, isVirtual }: S3Connection): string {
  const { host, bucket } = parsePlace(uri)
  const url = host === null ? endpoint : endpointFor(host, isAws ? null : endpoint)
  return isVirtual && fitsHost(bucket, url) ? url.replace('://', `://${bucket}.`) : url
}

/** Whether the bucket can be a part of the host's name. */
function fitsHost(bucket: string, url: string): boolean {
  return fitsHostName(bucket) && isIP(new URL(url).hostname.replace(/[[\]]/g, '')) === 0
}

export const service: Service<S3Settings> = {
  serverOf(uri, choice) {
    const connection = connectionFor(choice)
    return { url: urlOf(uri, connection), isImplied: connection.isAws && parsePlace(uri).host === null }
  },
  read: readS3Settings,
  urlOf,
  authorizer(uri, settings) {
    const { credentials, region, customerKey } = settings
    const signer = new Signer(credentials, region, new URL(urlOf(uri, settings)).host)
    return {
      secrets: [
        credentials.secretAccessKey,
        credentials.accessKeyId,
        credentials.sessionToken ?? '',
        customerKey ?? '',
      ],
      headersFor: ({ method, path, query, extra = null, payloadHash }, more) =>
        signer.sign(method, path, query, extra, Date.now(), more, payloadHash),
    }
  },
  open: (parts, settings) => new S3Store(parts, withAddressing(parts, settings)),
}

/**
 * Returns the settings with virtual-host addressing switched off if the bucket or the endpoint doesn't allow it, as AWS's clients do with a
 * profile's style. If the plan itself asks for it, it throws IoError BAD_URI instead.
 */
export function withAddressing(parts: StoreParts, settings: S3Settings): S3Settings {
  const isVirtual = settings.isVirtual && fitsHost(parsePlace(parts.base).bucket, parts.endpoint.url)
  if (parts.options.addressing === 'virtual_host' && !isVirtual) {
    const needs = 'an endpoint with a host name, and a bucket name of small letters, digits, dots and hyphens'
    throw new IoError('BAD_URI', `Cannot use ${parts.base}: addressing: virtual_host needs ${needs}`)
  }
  return { ...settings, isVirtual }
}
