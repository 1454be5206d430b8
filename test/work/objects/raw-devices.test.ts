import { expect, it } from 'vitest'
import { isOnRawDevice, markDevice } from '../../../src/work/objects/raw-devices.ts'
import type { OpName, WorkloadOp } from '../../../src/work/types.ts'

const opOn = (uri: string, op: OpName = 'write') => ({ op, uris: [uri] }) as unknown as WorkloadOp
const isVolume = (path: string) => path === '/volumes/disk'

it.each([
  ['direct:///dev/sdb', 'write', true],
  ['direct:///mnt/../dev/sdb/', 'read', true],
  ['direct:///dev/sdb', 'get', false],
  ['direct:///dev/shm/file', 'write', false],
  ['direct:///volumes/disk', 'write', true],
  ['direct:///volumes/./disk/', 'read', true],
  ['direct:///volumes/disk', 'stat', false],
  ['direct:///volumes/file', 'write', false],
  ['s3://dev/sdb', 'read', false],
] as const)('%s with %s is on a raw device: %s', (uri, op, expected) => {
  expect(isOnRawDevice(markDevice(opOn(uri, op), isVolume))).toBe(expected)
})
