/** Servers and proxies that answer with 200 although nothing has happened, and servers that can't delete many objects at once. */

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import type { HttpStore } from '../../../../src/io/stores/http/store.ts'
import { openRemote, readSettings } from '../../../../src/io/stores/remote.ts'
import { ObjectRef } from '../../../../src/io/stores/types.ts'
import { classOf } from '../../../../src/shared/io-errors.ts'
import { type Lies, LyingS3 } from '../../../bucket/lying-s3.ts'
import {
  cleanup,
  context,
  countOf,
  isData,
  objectSet,
  onCleanup,
  op,
  operations,
  prepare,
  runStage,
} from '../../helpers.ts'
import { type Answer, engineOfEachTest, setEnvironment, startScript } from '../s3-servers.ts'
import { AZURE_KEY, hideClouds } from '../store-servers.ts'

beforeEach(hideClouds)

const [S3, AZURE, GOOGLE] = ['s3://bucket/dir/', 'az://account/container/dir/', 'gs://bucket/dir/']
const PAGE = '<!DOCTYPE html><html><body>Please log in</body></html>'
const PART_BYTES = 5 * 2 ** 20

describe('an answer with status 200', () => {
  const ref = new ObjectRef()
  ref.name('', 'a')
  const CALLS = {
    put: (store) => store.write('a', Buffer.alloc(1)),
    upload: (store) => store.overwrite('a', Buffer.alloc(PART_BYTES + 1)),
    list: (store) => store.list(''),
    copy: (store) => store.copy(store, ref, 'b'),
    batch: (store) => store.removeMany(['a'], { options: undefined, sentAt: 0, firstByteAt: 0 }),
    get: (store) => store.get(ref, null),
    stat: (store) => store.stat(ref),
    delete: (store) => store.remove(ref),
  } satisfies Record<string, (store: HttpStore) => Promise<unknown>>

  async function storeAt(base: string, answer: Answer): Promise<HttpStore> {
    const { endpoint } = await startScript(answer)
    setEnvironment({ AZURE_STORAGE_KEY: AZURE_KEY, STORAGE_EMULATOR_HOST: endpoint })
    const remote = await openRemote(await readSettings([base], endpoint, { partBytes: PART_BYTES }))
    onCleanup(remote.close)
    return remote.open(base)
  }

  const sending =
    (body: string, type = 'text/html'): Answer =>
    (_request, response) => {
      response.removeHeader('etag')
      response.removeHeader('last-modified')
      response.setHeader('content-type', type).end(body)
    }
  const sendingNoBytes: Answer = (request, response, count) =>
    sending('', 'text/plain')(request, response.setHeader('content-length', 0), count)

  it.each([S3, AZURE, GOOGLE])('is an error at %s if it is a web page, is empty, or has an error', async (base) => {
    const { get, stat, delete: remove, ...promising } = CALLS
    const cases = [
      [sending(PAGE), CALLS],
      [sending(''), promising],
      [sending('', 'text/plain'), { get }],
      [sendingNoBytes, { get, stat }],
      [sending('<Error><Code>Broken</Code></Error>', 'application/xml'), { ...promising, remove }],
    ] as const
    for (const [answer, calls] of cases) {
      const store = await storeAt(base, answer)
      for (const [name, call] of Object.entries(calls)) {
        const ended = await call(store).then(
          () => 'success',
          (error) => `${error.code} ${classOf(error)}`,
        )
        expect([name, ended]).toEqual([name, 'STORE_REFUSED other'])
      }
    }
  })

  it('is a success for a stored web page, and for the empty answer to a delete that Google calls HTML', async () => {
    const store = await storeAt(S3, ({ method }, response) =>
      response.writeHead(200, { 'Content-Type': 'text/html', ETag: '"a"' }).end(method === 'GET' ? PAGE : ''),
    )
    expect([await CALLS.get(store), await CALLS.delete(store)]).toEqual([PAGE.length, 0])
  })

  it.each(['ETag', 'Last-Modified'])('is a success for an empty object with its %s', async (header) => {
    const store = await storeAt(S3, (_request, response) => {
      response.removeHeader('last-modified')
      response.setHeader(header, 'x').setHeader('content-length', 0).end()
    })
    expect([await CALLS.get(store), await CALLS.stat(store)]).toEqual([0, 0])
  })

  const VALUES = '<UploadId>1</UploadId><ETag>"a"</ETag>'

  it.each([
    `<InitiateMultipartUpload>${VALUES}</InitiateMultipartUpload>`,
    `<?xml version="1.0"?>\n<!-- a gateway -->\n<Response xmlns="urn:x">\n${VALUES}\n</Response>`,
    '<s3:Result xmlns:s3="urn:x"><s3:UploadId>1</s3:UploadId><s3:ETag>&#34;a&#34;</s3:ETag></s3:Result>',
  ])('is enough for an upload and a copy, but not for a listing or a batch: %j', async (text) => {
    const store = await storeAt(S3, (_request, response) => response.setHeader('etag', '"a"').end(text))
    await CALLS.upload(store)
    await CALLS.copy(store)

    await expect(CALLS.list(store)).rejects.toThrow('has no listing')
    await expect(CALLS.batch(store)).rejects.toThrow('has no DeleteResult')
  })

  it.each([
    [`<Error xmlns="urn:x"><Code>InvalidPart</Code>${VALUES}</Error>`, 'InvalidPart'],
    [`<Error>${VALUES}</Error>`, 'contains an error'],
    [`<Fault><Code>Broken</Code>${VALUES}</Fault>`, 'Broken'],
    [`<CopyObjectResult>${VALUES}<Error><Code>Broken</Code></Error></CopyObjectResult>`, 'Broken'],
    [`<html>${VALUES}</html>`, 'is a web page'],
    [`<ListBucketResult><Contents>${VALUES}</Contents></ListBucketResult>`, 'has no'],
    ['<Response><UploadId> </UploadId><ETag/></Response>', 'has no'],
  ])('neither copies, begins nor completes with %s', async (text, message) => {
    const store = await storeAt(S3, sending(text, 'application/xml'))
    await expect(CALLS.copy(store)).rejects.toThrow(message)

    for (const query of ['?uploads=', '?uploadId=1']) {
      const uploads = await storeAt(S3, ({ url }, response) =>
        response.setHeader('etag', '"a"').end(url?.endsWith(query) ? text : `<Result>${VALUES}</Result>`),
      )
      await expect(CALLS.upload(uploads)).rejects.toThrow(message)
    }
  })

  it('completes no upload without a result', async () => {
    const begun = '<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>'
    const store = await storeAt(S3, ({ url }, response) => response.end(url?.endsWith('uploads=') ? begun : ''))
    await expect(CALLS.upload(store)).rejects.toThrow('has no CompleteMultipartUploadResult')
  })
})

describe('stages', () => {
  const engine = engineOfEachTest()
  const ofTwoAgents = [engineOfEachTest(), engineOfEachTest()]
  const server = new LyingS3()
  const set = objectSet(S3, { count: 30, size: { kind: 'fixed', bytes: 1 } })
  const work = cleanup([set], { putUris: [S3] })
  const puts = operations([op('put', S3)], 5)
  let endpoint = ''
  beforeAll(async () => {
    endpoint = await server.listen()
  })
  afterAll(() => server.close())

  const objectsLeft = (): number => [...server.objects.keys()].filter(isData).length

  async function fill(lies: Lies): Promise<void> {
    server.reset(lies)
    setEnvironment({ AWS_ACCESS_KEY_ID: 'A', AWS_SECRET_ACCESS_KEY: 'secret', AWS_ENDPOINT_URL: endpoint })
    await runStage(engine, prepare([set]))
    await runStage(engine, puts)
  }

  it('count the puts that a proxy has swallowed as errors', async () => {
    await fill({ intercepts: [/^PUT (?!.*prepared)/, ''] })
    const result = await runStage(engine, puts)
    expect(countOf(result, 'put')).toMatchObject({ count: 0, errors: 5 })
    expect(result.errorSamples[0]?.message).toContain('has no ETag')
  })

  it.each<Lies>([
    ...[400, 403, 404, 405, 501].map((refusesBatches) => ({ refusesBatches })),
    { intercepts: [/^POST/, ''] },
  ])('delete one by one after %j', async (lies) => {
    await fill(lies)
    expect(await runStage(engine, work)).toMatchObject({ status: 'ok', warnings: [], objects: { deleted: 35 } })
    expect(objectsLeft()).toBe(0)
  })

  it('name the objects that stay although their deletes were acknowledged', async () => {
    await fill({ keeps: /00000004|dir\/(?!prepared)/ })
    expect((await runStage(engine, work)).warnings).toEqual([
      `Could not remove prepared-00000004.dat from ${S3}`,
      expect.stringContaining('(5 in all) from'),
    ])
  })

  it('do not take the share of a slower agent for objects that stay', async () => {
    await fill({})
    const agents = ['b', context().agent]
    for (const [agentIndex, agent] of agents.entries()) {
      const own = ofTwoAgents[agentIndex] ?? engine
      expect(objectsLeft()).toBeGreaterThan(0)
      expect((await runStage(own, work, context({ agent, agents, agentIndex }))).warnings).toEqual([])
    }
    expect(objectsLeft()).toBe(0)
  })

  it('say that a cleanup is unchecked if its listing fails', async () => {
    await fill({})
    const objects = [...server.objects]
    server.reset({ intercepts: [/list-type/, PAGE] })
    for (const [key, object] of objects) server.objects.set(key, object)
    expect((await runStage(engine, cleanup([set]))).warnings).toEqual([
      expect.stringMatching(/^Objects may be left, .* is a web page/),
    ])
  })
})
