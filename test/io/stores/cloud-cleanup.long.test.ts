/** A cleanup leaves nothing behind that listings hide, or says that it may have. */

import { execFileSync } from 'node:child_process'
import { CreateMultipartUploadCommand, ListMultipartUploadsCommand } from '@aws-sdk/client-s3'
import { beforeEach, describe, expect, it } from 'vitest'
import { textOf } from '../../../src/io/stores/http/xml.ts'
import { openRemote, readSettings } from '../../../src/io/stores/remote.ts'
import { putNames } from '../../../src/work/objects/collections.ts'
import { failure, success } from '../../bucket/answers.ts'
import { Bucket, type FaultOf } from '../../bucket/bucket.ts'
import { context, onCleanup } from '../helpers.ts'
import { CREDENTIALS, sdk, setEnvironment } from './s3-servers.ts'
import { AZURE_KEY, doing, hasProgram, hideClouds, startMinio, stepThrough } from './store-servers.ts'

beforeEach(hideClouds)

const PREPARE = { name: 'prepare', type: 'prepare' }
const CLEANUP = { name: 'cleanup', type: 'cleanup' }
const prepare = { ensure_objects: [{ base_uri: 'set/', count: 3, size: 1 }] }
const OWN = 'dir/set/prepared-00000001.dat'
const FOREIGN = 'dir/set/prepared-00000003.dat'

/** Returns the bucket's endpoint. */
async function serve(faultOf: FaultOf): Promise<string> {
  const bucket = await Bucket.start({ faultOf })
  onCleanup(() => bucket.close())
  return bucket.endpoint
}

interface Entry {
  readonly name: string
  readonly id?: string
  readonly kind: 'current' | 'old' | 'uncommitted' | 'folder'
}

/** Deletes as Azure and Google do: without an ID, the current version becomes an old one. */
function without(entries: readonly Entry[], name: string, id: string | null): Entry[] {
  return entries.flatMap((entry): Entry[] => {
    if (entry.name !== name) return [entry]
    if (id !== null) return entry.id === id ? [] : [entry]
    return entry.id === undefined ? [] : [{ ...entry, kind: 'old' }]
  })
}

const versioned = (): Entry[] =>
  [FOREIGN, OWN].flatMap((name): Entry[] => [
    { name, id: '1', kind: 'old' },
    { name, id: '2', kind: 'current' },
  ])

describe('Azure', () => {
  async function start(first: Entry[]) {
    const state = { entries: first }
    setEnvironment({ AZURE_STORAGE_KEY: AZURE_KEY })
    const endpoint = await serve(({ method, key: name, query }) => {
      if (method === 'POST') return failure(400, 'FeatureNotSupported')
      if (method === 'DELETE') {
        if (state.entries.some((one) => one.name.startsWith(`${name}/`))) return failure(409, 'DirectoryIsNotEmpty')
        state.entries = without(state.entries, name, query.get('versionid'))
        return { status: 202 }
      }
      if (query.get('comp') !== 'list') return failure(404, 'BlobNotFound')
      const include = query.get('include') ?? ''
      const shown = {
        current: true,
        folder: true,
        old: include.includes('versions'),
        uncommitted: include.includes('uncommitted'),
      }
      const blobs = state.entries
        .filter((one) => shown[one.kind] && one.name.startsWith(query.get('prefix') ?? ''))
        .map(({ name, id, kind }) => [
          `<Blob><Name>${name}</Name>`,
          id === undefined ? '' : `<VersionId>${id}</VersionId>`,
          kind === 'current' && id !== undefined ? '<IsCurrentVersion>true</IsCurrentVersion>' : '',
          kind === 'uncommitted' ? '' : '<Last-Modified>today</Last-Modified>',
          kind === 'folder' ? '<ResourceType>directory</ResourceType></Blob>' : '</Blob>',
        ])
      return success(`<EnumerationResults>${blobs.flat().join('')}</EnumerationResults>`)
    })
    return { state, endpoint }
  }
  const target = 'az://account/container/dir/'

  it('deletes the versions of its own blobs, and their uncommitted blocks', async () => {
    const killed = `dir/${putNames(context(), 'killed').agentTag}1`
    const { state, endpoint } = await start([...versioned(), { name: killed, kind: 'uncommitted' }])
    const result = await stepThrough(endpoint, { target, prepare, workload: [{ op: 'put', size: 1 }] }, [CLEANUP])()
    expect(result).toMatchObject({ status: 'ok', warnings: [] })
    expect(state.entries).toEqual(versioned().filter(({ name }) => name === FOREIGN))
  })

  it('removes the folders of a hierarchical namespace, but not those of others', async () => {
    const folders = ['dir', 'dir/other', 'dir/set', 'dir/set/00', 'dir/set/01']
    const { state, endpoint } = await start([
      ...folders.map((name): Entry => ({ name, kind: 'folder' })),
      { name: 'dir/set/01/prepared-00000001.dat', kind: 'current' },
    ])
    const result = await stepThrough(endpoint, { target, prepare: { ...prepare, key_prefix_shards: 2 } }, [CLEANUP])()
    expect(result).toMatchObject({ status: 'ok', warnings: [] })
    expect(state.entries.map(({ name }) => name)).toEqual(['dir', 'dir/other'])
  })

  it('gives a blob in blocks the content type of the plan', async () => {
    const types: unknown[] = []
    const endpoint = await serve(({ headers, url }) => {
      if (url.includes('blocklist')) types.push(headers['x-ms-blob-content-type'])
      return { status: 201, headers: { etag: '"tag"' } }
    })
    setEnvironment({ AZURE_STORAGE_KEY: AZURE_KEY })
    const keys = { target, part_size: '4KiB', headers: { 'Content-Type': 'text/plain' } }
    await stepThrough(endpoint, keys, [doing('put', 1, { op: 'put', size: '9KiB' })])()
    expect(types).toEqual(['text/plain'])
  })
})

describe('Google', () => {
  const target = 'gs://bucket/dir/'

  it.each(['JSON', 'XML'])('deletes the generations of its own objects through the %s API', async (api) => {
    let entries = versioned()
    const endpoint = await serve(({ method, headers, key, query }) => {
      if (method === 'POST') return failure(400, 'NotImplemented')
      if (method === 'DELETE') {
        entries = without(entries, key, query.get('generation'))
        return { status: 204 }
      }
      if (key.includes('paceline')) return failure(404, 'NoSuchKey')
      if (query.has('versioning'))
        return success('<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>')
      if (api === 'JSON') {
        const items = entries.map(({ name, id, kind }) => ({
          name,
          generation: id,
          timeDeleted: kind === 'old' ? 'today' : undefined,
        }))
        return success(JSON.stringify({ items }))
      }
      if (headers['x-amz-interop-list-objects-format'] !== 'enabled') return success('<ListBucketResult/>')
      const versions = entries.map(
        ({ name, id, kind }) =>
          `<Version><Key>${name}</Key><VersionId>${id}</VersionId><IsLatest>${kind === 'current'}</IsLatest></Version>`,
      )
      return success(`<ListVersionsResult>${versions.join('')}</ListVersionsResult>`)
    })
    setEnvironment(
      api === 'JSON' ? { STORAGE_EMULATOR_HOST: endpoint } : { GS_ACCESS_KEY_ID: 'G', GS_SECRET_ACCESS_KEY: 'secret' },
    )
    const next = stepThrough(endpoint, { target, prepare }, [doing('versions', 1, { op: 'versions' }), CLEANUP])
    expect((await next()).errorSamples).toEqual([])
    expect(await next()).toMatchObject({ status: 'ok', warnings: [] })
    expect(entries).toEqual(versioned().filter(({ name }) => name === FOREIGN))
  })

  it('creates buckets without soft delete', async () => {
    const buckets: unknown[] = []
    const endpoint = await serve(({ url, body }) => {
      if (url.split('?')[0] === '/storage/v1/b') buckets.push(JSON.parse(`${body}`))
      return { status: buckets.length === 0 ? 404 : 200, body: '{}' }
    })
    setEnvironment({ STORAGE_EMULATOR_HOST: endpoint })
    await stepThrough(endpoint, { target, create_bucket: true }, [doing('put', 1, { op: 'put', size: 1 })])()
    expect(buckets).toMatchObject([{ softDeletePolicy: { retentionDurationSeconds: '0' } }])
  })
})

it('a new S3 bucket allows SSE-C if the plan uses it', async () => {
  const settings: string[] = []
  const endpoint = await serve(({ method, url, body }) => {
    if (url.endsWith('?encryption=')) settings.push(`${body}`)
    return method === 'GET' ? failure(404, 'NoSuchBucket') : success('', { etag: '"tag"' })
  })
  setEnvironment({
    AWS_ACCESS_KEY_ID: 'A',
    AWS_SECRET_ACCESS_KEY: 'secret',
    PACELINE_SSE_C_KEY: Buffer.alloc(32).toString('base64'),
  })
  const keys = { target: 's3://bucket/', create_bucket: true, encryption: 'sse-c' }
  await stepThrough(endpoint, keys, [doing('put', 1, { op: 'put', size: 1 })])()
  expect(settings).toEqual([expect.stringContaining('<BlockedEncryptionTypes><EncryptionType>NONE<')])
})

describe.skipIf(!hasProgram('minio') || !hasProgram('curl'))('MinIO', () => {
  it('leaves no version or upload with the rights that the manual lists, and says so if it lacks them', async () => {
    const endpoint = await startMinio()
    const keys = { target: 's3://bench/dir/', prepare }
    const remote = await openRemote(await readSettings([keys.target], endpoint, { createBucket: 'versioned' }))
    onCleanup(remote.close)
    const store = remote.open(keys.target)
    await store.createBucket(() => {})
    const client = sdk({ endpoint, bucket: 'bench', base: keys.target })
    const run = async (onBucket: string[], Condition?: object): Promise<string[]> => {
      const onObjects = ['PutObject', 'GetObject', 'DeleteObject', 'DeleteObjectVersion', 'AbortMultipartUpload']
      const allow = (actions: string[], resource: string, more = {}) => ({
        Effect: 'Allow',
        Action: actions.map((action) => `s3:${action}`),
        Resource: [`arn:aws:s3:::${resource}`],
        ...more,
      })
      const Statement = [
        allow(onObjects, 'bench/dir/*'),
        allow(['ListBucketMultipartUploads', ...(Condition === undefined ? [] : ['GetBucketVersioning'])], 'bench'),
        ...(onBucket.length === 0 ? [] : [allow(onBucket, 'bench', { Condition })]),
      ]
      const policy = JSON.stringify({ Version: '2012-10-17', Statement })
      const user = `${CREDENTIALS.accessKeyId}:${CREDENTIALS.secretAccessKey}`
      const form = ['-d', 'Action=AssumeRole&Version=2011-06-15', '--data-urlencode', `Policy=${policy}`]
      const role = `${execFileSync('curl', ['-s', '--aws-sigv4', 'aws:amz:us-east-1:sts', '-u', user, ...form, `${endpoint}/`])}`
      setEnvironment({
        AWS_ACCESS_KEY_ID: textOf(role, 'AccessKeyId') ?? role,
        AWS_SECRET_ACCESS_KEY: textOf(role, 'SecretAccessKey') ?? '',
        AWS_SESSION_TOKEN: textOf(role, 'SessionToken') ?? '',
      })
      const next = stepThrough(endpoint, keys, [PREPARE, CLEANUP])
      await next()
      const { reason, warnings } = await next()
      return [reason, ...warnings].filter((one) => one !== '')
    }
    await client.send(new CreateMultipartUploadCommand({ Bucket: 'bench', Key: OWN }))
    const lists = ['ListBucket', 'ListBucketVersions']
    expect(await run(lists)).toEqual([])
    expect(await store.list('', true)).toBe(0)
    expect(
      (await client.send(new ListMultipartUploadsCommand({ Bucket: 'bench', Prefix: OWN }))).Uploads,
    ).toBeUndefined()
    expect(await run(lists, { StringLike: { 's3:prefix': ['dir/*'] } })).toEqual([])
    expect(await store.list('', true)).toBe(0)
    expect(await run([])).toEqual([
      expect.stringContaining('Old versions may be left'),
      expect.stringContaining('Objects may be left'),
    ])
    expect(await store.list('')).toBe(0)
  })
})
