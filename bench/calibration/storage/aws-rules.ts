/**
 * Rules by which AWS refuses requests that more forgiving servers accept. They are written from AWS's manual, apart from Paceline's own
 * signer. test/io/stores/s3/aws-sdk.test.ts shows that the requests of AWS's SDK pass them.
 */

import { createHmac, hash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { crc32 } from 'node:zlib'

export type Request = Pick<IncomingMessage, 'method' | 'url' | 'headers'>

export interface Refusal {
  readonly status: number
  readonly code: string
}

/** The rights of a usual policy. */
export const FOUR_RIGHTS = ['s3:GetObject', 's3:PutObject', 's3:DeleteObject', 's3:ListBucket']

const AUTHORIZATION = /^AWS4-HMAC-SHA256 Credential=([^/]+)\/([^,]+), ?SignedHeaders=([^,]+), ?Signature=(\w+)$/
const MUST_BE_SIGNED = /^(host$|content-md5$|x-amz-)/
const SKEW_MS_MAX = 15 * 60_000
const DELETES_MAX = 1000

/**
 * Null if AWS would take the request. Anonymous requests pass, as in a public bucket.
 * `body`: null if it isn't to be checked. `secrets`: by access key; the signatures of other keys count as right.
 */
export function refusalOf(
  request: Request,
  body: Buffer | null,
  secrets: Readonly<Record<string, string>>,
): Refusal | null {
  return refusalOfSignature(request, secrets) ?? refusalOfHeaders(request) ?? (body && refusalOfBody(request, body))
}

function refusalOfSignature(request: Request, secrets: Readonly<Record<string, string>>): Refusal | null {
  const { headers } = request
  if (headers.authorization === undefined) return null

  const [, keyId = '', scope = '', names = '', signature] = AUTHORIZATION.exec(headers.authorization) ?? []
  if (signature === undefined) return { status: 400, code: 'AuthorizationHeaderMalformed' }
  if (headers['x-amz-content-sha256'] === undefined) return { status: 400, code: 'InvalidRequest' }

  const signed = names.split(';')
  const hasUnsigned = Object.keys(headers).some((name) => MUST_BE_SIGNED.test(name) && !signed.includes(name))
  if (hasUnsigned) return { status: 403, code: 'AccessDenied' }

  const sentAt = Date.parse(String(headers['x-amz-date']).replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:'))
  const isInTime = Math.abs(Date.now() - sentAt) <= SKEW_MS_MAX
  if (!isInTime) return { status: 403, code: 'RequestTimeTooSkewed' }

  const secret = secrets[keyId]
  if (secret === undefined || signature === signatureOf(request, signed, scope, secret)) return null
  return { status: 403, code: 'SignatureDoesNotMatch' }
}

function signatureOf(request: Request, signed: readonly string[], scope: string, secret: string): string {
  const { method, url = '', headers } = request
  const [path = ''] = url.split('?')
  const query = queryIn(request)
  query.sort()

  const canonical = [
    method,
    decodeURIComponent(path).split('/').map(encode).join('/'),
    [...query].map((pair) => pair.map(encode).join('=')).join('&'),
    ...signed.toSorted().map((name) => `${name}:${String(headers[name]).replace(/ +/g, ' ')}`),
    '',
    signed.join(';'),
    headers['x-amz-content-sha256'],
  ].join('\n')

  const text = ['AWS4-HMAC-SHA256', headers['x-amz-date'], scope, hash('sha256', canonical)].join('\n')
  return hmac(signingKey(secret, scope), text).toString('hex')
}

/** Deriving a key takes longer than all other checks of a request. */
const signingKeys = new Map<string, Buffer>()

function signingKey(secret: string, scope: string): Buffer {
  const key = signingKeys.get(secret + scope) ?? scope.split('/').reduce<Buffer>(hmac, Buffer.from(`AWS4${secret}`))
  signingKeys.set(secret + scope, key)
  return key
}

function hmac(key: Buffer, text: string): Buffer {
  return createHmac('sha256', key).update(text).digest()
}

function encode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (one) => `%${Buffer.from(one).toString('hex').toUpperCase()}`)
}

export function queryIn({ url = '' }: Request): URLSearchParams {
  return new URLSearchParams(url.split('?')[1])
}

function refusalOfHeaders(request: Request): Refusal | null {
  const { method, headers } = request
  if (method !== 'PUT' && method !== 'POST') {
    return 'x-amz-server-side-encryption' in headers ? { status: 400, code: 'InvalidArgument' } : null
  }
  if (method === 'PUT' && !('content-length' in headers)) return { status: 411, code: 'MissingContentLength' }

  const query = queryIn(request)
  const needsChecksum = ['delete', 'tagging', 'versioning', 'encryption'].some((name) => query.has(name))
  const hasChecksum = 'content-md5' in headers || 'x-amz-checksum-crc32' in headers
  return needsChecksum && !hasChecksum ? { status: 400, code: 'InvalidRequest' } : null
}

function refusalOfBody(request: Request, body: Buffer): Refusal | null {
  const { 'content-md5': md5, 'x-amz-checksum-crc32': crc, 'x-amz-content-sha256': sha } = request.headers

  if (md5 !== undefined && md5 !== hash('md5', body, 'base64')) return { status: 400, code: 'BadDigest' }
  if (crc !== undefined && crc !== crcOf(body)) return { status: 400, code: 'BadDigest' }
  if (sha !== undefined && sha !== 'UNSIGNED-PAYLOAD' && sha !== hash('sha256', body)) {
    return { status: 400, code: 'XAmzContentSHA256Mismatch' }
  }
  if (request.method !== 'POST' || !queryIn(request).has('delete')) return null

  const objects = String(body).split('<Object>').length - 1
  return objects === 0 || objects > DELETES_MAX ? { status: 400, code: 'MalformedXML' } : null
}

function crcOf(body: Buffer): string {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(crc32(body))
  return bytes.toString('base64')
}

/** The action that a policy must allow. `key`: '' for a request to the bucket itself. */
export function rightFor(request: Request, key: string): string {
  const { method, headers } = request
  const query = queryIn(request)

  if (query.has('versioning')) return method === 'GET' ? 's3:GetBucketVersioning' : 's3:PutBucketVersioning'
  if (query.has('versions')) return 's3:ListBucketVersions'
  if (query.has('delete')) return 's3:DeleteObject'
  if (key === '' && query.has('uploads')) return 's3:ListBucketMultipartUploads'
  if (key === '') return method === 'PUT' ? 's3:CreateBucket' : 's3:ListBucket'

  if (query.has('tagging') || 'x-amz-tagging' in headers) return 's3:PutObjectTagging'
  if (method === 'PUT' || method === 'POST') return 's3:PutObject'
  if (method !== 'DELETE') return 's3:GetObject'
  if (query.has('uploadId')) return 's3:AbortMultipartUpload'
  return query.has('versionId') ? 's3:DeleteObjectVersion' : 's3:DeleteObject'
}
