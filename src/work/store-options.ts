/** What a plan says about requests to object storage, and whose credentials a request uses. */

/** For one op, or for all. */
export interface OpOptions {
  /** Parts of one upload or get that are under way at the same time. Default: 1. A get ignores the plan's value. */
  readonly partConcurrency?: number | undefined
  /** S3: the signature of a put covers its contents. */
  readonly signsPayload?: boolean | undefined
  /** Only for one op: the names that each request of its listings asks for. */
  readonly pageSize?: number | undefined
  readonly storageClass?: string | undefined
  readonly tags?: Readonly<Record<string, string>> | undefined
  /** Names are in small letters. */
  readonly headers?: Readonly<Record<string, string>> | undefined
}

/** Whose credentials prepare, lock and clean up a folder. */
export interface FolderOwner {
  /** A URI that ends with a slash. */
  readonly folder: string
  /** Undefined: those of the plan. */
  readonly credentials: readonly string[] | undefined
}

export interface StoreOptions extends OpOptions {
  /** Profiles in `~/.aws`, which the lanes use in turn. */
  readonly credentials?: readonly string[] | undefined
  /** Only in a plan with tenants. */
  readonly owners?: readonly FolderOwner[] | undefined
  readonly addressing?: 'path' | 'virtual_host' | undefined
  readonly createBucket?: 'plain' | 'versioned' | undefined
  readonly encryption?: 'sse-s3' | 'sse-kms' | 'sse-c' | undefined
  readonly kmsKeyId?: string | undefined
  /** For puts without a part size of their own. */
  readonly partBytes?: number | undefined
  readonly checksum?: 'crc32' | 'md5' | 'none' | undefined
}

/** A part of each work that may send requests. */
export interface OnStores {
  readonly store?: StoreOptions
  /** Threads that the lanes share for their requests. Default: as many as the load needs and the host allows. */
  readonly threads?: number
}

/** A part of the works that move the data of a run: prepares and workloads. A cleanup must succeed even if an interface has failed. */
export interface OnInterfaces {
  /** The network interfaces over which its connections are spread. Default: the one that the routes choose. */
  readonly interfaces?: readonly string[]
}

/**
 * Returns the names of the `~/.aws` profiles for a URI: those of the nearest folder above it in `options.owners`, and otherwise the plan's.
 * Undefined means the agent's usual credentials.
 */
export function credentialsIn(options: StoreOptions | undefined, uri: string): readonly string[] | undefined {
  const above = options?.owners?.filter(({ folder }) => uri.startsWith(folder)) ?? []
  const [nearest] = above.sort((a, b) => b.folder.length - a.folder.length)
  return nearest?.credentials ?? options?.credentials
}

/**
 * Returns the options with which all requests use these `credentials`, or the plan's if they are undefined. It drops `owners`, so the
 * credentials of a folder don't apply.
 */
export function signedBy(options: StoreOptions | undefined, credentials: readonly string[] | undefined): StoreOptions {
  return { ...options, owners: undefined, credentials: credentials ?? options?.credentials }
}
