/** A bucket with two gateways, one with TLS, and a proxy, on all addresses of its namespace. Its argument is the folder of its certificate. */

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { connect } from 'node:net'
import { Bucket } from '../bucket/bucket.ts'

export const PORTS = { first: 9000, second: 9001, tls: 9443, proxy: 3128 } as const

if (import.meta.main) {
  const bucket = new Bucket()
  const [key, cert] = ['private.key', 'public.crt'].map((name) => readFileSync(`${process.argv[2]}/${name}`))
  // Every tunnel leads to the first gateway.
  const proxy = createServer().on('connect', (_, near) => {
    const far = connect({ port: PORTS.first, host: '127.0.0.1', noDelay: true }, () =>
      near.write('HTTP/1.1 200 OK\r\n\r\n'),
    )
    near.on('error', () => far.destroy()).pipe(far)
    far.on('error', () => near.destroy()).pipe(near)
  })

  await bucket.listen('::', PORTS.first)
  await bucket.listen('::', PORTS.second)
  await once(createSecureServer({ key, cert, keepAliveTimeout: 600_000 }, bucket.answer).listen(PORTS.tls), 'listening')
  await once(proxy.listen(PORTS.proxy), 'listening')
  process.stdout.write(`${bucket.endpoint}\n`)
}
