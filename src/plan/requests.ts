/** Says what a plan adds to all its requests to object storage, in the words of `--set`. Pure. */

import { settingText } from './language/set-flag.ts'
import type { Plan } from './types.ts'

/**
 * Lists what a plan adds to all its requests to object storage, such as ["encryption=sse-kms", "headers.x-team=..."]. Headers and tags
 * have no values.
 */
export function requestSettingsOf({ store = {} }: Plan): string[] {
  const single = {
    encryption: store.encryption,
    kms_key_id: store.kmsKeyId,
    storage_class: store.storageClass,
    checksum: store.checksum,
    sign_payload: store.signsPayload?.toString(),
    addressing: store.addressing,
    credentials: store.credentials && `[${store.credentials.join(', ')}]`,
  }
  const texts = (prefix: string, values: Readonly<Record<string, string | undefined>> = {}): string[] =>
    Object.entries(values).flatMap(([key, value]) => (value === undefined ? [] : settingText(prefix + key, value)))

  return [...texts('', single), ...texts('headers.', store.headers), ...texts('tags.', store.tags)]
}
