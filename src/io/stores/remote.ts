/** The way to object storage. The code of a service is only loaded when needed, because most plans use files. */

import { IoError, messageOf } from '../shared/errors.ts'
import type { StoreOptions } from '../shared/types.ts'
import { isRemote, type RemoteScheme } from '../shared/uri.ts'
import type { ServiceClient } from './http/client.ts'
import type { Access, Watch } from './http/endpoint.ts'
import type { Choice, Server, Service } from './http/service.ts'
import type { HttpStore } from './http/store.ts'

interface Entry {
  readonly name: string
  /** Who gets the requests if nobody names an endpoint. */
  readonly cloud: string
  readonly credentials: string
  load(): Promise<{ readonly service: Service }>
}

const SERVICES: Readonly<Record<RemoteScheme, Entry>> = {
  s3: {
    name: 'S3',
    cloud: 'AWS',
    credentials: 'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or a profile in ~/.aws',
    load: () => import('./s3/mod.ts'),
  },
  az: {
    name: 'Azure Blob Storage',
    cloud: 'Azure',
    credentials: 'AZURE_STORAGE_CONNECTION_STRING, AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or Entra ID',
    load: () => import('./azure/mod.ts'),
  },
  gs: {
    name: 'Google Cloud Storage',
    cloud: 'Google',
    credentials: 'an HMAC key in GS_ACCESS_KEY_ID and GS_SECRET_ACCESS_KEY, or GOOGLE_APPLICATION_CREDENTIALS',
    load: () => import('./google/mod.ts'),
  },
}

/** For one request of a validation. */
const PROBE_MS = 10_000

/** One entry for each service and set of credentials. Plain data, which is only passed to lane threads. */
export type RemoteSettings = readonly {
  readonly scheme: RemoteScheme
  readonly choice: Choice
  readonly access: Access
}[]

const schemeOf = (uri: string): RemoteScheme => uri.slice(0, uri.indexOf(':')) as RemoteScheme
const schemesOf = (uris: readonly string[]): RemoteScheme[] => [...new Set(uris.filter(isRemote).map(schemeOf))]

/** Azure has no profiles. */
function choicesFor(scheme: RemoteScheme, endpoint: string | null, options: StoreOptions): Choice[] {
  return ((scheme === 'az' ? null : options.credentials) ?? [null]).map((profile) => ({ endpoint, profile, options }))
}

/** `endpoint`: from the command line; null: as the environment says. Throws IoError NO_CREDENTIALS or BAD_URI. */
export async function readSettings(
  uris: readonly string[],
  endpoint: string | null,
  options: StoreOptions = {},
): Promise<RemoteSettings> {
  const settings: RemoteSettings[number][] = []
  for (const scheme of schemesOf(uris)) {
    const { service } = await SERVICES[scheme].load()
    for (const choice of choicesFor(scheme, endpoint, options))
      settings.push({ scheme, choice, access: await service.read(choice) })
  }
  return settings
}

/** Sentences: what each agent needs to reach these URIs. */
export function storeNeeds(uris: readonly string[], { credentials, encryption }: StoreOptions = {}): string[] {
  return schemesOf(uris).map((scheme) => {
    const { name, credentials: usual } = SERVICES[scheme]
    const what =
      credentials === undefined || scheme === 'az' ? usual : `the profiles ${credentials.join(', ')} in ~/.aws`
    return `credentials for ${name} on each agent: ${what}${encryption === 'sse-c' ? '; a key in PACELINE_SSE_C_KEY' : ''}`
  })
}

/** The servers that a URI leads to: profiles may have their own. Throws IoError BAD_URI. */
export async function serversOf(
  uri: string,
  endpoint: string | null,
  options: StoreOptions = {},
): Promise<(Server & Pick<Entry, 'name' | 'cloud'>)[]> {
  const { name, cloud, load } = SERVICES[schemeOf(uri)]
  const { service } = await load()
  return choicesFor(schemeOf(uri), endpoint, options).map((choice) => ({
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

/** The URL of AWS if requests for any of these URIs go there because nobody has named an endpoint; else null. Throws IoError BAD_URI. */
export async function impliedAws(uris: readonly string[], endpoint: string | null): Promise<string | null> {
  const servers = await Promise.all(uris.filter((uri) => uri.startsWith('s3:')).map((uri) => serversOf(uri, endpoint)))
  return servers.flat().find(({ isImplied }) => isImplied)?.url ?? null
}

/** All services of a stage, on one thread. */
export interface Remote {
  /** `tenant` chooses the credentials, counted in a circle. Sends nothing yet. */
  open(base: string, tenant?: number): HttpStore
  /** Ends all current operations, and later ones too. */
  cancel(): void
  close(): void
}

export async function openRemote(
  settings: RemoteSettings,
  { timeoutMs = null, onRepeat = () => {} }: Partial<Watch> = {},
): Promise<Remote> {
  const { ServiceClient } = await import('./http/client.ts')
  const clients: ServiceClient[] = []
  for (const { scheme, choice, access } of settings) {
    clients.push(new ServiceClient((await SERVICES[scheme].load()).service, choice, access, { timeoutMs, onRepeat }))
  }
  return {
    open(base, tenant = 0) {
      const own = clients.filter((_, at) => settings[at]?.scheme === schemeOf(base))
      const client = own[tenant % own.length]
      if (client === undefined) throw new IoError('BAD_WORK', `${base} was not expected: there is no client for it`)
      return client.open(base)
    },
    cancel() {
      for (const client of clients) client.cancel()
    },
    close() {
      for (const client of clients) client.close()
    },
  }
}

/** Checks folders one after another, with each set of credentials, until the signal is aborted. */
export class RemoteProbe {
  readonly #endpoint: string | null
  readonly #options: StoreOptions
  readonly #signal: AbortSignal
  readonly #settings = new Map<RemoteScheme, RemoteSettings>()

  constructor(endpoint: string | null, options: StoreOptions, signal: AbortSignal) {
    this.#endpoint = endpoint
    this.#options = options
    this.#signal = signal
  }

  /** `name`: of the object that it writes and deletes. Throws IoError if there are no credentials, no bucket, no access or no server. */
  async check(folder: string, writes: boolean, name: string): Promise<void> {
    const { probe } = await import('./http/probe.ts')
    await this.createBucket(folder)
    await this.#visit(folder, (store) => probe(store, writes, name))
  }

  /** Only if the plan asks for it, and if the bucket is missing. */
  async createBucket(folder: string): Promise<void> {
    if (this.#options.createBucket === undefined) return
    const { provideBucket } = await import('./http/probe.ts')
    await this.#visit(folder, provideBucket)
  }

  async #visit(folder: string, action: (store: HttpStore) => Promise<void>): Promise<void> {
    const settings =
      this.#settings.get(schemeOf(folder)) ?? (await readSettings([folder], this.#endpoint, this.#options))
    this.#settings.set(schemeOf(folder), settings)
    for (const one of settings) {
      const remote = await openRemote([one], { timeoutMs: PROBE_MS })
      this.#signal.addEventListener('abort', remote.cancel)
      try {
        this.#signal.throwIfAborted()
        await action(remote.open(folder))
      } catch (error) {
        if (one.choice.profile === null || !(error instanceof IoError)) throw error
        throw new IoError(error.code, `With profile "${one.choice.profile}": ${messageOf(error)}`, { cause: error })
      } finally {
        this.#signal.removeEventListener('abort', remote.cancel)
        remote.close()
      }
    }
  }
}
