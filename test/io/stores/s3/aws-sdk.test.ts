/** AWS's own SDK judges each kind of request: both clients do the same on one server, and each difference needs a reason. */

import { hash } from 'node:crypto'
import { createServer } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { S3 } from '@aws-sdk/client-s3'
import { XMLParser } from 'fast-xml-parser'
import { beforeEach, describe, expect, it } from 'vitest'
import { queryIn, type Request, refusalOf } from '../../../../bench/calibration/storage/aws-rules.ts'
import { openRemote, readSettings } from '../../../../src/io/stores/remote.ts'
import type { S3Store } from '../../../../src/io/stores/s3/store.ts'
import { ObjectRef } from '../../../../src/io/stores/types.ts'
import type { StoreOptions } from '../../../../src/work/types.ts'
import { onCleanup } from '../../helpers.ts'
import { CREDENTIALS, SECRETS, setEnvironment } from '../s3-servers.ts'
import { hideClouds, listen } from '../store-servers.ts'

interface Sent extends Request {
  readonly body: Buffer
}

/** The differences that stay. "Signing" is the page "Signature Calculations for the Authorization Header" of S3's API reference. */
const ALLOWED: readonly { readonly difference: RegExp; readonly why: string; appliesTo?(ours: Sent): boolean }[] = [
  {
    difference: /^only the SDK sends (user-agent|x-amz-user-agent|amz-sdk-invocation-id|amz-sdk-request)$/,
    why: 'They describe the SDK. No operation in its model of the API (@aws-sdk/client-s3, models) has them',
  },
  { difference: /^only the SDK sends connection$/, why: 'HTTP/1.1 keeps connections by default (RFC 9112, 9.3)' },
  {
    difference: /^only the SDK signs (content-length|range)$/,
    why: 'Signing: only host, Content-MD5 and x-amz-* must be signed',
  },
  {
    difference: /^x-amz-content-sha256 differs$/,
    why: 'Signing: UNSIGNED-PAYLOAD is allowed. Hashing would limit the client; sign_payload turns it on',
    appliesTo: ({ headers }) => headers['x-amz-content-sha256'] === 'UNSIGNED-PAYLOAD',
  },
  {
    difference: /^only the SDK sends content-type$/,
    why: "ContentType is optional in the model's PutObjectRequest, and no part of its other requests with a body",
  },
  {
    difference: /^only the SDK sends x-amz-sdk-checksum-algorithm$/,
    why: "By ChecksumAlgorithm in the model, only the SDK uses it. For Object Lock, AWS's answer asks for the checksum itself (versity/versitygw#1776)",
  },
  {
    difference: /^only the SDK sends x-amz-checksum-mode$/,
    why: 'ChecksumMode is optional in the model. Paceline compares the contents themselves',
  },
  {
    difference: /^(only Paceline sends content-md5|only the SDK sends x-amz-checksum-crc32)$/,
    why: 'The model names Content-MD5 for these requests (see DeleteObjectsCommand), and older servers know no other checksum',
    appliesTo: isXml,
  },
  { difference: /^content-length differs$/, why: 'The XML declaration is optional (XML 1.0, 2.8)', appliesTo: isXml },
]

const Bucket = 'bucket'
const Key = "a b/ü+(1)&'=.dat"
const OBJECT = { Bucket, Key }
const Body = Buffer.from('contents')
const PUT = { ...OBJECT, Body }
const UPLOAD = { ...OBJECT, UploadId: 'a+b/c' }
const ETag = '"1"'
const REGION = 'eu-west-3'
const CUSTOMER_KEY = Buffer.alloc(32, 7).toString('base64')
const SSE_C = { SSECustomerAlgorithm: 'AES256', SSECustomerKey: CUSTOMER_KEY }
const LISTING = { Bucket, Prefix: 'a b/', MaxKeys: 1000 }
const OWNED = { start: 'a b/', hasObject: () => true }

const REF = new ObjectRef()
REF.name('', Key)

interface Kind {
  readonly options?: StoreOptions
  ours(store: S3Store): Promise<unknown>
  theirs(sdk: S3): Promise<unknown>
}

const write = (store: S3Store): Promise<unknown> => store.write(Key, Body)

const KINDS: Readonly<Record<string, Kind>> = {
  'a put': { ours: write, theirs: (sdk) => sdk.putObject(PUT) },
  'a put without a checksum': { options: { checksum: 'none' }, ours: write, theirs: (sdk) => sdk.putObject(PUT) },
  'a put with a signed body': { options: { signsPayload: true }, ours: write, theirs: (sdk) => sdk.putObject(PUT) },
  'a put with MD5': {
    options: { checksum: 'md5' },
    ours: write,
    theirs: (sdk) => sdk.putObject({ ...PUT, ContentMD5: hash('md5', Body, 'base64') }),
  },
  'a put with headers, tags, a class and KMS': {
    options: {
      headers: { 'content-type': 'text/plain', 'x-amz-meta-note': 'two  spaces' },
      tags: { a: 'b c' },
      storageClass: 'STANDARD_IA',
      encryption: 'sse-kms',
      kmsKeyId: 'alias/bench',
    },
    ours: write,
    theirs: (sdk) =>
      sdk.putObject({
        ...PUT,
        ContentType: 'text/plain',
        Metadata: { note: 'two  spaces' },
        Tagging: 'a=b%20c',
        StorageClass: 'STANDARD_IA',
        ServerSideEncryption: 'aws:kms',
        SSEKMSKeyId: 'alias/bench',
      }),
  },
  'a put with SSE-C': {
    options: { encryption: 'sse-c' },
    ours: write,
    theirs: (sdk) => sdk.putObject({ ...PUT, ...SSE_C }),
  },
  'a put of a new object': {
    ours: (store) => store.writeIf(Key, Body, null, () => false),
    theirs: (sdk) => sdk.putObject({ ...PUT, IfNoneMatch: '*' }),
  },
  'a put over one version': {
    ours: (store) => store.writeIf(Key, Body, ETag, () => false),
    theirs: (sdk) => sdk.putObject({ ...PUT, IfMatch: ETag }),
  },
  'a get': {
    options: { encryption: 'sse-s3' },
    ours: (store) => store.get(REF, null),
    theirs: (sdk) => sdk.getObject(OBJECT),
  },
  'a get with SSE-C': {
    options: { encryption: 'sse-c' },
    ours: (store) => store.get(REF, null),
    theirs: (sdk) => sdk.getObject({ ...OBJECT, ...SSE_C }),
  },
  'a get in ranges': {
    ours: (store) => store.getInParts(REF, 4, null),
    async theirs(sdk) {
      await sdk.getObject({ ...OBJECT, Range: 'bytes=0-3' })
      await sdk.getObject({ ...OBJECT, Range: 'bytes=4-7', IfMatch: ETag })
    },
  },
  'a stat': { ours: (store) => store.stat(REF), theirs: (sdk) => sdk.headObject(OBJECT) },
  'a delete': { ours: (store) => store.remove(REF), theirs: (sdk) => sdk.deleteObject(OBJECT) },
  'a delete of a version': {
    ours: (store) => store.removeVersion(Key, 'a+b'),
    theirs: (sdk) => sdk.deleteObject({ ...OBJECT, VersionId: 'a+b' }),
  },
  'a batch of deletes': {
    ours: (store) => store.removeMany([Key, 'b']),
    async theirs(sdk) {
      await sdk.getBucketVersioning({ Bucket })
      await sdk.deleteObjects({ Bucket, Delete: { Quiet: true, Objects: [{ Key }, { Key: 'b' }] } })
    },
  },
  'a copy with SSE-C and tags': {
    options: { encryption: 'sse-c', tags: { a: 'b' } },
    ours: (store) => store.copy(store, REF, 'copy'),
    theirs: (sdk) =>
      sdk.copyObject({
        ...SSE_C,
        Bucket,
        Key: 'copy',
        CopySource: '/bucket/a%20b/%C3%BC%2B%281%29%26%27%3D.dat',
        CopySourceSSECustomerAlgorithm: 'AES256',
        CopySourceSSECustomerKey: CUSTOMER_KEY,
        Tagging: 'a=b',
        TaggingDirective: 'REPLACE',
      }),
  },
  'new tags': {
    options: { tags: { a: 'b' } },
    ours: (store) => store.tag(REF),
    theirs: (sdk) => sdk.putObjectTagging({ ...OBJECT, Tagging: { TagSet: [{ Key: 'a', Value: 'b' }] } }),
  },
  'a listing of two pages': {
    async ours(store) {
      for await (const { names } of store.entries({ start: 'a b/', after: Key })) expect(names).toEqual([])
    },
    async theirs(sdk) {
      await sdk.listObjectsV2({ ...LISTING, EncodingType: 'url', StartAfter: Key })
      await sdk.listObjectsV2({ ...LISTING, EncodingType: 'url', ContinuationToken: 'a+b=' })
    },
  },
  'a glance at the bucket': {
    ours: (store) => store.glance(),
    theirs: (sdk) => sdk.listObjectsV2({ Bucket, Prefix: '', MaxKeys: 1, Delimiter: '/', EncodingType: 'url' }),
  },
  'a listing of versions': {
    ours: (store) => store.list('a b/', true),
    theirs: (sdk) => sdk.listObjectVersions(LISTING),
  },
  'a multipart upload': {
    ours: (store) => store.uploadIf(Key, Body, null, (last) => store.endpoint.request(last)),
    async theirs(sdk) {
      await sdk.createMultipartUpload({ ...OBJECT, ChecksumAlgorithm: 'CRC32' })
      const { ChecksumCRC32 } = await sdk.uploadPart({ ...UPLOAD, PartNumber: 1, Body })
      const Parts = [{ PartNumber: 1, ETag, ChecksumCRC32 }]
      await sdk.completeMultipartUpload({ ...UPLOAD, IfNoneMatch: '*', MultipartUpload: { Parts } })
    },
  },
  'a multipart upload with MD5 and SSE-C': {
    options: { checksum: 'md5', encryption: 'sse-c' },
    ours: (store) => store.uploadIf(Key, Body, ETag, (last) => store.endpoint.request(last)),
    async theirs(sdk) {
      await sdk.createMultipartUpload({ ...OBJECT, ...SSE_C })
      await sdk.uploadPart({ ...UPLOAD, ...SSE_C, PartNumber: 1, Body, ContentMD5: hash('md5', Body, 'base64') })
      const Parts = [{ PartNumber: 1, ETag }]
      await sdk.completeMultipartUpload({ ...UPLOAD, ...SSE_C, IfMatch: ETag, MultipartUpload: { Parts } })
    },
  },
  'the abort of unfinished uploads': {
    ours: (store) => store.abortUploads(OWNED),
    async theirs(sdk) {
      await sdk.listMultipartUploads({ Bucket, Prefix: 'a b/', MaxUploads: 1000 })
      await sdk.abortMultipartUpload(UPLOAD)
    },
  },
  'a new bucket with versions and SSE-C': {
    options: { createBucket: 'versioned', encryption: 'sse-c' },
    ours: (store) => store.createBucket(() => {}),
    async theirs(sdk) {
      await sdk.createBucket({ Bucket, CreateBucketConfiguration: { LocationConstraint: REGION } })
      await sdk.putBucketEncryption({
        Bucket,
        ServerSideEncryptionConfiguration: {
          Rules: [
            {
              ApplyServerSideEncryptionByDefault: { SSEAlgorithm: 'AES256' },
              BlockedEncryptionTypes: { EncryptionType: ['NONE'] },
            },
          ],
        },
      })
      await sdk.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } })
    },
  },
}

function answerTo(request: Request): string {
  const { method, headers } = request
  const query = queryIn(request)
  const upload = `<Key>${Key.replace('&', '&amp;')}</Key><UploadId>${UPLOAD.UploadId}</UploadId>`

  if (query.has('start-after'))
    return '<ListBucketResult><NextContinuationToken>a+b=</NextContinuationToken></ListBucketResult>'
  if (query.has('list-type')) return '<ListBucketResult/>'
  if (query.has('versions')) return '<ListVersionsResult/>'
  if (query.has('delete')) return '<DeleteResult/>'
  if (method === 'POST' || 'x-amz-copy-source' in headers) return `<Result>${upload}<ETag>${ETag}</ETag></Result>`
  if (method !== 'GET') return ''
  if (query.has('versioning')) return '<VersioningConfiguration/>'
  if (query.has('uploads')) return `<ListMultipartUploadsResult><Upload>${upload}</Upload></ListMultipartUploadsResult>`
  return 'half'
}

async function startRecorder(sent: Sent[]): Promise<string> {
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request
    sent.push({ method, url, headers, body: await buffer(request) })

    const { range, 'x-amz-checksum-crc32': crc } = headers
    if (crc !== undefined) response.setHeader('x-amz-checksum-crc32', crc)
    if (range !== undefined) response.setHeader('content-range', `${range.replace('=', ' ')}/8`)
    response.writeHead(range === undefined ? 200 : 206, { etag: ETag }).end(answerTo(request))
  })
  return `http://127.0.0.1:${await listen(server)}`
}

async function requestsOf({ options = {}, ours, theirs }: Kind): Promise<{ ours: Sent[]; theirs: Sent[] }> {
  const sent: Sent[] = []
  const endpoint = await startRecorder(sent)

  const remote = await openRemote(await readSettings(['s3://bucket/'], endpoint, options))
  onCleanup(() => remote.close())
  await ours(remote.open('s3://bucket/') as S3Store)
  const ofPaceline = sent.splice(0)

  const sdk = new S3({
    endpoint,
    region: REGION,
    forcePathStyle: true,
    credentials: { ...CREDENTIALS, sessionToken: 'session' },
    requestChecksumCalculation: options.checksum === undefined ? 'WHEN_SUPPORTED' : 'WHEN_REQUIRED',
  })
  onCleanup(() => sdk.destroy())
  await theirs(sdk)

  return { ours: ofPaceline, theirs: sent }
}

function isXml({ body }: Sent): boolean {
  return String(body).startsWith('<')
}

/** All but the headers. The SDK names its operation in `x-id`, and ends the path of a bucket with a slash. */
function meaningOf(request: Sent): object {
  const { method, url = '', body } = request
  const { 'x-id': _, ...query } = Object.fromEntries(queryIn(request))
  const parser = new XMLParser({ ignoreDeclaration: true, ignoreAttributes: false, htmlEntities: true })

  return { method, path: url.replace(/\/?(\?.*)?$/, ''), query, body: isXml(request) ? parser.parse(body) : body }
}

function differencesOf(ours: Sent, theirs: Sent): string[] {
  const signs = ({ headers }: Sent, name: string): boolean =>
    new RegExp(`[=;]${name}[;,]`).test(`${headers.authorization}`)

  return Object.keys({ ...ours.headers, ...theirs.headers }).flatMap((name) => {
    if (!(name in ours.headers)) return `only the SDK sends ${name}`
    if (!(name in theirs.headers)) return `only Paceline sends ${name}`

    const found: string[] = []
    if (signs(theirs, name) && !signs(ours, name)) found.push(`only the SDK signs ${name}`)
    if (signs(ours, name) && !signs(theirs, name)) found.push(`only Paceline signs ${name}`)

    const dependsOnTime = name === 'authorization' || name === 'x-amz-date'
    if (!dependsOnTime && ours.headers[name] !== theirs.headers[name]) found.push(`${name} differs`)
    return found
  })
}

beforeEach(() => {
  hideClouds()
  setEnvironment({
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    AWS_SESSION_TOKEN: 'session',
    AWS_REGION: REGION,
    AWS_EC2_METADATA_DISABLED: 'true',
    PACELINE_SSE_C_KEY: CUSTOMER_KEY,
  })
})

it.each(Object.entries(KINDS))("%s is sent as by AWS's SDK", async (_, kind) => {
  const { ours, theirs } = await requestsOf(kind)
  expect(ours.map(meaningOf)).toEqual(theirs.map(meaningOf))

  for (const [at, request] of ours.entries()) {
    const allowed = ALLOWED.filter((one) => one.appliesTo?.(request) ?? true)
    const differences = differencesOf(request, theirs[at] as Sent)
    expect(
      differences.filter((text) => !allowed.some(({ difference }) => difference.test(text))),
      request.url,
    ).toEqual([])
  }
  for (const request of [...ours, ...theirs]) expect(refusalOf(request, request.body, SECRETS), request.url).toBeNull()
})

describe("the tests' buckets refuse", () => {
  it.each<[string, Partial<Sent>, string]>([
    ['an unsigned Content-MD5', { headers: { 'content-md5': hash('md5', Body, 'base64') } }, 'AccessDenied'],
    ['an unsigned header of AWS', { headers: { 'x-amz-acl': 'private' } }, 'AccessDenied'],
    ['an old request', { headers: { 'x-amz-date': '20200101T000000Z' } }, 'RequestTimeTooSkewed'],
    ['the signature of another path', { url: '/bucket/other' }, 'SignatureDoesNotMatch'],
    ['the checksum of another body', { body: Buffer.from('other') }, 'BadDigest'],
  ])('%s', async (_, change, code) => {
    const { theirs } = await requestsOf(KINDS['a put'] as Kind)
    const right = theirs[0] as Sent
    const wrong = { ...right, ...change, headers: { ...right.headers, ...change.headers } }

    expect(refusalOf(wrong, wrong.body, SECRETS)?.code).toBe(code)
  })
})
