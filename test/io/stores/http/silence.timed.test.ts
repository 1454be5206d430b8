/** The default limits on object storage, scaled from a minute down to a second or two; and credentials that change meanwhile. */

import { writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import { now, resolveContainment } from '../../../../src/io/mod.ts'
import type { StageProgress } from '../../../../src/work/types.ts'
import {
  cleanup,
  context,
  countOf,
  execute,
  objectSet,
  onCleanup,
  op,
  operations,
  prepare,
  runStage,
  tempFolder,
} from '../../helpers.ts'
import { createTestEngine } from '../../test-plan.ts'
import { besideLocks } from '../lock-files.ts'
import { setEnvironment } from '../s3-servers.ts'
import { hideClouds, listen } from '../store-servers.ts'

const KIB = 1024
const MIB = 1024 * KIB
const BASE = 's3://bucket/data/'
const LIMITS = { silenceMs: 1500, concurrency: 2 }
const SILENT = { status: 'failed', reason: expect.stringContaining('raise op_timeout') }
const KEYS = { AWS_ACCESS_KEY_ID: 'made-up', AWS_SECRET_ACCESS_KEY: 'made-up-secret' }

const sized = (bytes: number) => ({ size: { kind: 'fixed', bytes } }) as const
const succeed = (response: ServerResponse, text = ''): unknown => response.writeHead(200, { etag: '"1"' }).end(text)
const gets = (bytes: number, more: object = {}) =>
  execute([op('get', `${BASE}prepared-*`)], { ...LIMITS, prepared: [objectSet(BASE, sized(bytes))], ...more })

async function engineOn(
  serve: (request: IncomingMessage, response: ServerResponse) => unknown,
  variables: Record<string, string> = KEYS,
) {
  hideClouds()
  setEnvironment({ ...variables, AWS_EC2_METADATA_DISABLED: 'true' })
  const endpoint = `http://127.0.0.1:${await listen(createServer(serve))}`
  const engine = createTestEngine(resolveContainment([BASE], false), { endpoint })
  onCleanup(() => engine.close())
  return engine
}

/** Sends 40 pieces in 4 s. */
const trickle = (bytes: number) => async (_: IncomingMessage, response: ServerResponse) => {
  response.writeHead(200, { etag: '"1"', 'content-length': 40 * bytes })
  for (let piece = 0; piece < 40 && !response.destroyed; piece++) {
    response.write(Buffer.alloc(bytes))
    await sleep(100)
  }
  response.end()
}

describe('an operation', () => {
  it('that moves outlasts the duration and the limit, and shows its bytes', async () => {
    const reports: StageProgress[] = []
    const onProgress = (one: StageProgress): void => void reports.push(one)
    const result = await runStage(await engineOn(trickle(64 * KIB)), gets(40 * 64 * KIB), context(), { onProgress })

    expect(countOf(result, 'get')).toMatchObject({ count: 2, errors: 0 })
    expect(result.diagnostics?.map(({ code }) => code) ?? []).not.toContain('SLOW_OPERATIONS')
    const moving = reports.filter(({ unfinishedBytes = 0 }) => unfinishedBytes > 0)
    expect(moving.length).toBeGreaterThan(0)
    expect(moving.filter(({ bytesPerSecond }) => bytesPerSecond === 0)).toEqual([])
  })

  it.each([
    ['moves too little', KIB, undefined, 'no progress for 1.5 s'],
    ['moves for longer than a written op_timeout', 64 * KIB, 1000, 'no complete answer within 1000 ms'],
  ])('that %s times out', async (_, bytes, opTimeoutMs, reason) => {
    const result = await runStage(await engineOn(trickle(bytes)), gets(40 * bytes, { opTimeoutMs }))

    expect(result.failures).toMatchObject([{ count: 2, reason: expect.stringContaining(reason) }])
  })

  it('whose bytes wait in the kernel moves as long as the server reads them', async () => {
    const engine = await engineOn(async (request, response) => {
      for await (const piece of request) await sleep(piece.length / 400)
      succeed(response)
    })
    const result = await runStage(
      engine,
      operations([op('put', BASE, sized(3 * MIB))], 1, { ...LIMITS, silenceMs: 3000 }),
    )

    expect(countOf(result, 'put')).toMatchObject({ count: 1, errors: 0 })
  })
})

it.each([
  ['is sent once while the storage answers probes', 404, 1],
  ['times out if only a proxy answers', 502, 0],
])('the slow end of an upload %s', async (_, probeStatus, count) => {
  let ends = 0
  const engine = await engineOn(async (request, response) => {
    await request.toArray()
    if (request.method === 'HEAD') return response.writeHead(probeStatus).end()
    if (request.url?.includes('uploads='))
      return succeed(response, '<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>')
    if (request.method !== 'POST') return succeed(response)

    ends++
    await sleep(4500)
    return succeed(response, '<CompleteMultipartUploadResult></CompleteMultipartUploadResult>')
  })
  const result = await runStage(
    engine,
    operations([op('put', BASE, { ...sized(6 * MIB), partBytes: 5 * MIB })], 1, LIMITS),
  )

  expect([countOf(result, 'put').count, ends], result.errorSamples[0]?.message).toEqual([count, 1])
})

describe('a fixed amount of work', () => {
  const objects = [objectSet(BASE, { count: 1_000_000 })]
  const puts = operations([op('put', BASE)], 1_000_000, LIMITS)

  it.each([
    ['a prepare', prepare(objects, LIMITS)],
    ['a prepare with op_timeout', prepare(objects, { opTimeoutMs: 1000, silenceMs: 600_000 })],
    ['a cleanup', cleanup(objects, { ...LIMITS, mode: 'best_effort' })],
    ['a hybrid stage', puts],
  ])('fails on a silent server: %s', async (_, work) => {
    expect(await runStage(await engineOn(() => {}), work)).toMatchObject(SILENT)
  })

  it('of a prepare outlasts a short op_timeout while the server answers probes', async () => {
    const engine = await engineOn(async ({ method }, response) => {
      if (method !== 'PUT') return response.writeHead(404).end()

      await sleep(12_000)
      return succeed(response)
    })
    const work = prepare([objectSet(BASE, { count: 1 })], { opTimeoutMs: 200, forceOverwrite: true })

    expect(await runStage(engine, work)).toMatchObject({ status: 'ok', repeated: 0, objects: { created: 1 } })
  })

  it('fails if the server hangs up on every request', async () => {
    expect(await runStage(await engineOn(({ socket }) => socket.destroy()), puts)).toMatchObject(SILENT)
  })

  it('fails if a few answers follow each timeout', async () => {
    let count = 0
    const engine = await engineOn((_, response) => count++ % 2 === 0 && succeed(response))

    expect(await runStage(engine, puts)).toMatchObject(SILENT)
  })

  it('waits for the storage in a test of a failover', async () => {
    let count = 0
    const engine = await engineOn(besideLocks((_, response) => ++count > 6 && succeed(response)))
    const armed = await engine.arm({ ...puts, opsMax: 10 }, context())
    const result = await armed.run({ startAt: now(), signal: new AbortController().signal, hasFaults: () => true })

    expect(countOf(result, 'put')).toMatchObject({ count: 4, errors: 6 })
  })
})

describe('credentials', () => {
  const puts = operations([op('put', BASE)], 20, { concurrency: 4 })

  it('from a file that is rewritten during a stage are used at once', async () => {
    const file = `${tempFolder()}/credentials`
    const write = (token: string): void =>
      writeFileSync(
        file,
        `[default]\naws_access_key_id=key\naws_secret_access_key=secret\naws_session_token=${token}\n`,
      )
    write('old')

    let count = 0
    const engine = await engineOn(
      ({ headers }, response) => {
        if (++count === 10) write('new')
        if (count < 10 || headers['x-amz-security-token'] === 'new') return succeed(response)
        return response.writeHead(400).end('<Error><Code>ExpiredToken</Code></Error>')
      },
      { AWS_SHARED_CREDENTIALS_FILE: file },
    )

    expect(countOf(await runStage(engine, puts), 'put')).toMatchObject({ count: 20, errors: 0 })
  })

  it('that expire are renewed while the stage is armed', async () => {
    let issued = 0
    const renewed = Promise.withResolvers<void>()
    const issuer = createServer((_, response) => {
      const Expiration = new Date(Date.now() + 2000).toISOString()
      response.end(JSON.stringify({ AccessKeyId: 'key', SecretAccessKey: 'secret', Token: `${++issued}`, Expiration }))
      if (issued === atArming + 2) renewed.resolve()
    })
    let atArming = Number.NaN
    const config = `${tempFolder()}/config`
    writeFileSync(config, '[default]\ncredential_source = EcsContainer\n')

    const tokens: number[] = []
    const engine = await engineOn(
      besideLocks(({ headers }, response) => {
        tokens.push(Number(headers['x-amz-security-token']))
        succeed(response)
      }),
      { AWS_CONFIG_FILE: config, AWS_CONTAINER_CREDENTIALS_FULL_URI: `http://127.0.0.1:${await listen(issuer)}/` },
    )
    const armed = await engine.arm({ ...puts, concurrency: 1 }, context())
    atArming = issued
    await renewed.promise
    await armed.run({ startAt: now(), signal: new AbortController().signal })

    expect(tokens).toHaveLength(20)
    expect(Math.min(...tokens)).toBeGreaterThan(atArming)
  })
})
