/** Says which services of object storage some URIs lead to, and what an agent needs to use them. */

import { type RemoteScheme, SCHEMES, SERVICES } from '../shared/schemes.ts'
import { isRemote } from '../shared/uri.ts'
import type { StoreOptions } from './types.ts'

/** Returns the text before a URI's first colon, such as `s3`. The URI must be one of object storage, which isn't checked. */
export const remoteSchemeOf = (uri: string): RemoteScheme => uri.slice(0, uri.indexOf(':')) as RemoteScheme
/** Returns the schemes of object storage among these URIs, each once. */
export const schemesOf = (uris: readonly string[]): RemoteScheme[] => [
  ...new Set(uris.filter(isRemote).map(remoteSchemeOf)),
]

/** Tells whether a service of object storage can take its credentials from profiles in `~/.aws`. */
export const hasProfiles = (scheme: RemoteScheme): boolean => SCHEMES[scheme].features.includes('profiles')

/** Says which credentials each agent needs to reach these URIs, in one text for each service of object storage. */
export function storeNeeds(uris: readonly string[], { credentials, encryption }: StoreOptions = {}): string[] {
  return schemesOf(uris).map((scheme) => {
    const { name, credentials: usual } = SERVICES[scheme]
    const what =
      credentials === undefined || !hasProfiles(scheme)
        ? `${usual}; or --vm-identity`
        : `the profiles ${credentials.join(', ')} in ~/.aws`
    return `credentials for ${name} on each agent: ${what}${encryption === 'sse-c' ? '; a key in PACELINE_SSE_C_KEY' : ''}`
  })
}
