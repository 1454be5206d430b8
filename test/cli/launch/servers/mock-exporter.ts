/** A web server on loopback that answers like a small node_exporter, or misbehaves. */

import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { exporterText } from './texts.ts'

export interface MockExporter extends AsyncDisposable {
  readonly address: string
  /** Of all requests so far. */
  readonly paths: readonly string[]
  readonly floodedBytes: number
  /** From now on, each answer has no end. */
  flood(): void
  recover(): void
}

/** `answer` replaces the usual one. `disk`: the name of its disk. */
export async function startMock(answer?: (response: ServerResponse) => void, disk?: string): Promise<MockExporter> {
  const chunk = Buffer.alloc(2 ** 16, '#\n')
  let isFlooding = false
  const pour = (response: ServerResponse): void => {
    do mock.floodedBytes += chunk.length
    while (response.write(chunk))
    response.once('drain', () => pour(response))
  }

  const server = createServer((request, response) => {
    mock.paths.push(request.url ?? '')
    if (isFlooding) pour(response)
    else if (answer === undefined) response.end(exporterText(performance.now() / 1000, disk))
    else answer(response)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const mock = {
    address: `http://127.0.0.1:${(server.address() as AddressInfo).port}/metrics`,
    paths: [] as string[],
    floodedBytes: 0,
    flood: (): void => {
      isFlooding = true
    },
    recover: (): void => {
      isFlooding = false
    },
    [Symbol.asyncDispose]: async (): Promise<void> => {
      server.closeAllConnections()
      await once(server.close(), 'close')
    },
  }
  return mock
}
