/** Which agents divide the blocks of a raw device. */

import { expect, it } from 'vitest'
import { globalIdOf } from '../../../src/io/stores/device/device.ts'
import { afterStage } from '../../../src/work/inventory/after.ts'
import { withCommonFolders } from '../../../src/work/inventory/common-folders.ts'
import { EMPTY_INVENTORY } from '../../../src/work/inventory/inventory.ts'
import { execute, op } from '../../io/helpers.ts'

const NAME = '/dev/none'

/** `ids`: what each agent has reported. */
function sharersWith(ids: Record<string, string | null>, isShared = false): (string | undefined)[] {
  const agents = Object.keys(ids)
  const receipts = new Map(
    Object.entries(ids).flatMap(([agent, id]) =>
      id === null ? [] : [[agent, { isFinished: true, forInventory: { deviceIds: [{ name: NAME, id }] } }] as const],
    ),
  )
  const work = execute([op('write', `direct://${NAME}`, { device: { offset: 0, bytes: null, isShared } })])

  return agents.map((agent) => {
    const inventory = afterStage(EMPTY_INVENTORY, {}, { crew: { agent, agents }, receipts, late: [], variant: 0 })
    return withCommonFolders(work, inventory).ops[0]?.device?.sharers?.join('')
  })
}

it('only agents with equal IDs divide the blocks, and an agent without a report uses all', () => {
  expect(sharersWith({ a: 'x', b: 'y', c: 'x', d: null })).toEqual(['ac', 'b', 'ac', 'd'])
})

it('all agents divide them if the plan says that they share the device', () => {
  expect(sharersWith({ a: 'x', b: 'y' }, true)).toEqual([undefined, undefined])
})

it.each([
  ['device/wwid', 'naa.6001405a1b2c3d4e5f60718293a4b5c6', true],
  ['wwid', 'uuid.0b5f2c1e-8d4a-4c3b-9e7f-1a2b3c4d5e6f', true],
  ['dm/uuid', 'mpath-36001405a1b2c3d4e5f60718293a4b5c6', true],
  ['device/wwid', 't10.ATA     QEMU HARDDISK   QM00001', false],
  ['wwid', 'eui.0000000000000000', false],
  ['serial', 'persistent-disk-1', false],
])('two hosts whose disks have the %s "%s" share one: %s', (file, text, isShared) => {
  const idOn = (host: string, number: string): string => {
    const files = new Map([
      [`/sys/dev/block/${number}/${file}`, text],
      ['/proc/sys/kernel/random/boot_id', host],
    ])
    return globalIdOf({ number, bytes: 2 ** 30 }, (name) => files.get(name) ?? '')
  }
  expect(idOn('a', '8:16') === idOn('b', '8:16')).toBe(isShared)
  expect(idOn('a', '8:16') === idOn('b', '8:32')).toBe(isShared)
})
