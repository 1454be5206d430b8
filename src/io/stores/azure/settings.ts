/** Endpoint and credentials, from the same variables as Azure's own tools. */

import { createRequire } from 'node:module'
import { isIP } from 'node:net'
import { codeOf, IoError, messageOf } from '../../../shared/io-errors.ts'
import { asFolder, parseUri } from '../../../shared/uri.ts'
import type { Access } from '../http/endpoint.ts'
import { askIssuer, type IssuerAccess, type IssuerRequest } from '../http/issuer.ts'
import type { Keeper } from '../http/kept-credentials.ts'
import { checkEndpoint } from '../http/keys.ts'
import { proxyVariable } from '../http/proxy.ts'
import type { Choice } from '../http/service.ts'
import { Variables } from '../http/variables.ts'
import { vmIdentityHint } from '../http/vm-identity.ts'
import { azureVmToken } from './vm-identity.ts'

export interface AzureConnection {
  /** The account that the credentials are for; null if nothing says so. */
  readonly account: string | null
  /** Null: Azure itself, with this protocol and suffix. */
  readonly endpoint: string | null
  readonly protocol: string
  readonly suffix: string
}

export interface AzureSettings extends AzureConnection, Access {
  readonly kind: 'key' | 'sas' | 'token'
  readonly secret: string
}

/** What `UseDevelopmentStorage=true` stands for. The key is public, and the same in all emulators. */
const EMULATOR =
  'AccountName=devstoreaccount1;BlobEndpoint=http://127.0.0.1:10000/devstoreaccount1;' +
  'AccountKey=Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=='

/** Splits an `az://` URI into account, container and prefix. `parseUri` has checked the names. */
export function parsePlace(uri: string): { account: string; container: string; prefix: string } {
  const [account = '', container = '', ...rest] = parseUri(asFolder(uri)).path.split('/')
  return { account, container, prefix: rest.join('/') }
}

/** Returns the values in the connection string, by their names in small letters. */
function connectionValues(env: Variables): Map<string, string> {
  const text = (env.get('AZURE_STORAGE_CONNECTION_STRING') ?? '').replace(/UseDevelopmentStorage=true/i, EMULATOR)
  return new Map(
    [...text.matchAll(/(\w+)\s*=([^;]+)/g)].map(([, key = '', value = '']) => [key.toLowerCase(), value.trim()]),
  )
}

/** Reads the Azure account and endpoint from the environment. An endpoint that the user has chosen comes first. */
export function readConnection({ endpoint }: Choice): AzureConnection {
  const env = new Variables(process.env)
  const values = connectionValues(env)
  return {
    account: values.get('accountname') ?? env.get('AZURE_STORAGE_ACCOUNT'),
    endpoint:
      endpoint ??
      values.get('blobendpoint') ??
      env.get('AZURE_STORAGE_SERVICE_ENDPOINT') ??
      env.get('AZURE_STORAGE_ENDPOINT'),
    protocol: values.get('defaultendpointsprotocol') ?? 'https',
    suffix: values.get('endpointsuffix') ?? 'core.windows.net',
  }
}

/** Returns the URL of an account's blob service. Emulators have the account in the path. Throws IoError BAD_URI. */
export function accountUrl(account: string, { endpoint, protocol, suffix }: AzureConnection): string {
  const url = checkEndpoint(endpoint ?? `${protocol}://${account}.blob.${suffix}`)
  const { hostname, pathname } = new URL(url)
  return pathname === '/' && (isIP(hostname) !== 0 || !hostname.includes('.')) ? `${url}/${account}` : url
}

/**
 * Returns the endpoint and the credentials for Azure: the machine's identity if the user has chosen it, or else an account key, a SAS token
 * or a token of Entra ID, as the environment says. Throws IoError NO_CREDENTIALS.
 */
export async function readAzureSettings(choice: Choice, keeper: Keeper): Promise<AzureSettings> {
  const env = new Variables(process.env)
  const values = connectionValues(env)
  const common = {
    ...readConnection(choice),
    attempts: 4,
    backoffMs: 800,
    throttledBackoffMs: 800,
    caFile: null,
    expiresAt: null,
  }
  if (choice.vmIdentity === true) {
    const { token, expiresAt } = await keeper(() => azureVmToken(env, choice))
    return { ...common, kind: 'token', secret: token, expiresAt }
  }

  // The connection string comes before single variables, and in each a key comes before a SAS token.
  const sasInString = values.get('sharedaccesssignature')
  const key =
    values.get('accountkey') ??
    (sasInString === undefined ? (env.get('AZURE_STORAGE_KEY') ?? env.get('AZURE_STORAGE_ACCOUNT_KEY')) : null)
  if (key !== null) {
    if (/^[A-Za-z0-9+/]+=*$/.test(key.trim())) return { ...common, kind: 'key', secret: key.trim() }
    throw new IoError(
      'NO_CREDENTIALS',
      "The key of the Azure account isn't base64: copy it again from the account's access keys",
    )
  }
  const sas = (sasInString ?? env.get('AZURE_STORAGE_SAS_TOKEN'))?.trim().replace(/^\?/, '')
  if (sas === undefined) return { ...common, kind: 'token', ...(await keeper(() => askEntra(env, choice))) }
  const isSignedQuery = /^[!-~]+$/.test(sas) && /(?:^|&)sig=/.test(sas) && !sas.includes('?')
  if (isSignedQuery) return { ...common, kind: 'sas', secret: sas }
  throw new IoError('NO_CREDENTIALS', 'The SAS token is invalid: it must be the query of a URL, such as sv=...&sig=...')
}

/** Gets a token from Entra ID through Azure's library. Its whole chain would also ask the metadata service, so the user must name that. */
async function askEntra(env: Variables, access: IssuerAccess): Promise<{ secret: string; expiresAt: number }> {
  const isNamed = env.get('AZURE_TOKEN_CREDENTIALS') !== null
  if (!isNamed && env.get('AZURE_TENANT_ID') === null) {
    const keys = 'AZURE_STORAGE_CONNECTION_STRING, AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN'
    throw new IoError(
      'NO_CREDENTIALS',
      `There are no Azure credentials: set ${keys}; or after az login, AZURE_TOKEN_CREDENTIALS=AzureCliCredential. ${vmIdentityHint('Azure')}`,
    )
  }
  try {
    const { DefaultAzureCredential, EnvironmentCredential, WorkloadIdentityCredential } = loadIdentity()
    const Implied = env.get('AZURE_FEDERATED_TOKEN_FILE') === null ? EnvironmentCredential : WorkloadIdentityCredential
    // Otherwise the library would ask Microsoft about an authority of a private cloud.
    const disableInstanceDiscovery = env.get('AZURE_AUTHORITY_HOST') !== null
    const options = {
      disableInstanceDiscovery,
      additionalPolicies: [{ policy: senderFor(access), position: 'perRetry' }],
    }
    const credential = isNamed
      ? new DefaultAzureCredential({ ...options, ...directClientFor(env) })
      : new Implied(options)
    const { token, expiresOnTimestamp } = await credential.getToken('https://storage.azure.com/.default')
    return { secret: token, expiresAt: expiresOnTimestamp }
  } catch (error) {
    const message = `Cannot get a token from Entra ID: ${messageOf(error)}. ${vmIdentityHint('Azure')}`
    throw new IoError('NO_CREDENTIALS', message, { cause: error })
  }
}

type LibraryRequest = Omit<IssuerRequest, 'headers'> & { readonly headers: Iterable<[string, string]> }

/**
 * Returns the last step of the library's pipeline, which sends requests with our own client. Two kinds stay with the library: those
 * without TLS, which go to metadata services, and those for which the environment names a proxy although `--proxy` is off.
 */
function senderFor(access: IssuerAccess) {
  const sendRequest = async (request: LibraryRequest, next: (request: LibraryRequest) => Promise<object>) => {
    const hasOwnProxy = access.proxy?.isUsed === false && proxyVariable(request.url, access.proxy.variables) !== null
    return hasOwnProxy || !request.url.startsWith('https:') ? await next(request) : await send(request, access)
  }
  return { name: 'paceline', sendRequest }
}

async function send(request: LibraryRequest, access: IssuerAccess): Promise<object> {
  const answer = await askIssuer({ ...request, headers: Object.fromEntries(request.headers) }, access)
  const headers = Object.assign(new Headers(answer.headers), { toJSON: () => answer.headers })
  return { request, status: answer.status, headers, bodyAsText: String(answer.body) }
}

/** For a managed identity, the library drops our policy and would use HTTPS_PROXY, although no proxy can reach a metadata service. */
function directClientFor(env: Variables): object {
  const isManaged = env.get('AZURE_TOKEN_CREDENTIALS')?.trim().toLowerCase() === 'managedidentitycredential'
  // With a federated token, it asks Entra ID itself.
  if (!isManaged || env.get('AZURE_FEDERATED_TOKEN_FILE') !== null) return {}

  return { httpClient: { sendRequest: (request: LibraryRequest) => send(request, {}) } }
}

type Credential = new (
  options: object,
) => { getToken(scope: string): Promise<{ token: string; expiresOnTimestamp: number }> }

/** The library has 45 packages that few users need, so it isn't a dependency. */
function loadIdentity(): Record<`${'DefaultAzure' | 'Environment' | 'WorkloadIdentity'}Credential`, Credential> {
  try {
    return createRequire(import.meta.url)('@azure/identity')
  } catch (error) {
    if (codeOf(error) !== 'MODULE_NOT_FOUND') throw error
    throw new Error(
      "Azure's library is missing. Run npm install --prefix DIR @azure/identity, and set NODE_PATH=DIR/node_modules",
    )
  }
}
