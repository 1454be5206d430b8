/**
 * Finds out which agents have one raw device: on another host, the same name may be another disk. A validation reports the ID of each
 * device. Agents only divide its blocks if their IDs are equal, because a part that nobody has written would be read as a full one. Pure.
 */

import { plainPath } from '../../shared/uri.ts'
import type { WorkloadOp } from '../types.ts'
import type { Outcome } from './effects.ts'
import type { CommonDevice, Inventory } from './inventory.ts'

/** Returns the inventory with the agents that share each of this agent's raw devices, by the device IDs in the receipts. */
export function afterDeviceIds(inventory: Inventory, { crew, receipts }: Outcome): Inventory {
  const idsOf = (agent: string) => receipts.get(agent)?.forInventory?.deviceIds ?? []
  const all = crew.agents.flatMap(idsOf)
  if (all.length === 0) return inventory

  const known = idsOf(crew.agent).map(({ name, id }) => ({
    name,
    agents: crew.agents.filter((agent) => idsOf(agent).some((other) => other.id === id)),
    hasNamesakes: all.some((other) => other.name === name && other.id !== id),
  }))
  return { ...inventory, commonDevices: { agent: crew.agent, known } }
}

/**
 * Returns the op's raw device with the agents that are proven to reach it. Null if the op has no device, if the plan says that the hosts
 * share it, or if no validation has compared the devices.
 */
export function commonDeviceOf({ uris, device }: WorkloadOp, { commonDevices }: Inventory): CommonDevice | null {
  if (commonDevices === undefined || device === undefined || device.isShared === true) return null

  const name = plainPath(uris[0] ?? '') ?? ''
  // If this agent has reported no ID, no other agent counts on it.
  const { agent, known } = commonDevices
  return known.find((one) => one.name === name) ?? { name, agents: [agent], hasNamesakes: false }
}

/**
 * Returns the op in which only the agents that are proven to reach its raw device divide that device's blocks. The op is unchanged if it
 * has no device, if the plan says that the hosts share it, or if no validation has compared the devices.
 */
export function withCommonDevice(op: WorkloadOp, inventory: Inventory): WorkloadOp {
  const common = commonDeviceOf(op, inventory)
  if (common === null || op.device === undefined) return op

  const planned = new Set(op.device.sharers ?? common.agents)
  return { ...op, device: { ...op.device, sharers: common.agents.filter((agent) => planned.has(agent)) } }
}
