/** Agents and lanes that do the same thing at once, on servers that let only one of them succeed. */

import { beforeEach, describe, expect, it } from 'vitest'
import { ContentPool, contentKey } from '../../../src/io/contents/content.ts'
import { provideBucket } from '../../../src/io/stores/http/probe.ts'
import { Operation } from '../../../src/io/stores/operation.ts'
import { openRemote, readSettings } from '../../../src/io/stores/remote.ts'
import type { StoreOptions } from '../../../src/work/types.ts'
import { onCleanup, RANDOM } from '../helpers.ts'
import { type Answer, sendError, setEnvironment, startScript } from './s3-servers.ts'
import { AZURE_KEY, hideClouds } from './store-servers.ts'

beforeEach(hideClouds)

async function open(base: string, answer: Answer, options: StoreOptions = {}) {
  const { endpoint, requests } = await startScript(answer)
  const remote = await openRemote(await readSettings([base], endpoint, options))
  onCleanup(remote.close)
  return { store: remote.open(base), requests }
}

describe('a new bucket', () => {
  /** `refusals`: the answers to the first changes. Later ones succeed. Returns the queries of all changes. */
  async function create(refusals: ([number, string] | null)[]): Promise<string[]> {
    const answer: Answer = ({ method }, response) => {
      const refusal = method === 'GET' ? ([404, 'NoSuchBucket'] as const) : refusals.shift()
      if (refusal == null) response.end()
      else sendError(response, refusal[0], refusal[1])
    }
    const { store, requests } = await open('s3://bucket/', answer, { createBucket: 'versioned' })
    await provideBucket(store, () => {})
    return requests.filter(({ method }) => method === 'PUT').map(({ url }) => url.split('?')[1] ?? 'create')
  }

  it('is created again after "try again"', async () => {
    expect(await create([[409, 'OperationAborted']])).toEqual(['create', 'create', 'versioning='])
  })

  it.each([
    [409, 'OperationAborted'],
    [404, 'NoSuchBucket'],
  ])('gets its versions after %i %s', async (status, code) => {
    const changes = await create([null, [status, code], [409, 'BucketAlreadyOwnedByYou']])
    expect(changes).toEqual(['create', 'versioning=', 'create', 'versioning='])
  })

  it('that refuses versions is an error', async () => {
    await expect(create([null, [409, 'InvalidBucketState']])).rejects.toThrow('InvalidBucketState')
  })
})

describe('an upload to Azure whose blocks are gone', () => {
  /** The first `losses` lists of blocks are refused. `etagAfter`: the blob's ETag after this many refusals. */
  async function upload(losses: number, etagAfter: (refused: number) => string) {
    setEnvironment({ AZURE_STORAGE_KEY: AZURE_KEY })
    let refused = 0
    const { store } = await open('az://account/bucket/', ({ method, url = '' }, response) => {
      if (method === 'HEAD') response.writeHead(200, { etag: etagAfter(refused) }).end()
      else if (!url.includes('comp=blocklist') || refused === losses) response.writeHead(201).end()
      else {
        refused++
        sendError(response, 400, 'InvalidBlockList')
      }
    })

    const op = new Operation()
    op.ref.name('', 'a')
    const content = new ContentPool(RANDOM).open(contentKey(store.base, 'a'), 8192)
    const outcome = await store.put(op.ref, 8192, content, 4096, op).catch(({ message }) => message)
    return { outcome, retries: op.retries }
  }

  it('starts again while other writers get through', async () => {
    expect(await upload(5, (refused) => `"${refused}"`)).toEqual({ outcome: 8192, retries: 5 })
  })

  it('fails if nobody else has written the blob', async () => {
    expect(await upload(5, () => '"1"')).toEqual({ outcome: expect.stringContaining('InvalidBlockList'), retries: 1 })
  })
})
