/** `gs://`: Google Cloud Storage. HMAC keys use its XML API through the S3 client, and accounts use its JSON API. */

import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { OpOptions } from '../../../work/types.ts'
import { type Header, withValues } from '../http/checksum.ts'
import type { Access } from '../http/endpoint.ts'
import { checkEndpoint } from '../http/keys.ts'
import type { HttpRequest } from '../http/operation.ts'
import type { Choice, Server, Service } from '../http/service.ts'
import type { StoreParts } from '../http/store.ts'
import { Variables } from '../http/variables.ts'
import { findCredentials, type S3Credentials } from '../s3/credentials.ts'
import { service as s3, withAddressing } from '../s3/mod.ts'
import type { S3Settings } from '../s3/settings.ts'
import { type Dialect, S3Store } from '../s3/store.ts'
import { findGoogleCredentials } from './credentials.ts'
import { keyAuthorizer } from './key-authorizer.ts'
import { JsonStore } from './store.ts'
import type { Token } from './tokens.ts'
import { googleVmToken } from './vm-identity.ts'

type GoogleSettings = S3Settings | (Token & Access & { readonly endpoint: string })

function serverFor({ endpoint }: Choice): Server {
  const env = new Variables(process.env)
  const named =
    endpoint ?? env.get('GCS_ENDPOINT_URL') ?? env.get('STORAGE_EMULATOR_HOST')?.replace(/^(?!\w+:\/\/)/, 'http://')
  return { url: checkEndpoint(named ?? 'https://storage.googleapis.com'), isImplied: named === undefined }
}

function credentialsFor(choice: Choice): Promise<S3Credentials | Token> {
  if (choice.profile !== null) return findCredentials(process.env, choice.profile, choice)

  const env = new Variables(process.env)
  if (choice.vmIdentity === true) return googleVmToken(env, choice.options.createBucket !== undefined)
  return findGoogleCredentials(env, choice)
}

export const service: Service<GoogleSettings> = {
  serverOf: (_uri, choice) => serverFor(choice),
  async read(choice, keeper) {
    const { options } = choice
    const common = {
      endpoint: serverFor(choice).url,
      attempts: 4,
      backoffMs: 1000,
      throttledBackoffMs: 1000,
      caFile: null,
    }
    const found = await keeper(() => credentialsFor(choice))
    if ('token' in found) return { ...common, ...found }
    // Google refuses the checksums of AWS.
    const checksum = options.checksum === 'md5' ? 'md5' : 'none'
    const isVirtual = options.addressing === 'virtual_host'
    return {
      ...common,
      credentials: found,
      expiresAt: found.expiresAt,
      isFromFile: found.isFromFile,
      region: 'auto',
      checksum,
      isVirtual,
      isAws: false,
      customerKey: null,
    }
  },
  urlOf: (uri, settings) => ('token' in settings ? settings.endpoint : s3.urlOf(uri, settings)),
  authorizer(uri, settings) {
    if (!('token' in settings)) return keyAuthorizer(uri, settings)
    const own = settings.token === '' ? [] : ['authorization', `Bearer ${settings.token}`]
    return { secrets: [settings.token], headersFor: ({ extra }, more) => own.concat(extra ?? [], ...more) }
  },
  open: (parts, settings) =>
    'token' in settings ? new JsonStore(parts, settings.project) : new XmlStore(parts, withAddressing(parts, settings)),
}

const GOOGLE: Dialect = {
  batchesVersions: false,
  versionKey: 'generation',
  // Without it, Google lists versions in a format of its own, with other markers for the next page.
  versionHeaders: [['x-amz-interop-list-objects-format', 'enabled']],
}

/** Google's XML API, which takes most requests of S3. */
class XmlStore extends S3Store {
  constructor(parts: StoreParts, settings: S3Settings) {
    super(parts, settings, GOOGLE)
  }

  protected override headersToCreate({ storageClass }: OpOptions): Header[] {
    return withValues({ 'x-amz-storage-class': storageClass })
  }

  override readonly versionHeader = 'x-goog-generation'

  /** Google takes conditions on ETags only for reads. */
  protected override withCondition(request: HttpRequest, version: string | null): HttpRequest {
    return { ...request, headers: [...(request.headers ?? []), ['x-goog-if-generation-match', version ?? '0']] }
  }

  /** Google has no delete markers. */
  protected override mayKeepVersions(): boolean {
    return true
  }

  override async createBucket(note: (found: AgentCause) => void): Promise<void> {
    await super.createBucket(note)
    note(causeOf('SOFT_DELETE', { bucket: `gs://${this.layout.bucket}` }))
  }
}
