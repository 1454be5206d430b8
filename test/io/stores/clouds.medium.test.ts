/** Azure and Google: their settings, and servers that answer as their documentation says. */

import { generateKeyPairSync, verify } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { beforeEach, describe, expect, it } from 'vitest'
import { impliedClouds } from '../../../src/io/mod.ts'
import { readSettings, serversOf } from '../../../src/io/stores/remote.ts'
import { success } from '../../bucket/answers.ts'
import { Bucket } from '../../bucket/bucket.ts'
import { onCleanup } from '../../cleanups.ts'
import { countOf, isData, tempFolder } from '../helpers.ts'
import { sendError, setEnvironment, startScript } from './s3-servers.ts'
import { AZURE_KEY, doing, hideClouds, stepThrough } from './store-servers.ts'

beforeEach(hideClouds)

const AZ = 'az://account/container/'
const GS = 'gs://bucket/'
const prepare = { ensure_objects: [{ count: 4, size: 0 }] }
const CLEANUP = { name: 'cleanup', type: 'cleanup' }
const put = [doing('put', 1, { op: 'put', size: 1 })]

const batchAnswer = (statuses: readonly number[]): string =>
  `${statuses
    .map((status, id) => `--b\r\nContent-ID: ${id}\r\n\r\nHTTP/1.1 ${status} Text\r\n\r\n`)
    .reverse()
    .join('')}--b--`

it.each([
  [AZ, null, {}, 'https://account.blob.core.windows.net'],
  [
    AZ,
    null,
    { AZURE_STORAGE_CONNECTION_STRING: 'AccountName=account;EndpointSuffix=cloud.test' },
    'https://account.blob.cloud.test',
  ],
  [
    AZ,
    null,
    { AZURE_STORAGE_CONNECTION_STRING: 'UseDevelopmentStorage=true' },
    'http://127.0.0.1:10000/devstoreaccount1',
  ],
  [
    AZ,
    'http://localhost:1',
    { AZURE_STORAGE_CONNECTION_STRING: 'BlobEndpoint=http://a.test' },
    'http://localhost:1/account',
  ],
  [AZ, 'http://127.0.0.1:1/account/', {}, 'http://127.0.0.1:1/account'],
  [GS, null, { AWS_ENDPOINT_URL: 'http://127.0.0.1:1' }, 'https://storage.googleapis.com'],
  [GS, null, { STORAGE_EMULATOR_HOST: 'localhost:1' }, 'http://localhost:1'],
])('%s with the endpoint %s and %j is on %s', async (uri, endpoint, variables, url) => {
  setEnvironment(variables)
  expect(await serversOf(uri, endpoint)).toMatchObject([{ url }])
  expect(await impliedClouds([uri], endpoint)).toHaveLength(url.startsWith('https') ? 1 : 0)
})

it.each([
  [AZ, {}, 'set AZURE_STORAGE_CONNECTION_STRING'],
  [AZ, { AZURE_STORAGE_KEY: 'not a key' }, "isn't base64"],
  [AZ, { AZURE_STORAGE_SAS_TOKEN: 'https://a.test/?sv=1&sig=2' }, 'query of a URL'],
  [GS, {}, 'set GS_ACCESS_KEY_ID'],
  [GS, { GOOGLE_APPLICATION_CREDENTIALS: '/no/such/file' }, "can't be read"],
])('%s with %j has no credentials', async (uri, variables, words) => {
  setEnvironment(variables)
  await expect(readSettings([uri], 'http://127.0.0.1:1')).rejects.toMatchObject({
    code: 'NO_CREDENTIALS',
    message: expect.stringContaining(words),
  })
})

function hasIdentity(): boolean {
  try {
    return createRequire(import.meta.url).resolve('@azure/identity') !== ''
  } catch {
    return false
  }
}

describe('Azure', () => {
  it('repeats requests to a busy server, counts them, and keeps the token out of results', async () => {
    const { endpoint } = await startScript(({ url = '' }, response, count) =>
      sendError(
        response,
        count === 1 ? 503 : 400,
        count === 1 ? 'ServerBusy' : 'InvalidUri',
        decodeURIComponent(url).replace('&', ' '),
      ),
    )
    setEnvironment({ AZURE_STORAGE_SAS_TOKEN: 'sv=1&sig=hidden%2B' })
    const result = await stepThrough(endpoint, { target: AZ }, put)()
    expect(result.repeated).toBe(1)
    expect(result.errorSamples[0]?.message).toContain('sig=***')
    expect(JSON.stringify(result)).not.toContain('hidden')
  })

  it("keeps the values of the plan's and the op's headers out of results", async () => {
    const { endpoint } = await startScript(({ headers }, response) =>
      sendError(response, 400, 'InvalidHeaderValue', `Bad: ${headers['x-team']}, ${headers['x-op']}`),
    )
    setEnvironment({ AZURE_STORAGE_SAS_TOKEN: 'sv=1&sig=a1b2' })
    const own = [doing('put', 1, { op: 'put', size: 1, headers: { 'x-op': 'of-the-op' } })]
    const result = await stepThrough(endpoint, { target: AZ, headers: { 'x-team': 'of-the-plan' } }, own)()
    expect(result.errorSamples[0]?.message).toContain('Bad: ***, ***')
  })

  it('sends nothing with the credentials of another account', async () => {
    const { endpoint, requests } = await startScript((_request, response) => response.end())
    setEnvironment({ AZURE_STORAGE_CONNECTION_STRING: `AccountName=other;AccountKey=${AZURE_KEY}` })
    expect(await stepThrough(endpoint, { target: AZ }, put)()).toMatchObject({ code: 'NO_CREDENTIALS' })
    expect(requests).toEqual([])
  })

  it('reads each answer in a batch, and repeats the deletes that may succeed later', async () => {
    const { endpoint, requests } = await startScript((_request, response) =>
      response.end(batchAnswer([202, 404, 403, 503])),
    )
    setEnvironment({ AZURE_STORAGE_KEY: AZURE_KEY })
    const result = await stepThrough(endpoint, { target: AZ, prepare, concurrency: 1 }, [
      doing('delete', 1, { op: 'multi_delete', path: '*' }),
    ])()
    expect([countOf(result, 'delete'), result.repeated]).toMatchObject([{ count: 3, errors: 1 }, 1])
    expect(requests.map(({ method }) => method)).toEqual(['POST', 'DELETE'])
  })

  it.skipIf(!hasIdentity())("gets one token of Entra ID for all requests, through Azure's library", async () => {
    const { endpoint, requests } = await startScript((_request, response) => response.end())
    const folder = tempFolder()
    const answer = `{\\"accessToken\\":\\"token$$\\",\\"expires_on\\":4000000000}`
    writeFileSync(`${folder}/az`, `#!/bin/sh\necho "${answer}"\n`, { mode: 0o755 })
    setEnvironment({ AZURE_TOKEN_CREDENTIALS: 'AzureCliCredential', PATH: `${folder}:${process.env.PATH}` })
    expect((await stepThrough(endpoint, { target: AZ }, [doing('put', 5, { op: 'put', size: 1 })])()).reason).toBe('')
    expect([...new Set(requests.map(({ headers }) => headers.authorization))]).toEqual([
      expect.stringMatching(/^Bearer token\d+$/),
    ])
  })
})

/** Google's token service and JSON API, with two objects on each page. It keeps only a part of the first chunk of an upload. */
async function startGoogle(): Promise<{ endpoint: string; objects: Map<string, Buffer> }> {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const bucket = await Bucket.start({ hasAwsRules: false })
  onCleanup(() => bucket.close())
  const { endpoint, objects } = bucket
  const json = (value: unknown, status = 200) => ({ status, body: JSON.stringify(value) })

  bucket.faultOf = ({ op, key, url, query, headers, body }, serve) => {
    const [path = ''] = url.split('?')
    if (path === '/token') {
      const [head, claims, signature = ''] = new URLSearchParams(`${body}`).get('assertion')?.split('.') ?? []
      const isGood = verify('sha256', Buffer.from(`${head}.${claims}`), publicKey, Buffer.from(signature, 'base64url'))
      return json(isGood ? { access_token: 'token', expires_in: 3600 } : {})
    }
    if (headers.authorization !== 'Bearer token') return json({}, 401)
    if (query.get('uploadType') === 'resumable')
      return success('', { location: `${endpoint}${path}?upload_id=${JSON.parse(`${body}`).name}` })

    const upload = query.get('upload_id')
    if (upload !== null) {
      const [from, , size] = headers['content-range']?.match(/\d+/g)?.map(Number) ?? []
      const before = objects.get(upload) ?? Buffer.alloc(0)
      if (from !== before.length) return json({}, 400)
      const kept = Buffer.concat([before, from === 0 ? body.subarray(0, 300_001) : body])
      objects.set(upload, kept)
      return kept.length === size
        ? json({ size: `${size}` })
        : { status: 308, headers: { range: `bytes=0-${kept.length - 1}` } }
    }

    // A copy takes two requests.
    const [, source = '', copy] = /(.*)\/rewriteTo\/b\/[^/]+\/o\/(.*)/.exec(key) ?? []
    const data = objects.get(source)
    if (copy !== undefined && data === undefined) return json({ error: { message: 'No such object' } }, 404)
    if (copy !== undefined && data !== undefined)
      return json({ done: query.has('rewriteToken') && objects.set(copy, data).has(copy), rewriteToken: 'more' })

    if (op === 'list' || op === 'versions') query.set('maxResults', '2')
    return serve({ query })
  }
  const file = `${tempFolder()}/account.json`
  const private_key = privateKey.export({ type: 'pkcs8', format: 'pem' })
  writeFileSync(
    file,
    JSON.stringify({ type: 'service_account', client_email: 'a@b.test', private_key, token_uri: `${endpoint}/token` }),
  )
  setEnvironment({ GOOGLE_APPLICATION_CREDENTIALS: file })
  return { endpoint, objects }
}

describe('Google', () => {
  it("gets no checksums of AWS with an HMAC key, and single deletes if it doesn't take batches", async () => {
    const { endpoint, requests } = await startScript(({ method }, response) =>
      method === 'POST' ? sendError(response, 400, 'NotImplemented') : response.end('<ListBucketResult/>'),
    )
    setEnvironment({ GS_ACCESS_KEY_ID: 'GOOG1', GS_SECRET_ACCESS_KEY: 'secret' })
    const next = stepThrough(endpoint, { target: GS, prepare }, [...put, CLEANUP])
    await next()
    expect(requests[0]?.headers.authorization).toMatch(/GOOG1\/\d+\/auto\/.*=host;x-amz-content-sha256;x-amz-date,/)
    expect(await next()).toMatchObject({ status: 'ok', objects: { deleted: 4 } })
    // A plan with a cleanup also deletes a probe, to see that it may. The listing lacks the put, so that is deleted by name.
    expect(requests.filter(({ method, url }) => method === 'DELETE' && !url.includes('.paceline-'))).toHaveLength(4 + 1)
  })

  it('runs a whole plan through the JSON API with a service account', async () => {
    const { endpoint, objects } = await startGoogle()
    objects.set('dir/foreign', Buffer.alloc(1))
    const keys = {
      target: `${GS}dir/`,
      verify: true,
      part_size: '5MiB',
      prepare: { ensure_objects: [{ count: 2, size: '6MiB' }] },
    }
    const ops = ['get', 'stat', 'put', 'copy', 'list', 'delete'] as const
    const first = ['validation', 'prepare'].map((type) => ({ name: type, type }))
    const next = stepThrough(endpoint, keys, [
      ...first,
      ...ops.map((op) => doing(op, 2, { op, path: '*', size: 9 })),
      CLEANUP,
    ])
    for (const _ of first) expect((await next()).reason).toBe('')
    for (const op of ops) expect(countOf(await next(), op), op).toMatchObject({ count: 2, errors: 0 })
    expect([...objects.keys()].filter(isData)).toHaveLength(5)
    expect((await next()).reason).toBe('')
    expect([...objects.keys()].filter(isData)).toEqual(['dir/foreign'])
  })
})
