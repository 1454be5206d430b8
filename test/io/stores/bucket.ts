/** A bucket of S3, Azure or Google with engines that use it. */

import { resolveContainment } from '../../../src/io/mod.ts'
import type { Engine } from '../../../src/work/types.ts'
import { Bucket, CREDENTIALS } from '../../bucket/bucket.ts'
import { isBookkeeping, type Service } from '../../bucket/request.ts'
import { onCleanup } from '../helpers.ts'
import { createTestEngine } from '../test-plan.ts'
import { setEnvironment } from './s3-servers.ts'
import { AZURE_KEY, hideClouds } from './store-servers.ts'

export type { Bucket, Service }

export const BASES = { s3: 's3://bucket/', az: 'az://account/bucket/', gs: 'gs://bucket/' } as const
export const SERVICES = Object.keys(BASES) as Service[]

/** It only keeps the contents of locks and probes. `newEngine`: one for each agent. */
export async function startBucket(
  service: Service = 's3',
): Promise<{ bucket: Bucket; base: string; endpoint: string; newEngine: () => Engine }> {
  const bucket = await Bucket.start({ sparesLocks: true, keepsContents: isBookkeeping })
  onCleanup(() => bucket.close())
  const { endpoint } = bucket
  const base = BASES[service]

  hideClouds()
  setEnvironment({
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    AZURE_STORAGE_KEY: AZURE_KEY,
    STORAGE_EMULATOR_HOST: endpoint,
  })

  const newEngine = (): Engine => {
    const engine = createTestEngine(resolveContainment([base], false), { endpoint })
    onCleanup(() => engine.close())
    return engine
  }
  return { bucket, base, endpoint, newEngine }
}
