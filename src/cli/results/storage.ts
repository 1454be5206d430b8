/** What the targets of a plan are stored on, with the agents that agree about it. Pure. */

import type { TargetOnStorage } from '../model/mod.ts'
import type { PlanRecord, StageRecord } from './record.ts'

interface Known {
  /** Versions of the stages that were looked at. */
  readonly stages: Map<StageRecord, number>
  readonly found: Map<string, TargetOnStorage>
}

const known = new WeakMap<PlanRecord, Known>()

export function storageOf(record: PlanRecord): TargetOnStorage[] {
  const { stages, found } = known.get(record) ?? { stages: new Map(), found: new Map() }
  known.set(record, { stages, found })
  for (const stage of record.stages) {
    const { name, agents, version } = stage
    if (stages.get(stage) === version) continue
    stages.set(stage, version)
    for (const { agent, result } of agents) {
      for (const { created, ...storage } of result.storage) {
        const one = { ...storage, createdBy: created ? name : null }
        const key = JSON.stringify(one)
        const known = found.get(key) ?? { agents: [], ...one }
        if (!known.agents.includes(agent)) known.agents.push(agent)
        found.set(key, known)
      }
    }
  }
  return [...found.values()].map((one) => ({ ...one, agents: [...one.agents] }))
}

/** "/dev/sda1 (ext4, mounted at /mnt)". A folder that had to be created may mean that a disk isn't mounted. */
export function describeStorage({ fileSystem, device, mountPoint, createdBy }: TargetOnStorage): string {
  // For a disk such as /dev/sdb, the file system of /dev would be misleading.
  if (fileSystem === 'devtmpfs') return 'devtmpfs: disks there are used directly, other files are in memory'
  const mounted = mountPoint === '' ? '' : `, mounted at ${mountPoint}`
  const place = fileSystem === '' ? 'an unknown file system' : `${device} (${fileSystem}${mounted})`
  return createdBy === null ? place : `${place}; the folder was missing, and stage ${createdBy} created it`
}
