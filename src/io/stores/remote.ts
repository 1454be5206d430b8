/** The access to object storage. The code of a service is only loaded when needed, because most plans use files. */

import { codeOf, IoError, orElse } from '../../shared/io-errors.ts'
import { type RemoteScheme, SERVICES, type ServiceTraits } from '../../shared/schemes.ts'
import { isRemote } from '../../shared/uri.ts'
import { SILENCE_MS } from '../../work/progress.ts'
import { type AgentCause, causeOf } from '../../work/results/causes.ts'
import { hasProfiles, remoteSchemeOf, schemesOf } from '../../work/services.ts'
import { credentialsIn } from '../../work/store-options.ts'
import type { Containment, StoreOptions } from '../../work/types.ts'
import { within } from '../system/clock.ts'
import type { ServiceClient } from './http/client.ts'
import type { Access, Watch } from './http/endpoint.ts'
import { type Keeper, keeperForRenewal, keeperForStart } from './http/kept-credentials.ts'
import { Persistence } from './http/persistence.ts'
import { namesProxy, proxyVariable, readProxySettings } from './http/proxy.ts'
import type { Choice, Server, Service } from './http/service.ts'
import type { HttpStore } from './http/store.ts'

const CLIENTS: Readonly<Record<RemoteScheme, () => Promise<{ readonly service: Service }>>> = {
  s3: () => import('./s3/mod.ts'),
  az: () => import('./azure/mod.ts'),
  gs: () => import('./google/mod.ts'),
}

/** For one request of a validation, or about a lock or a data set. */
export const SMALL_REQUEST_MS = 10_000

/** One entry for each service and set of credentials. Plain data, which is only passed to lane threads. */
export type RemoteSettings = readonly {
  readonly scheme: RemoteScheme
  readonly choice: Choice
  readonly access: Access
}[]

/** One for each profile that these URIs of one service need. */
function choicesFor(uris: readonly string[], endpoint: string | null, options: StoreOptions): Choice[] {
  const profiles = uris.flatMap<string | null>(
    (uri) => (hasProfiles(remoteSchemeOf(uri)) ? credentialsIn(options, uri) : null) ?? [null],
  )
  return [...new Set(profiles)].map((profile) => ({ endpoint, profile, options }))
}

/**
 * Finds the credentials and the connection settings for these URIs of object storage, once for each service and profile. `endpoint`: from
 * the command line; null: as the environment says. Throws IoError NO_CREDENTIALS or BAD_URI.
 */
export async function readSettings(
  uris: readonly string[],
  endpoint: string | null,
  options: StoreOptions = {},
  {
    insecure = false,
    proxy: isUsed = false,
    vmIdentity = false,
  }: Pick<Containment, 'insecure' | 'proxy' | 'vmIdentity'> = {},
  signal?: AbortSignal,
): Promise<RemoteSettings> {
  const settings: RemoteSettings[number][] = []
  for (const scheme of schemesOf(uris)) {
    const { service } = await CLIENTS[scheme]()
    const proxy = readProxySettings(isUsed)
    const own = uris.filter((uri) => remoteSchemeOf(uri) === scheme)
    for (const choice of choicesFor(own, endpoint, options).map((one) => ({ ...one, proxy, vmIdentity }))) {
      const keeper = keeperForStart(credentialsKey({ scheme, choice }), signal)
      const withLimit: Keeper = (ask) => keeper(() => within(SILENCE_MS, ask(), signal).catch(explainSilence))
      settings.push({ scheme, choice, access: { ...(await service.read(choice, withLimit)), insecure, proxy } })
    }
  }
  return settings
}

/** Whose credentials to renew. Plain data. */
export type Identity = Pick<RemoteSettings[number], 'scheme' | 'choice'>

/** Equal for all stages that use the same credentials. Google's only come with a project if that is needed for a new bucket. */
function credentialsKey({ scheme, choice: { profile, vmIdentity, options } }: Identity): string {
  return JSON.stringify([scheme, profile, vmIdentity === true, scheme === 'gs' && options.createBucket !== undefined])
}

/** By identity. All threads of a stage ask at the same moment, and some refresh tokens only work once. */
const renewals = new Map<string, Promise<Access>>()

/**
 * Functions that renew credentials on another thread. While there is one, it gets all renewals of this thread, also those for lock
 * files: this thread is measuring requests then.
 */
export const renewalHelpers: Set<(identity: Identity) => Promise<Access>> = new Set()

/** Fetches fresh credentials and settings for one identity. Calls for the same identity share a renewal that is under way. */
export function renewAccess({ scheme, choice }: Identity): Promise<Access> {
  const key = JSON.stringify([scheme, choice])
  const running = renewals.get(key)
  if (running !== undefined) return running

  const [helper] = renewalHelpers
  const keeper = keeperForRenewal(credentialsKey({ scheme, choice }))
  const reading = helper?.({ scheme, choice }) ?? CLIENTS[scheme]().then(({ service }) => service.read(choice, keeper))
  const renewal = within(SILENCE_MS, reading).finally(() => renewals.delete(key))
  renewals.set(key, renewal)
  return renewal
}

function explainSilence(error: unknown): never {
  if (codeOf(error) !== 'TIMED_OUT') throw error

  const advice = 'check the program or the service that issues them'
  throw new IoError('NO_CREDENTIALS', `Got no credentials within ${SILENCE_MS / 1000} s: ${advice}`)
}

/** What the operator of this node has chosen. A plan can't change it. */
export interface StorageAccess {
  readonly containment: Containment
  /** For object storage without a host in its URI. Null: from the environment. */
  readonly endpoint: string | null
  /**
   * One counter in shared memory: the multipart uploads that this agent has begun in the plan, and neither completed nor aborted.
   * A cleanup needs it if it may not list uploads.
   */
  readonly openUploads?: Int32Array
  /** One date in shared memory: the earliest at which an answer has said that its object expires, by the engine's clock, ms. */
  readonly expiry?: Float64Array
  /** Ends the wait for credentials. */
  readonly closing?: AbortSignal
}

/** Like `readSettings`, with what this node's operator has chosen. */
export async function settingsFor(
  uris: readonly string[],
  { containment, endpoint, openUploads, expiry, closing }: StorageAccess,
  options: StoreOptions = {},
): Promise<RemoteSettings> {
  const settings = await readSettings(uris, endpoint, options, containment, closing)
  return settings.map((one) => ({ ...one, access: { ...one.access, openUploads, expiry } }))
}

/** Warnings about the connections to the servers of these URIs: certificates that this node doesn't check, and proxies. */
export async function connectionWarnings(
  uris: readonly string[],
  { containment, endpoint }: StorageAccess,
  options: StoreOptions = {},
): Promise<AgentCause[]> {
  const remote = uris.filter(isRemote)
  if (remote.length === 0) return []
  const setting = containment.insecure === true ? '--insecure' : 'NODE_TLS_REJECT_UNAUTHORIZED=0'
  const isUnchecked =
    containment.insecure === true || orElse(() => process.env.NODE_TLS_REJECT_UNAUTHORIZED, '') === '0'
  const { isUsed, variables } = readProxySettings(containment.proxy === true)
  // If the settings are wrong, the stage itself reports that.
  const servers = await Promise.all(remote.map((uri) => serversOf(uri, endpoint, options).catch(() => [])))
  const origins = new Set(servers.flat().map(({ url }) => new URL(url).origin))
  return [...origins].flatMap((server) => {
    const found = isUnchecked && server.startsWith('https:') ? [causeOf('INSECURE', { server, setting })] : []
    const variable = proxyVariable(server, variables)
    if (variable !== null) found.push(causeOf(isUsed ? 'PROXY_USED' : 'PROXY_NOT_USED', { server, variable }))
    else if (isUsed && namesProxy(variables)) found.push(causeOf('PROXY_NOT_SET', { server }))
    return found
  })
}

/** The servers that a URI leads to: profiles may have their own. Throws IoError BAD_URI. */
export async function serversOf(
  uri: string,
  endpoint: string | null,
  options: StoreOptions = {},
): Promise<(Server & Pick<ServiceTraits, 'name' | 'cloud'>)[]> {
  const { name, cloud } = SERVICES[remoteSchemeOf(uri)]
  const { service } = await CLIENTS[remoteSchemeOf(uri)]()
  return choicesFor([uri], endpoint, options).map((choice) => ({
    ...service.serverOf(uri, choice),
    name,
    cloud,
  }))
}

/** Sentences about requests that go to a cloud because nobody has named an endpoint. Throws IoError BAD_URI. */
export async function impliedClouds(
  uris: readonly string[],
  endpoint: string | null,
  options: StoreOptions = {},
): Promise<string[]> {
  const servers = await Promise.all(uris.filter(isRemote).map((uri) => serversOf(uri, endpoint, options)))
  const implied = servers.flat().filter(({ isImplied }) => isImplied)
  return [...new Set(implied.map(({ name, cloud, url }) => `${name} requests go to ${cloud} (${url})`))]
}

/** All services of a stage, on one thread. */
export interface Remote {
  /** `profile` null: the agent's usual credentials. Default: the first of the settings. Sends nothing yet. */
  open(base: string, profile?: string | null): HttpStore
  /** Looks up the servers of the open stores, so that no request waits for that. Returns the error for a name without an address. */
  lookUp(): Promise<IoError | null>
  /** Divides this many connections among the servers of the stores that are open. The requests report any failure. */
  connect(count: number): Promise<void>
  /** Whether it is fetching credentials, for which the thread must not block. */
  isRenewing(): boolean
  /** Ends all current operations, and later ones too. */
  cancel(): void
  close(): void
}

export interface RemoteOptions extends Partial<Watch> {
  /** False: each request is sent once, so that the caller sees every failure. */
  readonly retries?: boolean
  /** Default: `renewAccess` on this thread. */
  readonly renew?: (identity: Identity) => Promise<Access>
  /** Cancels all requests. */
  readonly signal?: AbortSignal | undefined
}

/** Creates a client for each entry of the settings, and renews credentials that may be stale. Close it when the stage ends. */
export async function openRemote(settings: RemoteSettings, options: RemoteOptions = {}): Promise<Remote> {
  const { timeoutMs = null, onRepeat = () => {}, retries = true, renew = renewAccess, signal, ...watch } = options
  const { ServiceClient } = await import('./http/client.ts')
  const clients: ServiceClient[] = []
  for (const { scheme, choice, access } of settings) {
    const rules = retries ? access : { ...access, attempts: 1 }
    const { service } = await CLIENTS[scheme]()
    const readAgain = (): Promise<Access> => renew({ scheme, choice })
    clients.push(new ServiceClient(service, choice, rules, { ...watch, timeoutMs, onRepeat }, readAgain))
  }
  const cancel = (): void => {
    for (const client of clients) client.cancel()
  }
  if (signal?.aborted === true) cancel()
  signal?.addEventListener('abort', cancel)
  await Promise.all(clients.map((client) => client.freshen()))

  return {
    isRenewing: () => clients.some(({ isRenewing }) => isRenewing),
    open(base, profile) {
      const takesAny = profile === undefined || !hasProfiles(remoteSchemeOf(base))
      const at = settings.findIndex(
        ({ scheme, choice }) => scheme === remoteSchemeOf(base) && (takesAny || choice.profile === profile),
      )
      const client = clients[at]
      if (client === undefined) throw new IoError('BAD_WORK', `${base} was not expected: there is no client for it`)
      return client.open(base)
    },
    async lookUp() {
      const errors = await Promise.all(clients.map((client) => client.lookUp()))
      return errors.flat()[0] ?? null
    },
    async connect(count) {
      const endpoints = clients.flatMap((client) => client.endpoints)
      await Promise.all(endpoints.map(({ connections }) => connections.openAhead(Math.ceil(count / endpoints.length))))
    },
    cancel,
    close() {
      signal?.removeEventListener('abort', cancel)
      for (const client of clients) client.close()
    },
  }
}

/** Opens clients for a few small requests outside a load, which are repeated while the storage is busy. `persistence` counts answers. */
export async function openForFewRequests(
  settings: RemoteSettings,
  { timeoutMs = SMALL_REQUEST_MS, signal }: { readonly timeoutMs?: number; readonly signal?: AbortSignal } = {},
): Promise<Remote & { readonly persistence: Persistence }> {
  const persistence = new Persistence({ limitMs: SMALL_REQUEST_MS, isLimitFixed: true })
  return { ...(await openRemote(settings, { persistence, timeoutMs, signal })), persistence }
}
