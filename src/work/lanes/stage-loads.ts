/**
 * Tells the loads of a stage apart. A mix that shares its lanes is one load, and so are equal loads on several targets. Other entries with
 * lanes of their own, such as tenants and roles, are different loads. Pure.
 */

import { isOnRawDevice } from '../objects/raw-devices.ts'
import { LOAD_NAME_CHARS_MAX, LOADS_MAX, OTHER_LOADS } from '../results/load-samples.ts'
import type { ExecuteWork, StageContext, WorkloadOp } from '../types.ts'
import { isWorkload, type LaneWork, laneGroups } from './lane-plan.ts'

/** The lane groups that do one load. Each is the positions of its entries in the workload. */
type Load = readonly (readonly number[])[]

/**
 * Returns the name of the load that each entry of a workload belongs to on this agent, by the entry's position. All agents give a load the
 * same name. Empty if the stage has only one load.
 */
export function loadNamesOf(
  work: LaneWork,
  { agent, agents }: Pick<StageContext, 'agent' | 'agents'>,
): Map<number, string> {
  if (!isWorkload(work)) return new Map()

  const nameOf = namerOfLoads(work, agents)
  const own = laneGroups(work, { agent }).flatMap(({ ops }) => {
    const name = nameOf(ops)
    return name === undefined ? [] : ops.map((position): [number, string] => [position, name])
  })
  return new Map(own)
}

/** Returns a function that names the load of the lane group with these entries. It returns undefined if the stage has only one load. */
export function namerOfLoads(
  work: ExecuteWork,
  agents: readonly string[],
): (ops: readonly number[]) => string | undefined {
  const loads = loadsOf(work, agents)
  if (loads.length < 2) return () => undefined

  const names = namesOf(loads, work)
  const byGroup = new Map(loads.flatMap((groups, at) => groups.map((ops) => [ops.join(), names[at]])))
  return (ops) => byGroup.get(ops.join()) ?? OTHER_LOADS
}

/** Returns the loads of all agents, in the order of their first entries. */
function loadsOf(work: ExecuteWork, agents: readonly string[]): Load[] {
  const named = new Set(work.ops.flatMap((op) => op.agents ?? []))
  // All agents that no entry names do the same.
  const roles = [...named, ...agents.filter((agent) => !named.has(agent)).slice(0, 1)]
  const groups = roles.flatMap((agent) => laneGroups(work, { agent }).map(({ ops }) => ops))
  const distinct = [...new Map(groups.map((ops) => [ops.join(), ops])).values()]

  const ordered = distinct.sort(([a = 0], [b = 0]) => a - b)
  return [...Map.groupBy(ordered, (ops) => identityOf(ops, work)).values()]
}

/** Lane groups with the same identity are one load. Each of several targets has a `lane_group`, and the same entries apart from its place. */
function identityOf(positions: readonly number[], work: ExecuteWork): string {
  const entries = entriesAt(positions, work)
  return entries.every(hasOwnTarget) ? JSON.stringify(entries.map(withoutTarget)) : positions.join()
}

/** An entry whose path isn't a full URI works on the plan's target. A raw device is a target by itself. */
function hasOwnTarget(entry: WorkloadOp): boolean {
  const { laneGroup, uris, pattern = uris[0] } = entry
  return laneGroup !== undefined && (pattern === uris[0] || isOnRawDevice(entry))
}

/**
 * A lane group with a slash in its name is named after its target, as by `paceline load`. Of other paths, the last folder stays: gets of
 * `s3://b/small/*` and of `s3://b/large/*` are different loads, although their entries are equal otherwise.
 */
function withoutTarget(entry: WorkloadOp): object {
  const { uris, pattern, name, laneGroup, sharers, device, leadsToDevice, notDirect, ...load } = entry
  const isTarget = isOnRawDevice(entry) || laneGroup?.includes('/')
  return isTarget ? load : { ...load, path: fromLastFolder(uris[0] ?? '') }
}

/** Returns the end of a URI, from the last folder before its wildcards. */
function fromLastFolder(uri: string): string[] {
  const parts = uri.split('/')
  const wildcardAt = parts.findIndex((part) => /[*?]/.test(part))
  return parts.slice(wildcardAt === -1 ? -2 : wildcardAt - 1)
}

function namesOf(loads: readonly Load[], work: ExecuteWork): string[] {
  return distinctLoadNames(loads.map((load) => plainNameOf(load, work)))
}

/** Returns different names for the first LOADS_MAX loads, each short enough for the results. */
export function distinctLoadNames(wanted: readonly string[]): string[] {
  const plain = wanted.slice(0, LOADS_MAX).map(shortened)
  const isTaken = (name: string, at: number): boolean =>
    name === OTHER_LOADS || plain.some((other, otherAt) => other === name && otherAt !== at)
  return plain.map((name, at) => (isTaken(name, at) ? `${name} (load ${at + 1})` : name))
}

/** "reader", "get+put", "tenant-a get". On several targets, the names of the entries are those of the targets. */
function plainNameOf(load: Load, work: ExecuteWork): string {
  const entries = entriesAt(load[0] ?? [], work)
  const [{ name, laneGroup, credentials } = {}] = entries
  const words = entries.map((entry) => (load.length > 1 ? entry.op : (entry.name ?? entry.op)))
  const owner = credentials?.[0] ?? (load.length > 1 ? undefined : laneGroup)
  const mix = [...new Set(words)].join('+')
  return owner === undefined || name !== undefined ? mix : `${owner} ${mix}`
}

/** Leaves room for the number that tells equal names apart. */
function shortened(name: string): string {
  const charsMax = LOAD_NAME_CHARS_MAX - ` (load ${LOADS_MAX})`.length
  return (name.length > charsMax ? `${name.slice(0, charsMax - 1)}…` : name).toWellFormed()
}

function entriesAt(positions: readonly number[], { ops }: ExecuteWork): WorkloadOp[] {
  return positions.flatMap((position) => ops[position] ?? [])
}
