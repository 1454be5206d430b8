/** A web server on loopback that answers like a small node_exporter, or misbehaves. */

import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'

/** The text of a machine with one core, one interface and one disk, after it has run for `seconds`. */
export function exporterText(seconds: number, disk = 'sda'): string {
  const diskSeries = [
    'reads_completed',
    'writes_completed',
    'read_bytes',
    'written_bytes',
    'read_time_seconds',
    'write_time_seconds',
  ]
  const lines = [
    '# HELP node_cpu_seconds_total Seconds the CPUs spent in each mode.',
    'node_boot_time_seconds 1.7e+09',
    `node_cpu_seconds_total{cpu="0",mode="idle"} ${0.75 * seconds}`,
    `node_cpu_seconds_total{cpu="0",mode="user"} ${0.25 * seconds}`,
    ...diskSeries.map((name) => `node_disk_${name}_total{device="${disk}"} ${Math.floor(100 * seconds)}`),
    `node_netstat_Tcp_OutSegs ${Math.floor(100 * seconds)}`,
    'node_netstat_Tcp_RetransSegs 0',
    `node_network_receive_bytes_total{device="eth0"} ${Math.floor(1000 * seconds)}`,
    'node_network_speed_bytes{device="eth0"} 1.25e+08',
    `node_network_transmit_bytes_total{device="eth0"} ${Math.floor(2000 * seconds)}`,
  ]
  return `${lines.join('\n')}\n`
}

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
