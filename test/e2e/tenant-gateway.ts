/** A gateway in front of fauxqs that notes which key has signed each request, and refuses what that key may not do. */

import { request } from 'node:http'
import { startFauxqs } from 'fauxqs'
import { Bucket } from '../bucket/bucket.ts'
import { sendError } from '../io/stores/s3-servers.ts'

export interface Signed {
  readonly profile: string
  readonly method: string
  /** The bucket and the key; for a listing, its prefix. */
  readonly place: string
  readonly isListing: boolean
}

interface Gateway extends AsyncDisposable {
  readonly endpoint: string
  readonly served: readonly Signed[]
  readonly refused: readonly Signed[]
  keysIn(bucket: string): Promise<string[]>
}

/** The text of ~/.aws/credentials. */
export function profilesOf(...names: readonly string[]): string {
  return names
    .map((name) => `[${name}]\naws_access_key_id=KEY-${name}\naws_secret_access_key=SECRET-${name}\n`)
    .join('')
}

export async function startGateway(allows: (request: Signed) => boolean = () => true): Promise<Gateway> {
  const storage = await startFauxqs({ port: 0, logger: false })
  const behind = `http://127.0.0.1:${storage.port}`
  const served: Signed[] = []
  const refused: Signed[] = []

  const gateway = await Bucket.start()
  gateway.intercept = (incoming, response) => {
    const { method = '', url = '', headers } = incoming
    const { pathname, searchParams } = new URL(url, behind)
    const prefix = searchParams.get('prefix')
    const signed = {
      profile: /Credential=KEY-(\w+)/.exec(headers.authorization ?? '')?.[1] ?? '',
      method,
      place: prefix === null ? pathname.slice(1) : `${pathname.replaceAll('/', '')}/${prefix}`,
      isListing: prefix !== null,
    }

    if (!allows(signed)) {
      refused.push(signed)
      const message = `KEY-${signed.profile} with SECRET-${signed.profile} may not do this`
      sendError(response, 403, 'AccessDenied', message)
      return true
    }

    served.push(signed)
    const passed = request(behind + url, { method, headers }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers))
    })
    incoming.pipe(passed).on('error', () => response.destroy())
    return true
  }

  return {
    endpoint: gateway.endpoint,
    served,
    refused,
    async keysIn(bucket) {
      const listing = await (await fetch(`${behind}/${bucket}?list-type=2`)).text()
      return [...listing.matchAll(/<Key>(.*?)</g)].map(([, key = '']) => key)
    },
    async [Symbol.asyncDispose]() {
      gateway.close()
      await storage.stop()
    },
  }
}
