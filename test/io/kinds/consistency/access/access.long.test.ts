/** What each answer of a file system or an object store means. */

import { mkdirSync, readdirSync, renameSync, symlinkSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { Access, Outcome } from '../../../../../src/io/kinds/consistency/access/access.ts'
import { openAccess } from '../../../../../src/io/kinds/consistency/access/open.ts'
import { resolveContainment } from '../../../../../src/io/system/containment.ts'
import { tempFolder } from '../../../helpers.ts'
import { type Answer, sendError, setEnvironment, startScript } from '../../../stores/s3-servers.ts'
import { hasProgram, hideClouds, startAzurite } from '../../../stores/store-servers.ts'
import { bindfs, freeze, hasBindfs } from '../bindfs.ts'

async function open(base: string, endpoint: string | null = null, timeoutMs = 30_000): Promise<Access> {
  const containment = resolveContainment([base], false)
  const store = { createBucket: 'plain' } as const
  const access = await openAccess({ base, folder: 'run/', timeoutMs, containment, endpoint, store })
  onTestFinished(() => access.close())
  return access
}

function got<Value>(outcome: Outcome<Value>): Value {
  if (outcome.is !== 'done') throw new Error(JSON.stringify(outcome))
  return outcome.value
}

const kindsOf = async (...calls: Promise<Outcome<unknown>>[]): Promise<string[]> =>
  (await Promise.all(calls)).map(({ is }) => is).sort()

async function expectTheBasics(access: Access): Promise<void> {
  got(await access.makeFolder(''))
  got(await access.makeFolder('d'))
  expect(await kindsOf(access.create('d/x', 'a'), access.create('d/x', 'a'))).toEqual(['done', 'lost'])
  got(await access.replace('d/x', 'longer'))
  got(await access.write('d/x', 'b'))
  got(await access.write('d/y', 'c'))
  got(await access.write('z', 'c'))
  expect(got(await access.read('d/x')).contents).toBe('b')
  expect([...got(await access.list('d'))].sort()).toEqual(['x', 'y'])
  got(await access.remove('z'))
  expect(await kindsOf(access.read('z'), access.remove('z'))).toEqual(['missing', 'missing'])
  expect(got(await access.removeAll(new Set(['d/x'])))).toBe(1)
  expect([got(await access.list('')), got(await access.list('d/'))]).toEqual([['d'], ['x']])
}

describe('files', () => {
  it('are created once, replaced, appended to and removed', async () => {
    const folder = tempFolder()
    const access = await open(`file://${folder}/`)
    await expectTheBasics(access)
    expect(await kindsOf(access.createFolder('m'), access.createFolder('m'))).toEqual(['done', 'lost'])
    expect(await kindsOf(access.append('d/x', ['1', '2']), access.append('no', ['1']))).toEqual(['done', 'missing'])
    expect(got(await access.read('d/x')).contents).toBe('b12')
    got(await access.removeAll(new Set()))
    expect(readdirSync(folder)).toEqual([])
  })

  it.each(['flock', 'range_lock'] as const)('keep a %s while the same process opens and closes them', async (kind) => {
    const base = `file://${tempFolder()}/`
    const [access, other] = await Promise.all([open(base), open(base)])
    got(await access.makeFolder(''))
    got(await access.write('x', ''))
    const lock = got(await access.lock('x', kind))
    got(await access.read('x'))
    expect(await kindsOf(access.lock('x', kind), other.lock('x', kind))).toEqual(['lost', 'lost'])
    got(await lock.write())
    got(await lock.release())
    expect((await lock.write()).is).toBe('unknown')
    got(await other.lock('x', kind))
    other.close()
    await expect.poll(async () => (await access.lock('x', kind)).is, { timeout: 30_000 }).toBe('done')
  })

  it('are not missing if their folder is away, and no link leads out of the folder', async () => {
    const [folder, outside] = [tempFolder(), tempFolder()]
    const access = await open(`file://${folder}/`)
    got(await access.makeFolder(''))
    symlinkSync(outside, `${folder}/run/out`)
    symlinkSync(`${outside}/x`, `${folder}/run/x`)
    expect(await kindsOf(access.create('out/x', 'a'), access.write('x', 'a'))).toEqual(['unknown', 'unknown'])
    renameSync(`${folder}/run`, `${folder}/away`)
    const calls = [access.read('y'), access.remove('y'), access.list(''), access.makeFolder('d')]
    expect(new Set(await kindsOf(...calls))).toEqual(new Set(['unknown']))
    expect([readdirSync(folder), readdirSync(outside)]).toEqual([['away'], []])
  })

  it.skipIf(!hasBindfs)("are all removed, except a folder that can't be", async () => {
    const folder = tempFolder()
    const access = await open(`file://${folder}/`)
    got(await access.makeFolder(''))
    await bindfs(tempFolder(), `${folder}/run/m`)
    for (const name of 'abcxyz') got(await access.write(name, ''))
    expect(await access.removeAll(new Set())).toMatchObject({ is: 'unknown', reason: expect.stringContaining('EBUSY') })
    expect(readdirSync(`${folder}/run`)).toEqual(['m'])
  })

  it.skipIf(!hasBindfs)('on a mount that hangs block nothing else, and a late lock is released', async () => {
    const folder = tempFolder()
    mkdirSync(`${folder}/real/run`, { recursive: true })
    await writeFile(`${folder}/real/run/x`, '')
    const server = await bindfs(`${folder}/real`, `${folder}/mount`)
    const [access, direct] = await Promise.all([open(`file://${folder}/mount/`, null, 1000), open(`file://${folder}/`)])
    expect(access.endpoint.through).not.toBe(direct.endpoint.through)
    await freeze(server)
    const calls = [access.lock('x', 'flock'), ...Array.from({ length: 20 }, () => access.read('x'))]
    expect(new Set(await kindsOf(...calls))).toEqual(new Set(['unknown']))
    await writeFile(`${folder}/journal`, 'needs a thread of the runtime')
    process.kill(server, 'SIGCONT')
    await Promise.all(calls.map(() => access.read('x')))
    await expect.poll(async () => (await access.lock('x', 'flock')).is, { timeout: 30_000 }).toBe('done')
  })
})

describe('objects', () => {
  it.each<[number, string, string, string]>([
    [412, 'PreconditionFailed', 'lost', 'lost'],
    [409, 'ConditionalRequestConflict', 'unknown', 'unknown'],
    [501, 'NotImplemented', 'refused', 'refused'],
    [400, 'NotImplemented', 'refused', 'refused'],
    [400, 'InvalidRequest', 'unknown', 'unknown'],
    [404, 'NoSuchKey', 'unknown', 'missing'],
    [404, 'NoSuchBucket', 'unknown', 'unknown'],
    [404, '', 'unknown', 'unknown'],
    [503, 'SlowDown', 'unknown', 'unknown'],
    [409, 'BlobAlreadyExists', 'lost', 'lost'],
    [412, 'ConditionNotMet', 'lost', 'lost'],
  ])('%i %s makes a create %s and a swap %s, with one request each', async (status, code, created, swapped) => {
    const server = await startScript((_, response) => sendError(response, status, code))
    const access = await open(server.base)
    expect([(await access.create('x', 'a')).is, (await access.swap('x', '"1"', 'b')).is]).toEqual([created, swapped])
    expect(server.requests).toMatchObject([{ headers: { 'if-none-match': '*' } }, { headers: { 'if-match': '"1"' } }])
  })

  it.each<[string, Answer]>([
    ['closes the connection', (_, response) => response.destroy()],
    ['answers everything with a bare 404', (_, response) => response.writeHead(404).end()],
  ])('nothing is known if a server %s', async (_, answer) => {
    const server = await startScript(answer)
    const access = await open(server.base)
    const calls = [access.create('x', 'a'), access.read('x'), access.remove('x'), access.list('')]
    expect(new Set(await kindsOf(...calls))).toEqual(new Set(['unknown']))
    expect(server.requests.filter(({ method }) => method === 'PUT')).toHaveLength(1)
  })

  it.each<[string, string, number, number]>([
    ['missing', 'never sends a code', 200, Number.POSITIVE_INFINITY],
    ['unknown', 'sends the code for another name', 200, 3],
    ['unknown', 'has answered a put with 404', 404, Number.POSITIVE_INFINITY],
  ])('a read that gets a bare 404 is %s if the server %s', async (is, _, ofPut, codeFrom) => {
    const server = await startScript(({ method, url = '' }, response, count) => {
      if (method === 'PUT') response.writeHead(ofPut).end()
      else if (url.includes('list-type'))
        response.end('<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>')
      else if (count > codeFrom && !url.endsWith('/x')) sendError(response, 404, 'NoSuchKey')
      else response.writeHead(404).end()
    })
    const access = await open(server.base)
    await access.write('x', 'a')
    expect([(await access.read('x')).is, (await access.read('x')).is]).toEqual([is, is])
  })

  it('a 409 is a conflict, and no failure, only for a conditional put', async () => {
    const server = await startScript((_, response) => sendError(response, 409, 'ConditionalRequestConflict'))
    const access = await open(server.base)
    const outcomes = [await access.create('x', 'a'), await access.swap('x', '"1"', 'b'), await access.write('x', 'c')]
    expect(outcomes.map(({ isConflict }) => isConflict)).toEqual([true, true, undefined])
  })

  it('a 429 says that a write or a delete was throttled, and a 503 does not', async () => {
    const server = await startScript(({ url }, response) => sendError(response, Number(url?.slice(-3)), 'SlowDown'))
    const access = await open(server.base)
    const calls = [access.create('429', 'a'), access.write('429', 'a'), access.remove('429'), access.write('503', 'a')]
    expect((await Promise.all(calls)).map(({ isThrottled }) => isThrottled)).toEqual([true, true, true, undefined])
  })

  it.each<[number, string, string, true?]>([
    [412, 'PreconditionFailed', 'lost'],
    [200, 'PreconditionFailed', 'lost'],
    [200, 'InternalError', 'unknown'],
    [409, 'ConditionalRequestConflict', 'unknown', true],
    [400, 'InvalidBlockList', 'unknown', true],
    [501, 'NotImplemented', 'refused'],
  ])('%i %s at its end makes an upload in parts %s, and the part is removed', async (status, code, is, isConflict) => {
    const server = await startScript(({ method, url = '' }, response) => {
      if (method === 'POST' && url.includes('uploadId')) sendError(response, status, code)
      else
        response
          .setHeader('etag', '"e"')
          .end('<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>')
    })
    const outcome = await (await open(server.base)).upload?.('x', null, 'a')
    expect([outcome?.is, outcome?.isConflict]).toEqual([is, isConflict])
    const sent = server.requests.map(({ method, headers }) => `${method}${headers['if-none-match'] ?? ''}`)
    expect(sent).toEqual(['POST', 'PUT', 'POST*', 'DELETE'])
  })

  it('uses a new connection after a 412, because MinIO closes the old one without saying so', async () => {
    const sockets = new Set<unknown>()
    const server = await startScript(({ socket }, response) => {
      sockets.add(socket)
      sendError(response, 412, 'PreconditionFailed')
    })
    const access = await open(server.base)
    expect([(await access.create('x', 'a')).is, (await access.create('x', 'b')).is]).toEqual(['lost', 'lost'])
    expect(sockets.size).toBe(2)
  })

  it('a body that only ends with its connection may be half an object', async () => {
    const server = await startScript(({ socket }) => socket.end('HTTP/1.1 200 OK\r\nconnection: close\r\n\r\nhal'))
    expect((await (await open(server.base)).read('x')).is).toBe('unknown')
  })

  it.each([
    ['JSON', {}, (version: string) => ({ url: expect.stringContaining(`?ifGenerationMatch=${version}&name=`) })],
    [
      'XML',
      { GS_ACCESS_KEY_ID: 'key', GS_SECRET_ACCESS_KEY: 'secret' },
      (version: string) => ({ headers: { 'x-goog-if-generation-match': version } }),
    ],
  ])("Google's %s API gets the generation as the condition", async (_, variables, asking) => {
    hideClouds()
    const headers = { 'x-goog-generation': '17', etag: '"e"', 'x-guploader-uploadid': 'id' }
    const server = await startScript((_, response) => response.writeHead(200, headers).end('{"name":"x"}'))
    setEnvironment({ STORAGE_EMULATOR_HOST: server.endpoint, ...variables })
    const access = await open('gs://bucket/', server.endpoint)
    expect(await access.create('x', 'a')).toMatchObject({ is: 'done', requestId: 'id' })
    got(await access.swap('x', got(await access.read('x')).version, 'b'))
    expect(await access.upload?.('x', null, 'c')).toMatchObject({ is: 'refused' })
    expect(server.requests).toMatchObject([asking('0'), { method: 'GET' }, asking('17')])
  })

  it.skipIf(!hasProgram('azurite-blob'))('on Azurite are created once and swapped once', async () => {
    hideClouds()
    const access = await open('az://account/container/', `${await startAzurite()}/account`)
    await expectTheBasics(access)
    const { version } = got(await access.read('d/x'))
    got(await access.swap('d/x', version, 'c'))
    expect(await access.swap('d/x', version, 'd')).toMatchObject({ is: 'lost', requestId: expect.any(String) })
    const uploads = [
      await access.upload?.('d/x', version, 'e'),
      await access.upload?.('d/x', null, 'e'),
      await access.upload?.('n', null, 'e'),
    ]
    expect(uploads.map((one) => one?.is)).toEqual(['lost', 'lost', 'done'])
  })
})
