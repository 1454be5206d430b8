/** Pieces that several kinds build their work and their sentences from. */

import { formatBytes, formatCount, plural, withoutZeros } from '../../shared/format.ts'
import { oncePer } from '../../shared/once-per.ts'
import { kindOf } from '../../shared/schemes.ts'
import { distinctSets } from '../../work/inventory/preparing.ts'
import { type LaneWork, mayRequest, mostLanes } from '../../work/lanes/lane-plan.ts'
import { patternsOf } from '../../work/objects/glob.ts'
import { isOnRawDevice } from '../../work/objects/raw-devices.ts'
import type { DeviceUse, ExecuteWork, ObjectSet, SizeSpec, TreeSpec, WorkloadOp } from '../../work/types.ts'
import type { AgentPlace, Place } from '../language/places.ts'
import {
  asFolder,
  expandObjects,
  expandOps,
  expandTree,
  isRelative,
  nowhere,
  type OpTemplate,
  type PrepareTemplate,
} from '../language/storage.ts'
import { withBufferedLoads } from './direct.ts'
import type { PlanContext, Reading, Scene, Shares, Whole } from './kind.ts'
import { ownersOf } from './owners.ts'

/** Returns an agent's queue depth: that of the step, else the agent's own, else the stage's `concurrency` (`own`), else the plan's. */
export function lanesOf(
  { steps, place, plan }: Pick<Scene, 'steps' | 'place' | 'plan'>,
  own: number | null | undefined,
): number {
  return steps.concurrency === undefined ? (place.concurrency ?? own ?? plan.concurrency) : Number(steps.concurrency)
}

/**
 * Returns the field `threads` of a work: that of the step, else the agent's own, else the stage's (`own`), else the plan's. Empty if none
 * of them sets it.
 */
export function threadsOf({ steps, place, plan }: Scene, own?: number): Pick<ExecuteWork, 'threads'> {
  const threads = steps.threads === undefined ? (place.threads ?? own ?? plan.threads) : Number(steps.threads)
  return threads === null ? {} : { threads }
}

/** Returns the field `interfaces` of a work: the agent's own, else the plan's. Empty if neither sets it. */
export function chosenInterfaces({ place, plan }: Scene): Pick<ExecuteWork, 'interfaces'> {
  const interfaces = place.interfaces ?? plan.interfaces
  return interfaces === null ? {} : { interfaces }
}

/** Describes the queue depth of a work: "16 lanes per agent", or "16 lanes on 4 threads per agent" if the plan sets the threads. */
export function lanesText(work: LaneWork): string {
  const { threads } = work
  const hasGroups = 'ops' in work && work.ops.some((op) => (op.credentials ?? op.laneGroup) !== undefined)
  // Entries with a rate of their own have their own lanes too.
  const lanes =
    hasGroups || mostLanes(work) !== work.concurrency
      ? `up to ${plural(mostLanes(work), 'lane')}`
      : plural(work.concurrency, 'lane')
  const shared =
    threads === undefined || !mayRequest(work) ? '' : ` on ${plural(Math.min(threads, mostLanes(work)), 'thread')}`
  return `${lanes}${shared} per agent`
}

/** The plan's settings for object storage, to spread into a work. */
export function storeOf({ settings: { store } }: PlanContext): Pick<ExecuteWork, 'store'> {
  return store === undefined ? {} : { store }
}

/**
 * Returns the field `store` of a work that uses prepared objects or those of a workload: the plan's settings for object storage. If some
 * sets or operations have their own `credentials`, it also says which credentials own each folder.
 */
export function ownedStoreOf({
  plan,
  whole,
  place,
}: Pick<Scene, 'plan' | 'whole' | 'place'>): Pick<ExecuteWork, 'store'> {
  const owners = ownersOf(plan, whole, place)
  return owners.length === 0 ? storeOf(plan) : { store: { ...plan.settings.store, owners } }
}

/**
 * Returns the environment variables of a command or fio job on one agent. The agent's variables win over those of the stage (`own`), and
 * those of the step win over both.
 */
export function environmentOf({ place, steps }: Scene, own: Readonly<Record<string, string>>): Record<string, string> {
  return { ...own, ...place.env, ...variablesIn(steps) }
}

/** The values of `env.NAME` in one step, by NAME. */
export function variablesIn(steps: Scene['steps']): Record<string, string> {
  return Object.fromEntries(
    Object.entries(steps).flatMap(([key, value]) => (key.startsWith('env.') ? [[key.slice(4), value]] : [])),
  )
}

/** The work of each stage has the sets of all prepares, so they are only placed once for each agent. */
const placedSets = oncePer((place: AgentPlace) =>
  oncePer(({ objects, tree }: PrepareTemplate) => ({
    objects: expandObjects(objects, place),
    trees: expandTree(tree, place),
  })),
)

/** Returns the object sets and folder trees of these prepares, with the URIs at which one agent finds them. */
export function setsOf(
  prepares: readonly PrepareTemplate[],
  place: AgentPlace,
): { objects: ObjectSet[]; trees: TreeSpec[] } {
  const all = prepares.map(placedSets(place))
  return { objects: all.flatMap(({ objects }) => objects), trees: all.flatMap(({ trees }) => trees) }
}

/**
 * Returns the object sets and folder trees that a prepare stage with these templates creates on one agent. Unlike `setsOf`, it keeps only
 * the largest of sets that differ only in their counts.
 */
export function createdIn(prepares: readonly PrepareTemplate[], place: AgentPlace): ReturnType<typeof setsOf> {
  const { objects, trees } = setsOf(prepares, place)
  return { objects: distinctSets(objects), trees }
}

/** The agents for which an entry's path leads to the same place, to spread into an op. */
function sharersOf(place: AgentPlace, template: OpTemplate): Pick<WorkloadOp, 'sharers'> {
  const urisAt = (at: Place): readonly string[] => expandOps([template], at)[0]?.uris ?? []
  const sharers = place.members.sharersOf(place, `entry ${template.spread} ${template.path}`, urisAt)
  return sharers === undefined ? {} : { sharers }
}

/** An entry's own offset and size lie within those of the plan. */
function deviceUseOf({ place, plan }: Scene, template: OpTemplate): DeviceUse {
  const { offset, bytes } = template.region ?? { offset: 0, bytes: null }
  return {
    ...plan.region,
    offset: plan.region.offset + offset,
    bytes: bytes ?? (plan.region.bytes === null ? null : plan.region.bytes - offset),
    ...sharersOf(place, template),
    ...(plan.endpointsShared ? { isShared: true } : {}),
  }
}

function opsOf(on: Scene, templates: readonly OpTemplate[]): WorkloadOp[] {
  const { names } = on.place.members
  const nameOf = (agent: string): string => (names.includes(agent) ? agent : (names[Number(agent) - 1] ?? agent))
  return templates.flatMap((template) =>
    expandOps([template], on.place).map((op) => ({
      ...op,
      ...(template.agents === undefined ? {} : { agents: template.agents.map(nameOf) }),
      ...sharersOf(on.place, template),
      ...(isOnRawDevice(op) ? { device: deviceUseOf(on, template) } : {}),
    })),
  )
}

/**
 * Builds an agent's basic work for these operations, with the plan's objects and settings, but without a rate or an end. `threads`: those
 * of the stage.
 */
export function workloadOf(on: Scene, ops: readonly OpTemplate[], concurrency: number, threads?: number): ExecuteWork {
  const { place } = on
  const { objects, trees } = markedSetsOf(on, on.prepared)
  const work: ExecuteWork = {
    type: 'execute',
    ops: opsOf(on, ops),
    concurrency,
    ...threadsOf(on, threads),
    ...chosenInterfaces(on),
    durationMs: null,
    warmupMs: 0,
    opsMax: null,
    ...on.plan.settings,
    ...(on.plan.endpointsShared && { isShared: true }),
    ...ownedStoreOf(on),
    rate: { opsPerSecond: null, arrivals: 'fixed' },
    prepared: objects,
    trees,
    endpointStrategy: place.endpointStrategy,
    ...(place.endpoints !== null && place.endpoints.length > 1 ? { endpoints: place.endpoints } : {}),
  }
  return withBufferedLoads(work, ops, on)
}

/** Equal for sets of which the largest contains the others. */
const kindOfSet = oncePer((set: ObjectSet | TreeSpec) =>
  JSON.stringify({ ...set, count: 0, data: null, sharers: null }),
)
const asRepeat = oncePer((set: ObjectSet | TreeSpec): ObjectSet | TreeSpec => ({ ...set, isRepeat: true }))

/**
 * Returns the object sets and folder trees of these prepares like `setsOf`, but marks with `isRepeat` those that the stage must not use:
 * sets that don't exist when it begins, and sets that another one contains.
 */
export function markedSetsOf(
  { place, exists }: Scene,
  prepares: readonly PrepareTemplate[],
): ReturnType<typeof setsOf> {
  const { objects, trees } = setsOf(prepares, place)
  const marked = <One extends ObjectSet | TreeSpec>(sets: readonly One[]): One[] => {
    const countOf = (set: One): number => ('count' in set ? set.count : 0)
    const existing = sets.filter((set) => set.isRepeat !== true && exists(set)).sort((a, b) => countOf(b) - countOf(a))
    const alike = Map.groupBy(existing, kindOfSet)

    const used = new Set([...alike.values()].map(([largest]) => largest))
    return sets.map((set) => (used.has(set) ? set : (asRepeat(set) as One)))
  }
  return { objects: marked(objects), trees: marked(trees) }
}

/** Returns a workload entry that puts or gets objects in a folder, under names that the engine chooses. Puts have 0 to `bytesMax` bytes. */
export function opIn(folder: string, op: 'put' | 'get', bytesMax: number): OpTemplate {
  const size = op === 'put' ? ({ kind: 'uniform', min: 0, max: bytesMax } as const) : null
  const data = { fill: 'random', dedupFactor: 1, compressFactor: 1 } as const
  return {
    path: asFolder(folder),
    spread: null,
    op: { op, weight: 1, size, data, concurrency: null, rangeBytes: null, partBytes: null },
  }
}

/** Returns the URIs at which an agent performs these operations. Leaves out relative paths that lack a target. */
export function urisOf(ops: readonly OpTemplate[], place: Place): string[] {
  return expandOps(ops, place).flatMap(({ uris }) => uris.filter((uri) => !uri.startsWith(nowhere)))
}

/** Returns the distinct URI prefixes under which the plan's workloads create objects on one agent. */
export function putUrisOf({ puts }: Whole, place: Place): string[] {
  const patterns = expandOps(puts, place).flatMap(patternsOf)
  return [...new Set(patterns.map(({ folder, prefix }) => folder + prefix))]
}

/**
 * Returns the path in the YAML at which a problem of a stage is shown: the stage's own path, without `key`. Only if the plan lists no
 * stages, it returns `key`, as a path from the top.
 */
export function placeOfStage({ path }: Reading, ...key: readonly string[]): Reading['path'] {
  return path.length === 0 ? key : path
}

/**
 * Adds a notice if some of `paths` are relative and the plan has no target. `what` names them in the message. It isn't an error: users of
 * sai3-bench often add the target later.
 */
export function noteMissingTarget({ source, plan, name, path }: Reading, what: string, paths: readonly string[]): void {
  const isPlaced = [plan, ...plan.agents].some(({ target, endpoints }) => target !== null || endpoints !== null)
  if (isPlaced || !paths.some(isRelative)) return
  source.notice(path, `: stage "${name}" will fail: ${what} need a target (target: file:///...)`)
}

/** Counts the agents that work in an iteration. */
export function agentsIn(shares: Shares): number {
  return shares.reduce((sum, { agents }) => sum + agents, 0)
}

const PLACES_SHOWN = 3

/** Lists the first three distinct places, and counts the rest: "a, b, c and 5 more places". */
export function placesText(all: readonly string[]): string {
  const places = [...new Set(all)]
  const more = places.length > PLACES_SHOWN ? ` and ${plural(places.length - PLACES_SHOWN, 'more place')}` : ''
  return places.slice(0, PLACES_SHOWN).join(', ') + more
}

/** Tells whether a URI names real storage. False for null://, and for a relative path that lacks a target. */
export function isStored(uri: string): boolean {
  return kindOf(uri) !== 'nothing' && !uri.startsWith(nowhere)
}

/**
 * Formats the range of these sizes: " of 4 KiB", " of 1 to 4,000 bytes"; empty without sizes. It never rounds, because units are easily
 * mistaken.
 */
export function sizesText(specs: readonly SizeSpec[]): string {
  if (specs.length === 0) return ''
  const sizes = specs.map((size) => (size.kind === 'fixed' ? { min: size.bytes, max: size.bytes } : size))
  const [min, max] = [Math.min(...sizes.map((size) => size.min)), Math.max(...sizes.map((size) => size.max))]
  if (![min, max].every(isBinary)) return ` of ${formatCount(min)}${min === max ? '' : ` to ${formatCount(max)}`} bytes`
  return ` of ${[...new Set([min, max])].map((bytes) => withoutZeros(formatBytes(bytes))).join(' to ')}`
}

/** A whole number of KiB, MiB and so on. Other sizes keep all their digits, so that 4k doesn't look like 4KiB. */
function isBinary(bytes: number): boolean {
  return bytes > 0 && bytes % 1024 === 0 && (bytes < 1024 ** 2 || isBinary(bytes / 1024))
}
