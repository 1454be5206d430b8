/** The token of the service account of a Google machine or pod. */

import type { Variables } from '../http/variables.ts'
import { askForToken, askService, noVmIdentity } from '../http/vm-identity.ts'
import type { Token } from './tokens.ts'

const METADATA_SERVICE = 'http://metadata.google.internal'
/** Google's libraries for different languages read different ones. */
const HOST_VARIABLES = ['GCE_METADATA_HOST', 'GCE_METADATA_ROOT', 'GCE_METADATA_IP']
const REQUEST = { method: 'GET', headers: { 'metadata-flavor': 'Google' } } as const

/**
 * Fetches the token of this machine's or pod's service account from Google's metadata service. `needsProject`: it also finds the project,
 * which only a new bucket needs. Throws IoError NO_CREDENTIALS.
 */
export async function googleVmToken(env: Variables, needsProject: boolean): Promise<Token> {
  try {
    const root = `${serviceIn(env)}/computeMetadata/v1`
    const issued = await askForToken({ ...REQUEST, url: `${root}/instance/service-accounts/default/token` })

    let project = env.get('GOOGLE_CLOUD_PROJECT')
    if (needsProject) project ??= await askService({ ...REQUEST, url: `${root}/project/project-id` })
    return { ...issued, project: project?.trim() ?? '' }
  } catch (error) {
    throw noVmIdentity('Google', error, 'Give the machine or pod a service account')
  }
}

function serviceIn(env: Variables): string {
  for (const variable of HOST_VARIABLES) {
    const host = env.get(variable)
    if (host === null) continue

    const url = URL.parse(/^https?:\/\//.test(host) ? host : `http://${host}`)
    if (url === null) throw new Error(`${variable} must be a host, such as 127.0.0.1:8080`)
    return url.origin
  }
  return METADATA_SERVICE
}
