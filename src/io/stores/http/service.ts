/** What one kind of object storage adds to the code that all of them share. */

import type { StoreOptions } from '../../../work/types.ts'
import type { Access, Authorizer } from './endpoint.ts'
import type { Keeper } from './kept-credentials.ts'
import type { ProxySettings } from './proxy.ts'
import type { HttpStore, StoreParts } from './store.ts'

/** What the user has chosen. The rest comes from the environment. */
export interface Choice {
  /** From the command line. */
  readonly endpoint: string | null
  /** One of the plan's `credentials`. */
  readonly profile: string | null
  readonly options: StoreOptions
  /** For the requests for credentials. Default: they are direct. */
  readonly proxy?: ProxySettings
  /** `--vm-identity`. It replaces all other credentials, except for a `profile`. */
  readonly vmIdentity?: boolean
}

export interface Server {
  /** Maybe with a path, without a slash at its end. */
  readonly url: string
  /** Nobody has named an endpoint, so it is the cloud's own. */
  readonly isImplied: boolean
}

/** All functions may throw IoError BAD_URI or NO_CREDENTIALS. */
export interface Service<A extends Access = Access> {
  /** Needs no credentials. */
  serverOf(uri: string, choice: Choice): Server
  /** Finds credentials and settings. Is called again before they expire. Only asks an issuer through `keeper`. */
  read(choice: Choice, keeper: Keeper): Promise<A>
  /** Where requests for this URI go. */
  urlOf(uri: string, access: A): string
  authorizer(uri: string, access: A): Authorizer
  open(parts: StoreParts, access: A): HttpStore
}
