import { copyFileSync, readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { buffer } from 'node:stream/consumers'
import tls from 'node:tls'
import { crc32 } from 'node:zlib'
import { beforeEach, expect, it, vi } from 'vitest'
import { nodeArguments, parseCommandLine } from '../../../../src/cli/arguments/parse-arguments.ts'
import { allowPlan, resolveContainment } from '../../../../src/io/mod.ts'
import { certificateError, tlsOptionsFor } from '../../../../src/io/stores/http/certificates.ts'
import { openRemote, readSettings } from '../../../../src/io/stores/remote.ts'
import { parsePlan } from '../../../../src/plan/mod.ts'
import { context, onCleanup, runStage, validation } from '../../helpers.ts'
import { createTestEngine } from '../../test-plan.ts'
import { besideLocks } from '../lock-files.ts'
import { setEnvironment } from '../s3-servers.ts'
import { AZURE_KEY, doing, hideClouds, listen, makeAuthority, planText } from '../store-servers.ts'

beforeEach(hideClouds)
beforeEach(() => void setEnvironment({ SSL_CERT_FILE: undefined, NODE_EXTRA_CA_CERTS: undefined }))

it.each(['s3://bucket/', 'az://account.blob.core.windows.net/container/', 'gs://bucket/'])(
  'sends nothing to an unverified server of %s unless the operator allows it',
  async (target) => {
    const folder = makeAuthority()
    const [key, cert] = ['private.key', 'public.crt'].map((name) => readFileSync(`${folder}/${name}`))
    let requests = 0
    const server = createServer(
      { key, cert },
      besideLocks((request, response) => {
        requests++
        request.resume().on('end', () => response.setHeader('etag', '"tag"').end())
      }),
    )
    const endpoint = `https://127.0.0.1:${await listen(server)}`
    setEnvironment({
      ...{ AWS_ACCESS_KEY_ID: 'A', AWS_SECRET_ACCESS_KEY: 'secret', AWS_CA_BUNDLE: undefined },
      ...{ AZURE_STORAGE_KEY: AZURE_KEY, GS_ACCESS_KEY_ID: 'G', GS_SECRET_ACCESS_KEY: 'secret' },
    })
    const plan = parsePlan(
      planText({ target }, [{ name: 'check', type: 'validation' }, doing('put', 2, { op: 'put', size: 1 })]),
    )
    const run = (sequence: number, insecure: boolean) => {
      const engine = createTestEngine(allowPlan({ ...resolveContainment([], false), insecure }, [target]), { endpoint })
      onCleanup(() => engine.close())
      return runStage(engine, plan.stages[sequence - 1]?.workFor('a') ?? expect.unreachable(), context())
    }
    const { reason } = await run(1, false)
    expect(reason).toMatch(/certificate is from an unknown CA .*Set SSL_CERT_FILE to .*--insecure/)
    expect(reason).not.toContain('check the endpoint')
    expect(requests).toBe(0)
    const { status, warnings } = await run(2, true)
    expect(status).toBe('ok')
    expect(warnings).toContainEqual(expect.stringContaining(`${endpoint} was not checked, because of --insecure`))
    expect(requests).toBe(2)
  },
)

it.each([
  ['SSL_CERT_FILE', 's3://bucket/'],
  ['SSL_CERT_DIR', 'az://account/container/'],
])('trusts the CA in %s for %s', async (variable, target) => {
  const folder = makeAuthority()
  const [key, cert] = ['private.key', 'public.crt'].map((name) => readFileSync(`${folder}/${name}`))
  const port = await listen(createServer({ key, cert }, (_request, response) => response.writeHead(204).end()))
  setEnvironment({ AWS_ACCESS_KEY_ID: 'A', AWS_SECRET_ACCESS_KEY: 'secret', AZURE_STORAGE_KEY: AZURE_KEY })
  copyFileSync(`${folder}/ca.crt`, `${folder}/0123abcd.0`)
  setEnvironment({ [variable]: variable === 'SSL_CERT_DIR' ? folder : `${folder}/ca.crt` })
  const remote = await openRemote(await readSettings([target], `https://127.0.0.1:${port}`))
  onCleanup(remote.close)
  const store = remote.open(target)
  // The first request must not pay for reading the certificates.
  const build = vi.spyOn(tls, 'createSecureContext')
  onCleanup(() => build.mockRestore())
  expect(await store.deleteOne('a')).toMatchObject({ status: 204 })
  expect(build).not.toHaveBeenCalled()
})

it.each([64 * 1024, 64 * 1024 + 1, 2 ** 20 + 5])('puts all %i bytes through TLS, on one connection', async (size) => {
  const folder = makeAuthority()
  const [key, cert] = ['private.key', 'public.crt'].map((name) => readFileSync(`${folder}/${name}`))
  const seen: { size: number; isRight: boolean; port: number | undefined }[] = []
  const server = createServer(
    { key, cert },
    besideLocks(async (request, response) => {
      const body = await buffer(request)
      const crc = Buffer.from(String(request.headers['x-amz-checksum-crc32']), 'base64').readUInt32BE()
      seen.push({ size: body.length, isRight: crc32(body) === crc, port: request.socket.remotePort })
      response.setHeader('etag', '"tag"').end()
    }),
  )
  const endpoint = `https://127.0.0.1:${await listen(server)}`
  setEnvironment({ AWS_ACCESS_KEY_ID: 'A', AWS_SECRET_ACCESS_KEY: 'secret', AWS_CA_BUNDLE: undefined })
  const target = 's3://bucket/'
  const [stage] = parsePlan(planText({ target, concurrency: 1 }, [doing('put', 3, { op: 'put', size })])).stages
  const engine = createTestEngine(allowPlan({ ...resolveContainment([], false), insecure: true }, [target]), {
    endpoint,
  })
  onCleanup(() => engine.close())
  await runStage(engine, stage?.workFor('a') ?? expect.unreachable(), context())
  expect(seen).toEqual(Array(3).fill({ size, isRight: true, port: seen[0]?.port }))
})

const [AES_128, AES_256] = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384']

it.each([
  [{ honorCipherOrder: false }, 'TLSv1.3', AES_128],
  [{ ciphers: AES_256 }, 'TLSv1.3', AES_256],
  [{ maxVersion: 'TLSv1.2' }, 'TLSv1.2', expect.stringMatching(/^TLS_ECDHE_\w+_WITH_AES_128_GCM_SHA256$/)],
] as const)('names the TLS version and cipher of puts to a server with %j', async (options, version, cipher) => {
  const folder = makeAuthority()
  const [key, cert] = ['private.key', 'public.crt'].map((name) => readFileSync(`${folder}/${name}`))
  const rightChecksums = new Set<number>()
  const server = createServer(
    { key, cert, ...options },
    besideLocks(async (request, response) => {
      const crc = Buffer.from(String(request.headers['x-amz-checksum-crc32']), 'base64').readUInt32BE()
      if (crc32(await buffer(request)) === crc) rightChecksums.add(crc)
      response.setHeader('etag', '"tag"').end()
    }),
  )
  const endpoint = `https://127.0.0.1:${await listen(server)}`
  setEnvironment({ AWS_ACCESS_KEY_ID: 'A', AWS_SECRET_ACCESS_KEY: 'secret', AWS_CA_BUNDLE: `${folder}/ca.crt` })
  const target = 's3://bucket/'
  const puts = doing('put', 6, { op: 'put', size: 3_000_001 })
  const [stage] = parsePlan(planText({ target, concurrency: 6, threads: 2 }, [puts])).stages
  const engine = createTestEngine(resolveContainment([target], false), { endpoint })
  onCleanup(() => engine.close())

  const result = await runStage(engine, stage?.workFor('a') ?? expect.unreachable(), context())

  expect(result.tls).toEqual([{ version, cipher }])
  expect(rightChecksums.size).toBe(6)
})

it("keeps the order of the operator's own list of ciphers", () => {
  const builtIn = tls.DEFAULT_CIPHERS
  const build = vi.spyOn(tls, 'createSecureContext')
  onCleanup(() => {
    tls.DEFAULT_CIPHERS = builtIn
    build.mockRestore()
  })
  tls.DEFAULT_CIPHERS = `${AES_256}:${AES_128}`
  setEnvironment({ NODE_OPTIONS: `--tls-cipher-list=${tls.DEFAULT_CIPHERS}` })

  tlsOptionsFor({ caFile: null, insecure: true })

  expect(build.mock.calls).toEqual([[{}]])
})

it.each([
  ['DEPTH_ZERO_SELF_SIGNED_CERT', '', /is self-signed .*Set SSL_CERT_FILE/],
  ['CERT_HAS_EXPIRED', '', /has expired .*Renew it/],
  ['CERT_NOT_YET_VALID', '', /not valid yet .*clocks/],
  ['ERR_TLS_CERT_ALTNAME_INVALID', '', /for another host .*Use a name/],
  ['CERT_REVOKED', '', /is invalid/],
  ['', 'invalid peer certificate: UnknownIssuer', /unknown CA\. Set SSL_CERT_FILE/],
  ['', 'invalid peer certificate: Expired', /has expired\. Renew it/],
])('explains %s %s', (code, message, advice) => {
  const trust = { caFile: null, caVariable: 'AWS_CA_BUNDLE' }
  expect(certificateError(Object.assign(new Error(message), { code }), trust)?.message).toMatch(advice)
})

it('names the file that lacks the CA, and suggests https for a port that hangs up on http', async () => {
  const [folder, other] = [makeAuthority(), `${makeAuthority()}/ca.crt`]
  const [key, cert] = ['private.key', 'public.crt'].map((name) => readFileSync(`${folder}/${name}`))
  const port = await listen(createServer({ key, cert }))
  setEnvironment({ AWS_ACCESS_KEY_ID: 'A', AWS_SECRET_ACCESS_KEY: 'secret', AWS_CA_BUNDLE: other })
  const reasonFor = async (scheme: string, writes: boolean) => {
    const engine = createTestEngine(resolveContainment(['s3://bucket/'], false), {
      endpoint: `${scheme}://127.0.0.1:${port}`,
    })
    onCleanup(() => engine.close())
    return (await runStage(engine, validation('s3://bucket/', writes))).reason
  }
  expect(await reasonFor('https', true)).toContain(
    `${other} lacks that certificate or its CA, or is not in PEM format. Set AWS_CA_BUNDLE`,
  )
  for (const writes of [false, true]) expect(await reasonFor('http', writes)).toContain('start it with https://')
  setEnvironment({ NODE_EXTRA_CA_CERTS: other })
  expect(certificateError({ code: 'CERT_UNTRUSTED' })?.message).toContain(`${other} lacks`)
})

it('a node has --insecure too, and no plan can set it', () => {
  const optionsOf = (flags: object) => parseCommandLine(nodeArguments({ runId: 'r', ...flags }), {})
  expect(optionsOf({ insecure: true })).toMatchObject({ options: { insecure: true } })
  expect(() => parsePlan('insecure: true')).toThrow('a plan cannot turn off the check')
})
