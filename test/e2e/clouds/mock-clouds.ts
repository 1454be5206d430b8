/** AWS, Azure and Google in a closed network: the services that issue identities, and buckets that only take what those have issued. */

import { writeFileSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { FOUR_RIGHTS, rightFor } from '../../../bench/calibration/storage/aws-rules.ts'
import { Bucket } from '../../bucket/bucket.ts'
import type { Service } from '../../bucket/request.ts'
import { sendError } from '../../io/stores/s3-servers.ts'
import { runtimeCommand } from '../cluster.ts'
import { type ClosedNetwork, closedNetwork, type Outcome } from './closed-network.ts'

const HOUR_MS = 3_600_000
const AZURE_STORAGE = 'https://storage.azure.com/'
/** What pods and containers show to prove who they are. */
export const PROOF = 'proof-of-pod'

export class MockClouds {
  readonly buckets: Readonly<Record<Service, Bucket>> = { s3: new Bucket(), az: new Bucket(), gs: new Bucket() }
  /** The URL of each request for an identity. */
  readonly asked: string[] = []
  /** The tokens that the buckets have accepted, such as `issued-ec2-1`. */
  readonly used = new Set<string>()
  /** The lifetime that the answers state. The buckets only refuse a token after `revoke`, so that a slow machine fails no test. */
  lifeMs = HOUR_MS
  /** The status with which a request for an identity fails, if it does. */
  failure: (path: string) => number | null = () => null
  /** If set, all services answer with this text and the status 200, as a captive portal does. */
  page: string | null = null
  /** The URL of all services that issue identities. */
  issuer = ''
  readonly network: ClosedNetwork
  readonly #valid = new Set<string>()
  #env: NodeJS.ProcessEnv = {}

  private constructor(network: ClosedNetwork) {
    this.network = network
  }

  static async start(): Promise<MockClouds> {
    const network = await closedNetwork()
    const clouds = new MockClouds(network)
    const storage = (service: Service): Promise<string> =>
      network.serve((...exchange) => clouds.#store(service, ...exchange))

    clouds.issuer = await network.serve((...exchange) => clouds.#identify(...exchange))
    clouds.#env = {
      AWS_EC2_METADATA_SERVICE_ENDPOINT: clouds.issuer,
      AWS_ENDPOINT_URL_STS: clouds.issuer,
      AZURE_POD_IDENTITY_AUTHORITY_HOST: clouds.issuer,
      AZURE_AUTHORITY_HOST: `${clouds.issuer}/`,
      GCE_METADATA_HOST: new URL(clouds.issuer).host,
      AWS_ENDPOINT_URL_S3: await storage('s3'),
      AZURE_STORAGE_ENDPOINT: await storage('az'),
      GCS_ENDPOINT_URL: await storage('gs'),
    }
    return clouds
  }

  /** The variables that lead to the mocks. */
  get variables(): NodeJS.ProcessEnv {
    return this.#env
  }

  /** The services whose tokens were used, in alphabetical order. */
  get sources(): string[] {
    return [...new Set([...this.used].map((token) => token.split('-')[1] ?? ''))].sort()
  }

  /** `line`: the arguments, with a space between them. `program`: the words that start Paceline. */
  paceline(
    line: string,
    env: NodeJS.ProcessEnv = {},
    program: readonly string[] = runtimeCommand({}),
  ): Promise<Outcome> {
    return this.network.run([...program, ...line.split(' ')], { ...this.#env, ...env })
  }

  /** Returns the path of the file. */
  write(name: string, contents: string): string {
    const file = `${this.network.home}/${name}`
    writeFileSync(file, contents)
    return file
  }

  revoke(): void {
    this.#valid.clear()
  }

  #store(service: Service, request: IncomingMessage, response: ServerResponse): void {
    const { authorization = '', 'x-amz-security-token': session } = request.headers
    const token = service === 's3' ? String(session) : authorization.replace('Bearer ', '')
    if (!this.#valid.has(token)) return sendError(response, service === 's3' ? 400 : 401, 'ExpiredToken')

    const [, key = ''] = /^\/bucket\/([^?]*)/.exec(request.url ?? '') ?? []
    if (service === 's3' && !FOUR_RIGHTS.includes(rightFor(request, key)))
      return sendError(response, 403, 'AccessDenied')

    this.used.add(token)
    this.buckets[service].answer(request, response)
  }

  async #identify(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, search } = new URL(request.url ?? '', this.issuer)
    const values = new URLSearchParams((await text(request)) || search)
    this.asked.push(pathname + search)

    if (this.page !== null) return void response.writeHead(200, { 'content-type': 'text/html' }).end(this.page)

    const status = this.failure(pathname)
    const answer = status === null && this.#answerTo(request, pathname, values)
    if (answer === false) response.writeHead(status ?? 401).end('{"error_description":"Identity not found"}')
    else response.end(typeof answer === 'string' ? answer : JSON.stringify(answer))
  }

  /** False if the real service would refuse the request. */
  #answerTo({ method, headers }: IncomingMessage, path: string, values: URLSearchParams): string | object | false {
    const hasSession = headers['x-aws-ec2-metadata-token'] === 'session'
    const isForStorage = values.has('api-version') && values.get('resource') === AZURE_STORAGE

    switch (`${method} ${path}`) {
      case 'PUT /latest/api/token':
        return 'x-aws-ec2-metadata-token-ttl-seconds' in headers && 'session'
      case 'GET /latest/meta-data/iam/security-credentials/':
        return hasSession && 'role'
      case 'GET /latest/meta-data/iam/security-credentials/role':
        return hasSession && this.#awsKey('ec2')
      case 'GET /container':
        return headers.authorization === PROOF && this.#awsKey('ecs')
      case 'POST /':
        return values.get('WebIdentityToken') === PROOF && this.#assumedRole()
      case 'GET /metadata/identity/oauth2/token':
        return headers.metadata === 'true' && isForStorage && this.#azureToken('azure')
      case 'GET /app':
        return headers['x-identity-header'] === PROOF && isForStorage && this.#azureToken('app')
      case 'POST /tenant/oauth2/v2.0/token':
        return (
          values.get('client_assertion') === PROOF &&
          values.get('scope') === `${AZURE_STORAGE}.default` &&
          this.#oauthToken('aks')
        )
      case 'GET /computeMetadata/v1/instance/service-accounts/default/token':
        return headers['metadata-flavor'] === 'Google' && this.#oauthToken('google')
      case 'GET /computeMetadata/v1/project/project-id':
        return headers['metadata-flavor'] === 'Google' && 'project'
      default:
        return false
    }
  }

  #issue(source: string): string {
    const token = `issued-${source}-${this.asked.length}`
    this.#valid.add(token)
    return token
  }

  #awsKey(source: string): Record<string, string> {
    const Expiration = new Date(Date.now() + this.lifeMs).toISOString()
    return { AccessKeyId: 'made-up', SecretAccessKey: 'made-up', Token: this.#issue(source), Expiration }
  }

  #assumedRole(): string {
    const tag = (name: string, contents = ''): string => `<${name}>${contents}</${name}>`
    const { Token, ...key } = this.#awsKey('eks')
    const fields = Object.entries({ ...key, SessionToken: Token }).map(([name, value]) => tag(name, value))

    return tag(
      'AssumeRoleWithWebIdentityResponse',
      tag('AssumeRoleWithWebIdentityResult', tag('Credentials', fields.join(''))),
    )
  }

  /** As for a token that the service has cached for most of a day. */
  #azureToken(source: string): object {
    const end = Math.ceil((Date.now() + this.lifeMs) / 1000)
    return { access_token: this.#issue(source), expires_in: '86400', expires_on: `${end}` }
  }

  #oauthToken(source: string): object {
    return { access_token: this.#issue(source), expires_in: this.lifeMs / 1000 }
  }
}
