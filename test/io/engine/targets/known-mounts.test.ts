import { expect, it } from 'vitest'
import { KnownMounts } from '../../../../src/io/engine/targets/known-mounts.ts'
import { volumeMarks } from '../../../../src/io/engine/targets/volume-marks.ts'
import { mountsTopic } from '../../../../src/work/channel/mounts.ts'
import { TestPlan } from '../../test-plan.ts'

const [uri, folder] = ['file:///mnt/data/bench/', '/mnt/data/bench']
const volume = {
  mountPoint: '/mnt/data',
  fileSystem: 'xfs',
  device: '/dev/made-up-b',
  number: '8:16',
  options: [],
  root: '/',
}
const root = { mountPoint: '/', fileSystem: 'ext4', device: '/dev/made-up-a', number: '8:0', options: [], root: '/' }
const other = { ...volume, fileSystem: 'tmpfs' }

/** Whether a stage may run after each change of the mount. */
function allowed(isRestarted: boolean, [first, ...later]: readonly (typeof volume)[]): boolean[] {
  let mount = isRestarted ? root : (first ?? null)
  const channel = new TestPlan().newChannel()
  const mounts = new KnownMounts(channel, () => mount)
  mounts.note(uri, folder)
  if (isRestarted) {
    const marks = volumeMarks(first ?? volume)
    channel.receive(mountsTopic, { agent: 'a', sequence: 1, all: [{ uri, folder, ...volume, ...first, marks }] }, 'a')
    mounts.inherit('a')
  }
  return later.map((next) => {
    mount = next
    return mounts.fault([uri]) === null
  })
}

it('refuses a target whose volume has gone, until it is back under any device name', () => {
  const renamed = { ...volume, device: '/dev/made-up-c', number: '8:32' }
  for (const isRestarted of [false, true]) expect(allowed(isRestarted, [volume, root, renamed])).toEqual([false, true])
})

it('accepts a volume that the plan mounts, and needs it from then on', () => {
  expect(allowed(false, [root, volume, other, root])).toEqual([true, true, false])
})

it('refuses another type of file system after a restart', () => {
  expect(allowed(true, [volume, other, volume, other])).toEqual([false, true, true])
})

it('refuses another export after a restart, but not if the plan has mounted it', () => {
  const first = { ...volume, fileSystem: 'nfs4', device: 'server:/first' }
  const second = { ...first, device: 'server:/second' }
  expect(allowed(true, [first, second, first])).toEqual([false, true])
  expect(allowed(false, [first, second])).toEqual([true])
})
