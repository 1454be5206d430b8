import { expect, it } from 'vitest'
import { isOnRawDevice, markDevice, markDevices } from '../../../src/work/objects/raw-devices.ts'
import type { ExecuteWork, OpName, ValidationWork, WorkloadOp } from '../../../src/work/types.ts'

const opOn = (uri: string, op: OpName = 'write') => ({ op, uris: [uri] }) as unknown as WorkloadOp
const workOn = (uri: string) => ({ type: 'execute', ops: [opOn(uri)] }) as unknown as ExecuteWork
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

it('marks the stages that a validation checks too', () => {
  const validation = { type: 'validation', works: [workOn('direct:///volumes/disk')] } as unknown as ValidationWork
  expect(markDevices(validation, isVolume)).toMatchObject({ works: [{ ops: [{ leadsToDevice: true }] }] })
})

it('returns the same work if nothing needs a mark, because the engine remembers works by their identity', () => {
  for (const work of [workOn('direct:///dev/sdb'), workOn('direct:///volumes/file')]) {
    expect(markDevices(work, isVolume)).toBe(work)
  }
})
