/** `az://`: Azure Blob Storage. */

import { IoError } from '../../../shared/io-errors.ts'
import type { Service } from '../http/service.ts'
import { AzureAuthorizer } from './authorizer.ts'
import { type AzureSettings, accountUrl, parsePlace, readAzureSettings, readConnection } from './settings.ts'
import { AzureStore } from './store.ts'

export const service: Service<AzureSettings> = {
  serverOf(uri, choice) {
    const connection = readConnection(choice)
    return { url: accountUrl(parsePlace(uri).account, connection), isImplied: connection.endpoint === null }
  },
  read: readAzureSettings,
  urlOf(uri, settings) {
    const { account } = parsePlace(uri)
    if (settings.kind === 'token' || (settings.account ?? account) === account) return accountUrl(account, settings)
    const advice = `write az://${settings.account}/CONTAINER/, or set other credentials`
    throw new IoError('NO_CREDENTIALS', `Cannot use ${uri}: the Azure credentials are for another account; ${advice}`)
  },
  authorizer: (uri, settings) => new AzureAuthorizer(parsePlace(uri).account, settings),
  open: (parts) => new AzureStore(parts),
}
