import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import type { ServerResponse } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { describe, expect, it } from 'vitest'
import { resolveContainment } from '../../../../src/io/mod.ts'
import type { ExecuteWork, StageResult } from '../../../../src/work/types.ts'
import {
  cleanup,
  context,
  countOf,
  objectSet,
  onCleanup,
  op,
  operations,
  prepare,
  runStage,
  startEngine,
  tempFolder,
  tree,
  validation,
} from '../../helpers.ts'
import { CREDENTIALS, engineOfEachTest, sendError, setEnvironment, startScript } from '../s3-servers.ts'

const engine = engineOfEachTest()
const ofOtherPlan = engineOfEachTest()

const BODY = Buffer.alloc(4096, 1)

function sendObject(response: ServerResponse): void {
  response.writeHead(200, { 'content-length': BODY.length }).end(BODY)
}

function messagesOf(result: StageResult): string {
  return result.errorSamples.map(({ message }) => message).join('\n')
}

/** Makes `opsMax` gets of prepared objects of 4 KiB. */
function gets(base: string, opsMax: number, more: Partial<ExecuteWork> = {}): ExecuteWork {
  return operations([op('get', `${base}prepared-*`)], opsMax, { prepared: [objectSet(base)], ...more })
}

describe('an S3 server that refuses', () => {
  it('missing objects are counted as such, and the stage continues', async () => {
    const script = await startScript((request, response) => {
      if (request.url?.endsWith('7.dat')) sendError(response, 404, 'NoSuchKey')
      else sendObject(response)
    })
    const ran = await runStage(engine, gets(script.base, 300))
    const { count, bytes, errors } = countOf(ran, 'get')
    expect(ran.status).toBe('ok')
    expect([count > 0, bytes === 4096 * count, errors > 0]).toEqual([true, true, true])
    expect(ran.objects.missing).toBe(errors)
    expect(ran.errorSamples).toEqual([
      { message: expect.stringContaining('7.dat: does not exist (404'), count: errors },
    ])
    expect(script.requests).toHaveLength(count + errors)
  })

  it("a strict cleanup notices missing objects, which deletes don't report", async () => {
    const script = await startScript(({ url, method }, response) => {
      if (url?.endsWith('7.dat') && method === 'HEAD') response.writeHead(404).end()
      else if (method === 'HEAD') response.writeHead(200, { 'content-length': 4096 }).end()
      else response.writeHead(204).end()
    })
    const set = objectSet(script.base, { count: 10 })
    const strict = await runStage(engine, cleanup([set], { mode: 'strict' }))
    expect(strict).toMatchObject({ status: 'failed', code: 'CLEANUP_INCOMPLETE', objects: { deleted: 9 } })
    expect(strict.reason).toContain('prepared-00000007.dat: does not exist')
    const tolerant = await runStage(engine, cleanup([set]))
    expect(tolerant).toMatchObject({ status: 'ok', objects: { deleted: 10 } })
  })

  it('denied access fails validation and prepare at once, and is an error of a workload', async () => {
    const script = await startScript((_request, response) => sendError(response, 403, 'AccessDenied', 'not yours'))
    const checked = await runStage(engine, validation(script.base, true))
    expect(checked).toMatchObject({ status: 'failed', code: 'FORBIDDEN' })
    expect(checked.reason).toMatch(/s3:\/\/bucket\/dir\/.*access was denied \(403 AccessDenied\): not yours/)
    const before = script.requests.length
    const made = await runStage(engine, prepare([objectSet(script.base)], { forceOverwrite: true }))
    expect(made).toMatchObject({ status: 'failed', code: 'PREPARE_INCOMPLETE' })
    expect(script.requests.length - before).toBeLessThanOrEqual(4)
    // This plan knows that its prepare has failed, and would send no gets.
    const ran = await runStage(ofOtherPlan, gets(script.base, 10))
    expect(ran.status).toBe('ok')
    expect(countOf(ran, 'get')).toEqual({ count: 0, bytes: 0, errors: 10 })
    expect(messagesOf(ran)).toContain('access was denied')
    expect(ran.failures).toEqual([
      {
        op: 'get',
        code: 'FORBIDDEN',
        class: 'denied',
        reason: expect.stringContaining('access was denied'),
        reply: { status: 403, code: 'AccessDenied' },
        count: 10,
      },
    ])
  })

  it('validation says what to do about a missing bucket, a missing server or a wrong key', async () => {
    const script = await startScript((request, response) => {
      if (request.url?.startsWith('/bucket/nobucket')) sendError(response, 404, 'NoSuchBucket')
      else sendError(response, 403, 'SignatureDoesNotMatch', `the key ${CREDENTIALS.secretAccessKey} is wrong`)
    })
    const missing = await runStage(engine, validation('s3://bucket/nobucket/', true))
    expect(missing).toMatchObject({ status: 'failed', code: 'NOT_REACHABLE' })
    expect(missing.reason).toContain('the bucket does not exist (404 NoSuchBucket): create the bucket')
    const wrong = await runStage(engine, validation(script.base, true))
    expect(wrong.reason).toContain('SignatureDoesNotMatch): check the secret key')
    script.kill()
    const gone = await runStage(engine, validation(script.base, false))
    expect(gone).toMatchObject({ status: 'failed', code: 'NOT_REACHABLE' })
    expect(gone.reason).toContain('nothing listens there (ECONNREFUSED): check the endpoint')
  })

  it.each([
    [301, { 'x-amz-bucket-region': 'eu-west-3' }, '', 'use the region eu-west-3 (AWS_REGION) and its endpoint'],
    [
      307,
      { location: 'https://bucket.s3.eu-west-3.amazonaws.com/dir/' },
      '',
      'use the region eu-west-3 (AWS_REGION) and its endpoint',
    ],
    [
      307,
      {},
      '<Endpoint>bucket.s3-eu-west-3.amazonaws.com</Endpoint>',
      'use the region eu-west-3 (AWS_REGION) and its endpoint',
    ],
    [400, {}, '<Region>eu-west-3</Region>', 'use the region eu-west-3 (AWS_REGION) and its endpoint'],
    [307, { location: 'http://192.0.2.1:9000/bucket/' }, '', 'endpoint: the storage refers to 192.0.2.1:9000'],
    [302, {}, '', 'check the region (AWS_REGION) and the endpoint'],
  ])('answers with status %i say where the bucket is: %j %s', async (status, headers, more, advice) => {
    const code = status === 400 ? 'AuthorizationHeaderMalformed' : 'TemporaryRedirect'
    const script = await startScript((_request, response) => {
      response.writeHead(status, headers).end(`<Error><Code>${code}</Code><Message>no</Message>${more}</Error>`)
    })
    // Removing it from the whole answer would make the code unreadable.
    setEnvironment({ AWS_ACCESS_KEY_ID: 'e' })
    const checked = await runStage(engine, validation(script.base, true))
    expect(checked.reason).toContain(`(${status} ${code}): `)
    expect(checked.reason).toContain(advice)
  })

  it('nothing is sent without credentials, which can also come from files', async () => {
    const script = await startScript((_request, response) => sendObject(response))
    const home = tempFolder()
    setEnvironment({
      AWS_ACCESS_KEY_ID: undefined,
      AWS_SECRET_ACCESS_KEY: undefined,
      AWS_SESSION_TOKEN: undefined,
      AWS_PROFILE: 'ours.dot',
      AWS_SHARED_CREDENTIALS_FILE: `${home}/credentials`,
      AWS_CONFIG_FILE: `${home}/config`,
    })
    for (const work of [validation(script.base, false), gets(script.base, 1), cleanup([objectSet(script.base)])]) {
      const result = await runStage(engine, work)
      expect(result).toMatchObject({ status: 'failed', code: 'NO_CREDENTIALS' })
      expect(result.reason).toContain(
        'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add them to profile "ours.dot"',
      )
    }
    expect(script.requests).toEqual([])
    const pair = 'aws_access_key_id = AKFILE\naws_secret_access_key = from/file+1\naws_session_token = tok'
    writeFileSync(`${home}/credentials`, `[default]\naws_access_key_id = x\n[ours.dot]\n${pair}\n`)
    const ran = await runStage(ofOtherPlan, gets(script.base, 3))
    expect(countOf(ran, 'get').count).toBe(3)
    const headers = script.requests[0]?.headers
    expect(headers?.authorization).toContain('Credential=AKFILE/')
    expect(headers?.['x-amz-security-token']).toBe('tok')
  })
})

describe('an S3 server in trouble', () => {
  it('many 503 answers are counted and repeated within limits, and the stage continues', async () => {
    setEnvironment({ AWS_MAX_ATTEMPTS: '2' })
    const script = await startScript((_request, response) => sendError(response, 503, 'SlowDown'))
    const ran = await runStage(engine, gets(script.base, 20, { concurrency: 8 }))
    expect(ran).toMatchObject({ status: 'ok', repeated: 20 })
    expect(countOf(ran, 'get')).toEqual({ count: 0, bytes: 0, errors: 20 })
    expect(script.requests).toHaveLength(40)
    expect(ran.errorSamples).toEqual([
      { message: expect.stringContaining('the storage was too busy (503 SlowDown)'), count: 20 },
    ])
    expect(ran.warnings.join()).toContain('20 failed attempts were repeated, 20 of them because')
  })

  it('an operation that succeeds when repeated is a success, and its latency includes all attempts', async () => {
    const failed = new Set<string>()
    const script = await startScript((request, response) => {
      const { url = '' } = request
      if (failed.has(url)) return sendObject(response)
      failed.add(url)
      if (failed.size % 2 === 0) request.socket.destroy()
      else sendError(response, 500, 'InternalError')
    })
    const ran = await runStage(engine, gets(script.base, 40, { concurrency: 4 }))
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [], repeated: failed.size })
    expect(script.requests).toHaveLength(countOf(ran, 'get').count + failed.size)
  })

  it('repetitions that succeed can go on forever', async () => {
    const known = new Set<string>()
    const script = await startScript(({ url = '' }, response) => {
      if (known.has(url)) response.writeHead(200).end()
      else sendError(response, 503, 'SlowDown')
      known.add(url)
    })
    const ran = await runStage(engine, operations([op('put', script.base)], 400, { concurrency: 64 }))
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [], repeated: 400 })
    expect(countOf(ran, 'put').count).toBe(400)
  })

  it('reset connections are errors after AWS_MAX_ATTEMPTS attempts', async () => {
    setEnvironment({ AWS_MAX_ATTEMPTS: '2' })
    const script = await startScript((request) => request.socket.destroy())
    const ran = await runStage(engine, gets(script.base, 10))
    expect(ran).toMatchObject({ status: 'ok', repeated: 10 })
    expect(countOf(ran, 'get')).toEqual({ count: 0, bytes: 0, errors: 10 })
    expect(script.requests).toHaveLength(20)
    expect(messagesOf(ran)).toContain('the connection was closed')
  })

  it('answers that end early and short objects are reported as such', async () => {
    const script = await startScript((request, response) => {
      if (request.url?.endsWith('0.dat')) response.writeHead(200, { 'content-length': 100 }).end(BODY.subarray(0, 100))
      else {
        response.writeHead(200, { 'content-length': 4096 })
        response.write(BODY.subarray(0, 300), () => request.socket.destroy())
      }
    })
    const ran = await runStage(engine, gets(script.base, 10))
    expect(ran.status).toBe('ok')
    expect(countOf(ran, 'get')).toEqual({ count: 0, bytes: 0, errors: 10 })
    expect(ran.errorSamples).toHaveLength(2)
    expect(messagesOf(ran)).toContain('ends after 100 of 4096 bytes')
    expect(messagesOf(ran)).toContain('closed after 300 bytes of the answer')
    expect(ran.repeated).toBe(0)
  })

  it('operations without an answer end after op_timeout, and the stage ends', async () => {
    const script = await startScript((_request, response, count) => {
      if (count > 4) sendObject(response)
    })
    const ran = await runStage(engine, gets(script.base, 10, { opTimeoutMs: 500 }))
    expect(ran.status).toBe('ok')
    expect(countOf(ran, 'get')).toEqual({ count: 6, bytes: 6 * 4096, errors: 4 })
    expect(messagesOf(ran)).toContain('no complete answer within 500 ms')
  })

  it('is slow: latencies show it, and the stage ends on time', async () => {
    const script = await startScript((_request, response) => {
      setTimeout(() => sendObject(response), 50)
    })
    const ran = await runStage(engine, { ...gets(script.base, 0), opsMax: null, durationMs: 400, concurrency: 4 })
    const { count, bytes, errors } = countOf(ran, 'get')
    expect([ran.status, bytes, errors]).toEqual(['ok', 4096 * count, 0])
    expect(count).toBeGreaterThan(0)
    expect(count).toBeLessThanOrEqual(4 * 8)
    const totalNs = ran.stats.reduce((sum, stats) => sum + stats.totalNs, 0)
    expect(totalNs / count).toBeGreaterThan(49e6)
    expect(script.requests).toHaveLength(count)
  })

  it.each([null, 500])('hardly answers some gets: the rate is that of the stage (%s ops/s)', async (opsPerSecond) => {
    const script = await startScript((_request, response, count) => {
      if (count > 3) sendObject(response)
      else setTimeout(() => sendObject(response), 3000)
    })
    const timed = { opsMax: null, durationMs: 500, concurrency: 4, rate: { opsPerSecond, arrivals: 'fixed' } as const }
    const ran = await runStage(engine, { ...gets(script.base, 0), ...timed })
    expect(ran.warnings).toContain('3 gets took 3 s')
    expect(ran.warnings.join()).not.toContain('late')
    // Without the slow gets it would be 0.5, and with all of their time 2.4.
    expect(ran.seconds).toBeLessThan(1.5)
  })

  it("holds one of a few gets: the lanes that have finished don't count against the client", async () => {
    const script = await startScript((_request, response, count) => {
      setTimeout(() => sendObject(response), count === 1 ? 3000 : 200)
    })
    const ran = await runStage(engine, gets(script.base, 24, { concurrency: 8 }))

    const codes = ran.diagnostics?.map(({ code }) => code)
    expect(codes).not.toContain('LANES_IDLE')
    // Lanes aren't judged on a busy machine.
    expect(codes).toContainEqual(expect.stringMatching(/^(LANES_ENDED_EARLY|CPU_)/))
  })

  it('is full: a prepare fails at the first object, a workload counts it', async () => {
    const script = await startScript((_request, response) => sendError(response, 507, 'XMinioStorageFull', 'no space'))
    const made = await runStage(engine, prepare([objectSet(script.base)], { forceOverwrite: true }))
    expect(made).toMatchObject({ status: 'failed', code: 'PREPARE_INCOMPLETE', objects: { created: 0 } })
    expect(made.reason).toContain('the storage is full (507 XMinioStorageFull): no space')
    // One per lane.
    expect(script.requests.length).toBeLessThanOrEqual(2)
    const ran = await runStage(engine, operations([op('put', script.base)], 20))
    expect(ran).toMatchObject({ status: 'ok', repeated: 0 })
    expect(countOf(ran, 'put')).toEqual({ count: 0, bytes: 0, errors: 20 })
  })

  it('is killed: earlier operations count, later ones are errors, and a prepare fails', async () => {
    const script = await startScript((_request, response, count) => {
      if (count === 50) script.kill()
      else sendObject(response)
    })
    const ran = await runStage(engine, gets(script.base, 60))
    const { count, bytes, errors } = countOf(ran, 'get')
    expect(ran.status).toBe('ok')
    expect([count >= 48, count + errors, bytes]).toEqual([true, 60, 4096 * count])
    expect(messagesOf(ran)).toContain('ECONNREFUSED')
    const set = objectSet(script.base, { count: 2 })
    const made = await runStage(engine, prepare([set], { forceOverwrite: true }))
    expect(made).toMatchObject({ status: 'failed', code: 'PREPARE_INCOMPLETE', objects: { created: 0 } })
    expect(made.reason).toContain('nothing listens there')
  })

  it("hangs: a cancelled stage ends within a second, and unanswered requests aren't errors", async () => {
    const cancel = new AbortController()
    const script = await startScript((_request, _response, count) => {
      if (count === 2) cancel.abort(new Error('enough'))
    })
    const ran = await runStage(engine, gets(script.base, 10), context(), { signal: cancel.signal })
    expect(ran).toMatchObject({ status: 'failed', code: 'CANCELLED', errorSamples: [], warnings: [] })
    expect(countOf(ran, 'get')).toEqual({ count: 0, bytes: 0, errors: 0 })
  })

  it('least_connections avoids a slow endpoint', async () => {
    const held: ServerResponse[] = []
    // With round_robin, lanes would hang here forever.
    const slow = await startScript((_request, response) => {
      if (quick.requests.length >= 30) sendObject(response)
      else held.push(response)
    })
    const quick = await startScript((_request, response, count) => {
      sendObject(response)
      if (count >= 30) for (const one of held.splice(0)) sendObject(one)
    })
    const bases = [slow, quick].map(({ endpoint, base }) => base.replace('s3://', `s3://${new URL(endpoint).host}/`))
    const own = startEngine(resolveContainment(bases, false))
    const get = op('get', '', { uris: bases.map((base) => `${base}prepared-*`) })
    const work = operations([get], 60, {
      prepared: [objectSet('', { baseUris: bases })],
      endpointStrategy: 'least_connections',
      concurrency: 8,
    })
    const ran = await runStage(own, work)
    expect(countOf(ran, 'get')).toEqual({ count: 60, bytes: 60 * 4096, errors: 0 })
    expect(slow.requests.length).toBeGreaterThan(0)
    expect(quick.requests.length).toBeGreaterThanOrEqual(30)
  })

  it('least_connections counts over all threads, and forgets requests that have failed', async () => {
    const held: ServerResponse[] = []
    let heldMax = 0
    const slow = await startScript((_request, response) => {
      if (failing.requests.length >= 40) sendObject(response)
      else heldMax = held.push(response)
    })
    const failing = await startScript((_request, response, count) => {
      response.writeHead(404).end()
      if (count >= 40) for (const one of held.splice(0)) sendObject(one)
    })
    const bases = [slow, failing].map(({ endpoint, base }) => base.replace('s3://', `s3://${new URL(endpoint).host}/`))
    const work = operations([op('get', '', { uris: bases.map((base) => `${base}prepared-*`) })], 60, {
      prepared: [objectSet('', { baseUris: bases })],
      endpointStrategy: 'least_connections',
      concurrency: 2,
      threads: 2,
    })

    await runStage(startEngine(resolveContainment(bases, false)), work)
    expect(failing.requests.length).toBeGreaterThanOrEqual(40)
    expect(heldMax).toBe(1)
  })

  it('HEAD without a length succeeds', async () => {
    const script = await startScript(({ method }, response) => {
      response.writeHead(method === 'DELETE' ? 204 : 200, { 'transfer-encoding': 'chunked' }).end()
    })
    const set = objectSet(script.base, { count: 10 })
    const stats = operations([op('stat', `${script.base}prepared-*`)], 20, { prepared: [set] })
    const ran = await runStage(engine, stats)
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [] })
    expect(countOf(ran, 'stat').count).toBe(20)
    const strict = await runStage(engine, cleanup([set], { mode: 'strict' }))
    expect(strict).toMatchObject({ status: 'ok', objects: { deleted: 10 } })
  })

  it('an answer that ignores the range is an error', async () => {
    const script = await startScript((_request, response) => sendObject(response))
    const ranged = op('get', `${script.base}prepared-*`, { rangeBytes: 512 })
    const work = operations([ranged], 3, { prepared: [objectSet(script.base)] })
    const ran = await runStage(engine, work)
    expect(countOf(ran, 'get')).toEqual({ count: 0, bytes: 0, errors: 3 })
    expect(messagesOf(ran)).toContain('ignored the range')
  })

  it('an upload whose last answer breaks off is complete if the object is there', async () => {
    const bytes = 6 << 20
    const completed = new Set<string>()
    const script = await startScript((request, response) => {
      const { method, url = '' } = request
      const [path = '', query = ''] = url.split('?')
      const isLost = path.endsWith('_2')
      if (method === 'PUT') response.writeHead(200, { etag: '"tag"' }).end()
      else if (method === 'HEAD' && !isLost) response.writeHead(200, { 'content-length': bytes, etag: '"tag-2"' }).end()
      else if (query === 'uploads=') {
        response.end('<InitiateMultipartUploadResult><UploadId>id</UploadId></InitiateMultipartUploadResult>')
      } else if (method === 'POST' && !completed.has(path)) {
        completed.add(path)
        response.writeHead(200)
        response.write('<?xml version="1.0" encoding="UTF-8"?>\n', () => request.socket.destroy())
      } else sendError(response, 404, 'NoSuchUpload')
    })
    const large = op('put', script.base, { size: { kind: 'fixed', bytes }, partBytes: 5 << 20 })
    const ran = await runStage(engine, operations([large], 3, { concurrency: 1 }))
    expect(countOf(ran, 'put')).toEqual({ count: 2, bytes: 2 * bytes, errors: 1 })
  })

  it('an upload is aborted if a part or the completion fails', async () => {
    const script = await startScript((request, response, count) => {
      const { method, url = '' } = request
      if (method === 'POST' && url.endsWith('?uploads=')) {
        response.end(`<InitiateMultipartUploadResult><UploadId>id/${count}</UploadId></InitiateMultipartUploadResult>`)
      } else if (method === 'PUT' && url.includes('partNumber=2') && url.includes('id%2F1')) {
        sendError(response, 400, 'BadDigest')
      } else if (method === 'PUT') response.writeHead(200, { etag: '"tag"' }).end()
      else if (method === 'POST') response.end('<Error><Code>InternalError</Code><Message>sorry</Message></Error>')
      else response.writeHead(204).end()
    })
    const large = op('put', script.base, { size: { kind: 'fixed', bytes: 6 << 20 }, partBytes: 5 << 20 })
    const work = operations([large], 2, { concurrency: 1 })
    const ran = await runStage(engine, work)
    expect(countOf(ran, 'put')).toEqual({ count: 0, bytes: 0, errors: 2 })
    const aborted = script.requests.filter(({ method }) => method === 'DELETE').map(({ url }) => url.split('?')[1])
    expect(aborted).toHaveLength(2)
    expect(aborted[0]).toBe('uploadId=id%2F1')
  })
})

/** A key, and a certificate for 127.0.0.1 that no system trusts. Undefined without openssl. */
function makeCertificate(): { readonly key: Buffer; readonly cert: Buffer } | undefined {
  const folder = tempFolder()
  const [key, cert] = [`${folder}/key.pem`, `${folder}/cert.pem`]
  const request = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '2', '-subj', '/CN=paceline test']
  const names = ['-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', key, '-out', cert]
  const { status } = spawnSync('openssl', [...request, ...names])
  return status === 0 ? { key: readFileSync(key), cert: readFileSync(cert) } : undefined
}

describe('AWS_CA_BUNDLE', () => {
  it('is only read for https endpoints; if it is missing, their validation fails', async () => {
    const script = await startScript((_request, response) => sendObject(response))
    setEnvironment({ AWS_CA_BUNDLE: '/no/such/bundle.pem' })
    expect(countOf(await runStage(engine, gets(script.base, 3)), 'get').count).toBe(3)
    setEnvironment({ AWS_ENDPOINT_URL: 'https://127.0.0.1:9' })
    const checked = await runStage(engine, validation(script.base, true))
    expect(checked).toMatchObject({ status: 'failed', code: 'BAD_URI' })
    expect(checked.reason).toContain('certificates that AWS_CA_BUNDLE or ca_bundle names')
  })

  const made = makeCertificate()
  it.skipIf(made === undefined)('names the certificates to trust, and requests to other servers fail', async () => {
    if (made === undefined) return
    const server = createServer(made, (_request, response) => sendObject(response))
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    onCleanup(() => {
      server.close()
      server.closeAllConnections()
    })
    const { port } = server.address() as AddressInfo
    const { base } = await startScript((_request, response) => sendObject(response))
    setEnvironment({ AWS_ENDPOINT_URL: `https://127.0.0.1:${port}` })
    const refused = await runStage(engine, gets(base, 3))
    expect(countOf(refused, 'get')).toEqual({ count: 0, bytes: 0, errors: 3 })
    expect(messagesOf(refused)).toContain('certificate')
    expect(refused.repeated).toBe(0)
    const bundle = `${tempFolder()}/bundle.pem`
    writeFileSync(bundle, made.cert)
    setEnvironment({ AWS_CA_BUNDLE: bundle })
    expect(countOf(await runStage(engine, gets(base, 3), context({ sequence: 2 })), 'get').count).toBe(3)
  })
})

describe('what S3 must not do', () => {
  it('results never contain secrets', async () => {
    const script = await startScript((request, response) => {
      const { authorization = '' } = request.headers
      sendError(response, 403, 'SignatureDoesNotMatch', authorization)
    })
    const results = [
      await runStage(engine, validation(script.base, true)),
      await runStage(engine, gets(script.base, 3)),
      await runStage(engine, prepare([objectSet(script.base)])),
    ]
    const text = JSON.stringify(results)
    expect(text).not.toContain(CREDENTIALS.secretAccessKey)
    expect(text).not.toContain(CREDENTIALS.accessKeyId)
  })

  it('keys stay below the allowed prefix, and hosts need a permission of their own', async () => {
    const script = await startScript((_request, response) => sendObject(response))
    const narrow = startEngine(resolveContainment([script.base], false))
    const other = 's3://bucket/other/'
    const named = `s3://${new URL(script.endpoint).host}/bucket/dir/`
    for (const uri of [other, 's3://bucket/', named, `${script.base}../other/`]) {
      const result = await runStage(narrow, validation(uri, true))
      expect(result, uri).toMatchObject({ status: 'failed', code: 'NOT_ALLOWED' })
    }
    const refused = await runStage(narrow, operations([op('put', other)], 1))
    expect(refused.reason).toContain(`--allow ${other}`)
    const sly = tree(script.base, { dirMask: '..', fileMask: '%d', depth: 1 })
    const made = await runStage(narrow, prepare([], { trees: [sly] }))
    expect(made).toMatchObject({ status: 'failed', code: 'NOT_ALLOWED' })
    expect(script.requests).toEqual([])
    const allowed = startEngine(resolveContainment([named], false))
    expect((await runStage(allowed, validation(named, true))).code).not.toBe('NOT_ALLOWED')
    expect(script.requests.length).toBeGreaterThan(0)
  })

  it('connections are reused', async () => {
    const script = await startScript((request, response) => {
      if (request.method === 'HEAD') response.writeHead(200, { 'content-length': 4096 }).end()
      else if (request.method === 'GET') sendObject(response)
      else response.writeHead(request.method === 'DELETE' ? 204 : 200).end()
    })
    const set = objectSet(script.base)
    const ops = (['stat', 'get', 'delete'] as const).map((name) => op(name, `${script.base}prepared-*`))
    const work = operations([...ops, op('put', script.base)], 100, { prepared: [set], concurrency: 3 })
    const ran = await runStage(engine, work)
    expect(ran).toMatchObject({ status: 'ok', errorSamples: [], repeated: 0 })
    expect(script.requests).toHaveLength(100)
    expect(script.connections()).toBe(3)
  })
})
