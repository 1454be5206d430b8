/** A cloud on loopback: buckets, metadata services, and issuers that need a private CA and only answer through the proxy. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { connect } from 'node:net'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { Bucket } from '../../bucket/bucket.ts'
import { onCleanup, tempFolder } from '../../io/helpers.ts'
import { listen, makeAuthority } from '../../io/stores/store-servers.ts'

export interface Cloud {
  readonly home: string
  readonly issuer: string
  readonly metadata: string
  readonly storage: string
  /** The whole environment of a program. Each endpoint of a cloud is one of the mocks. */
  readonly env: NodeJS.ProcessEnv
  /** The authorization and the URL of each request to the storage. */
  readonly seen: string[]
  /** Writes a file below the home folder, and returns its path. It can be executed. */
  write(name: string, contents: string | object): string
}

export const inOneHour = (): string => new Date(Date.now() + 3_600_000).toISOString()

/** Each key or token is named after the way by which it was issued. Null: the request is wrong. */
function issue({ url = '', headers }: IncomingMessage, body: string): string | object | null {
  const { pathname } = new URL(url, 'http://localhost')
  const form = new URLSearchParams(body)
  const key = { secretAccessKey: 'made-up', sessionToken: 'made-up' }
  const ofMetadata = { SecretAccessKey: 'made-up', Token: 'made-up', Expiration: inOneHour() }
  const token = (name: string) => ({ access_token: name, token_type: 'Bearer', expires_in: 3600 })

  switch (pathname) {
    case '/': {
      const action = form.get('Action')
      const fields = { AccessKeyId: form.get('RoleArn')?.split('/')[1], ...ofMetadata, SessionToken: 'made-up' }
      const inner = Object.entries(fields).map(([name, value]) => `<${name}>${value}</${name}>`)
      return `<${action}Response><${action}Result><Credentials>${inner.join('')}</Credentials></${action}Result></${action}Response>`
    }
    case '/federation/credentials':
      return {
        roleCredentials: {
          ...key,
          accessKeyId: headers['x-amz-sso_bearer_token'],
          expiration: Date.parse(inOneHour()),
        },
      }
    case '/token':
      return { accessToken: 'sso-refreshed', expiresIn: 3600, refreshToken: 'next' }
    case '/v1/token':
      return { accessToken: { ...key, accessKeyId: 'login' }, expiresIn: 900, refreshToken: 'next' }
    case '/container':
      return { ...ofMetadata, AccessKeyId: headers.authorization }
    case '/latest/api/token':
    case '/latest/meta-data/iam/security-credentials/':
      return 'bench'
    case '/latest/meta-data/iam/security-credentials/bench':
      return { ...ofMetadata, AccessKeyId: 'instance' }
    case '/google/token':
      return token(form.get('subject_token') ?? form.get('refresh_token') ?? 'service-account')
    case '/ci/token':
      return headers.authorization === 'Bearer job' ? { value: 'of-ci' } : null
    case '/google/impersonate':
      return headers.authorization === 'Bearer of-ci' ? { accessToken: 'impersonated', expireTime: inOneHour() } : null
    case '/tenant/v2.0/.well-known/openid-configuration': {
      const base = `https://${headers.host}/tenant`
      return {
        issuer: `${base}/v2.0`,
        token_endpoint: `${base}/token`,
        authorization_endpoint: `${base}/authorize`,
        jwks_uri: `${base}/keys`,
      }
    }
    case '/tenant/token':
      return token(form.get('client_secret') ?? form.get('client_assertion') ?? '')
    case '/identity':
      return { ...token('managed'), expires_on: String(Math.floor(Date.parse(inOneHour()) / 1000)) }
    default:
      return null
  }
}

async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const issued = issue(request, await text(request))
  response.writeHead(issued === null ? 400 : 200).end(typeof issued === 'string' ? issued : JSON.stringify(issued))
}

/** It only connects to loopback. `tunnels` gets the ports from which it does. */
function startProxy(tunnels: Set<number | undefined>): Promise<number> {
  const proxy = createServer().on('connect', ({ url = '' }, client) => {
    const [host, port] = url.split(':')
    if (host !== '127.0.0.1') return void client.destroy()

    const server = connect(Number(port), host, () => {
      tunnels.add(server.localPort)
      client.write('HTTP/1.1 200 OK\r\n\r\n')
      client.pipe(server).pipe(client)
    })
    server.on('error', () => client.destroy())
    client.on('error', () => server.destroy())
  })
  return listen(proxy)
}

export async function startCloud(): Promise<Cloud> {
  const home = tempFolder()
  const authority = makeAuthority()
  const tunnels = new Set<number | undefined>()
  const seen: string[] = []

  const tls = { key: readFileSync(`${authority}/private.key`), cert: readFileSync(`${authority}/public.crt`) }
  const issuers = createTlsServer(tls, (request, response) => {
    if (tunnels.has(request.socket.remotePort)) void answer(request, response)
    else response.writeHead(403).end('not through the proxy')
  })
  // It takes all writes, and has no objects.
  const buckets = await Bucket.start({ hasAwsRules: false })
  onCleanup(() => buckets.close())
  buckets.faultOf = ({ method, url, headers }) => {
    seen.push(`${headers.authorization} ${url}`)
    return {
      status: method === 'GET' || method === 'HEAD' ? 404 : 200,
      headers: { etag: '"1"' },
      body: '{"name":"any"}',
    }
  }

  const issuer = `https://127.0.0.1:${await listen(issuers)}`
  const metadata = `http://127.0.0.1:${await listen(createServer(answer))}`
  const storage = buckets.endpoint
  const env = {
    HOME: home,
    TMPDIR: home,
    NO_COLOR: '1',
    PATH: `${home}/bin:${path.dirname(process.execPath)}:${process.env.PATH}`,
    NODE_PATH: process.env.NODE_PATH,
    HTTPS_PROXY: `http://127.0.0.1:${await startProxy(tunnels)}`,
    SSL_CERT_FILE: `${authority}/ca.crt`,
    AWS_REGION: 'eu-west-3',
    AWS_ENDPOINT_URL: issuer,
    AWS_ENDPOINT_URL_S3: storage,
    AWS_EC2_METADATA_SERVICE_ENDPOINT: metadata,
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${metadata}/container`,
    GCS_ENDPOINT_URL: storage,
    AZURE_STORAGE_ENDPOINT: storage,
    AZURE_AUTHORITY_HOST: issuer,
    AZURE_POD_IDENTITY_AUTHORITY_HOST: metadata,
    IDENTITY_ENDPOINT: `${metadata}/identity`,
    IDENTITY_HEADER: 'made-up',
  }

  const write: Cloud['write'] = (name, contents) => {
    const file = path.join(home, name)
    mkdirSync(path.dirname(file), { recursive: true })
    writeFileSync(file, typeof contents === 'string' ? contents : JSON.stringify(contents), { mode: 0o700 })
    return file
  }
  return { home, issuer, metadata, storage, env, seen, write }
}
