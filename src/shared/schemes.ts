/** The schemes of target URIs, and what the storage behind each can do. Code elsewhere asks this table instead of naming a scheme. */

/** What only some kinds of storage have. */
export type Feature =
  /** Reads may come from the host's page cache. */
  | 'pageCache'
  /** Files are opened with O_DIRECT. */
  | 'direct'
  | 'tags'
  /** The plan's `credentials` and `addressing`. */
  | 'profiles'
  /** `create_bucket` can turn on versions. */
  | 'versioning'
  | 'encryption'
  | 'signedPayloads'
  /** The request that completes an upload in parts takes a condition. */
  | 'conditionalParts'
  /** A URI may name its host, so that lanes can choose among several. */
  | 'hosts'

export type StorageKind = 'files' | 'objects' | 'nothing'

interface Traits {
  readonly kind: StorageKind
  /** How a URI is written, for messages. */
  readonly form: string
  readonly features: readonly Feature[]
  /** Returns why the part after `://` is invalid, or null. */
  faultOf(path: string, scheme: string): string | null
}

export interface ServiceTraits extends Traits {
  readonly kind: 'objects'
  readonly name: string
  /** The provider that gets the requests if nobody names an endpoint. */
  readonly cloud: string
  readonly endpointVariable: string
  /** Where the credentials come from, for messages. */
  readonly credentials: string
  /** The smallest `part_size` that any of the service's interfaces accepts, bytes. */
  readonly partBytesMin: number
  /** The most parts of one object. Missing if one of the service's interfaces has no limit. */
  readonly partsMax?: number
  /** The largest object that is uploaded in one request, bytes. Default: that of S3. */
  readonly putBytesMax?: number
  /** The most names on a page of a listing. */
  readonly pageSizeMax: number
  /** The largest object that one request copies in the cloud itself, bytes. */
  readonly copyBytesMax?: number
  /** The warnings that `validate` gives: for a new bucket with versions, for a put with `versions`, and for a URI. */
  readonly caveats: { readonly versioning?: string; readonly rewrites?: string; ofUri?(uri: string): string | null }
}

const absolute = (path: string, scheme: string): string | null =>
  path.startsWith('/') ? null : `the path must be absolute (${scheme}:///${path.replace(/^\.?\/*/, '')})`

const withBucket = (path: string): string | null => (path.replace(/^\/+/, '') === '' ? 'the bucket is missing' : null)

export const AZURE_PUT_BYTES_MAX = 256 * 2 ** 20

export const SERVICES = {
  s3: {
    kind: 'objects',
    form: 's3://bucket/prefix',
    features: ['tags', 'profiles', 'versioning', 'encryption', 'hosts', 'conditionalParts', 'signedPayloads'],
    faultOf: withBucket,
    name: 'S3',
    cloud: 'AWS',
    endpointVariable: 'AWS_ENDPOINT_URL',
    credentials: 'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or a profile in ~/.aws',
    partBytesMin: 5 * 2 ** 20,
    partsMax: 10_000,
    pageSizeMax: 1000,
    copyBytesMax: 5 * 2 ** 30,
    caveats: {
      versioning:
        'AWS needs up to 15 minutes to turn versioning on, and may answer 404 for objects written in that time; there, create the bucket earlier',
      ofUri: (uri) =>
        /^s3:\/\/(?:[^/]+:\d+\/)?[^/]+--x-s3(?:\/|$)/.test(uri)
          ? "directory buckets (--x-s3) need sessions, which Paceline doesn't have; use a general purpose bucket"
          : null,
    },
  },
  az: {
    kind: 'objects',
    form: 'az://account/container/prefix',
    features: ['tags', 'conditionalParts'],
    // The account becomes a part of a host name.
    faultOf: (path) =>
      /^[a-z0-9]{3,24}\/[a-z0-9$][a-z0-9-]{2,62}(?:\/|$)/.test(path)
        ? null
        : 'write az://account/container/prefix/, with names of at least three small letters or digits',
    name: 'Azure Blob Storage',
    cloud: 'Azure',
    endpointVariable: 'AZURE_STORAGE_ENDPOINT',
    credentials: 'AZURE_STORAGE_CONNECTION_STRING, AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or Entra ID',
    partBytesMin: 1,
    partsMax: 50_000,
    putBytesMax: AZURE_PUT_BYTES_MAX,
    pageSizeMax: 5000,
    caveats: {},
  },
  gs: {
    kind: 'objects',
    form: 'gs://bucket/prefix',
    features: ['profiles', 'versioning'],
    faultOf: withBucket,
    name: 'Google Cloud Storage',
    cloud: 'Google',
    endpointVariable: 'GCS_ENDPOINT_URL',
    credentials: 'an HMAC key in GS_ACCESS_KEY_ID and GS_SECRET_ACCESS_KEY, or GOOGLE_APPLICATION_CREDENTIALS',
    partBytesMin: 256 * 1024,
    pageSizeMax: 1000,
    caveats: { rewrites: 'Google allows one write per second to each name, so these puts will be throttled (429)' },
  },
} as const satisfies Record<string, ServiceTraits>

const TABLE = {
  file: { kind: 'files', form: 'file:///path', features: ['pageCache'], faultOf: absolute },
  direct: { kind: 'files', form: 'direct:///path', features: ['direct'], faultOf: absolute },
  ...SERVICES,
  null: { kind: 'nothing', form: 'null://', features: [], faultOf: () => null },
} as const satisfies Record<string, Traits>

export type RemoteScheme = keyof typeof SERVICES
export type Scheme = keyof typeof TABLE

export const SCHEMES: Readonly<Record<Scheme, Traits>> = TABLE

/**
 * Shortens an Azure URI that names its account by the host, as Azure's portal and tools do, to `az://account/container/`. Other URIs stay
 * as they are. All code compares URIs in this form.
 */
export function shortUri(uri: string): string {
  return uri.replace(/^(az:\/\/[^/.]+)\.blob\.core\.windows\.net(?=\/|$)/, '$1')
}

/** Returns the scheme of a target URI, such as `s3`. Null if the text doesn't start with one of Paceline's schemes and `://`. */
export function schemeOf(uri: string): Scheme | null {
  const name = uri.slice(0, Math.max(0, uri.indexOf('://')))
  return Object.hasOwn(SCHEMES, name) ? (name as Scheme) : null
}

/** Returns the kind of storage behind a URI: `files`, `objects`, or `nothing` for null://. Null for an unknown scheme. */
export function kindOf(uri: string): StorageKind | null {
  const scheme = schemeOf(uri)
  return scheme === null ? null : SCHEMES[scheme].kind
}

/** Tells whether the storage behind a URI's scheme has a feature. False for an unknown scheme. */
export function supports(uri: string, feature: Feature): boolean {
  const scheme = schemeOf(uri)
  return scheme !== null && SCHEMES[scheme].features.includes(feature)
}

/**
 * Returns the traits of the object storage service behind a URI, such as its name and limits. Null if the URI isn't one of object storage.
 */
export function serviceOf(uri: string): ServiceTraits | null {
  return kindOf(uri) === 'objects' ? SERVICES[schemeOf(uri) as RemoteScheme] : null
}

/** The starts of URIs, such as `s3://`, of one kind of storage or with a feature; by default of all schemes. */
export function schemesWith(what?: StorageKind | Feature): string[] {
  const fits = ({ kind, features }: Traits): boolean => [undefined, kind, ...features].includes(what)
  return Object.entries(SCHEMES).flatMap(([name, traits]) => (fits(traits) ? `${name}://` : []))
}

/** Lists the schemes of one kind of storage or with a feature, for a message: "s3://, az:// or gs://". By default, it lists all. */
export function listSchemes(what?: StorageKind | Feature): string {
  return schemesWith(what)
    .join(', ')
    .replace(/, (?=[^,]*$)/, ' or ')
}

/** The path of a URI on a file system. Null for other URIs. */
export function localPath(uri: string): string | null {
  return kindOf(uri) === 'files' ? uri.slice(uri.indexOf('://') + 3) : null
}
