/** The token of an Azure machine, pod or container app, without Azure's library. */

import { readTextSync } from '../../../shared/system/text-files.ts'
import type { IssuerAccess, IssuerRequest } from '../http/issuer.ts'
import { queryOf } from '../http/keys.ts'
import { PATIENCE_MS } from '../http/passing-errors.ts'
import type { Variables } from '../http/variables.ts'
import { askForToken, noVmIdentity, type VmToken } from '../http/vm-identity.ts'

const RESOURCE = 'https://storage.azure.com/'
const METADATA_SERVICE = 'http://169.254.169.254'
const AUTHORITY = 'https://login.microsoftonline.com'

/**
 * Fetches a storage token for the managed identity of this Azure machine or container app, or for the workload identity of this pod. Throws
 * IoError NO_CREDENTIALS.
 */
export async function azureVmToken(env: Variables, access: IssuerAccess): Promise<VmToken> {
  const tokenFile = env.get('AZURE_FEDERATED_TOKEN_FILE')
  try {
    if (tokenFile !== null) return await askForToken(workloadRequest(tokenFile, env), access)
    // Azure also answers 404 while it updates the service.
    return await askForToken(managedRequest(env), {}, PATIENCE_MS.busy)
  } catch (error) {
    const advice =
      tokenFile === null
        ? 'Give the machine a managed identity (AZURE_CLIENT_ID chooses one of several)'
        : "Check the federated credential of the pod's service account"
    throw noVmIdentity('Azure', error, advice)
  }
}

/** Kubernetes replaces the file about once an hour, so each renewal reads it again. */
function workloadRequest(tokenFile: string, env: Variables): IssuerRequest {
  const tenant = env.get('AZURE_TENANT_ID')
  const client = env.get('AZURE_CLIENT_ID')
  if (tenant === null || client === null) {
    throw new Error('AZURE_FEDERATED_TOKEN_FILE needs AZURE_TENANT_ID and AZURE_CLIENT_ID')
  }

  return {
    url: `${urlIn(env, 'AZURE_AUTHORITY_HOST') ?? AUTHORITY}/${tenant}/oauth2/v2.0/token`,
    method: 'POST',
    headers: { 'content-type': 'application/x-www-form-urlencoded' },
    body: queryOf({
      grant_type: 'client_credentials',
      client_id: client,
      client_assertion_type: 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer',
      client_assertion: readTextSync(tokenFile).trim(),
      scope: `${RESOURCE}.default`,
    }),
  }
}

function managedRequest(env: Variables): IssuerRequest {
  const queryFor = (version: string): string =>
    queryOf({ 'api-version': version, resource: RESOURCE, client_id: env.get('AZURE_CLIENT_ID') ?? '' })

  const ofApp = urlIn(env, 'IDENTITY_ENDPOINT')
  const secret = env.get('IDENTITY_HEADER')
  if (ofApp !== null && secret !== null) {
    return { url: `${ofApp}?${queryFor('2019-08-01')}`, method: 'GET', headers: { 'x-identity-header': secret } }
  }

  const named = urlIn(env, 'AZURE_POD_IDENTITY_AUTHORITY_HOST')
  if (named === null && (ofApp ?? env.get('MSI_ENDPOINT')) !== null) {
    const library = "Azure's library, with AZURE_TOKEN_CREDENTIALS=ManagedIdentityCredential"
    throw new Error(`IDENTITY_ENDPOINT or MSI_ENDPOINT names a service such as Azure Arc, which needs ${library}`)
  }

  const url = `${named ?? METADATA_SERVICE}/metadata/identity/oauth2/token?${queryFor('2018-02-01')}`
  return { url, method: 'GET', headers: { metadata: 'true' } }
}

/** Without a slash at its end. Null if the variable isn't set. */
function urlIn(env: Variables, variable: string): string | null {
  const url = env.get(variable)
  if (url === null) return null

  if (!/^https?:\/\//.test(url) || !URL.canParse(url)) {
    throw new Error(`${variable} must be a URL that starts with http:// or https://`)
  }
  return url.replace(/\/+$/, '')
}
