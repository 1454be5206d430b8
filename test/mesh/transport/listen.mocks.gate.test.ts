/** Names and 0.0.0.0 in --listen. */

import { expect, it, vi } from 'vitest'
import { resolveListen } from '../../../src/mesh/transport/listen.ts'

const NAMES: Record<string, string[]> = {
  own: ['127.0.1.1', '192.0.2.1'],
  debian: ['127.0.1.1'],
  other: ['192.0.2.2'],
  localhost: ['127.0.0.1'],
}

const networkInterfaces = vi.hoisted(() => vi.fn((): object => ({ eth0: [{ address: '192.0.2.1' }] })))
vi.mock('node:os', () => ({ networkInterfaces }))
vi.mock('node:dns/promises', () => ({
  lookup: async (name: string) =>
    NAMES[name]?.map((address) => ({ address, family: 4 })) ?? Promise.reject(new Error('ENOTFOUND')),
}))

it.each([
  ['own', '192.0.2.1'],
  ['localhost', '127.0.0.1'],
])('the name %s means %s', async (name, ip) => {
  expect(await resolveListen([`/dns/${name}/tcp/4001`])).toEqual({ addresses: [`/ip4/${ip}/tcp/4001`] })
})

it.each([
  ['debian', /127\.0\.1\.1.*loopback.*this host \(192\.0\.2\.1\)/],
  ['other', /192\.0\.2\.2, and this host does not have/],
  ['unknown', /neither DNS/],
])('the name %s is refused with its cause', async (name, cause) => {
  await expect(resolveListen([`/dns/${name}/tcp/4001`])).rejects.toThrow(cause)
})

it.each([
  ['docker0', 'MESH_ONLY_IPV6'],
  ['br0', undefined],
])('with IPv4 only on %s, the warning for 0.0.0.0 is %s', async (name, code) => {
  networkInterfaces.mockReturnValueOnce({ eth0: [{ address: 'fd00::1' }], [name]: [{ address: '172.17.0.1' }] })
  expect((await resolveListen(['/ip4/0.0.0.0/tcp/4001'])).warning?.code).toBe(code)
})
