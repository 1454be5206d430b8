/** The subnets that advice about routes names. */

import { expect, it } from 'vitest'
import { isInSubnet, subnetOf } from '../../../src/io/system/routes.ts'

it.each([
  ['192.0.2.77', 24, '192.0.2.0/24'],
  ['10.77.130.9', 17, '10.77.128.0/17'],
  ['192.0.2.77', 32, '192.0.2.77/32'],
  ['2001:db8::5:6', 64, '2001:db8::/64'],
  ['2001:db8:0:12ff:1:2:3:4', 56, '2001:db8:0:1200::/56'],
  ['::1', 128, '::1/128'],
])('%s with %d bits is in %s', (address, bits, subnet) => {
  expect(subnetOf({ address, bits })).toBe(subnet)
})

it('tells the addresses of a subnet from others', () => {
  const own = { address: '10.77.130.9', bits: 17 }
  expect(['10.77.255.1', '10.77.127.1', '::1'].map((one) => isInSubnet(one, own))).toEqual([true, false, false])
})
