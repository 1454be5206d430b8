/** Answers that must not pass for an empty or complete listing, or for a success. */

import { beforeEach, describe, expect, it } from 'vitest'
import { listObjects } from '../../../../src/io/engine/targets/permit.ts'
import { SharedWalks } from '../../../../src/io/lanes/shared-walk.ts'
import { probeWrites } from '../../../../src/io/stores/http/probe.ts'
import type { HttpStore } from '../../../../src/io/stores/http/store.ts'
import { breaksOff } from '../../../../src/io/stores/http/xml.ts'
import { openRemote, readSettings } from '../../../../src/io/stores/remote.ts'
import { ObjectRef, type Store } from '../../../../src/io/stores/types.ts'
import { cleanup, objectSet, onCleanup, runStage } from '../../helpers.ts'
import { type Answer, engineOfEachTest, sendError, setEnvironment, startScript } from '../s3-servers.ts'
import { AZURE_KEY, hideClouds } from '../store-servers.ts'

beforeEach(hideClouds)

const engine = engineOfEachTest()

const [S3, AZURE, GOOGLE] = ['s3://bucket/dir/', 'az://account/container/dir/', 'gs://bucket/dir/']
const ALL = { start: '', hasObject: () => true }

async function storeAt(base: string, answer: Answer, path = ''): Promise<HttpStore> {
  const endpoint = (await startScript(answer)).endpoint + path
  setEnvironment({ AZURE_STORAGE_KEY: AZURE_KEY, STORAGE_EMULATOR_HOST: endpoint })
  const client = await openRemote(await readSettings([base], endpoint))
  onCleanup(() => client.close())
  return client.open(base) as HttpStore
}

/** Without a length: the answer ends with its connection. */
function untilClose(textFor: (url: string, count: number) => string): Answer {
  return ({ socket, url = '' }, _, count) => socket.end(`HTTP/1.1 200 OK\r\netag: "a"\r\n\r\n${textFor(url, count)}`)
}

describe('an answer of 10 MB', () => {
  const keys = Array.from({ length: 200_000 }, (_, at) => `<Key>dir/${'a'.repeat(30)}${at}</Key>`).join('')

  it('is too long for a page of objects', async () => {
    const store = await storeAt(
      S3,
      untilClose(() => `<ListBucketResult>${keys}</ListBucketResult>`),
    )

    await expect(listObjects(store, undefined)).rejects.toThrow('the limit is 8 MiB')
  })

  it('is read with as many names if they are short', async () => {
    const store = await storeAt(
      S3,
      untilClose(() => `<ListBucketResult>${keys.replaceAll('a', '')}</ListBucketResult>`),
    )

    const names = await listObjects(store, undefined)
    expect(names).toHaveLength(200_000)

    const walks = new SharedWalks()
    const deal = () => walks.next('all', () => [names.slice(0, 5), [], names.slice(5)])
    const dealt: string[] = []
    for (let some = deal(); Array.isArray(some); some = deal()) dealt.push(...some)
    expect(dealt.join() === names.join()).toBe(true)
  })

  it('is too long for a page of versions', async () => {
    const store = await storeAt(
      S3,
      untilClose(() => `<ListVersionsResult>${keys}</ListVersionsResult>`),
    )
    await expect(store.removeHidden(ALL)).rejects.toThrow('too long to be read')
  })
})

describe('an answer that breaks off', () => {
  it('is noticed wherever its XML is cut', () => {
    const whole = '<?xml version="1.0"?>\n<!-- a > b --><List xmlns="http://a/"><ListItem>a</ListItem><Empty/></List>'
    for (let end = 1; end <= whole.length; end++) expect(breaksOff(whole.slice(0, end))).toBe(end < whole.length)
  })

  it.each([
    '',
    'OK',
    '<DeleteResult/>',
    '\ufeff<?xml version="1.0"?><DeleteResult xmlns="http://a/" />\n',
    '<s3:Result xmlns:s3="a"><Key>a</Key></s3:Result >\r\n<!-- 3 ms -->\n',
    '<!DOCTYPE html><p>Welcome',
  ])('is not seen in %j', (text) => expect(breaksOff(text)).toBe(false))

  const copy = (store: HttpStore): Promise<void> => {
    const ref = new ObjectRef()
    ref.name('', 'a')
    return store.copy(store, ref, 'b')
  }

  it.each<[string, string, string, (store: HttpStore) => Promise<unknown> | undefined]>([
    ['objects', S3, '<ListBucketResult><Key>dir/a</Key>', (store) => store.list('')],
    ['versions', S3, '<ListVersionsResult>', (store) => store.removeHidden(ALL)],
    ['uploads', S3, '<ListMultipartUploadsResult>', (store) => (store as Store).abortUploads?.(ALL)],
    ['deletes', S3, '<DeleteResult><Error><Key>dir/a', (store) => store.removeMany(['a'])],
    ['a copy', S3, '<?xml version="1.0"?>\n  ', copy],
    ['objects', AZURE, '<EnumerationResults><Blobs>', (store) => store.list('')],
    ['versions', AZURE, '<EnumerationResults><Blobs>', (store) => store.removeHidden(ALL)],
    ['objects', GOOGLE, '{"items":[{"name":"dir/a"}', (store) => store.list('')],
  ])('is an error for %s at %s', async (_, base, text, ask) => {
    const answer = untilClose(() => text)
    await expect(ask(await storeAt(base, answer))).rejects.toMatchObject({ code: 'TRUNCATED' })
  })

  it('is asked for again if it belongs to a batch of deletes', async () => {
    const refused = '<DeleteResult><Error><Key>dir/a</Key><Code>AccessDenied</Code></Error></DeleteResult>'
    const texts = ['<VersioningConfiguration/>', refused.slice(0, 20), refused]
    const answer = untilClose((_, count) => texts[count - 1] ?? '')
    expect([...(await (await storeAt(S3, answer)).removeMany(['a'])).keys()]).toEqual(['a'])
  })
})

describe('a 404 for the bucket itself', () => {
  const ADVICE = 'leave the bucket out of the endpoint'
  const refusing =
    (code: string): Answer =>
    (_, response) =>
      sendError(response, 404, code)

  it.each([S3, AZURE, GOOGLE])('is no empty listing of %s', async (base) => {
    const store = await storeAt(base, refusing('NoSuchKey'), '/bucket')
    const error = { code: 'STORE_REFUSED', message: expect.stringContaining(`(404 NoSuchKey): ${ADVICE}`) }
    for (const hasVersions of [false, true]) await expect(store.list('', hasVersions)).rejects.toMatchObject(error)
  })

  it.each([
    [S3, 'NoSuchBucket'],
    [AZURE, 'ContainerNotFound'],
    [GOOGLE, ''],
    [S3, 'NoSuchKey'],
  ])('may say that %s is missing or empty (%s), if the endpoint has no path', async (base, code) => {
    await expect((await storeAt(base, refusing(code))).list('')).rejects.toMatchObject({ code: 'NOT_FOUND' })
  })

  it('stops a validation before it writes', async () => {
    const methods: unknown[] = []
    const answer: Answer = (request, response) => {
      methods.push(request.method)
      sendError(response, 404, 'NoSuchKey')
    }
    await expect(probeWrites(await storeAt(S3, answer, '/bucket'), 'probe')).rejects.toThrow(ADVICE)
    expect(methods).toEqual(['GET'])
  })

  it('fails the cleanup of puts and of prepared objects', async () => {
    const { base } = await startScript(refusing('NoSuchKey'))
    setEnvironment({ AWS_ENDPOINT_URL: `${process.env.AWS_ENDPOINT_URL}/bucket` })
    for (const work of [cleanup([], { putUris: [base] }), cleanup([objectSet(base, { count: 3 })])]) {
      const cleaned = await runStage(engine, work)
      expect(cleaned).toMatchObject({ code: 'CLEANUP_INCOMPLETE', reason: expect.stringContaining(ADVICE) })
    }
  })
})

it('a cleanup deletes single objects again if a batch was too busy for them, but not if it refused them', async () => {
  const errors = Object.entries({ busy: 'SlowDown', broken: 'InternalError', locked: 'AccessDenied' }).map(
    ([name, code]) => `<Error><Key>dir/${name}</Key><Code>${code}</Code></Error>`,
  )
  const deleted: unknown[] = []
  const store = await storeAt('s3://bucket/dir/', ({ method, url }, response) => {
    if (method !== 'DELETE') return void response.end(`<DeleteResult>${errors.join('')}</DeleteResult>`)
    deleted.push(url)
    response.writeHead(204).end()
  })
  const failures = await store.removeMany(['fine', 'busy', 'broken', 'locked'])
  expect([...failures.keys()]).toEqual(['locked'])
  expect(deleted).toEqual(['/bucket/dir/busy', '/bucket/dir/broken'])
})

it('the error of one key in a batch names no status, because the server gave it none', async () => {
  const error = '<Error><Key>dir/a</Key><Code>InvalidRequest</Code><Message>WORM protected</Message></Error>'
  const store = await storeAt(
    's3://bucket/dir/',
    (_, response) => void response.end(`<DeleteResult>${error}</DeleteResult>`),
  )

  expect(String((await store.removeMany(['a'])).get('a'))).toContain('(InvalidRequest): WORM protected')
})
