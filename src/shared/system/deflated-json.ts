/** Reads large compressed JSON without blocking the thread for long. */

import { setImmediate } from 'node:timers/promises'
import { inflate } from 'node:zlib'

/** Inflates the bytes on another thread, parses them, and lets waiting events run before it returns. Rejects above `bytesMax` of JSON. */
export async function readDeflatedJson(deflated: Buffer, bytesMax: number): Promise<unknown> {
  const raw = await new Promise<Buffer>((resolve, reject) => {
    inflate(deflated, { maxOutputLength: bytesMax }, (error, bytes) =>
      error === null ? resolve(bytes) : reject(error),
    )
  })
  const document: unknown = JSON.parse(raw.toString('utf8'))
  await setImmediate()
  return document
}
