/** An S3 server that notes which key has signed each request, and refuses what that key may not do. */

import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { startFauxqs } from 'fauxqs'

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

  const server = createServer((incoming, response) => {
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
      response.writeHead(403).end(`<Error><Code>AccessDenied</Code><Message>${message}</Message></Error>`)
      return
    }

    served.push(signed)
    const passed = request(behind + url, { method, headers }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers))
    })
    incoming.pipe(passed).on('error', () => response.destroy())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')

  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    served,
    refused,
    async keysIn(bucket) {
      const listing = await (await fetch(`${behind}/${bucket}?list-type=2`)).text()
      return [...listing.matchAll(/<Key>(.*?)</g)].map(([, key = '']) => key)
    },
    async [Symbol.asyncDispose]() {
      server.close().closeAllConnections()
      await storage.stop()
    },
  }
}
