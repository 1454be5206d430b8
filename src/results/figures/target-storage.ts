/** What the targets of a plan are stored on, with the agents that agree about it. Pure. */

import type { TargetOnStorage } from '../../criteria/mod.ts'
import { memo } from '../reports/memo.ts'
import type { PlanRecord, StageRecord } from '../reports/plan-record.ts'

const foundIn = memo(
  ({ name, agents }: StageRecord) =>
    agents.flatMap(({ agent, result }) =>
      result.storage.map(({ created, ...storage }) => {
        const target = { ...storage, createdBy: created ? name : null }
        return { agent, target, key: JSON.stringify(target), own: JSON.stringify([agent, storage]) }
      }),
    ),
  (stage) => stage.version,
)

/**
 * Returns the device and file system of each target of a plan, as the agents reported them. Agents that report the same share one entry.
 */
export function storageOf({ stages }: PlanRecord): TargetOnStorage[] {
  const all = stages.flatMap((stage) => foundIn(stage))
  // An agent that has come back reports its targets again, and doesn't know that it created their folders.
  const firsts = [...Map.groupBy(all, ({ own }) => own).values()].flatMap((same) => same.slice(0, 1))
  const alike = Map.groupBy(firsts, ({ key }) => key)
  return [...alike.values()].flatMap((own) =>
    own.slice(0, 1).map(({ target }) => ({ agents: [...new Set(own.map(({ agent }) => agent))], ...target })),
  )
}

function isRaw({ fileSystem, device }: TargetOnStorage): boolean {
  return fileSystem === '' && device.startsWith('/')
}

/** Tells whether a target is a raw device whose URI has the device's own path, and not that of a link to it. */
export function namesItsDevice(target: TargetOnStorage): boolean {
  return isRaw(target) && target.uri.endsWith(`://${target.device}`)
}

/**
 * Says what a target is stored on: "/dev/sda1 (ext4, mounted at /mnt)". It also says if the folder had to be created, which may mean that a
 * disk isn't mounted.
 */
export function describeStorage(target: TargetOnStorage): string {
  const { fileSystem, device, mountPoint, createdBy } = target
  // For a disk such as /dev/sdb, the file system of /dev would be misleading.
  if (fileSystem === 'devtmpfs') return 'devtmpfs: disks there are used directly, other files are in memory'
  if (isRaw(target)) return `the raw device ${device}`
  const mounted = mountPoint === '' ? '' : `, mounted at ${mountPoint}`
  const place = fileSystem === '' ? 'an unknown file system' : `${device} (${fileSystem}${mounted})`
  return createdBy === null ? place : `${place}; stage ${createdBy} created the folder`
}
