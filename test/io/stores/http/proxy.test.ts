import { readFileSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { beforeEach, describe, expect, it } from 'vitest'
import { nodeArguments, parseCommandLine } from '../../../../src/cli/arguments/parse-arguments.ts'
import { resolveContainment } from '../../../../src/io/mod.ts'
import { proxyVariable, routeTo } from '../../../../src/io/stores/http/proxy.ts'
import { connectionWarnings, openRemote, settingsFor } from '../../../../src/io/stores/remote.ts'
import { onCleanup } from '../../helpers.ts'
import { setEnvironment } from '../s3-servers.ts'
import { hideClouds, listen, makeAuthority } from '../store-servers.ts'

const BASE = 's3://bucket/'
const DATA = Buffer.alloc(300_000, 'data')

beforeEach(() => {
  hideClouds()
  const names = Object.keys(process.env).filter((name) => /_proxy$/i.test(name))
  setEnvironment(Object.fromEntries(names.map((name) => [name, undefined])))
  setEnvironment({ AWS_ACCESS_KEY_ID: 'A', AWS_SECRET_ACCESS_KEY: 'secret', AWS_MAX_ATTEMPTS: '1' })
})

const store: RequestListener = (request, response) => {
  request.resume().on('end', () => response.setHeader('etag', '"a"').end(request.method === 'GET' ? DATA : ''))
}

/** Every tunnel leads to `port`. It wants the password p@ss. */
async function startProxy(port: number): Promise<{ readonly host: string; readonly tunnels: string[] }> {
  const tunnels: string[] = []
  const proxy = createServer().on('connect', ({ url = '', headers }, near) => {
    if (headers['proxy-authorization'] !== `Basic ${btoa('user:p@ss')}`) return void near.end('HTTP/1.1 407 No\r\n\r\n')
    tunnels.push(url)
    const far = connect(port, '127.0.0.1', () => near.write('HTTP/1.1 200 OK\r\n\r\n'))
    near.on('error', () => far.destroy()).pipe(far)
    far.on('error', () => near.destroy()).pipe(near)
  })
  return { host: `127.0.0.1:${await listen(proxy)}`, tunnels }
}

async function open(endpoint: string, proxy: boolean) {
  const access = { containment: { ...resolveContainment([BASE], false), proxy }, endpoint }
  const remote = await openRemote(await settingsFor([BASE], access))
  onCleanup(remote.close)
  return { store: remote.open(BASE), codes: (await connectionWarnings([BASE], access)).map(({ code }) => code) }
}

it.each(['http', 'https'])('only uses the proxy for %s if it is told to, and says what it did', async (scheme) => {
  const folder = makeAuthority()
  const [key, cert] = ['private.key', 'public.crt'].map((name) => readFileSync(`${folder}/${name}`))
  const port = await listen(scheme === 'http' ? createServer(store) : createSecureServer({ key, cert }, store))
  const { host, tunnels } = await startProxy(port)
  const endpoint = `${scheme}://127.0.0.1:${port}`
  await expect(open(endpoint, true).then(({ store }) => store.read('a'))).rejects.toThrow('names no proxy')
  setEnvironment({ [scheme === 'http' ? 'https_proxy' : 'http_proxy']: host })
  expect((await open(endpoint, true)).codes).toEqual(['PROXY_NOT_SET'])
  setEnvironment({ [`${scheme}_proxy`]: `http://user:p%40ss@${host}` })
  if (scheme === 'https') await expect((await open(endpoint, true)).store.read('a')).rejects.toThrow('unknown CA')
  setEnvironment({ AWS_CA_BUNDLE: `${folder}/ca.crt` })
  for (const isUsed of [false, true]) {
    tunnels.length = 0
    const { store, codes } = await open(endpoint, isUsed)
    await store.write('a', DATA)
    expect((await store.read('a'))?.equals(DATA)).toBe(true)
    expect([codes, tunnels]).toEqual(isUsed ? [['PROXY_USED'], [`127.0.0.1:${port}`]] : [['PROXY_NOT_USED'], []])
  }
})

it('names the variable in errors, and never the password', async () => {
  const port = await listen(createServer(({ socket }) => socket.destroy()))
  const endpoint = `http://127.0.0.1:${port}`
  setEnvironment({ HTTP_PROXY: `user:hidden@${(await startProxy(port)).host}` })
  const errorOf = async (isUsed: boolean) => (await open(endpoint, isUsed)).store.read('a').catch((error) => error)
  const [direct, refused] = [await errorOf(false), await errorOf(true)]
  expect(direct.message).toContain('--proxy sends it through the proxy in HTTP_PROXY')
  expect(refused).toMatchObject({
    errorClass: 'denied',
    message: expect.stringMatching(/\(407\).*password.*HTTP_PROXY/),
  })
  expect(direct.message + refused.message).not.toContain('hidden')
  for (const HTTP_PROXY of ['socks5://user:hidden@proxy', 'http://user:1/hidden@proxy'])
    expect(() => routeTo(endpoint, { isUsed: true, variables: { HTTP_PROXY } })).toThrow(/^(?!.*hidden).*HTTP_PROXY/)
})

it.each([
  ['https://s3.example.com', '', true],
  ['https://s3.example.com', '*', false],
  ['https://s3.example.com', 'a, Example.com', false],
  ['https://s3.example.com', '.example.com', false],
  ['https://s3.example.com', 'ample.com', true],
  ['https://s3.example.com', 's3.example.com:443', false],
  ['https://s3.example.com:9000', 's3.example.com:443', true],
  ['https://192.0.2.7:9000', '192.0.2.0/24', false],
  ['https://192.0.2.7:9000', '192.0.2.7:9000', false],
  ['https://192.0.2.7', '2.7,192.0.3.0/24,::1', true],
  ['https://[::1]:9000', '::1', false],
  ['http://s3.example.com', '', false],
])('HTTPS_PROXY applies to %s with NO_PROXY=%s: %s', (url, NO_PROXY, applies) => {
  expect(proxyVariable(url, { HTTPS_PROXY: 'proxy:3128', NO_PROXY })).toBe(applies ? 'HTTPS_PROXY' : null)
})

it('passes the flag to a node', () => {
  expect(parseCommandLine(nodeArguments({ runId: 'r', proxy: true }), {})).toMatchObject({ options: { proxy: true } })
})

describe('a request for credentials', () => {
  const ROLE = 'arn:aws:iam::123456789012:role/bench'
  const issuer: RequestListener = async (request, response) => {
    const action = new URLSearchParams(await text(request)).get('Action')
    const keys = '<AccessKeyId>issued</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>'
    const result = `<${action}Result><Credentials>${keys}</Credentials></${action}Result>`
    response.end(action === null ? '{"access_token":"issued"}' : `<${action}Response>${result}</${action}Response>`)
  }

  async function startIssuer(answer: RequestListener, base: string, variable: string, file: string) {
    const folder = makeAuthority()
    const [key, cert] = ['private.key', 'public.crt'].map((name) => readFileSync(`${folder}/${name}`))
    const port = await listen(createSecureServer({ key, cert }, answer))
    const { host, tunnels } = await startProxy(port)
    const endpoint = `https://127.0.0.1:${port}`
    const user = { type: 'authorized_user', client_id: 'a', client_secret: 'b', refresh_token: 'c' }
    const files = {
      token: 'a.web.token',
      role: `[default]\nrole_arn=${ROLE}\nsource_profile=b\n[profile b]\naws_access_key_id=A\naws_secret_access_key=B\n`,
      identity: `[default]\nrole_arn=${ROLE}\nweb_identity_token_file=${folder}/token\n`,
      user: JSON.stringify({ ...user, token_uri: endpoint }),
    }
    for (const [name, contents] of Object.entries(files)) writeFileSync(`${folder}/${name}`, contents)
    setEnvironment({ AWS_ACCESS_KEY_ID: undefined, AWS_SECRET_ACCESS_KEY: undefined, AWS_REGION: 'eu-west-3' })
    setEnvironment({ AWS_ENDPOINT_URL_STS: endpoint, AWS_ROLE_ARN: ROLE, [variable]: `${folder}/${file}` })
    setEnvironment({ HTTPS_PROXY: `http://user:p%40ss@${host}` })
    const ask = async (proxy: boolean): Promise<string> => {
      const containment = { ...resolveContainment([base], false), proxy, insecure: true }
      return JSON.stringify(await settingsFor([base], { containment, endpoint }))
    }
    return { ask, tunnels, authority: `${folder}/ca.crt` }
  }

  it.each([
    [BASE, 'AWS_CONFIG_FILE', 'role', 'AWS_CA_BUNDLE'],
    [BASE, 'AWS_CONFIG_FILE', 'identity', 'SSL_CERT_FILE'],
    [BASE, 'AWS_WEB_IDENTITY_TOKEN_FILE', 'token', 'SSL_CERT_FILE'],
    ['gs://bucket/', 'GOOGLE_APPLICATION_CREDENTIALS', 'user', 'SSL_CERT_FILE'],
  ])('for %s with %s=%s follows --proxy and %s, but not --insecure', async (base, variable, file, trusted) => {
    const { ask, tunnels, authority } = await startIssuer(issuer, base, variable, file)
    await expect(ask(false)).rejects.toThrow(/unknown CA(?!.*--insecure).*sent directly/)
    setEnvironment({ SSL_CERT_FILE: `${authority}.typo` })
    await expect(ask(false)).rejects.toThrow(`Cannot read ${authority}.typo, which SSL_CERT_FILE names`)
    setEnvironment({ [trusted]: authority })
    expect([await ask(false), tunnels.length]).toEqual([expect.stringContaining('"issued"'), 0])
    expect([await ask(true), tunnels.length]).toEqual([expect.stringContaining('"issued"'), 1])
  })

  it('is repeated if STS hangs up, and AWS_CA_BUNDLE replaces no certificate for it', async () => {
    let count = 0
    const flaky: RequestListener = (request, response) => (count++ ? issuer(request, response) : response.destroy())
    const { ask, authority } = await startIssuer(flaky, BASE, 'AWS_CONFIG_FILE', 'role')
    setEnvironment({ SSL_CERT_FILE: authority, AWS_CA_BUNDLE: `${makeAuthority()}/ca.crt`, AWS_MAX_ATTEMPTS: '2' })
    expect([await ask(false), count]).toEqual([expect.stringContaining('"issued"'), 2])
  })
})
