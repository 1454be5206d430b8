/** Validation stages check what the other stages need, before any of them starts. */

import { plural } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { placeOf, withEachScheme } from '../../../shared/uri.ts'
import { areNear, basesOfSet } from '../../../work/inventory/places.ts'
import { mayMatch, meanBytes, treeFiles } from '../../../work/objects/amounts.ts'
import type { PreparedSet } from '../../../work/objects/collections.ts'
import { placesOf } from '../../../work/objects/glob.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import { credentialsIn } from '../../../work/store-options.ts'
import type { ValidationWork, WorkloadOp } from '../../../work/types.ts'
import type { AgentPlace, Place } from '../../language/places.ts'
import { asFolder, expandOps, isBelow } from '../../language/storage.ts'
import { pathAround } from '../direct.ts'
import { timeoutSecs, uncounted } from '../keys.ts'
import { type PlanContext, type Scene, stageKind, type Whole } from '../kind.ts'
import { ownersOf } from '../owners.ts'
import { ownedStoreOf, putUrisOf, setsOf, urisOf } from '../work.ts'

export const validation = stageKind({
  about:
    'Checks access, permissions and free space on every target. Also checks that the agents see the same objects and run the same version.',
  aliases: ['preflight'],
  keys: { timeout_secs: timeoutSecs, expected_objects: uncounted },
  completion: 'validation_passed',
  read: () => ({ metrics: [], parts: [{ work: workOf }], validates: true }),
  describe: ({ targets }) => plural(targets.length, 'target'),
  effects: () => ({}),
})

/** By the place of an agent, which belongs to one plan. All of its validations check the same. */
const works = new WeakMap<AgentPlace, ValidationWork>()

function workOf(on: Scene): ValidationWork {
  return works.getOrInsertComputed(on.place, () => workAt(on))
}

function workAt({ plan, whole, place }: Scene): ValidationWork {
  const needs = whole.needs(place)
  // An optional stage may fail, so its command or job isn't checked.
  const required = needs.filter(({ optional }) => !optional)
  // A command may still write the logs of later stages.
  const firstCommand = needs.findIndex(({ commands }) => commands !== undefined)
  const { objects, trees } = setsOf(whole.prepares, place)
  const others = needs.flatMap(({ stores }) => stores ?? [])
  const bytes = [
    ...objects.map((set) => set.count * meanBytes(set)),
    ...trees.map((tree) => treeFiles(tree) * meanBytes(tree)),
    ...others.map((one) => one.bytes),
  ]
  const timed = required.flatMap(({ timed }) => timed)
  const agents = [...new Set(timed.flatMap(({ on }) => on ?? []))]
  const own = timed.filter(({ on }) => on === place.name).map(({ command }) => command)
  const marked = markedFolders(plan, whole, place)
  return {
    type: 'validation',
    ...ownedStoreOf({ plan, whole, place }),
    targets: targetsOf(plan, whole, place),
    ...(marked.length === 0 ? {} : { marked }),
    bytesNeeded: Math.round(sum(bytes)),
    space: { objects, trees, sharing: plan.settings.sharing, others },
    opTimeoutMs: plan.settings.opTimeoutMs,
    commands: [...required.flatMap(({ commands }) => commands ?? []), ...own],
    ...(agents.length === 0 ? {} : { agents }),
    logs: needs.slice(0, firstCommand < 0 ? undefined : firstCommand).flatMap(({ logs }) => logs ?? []),
    jobs: required.flatMap(({ jobs }) => jobs ?? []),
  }
}

/** Only folders that the plan changes anyway. */
function markedFolders(plan: PlanContext, whole: Whole, place: AgentPlace): string[] {
  const rootsAt = ({ endpoints, target }: Place): readonly string[] => endpoints ?? (target === null ? [] : [target])
  if (plan.settings.sharing === 'isolated' || place.members.sharersOf(place, 'roots', rootsAt) === undefined) return []

  const { objects, trees } = setsOf(whole.cleans ? whole.prepared : whole.prepares, place)
  const changing = expandOps(whole.ops, place).filter(({ op }) => OPERATIONS[op].does !== 'read' && op !== 'write')
  const folders = [...[...objects, ...trees].flatMap(({ baseUris }) => baseUris), ...changing.flatMap(placesOf)]
  return rootsAt(place)
    .flatMap((root) => folders.find((folder) => isBelow(folder, root)) ?? [])
    .map(asFolder)
}

/** What one tenant does in one folder. */
interface Target {
  readonly uri: string
  readonly credentials: readonly string[] | undefined
  writes: boolean
  readonly ranges: Set<number>
  readonly blocks: Set<number>
}

type Entry = WorkloadOp & { readonly hasOwnScheme: boolean }

/** A folder of a tree or a shard, such as `tree/d1_1/`, only exists after the prepare. So the base of its set is checked instead. */
function foldersToRead(op: WorkloadOp, sets: readonly PreparedSet[]): string[] {
  return placesOf(op).map((folder) => {
    if (kindOf(folder) !== 'files') return folder

    const isAbove = (base: string): boolean => isBelow(folder, base) && !isBelow(base, folder)
    const place = [placeOf(folder)]
    const set = sets.find(
      (one) =>
        areNear(place, basesOfSet(one)) && one.baseUris.flatMap(withEachScheme).some(isAbove) && mayMatch(op, one),
    )
    return set?.baseUris.flatMap(withEachScheme).find(isAbove) ?? folder
  })
}

function targetsOf(plan: PlanContext, whole: Whole, place: AgentPlace): ValidationWork['targets'] {
  const targets = new Map<string, Target>()
  const keyOf = (uri: string, credentials: Target['credentials']): string => JSON.stringify([uri, credentials])
  const add = (uri: string, credentials: Target['credentials'], writes: boolean, op?: Entry): void => {
    const key = keyOf(uri, credentials)
    const target = targets.getOrInsertComputed(key, () => ({
      uri,
      credentials,
      writes,
      ranges: new Set(),
      blocks: new Set(),
    }))
    target.writes ||= writes
    if (op === undefined) return

    // In a path, a load with other sizes is buffered, so they aren't checked.
    const unit = (!op.hasOwnScheme && pathAround(uri, plan)?.unit) || 1
    if (op.op === 'get' && op.rangeBytes !== null && op.rangeBytes % unit === 0) target.ranges.add(op.rangeBytes)
    for (const bytes of [op.blockBytes, op.callBytes]) {
      if (bytes !== undefined && bytes % unit === 0) target.blocks.add(bytes)
    }
  }
  const owners = ownersOf(plan, whole, place)
  const addOwned = (uri: string): void => add(uri, credentialsIn({ owners }, uri), true)

  // Objects that an earlier run has prepared may be on read-only storage.
  const { objects, trees } = setsOf(whole.cleans ? whole.prepared : whole.prepares, place)
  for (const { baseUris } of [...objects, ...trees]) for (const uri of baseUris) addOwned(uri)
  for (const { folders = [] } of whole.needs(place)) for (const uri of folders) add(uri, undefined, true)

  const made = Object.values<PreparedSet[]>(setsOf(whole.prepares, place)).flat()
  const entries = expandOps(whole.ops, place).map((op, at) => ({
    ...op,
    hasOwnScheme: whole.ops[at]?.hasOwnScheme === true,
  }))
  for (const op of entries) {
    const folders = OPERATIONS[op.op].does === 'read' ? foldersToRead(op, made) : placesOf(op)
    // A folder that prepare creates through one endpoint doesn't exist yet on the others either.
    const isMade = folders.some((folder) => targets.get(keyOf(folder, op.credentials))?.writes === true)
    for (const folder of folders) add(folder, op.credentials, isMade || OPERATIONS[op.op].does !== 'read', op)
  }
  if (whole.cleans) for (const uri of putUrisOf(whole, place)) addOwned(uri.slice(0, uri.lastIndexOf('/') + 1))

  return [...targets.values()].map(({ uri, credentials, writes, ranges, blocks }) => ({
    uri,
    writes,
    ...(credentials === undefined ? {} : { credentials }),
    ...(ranges.size === 0 ? {} : { ranges: [...ranges] }),
    ...(blocks.size === 0 ? {} : { blocks: [...blocks] }),
  }))
}

/** Returns all locations that a plan names for an agent, and the logs that it replays, each with whether the plan writes there. */
export function usedPlaces(plan: PlanContext, whole: Whole, place: AgentPlace): ValidationWork['targets'] {
  const targets = targetsOf(plan, whole, place)
  // A cleanup looks there even if the stage that puts there is skipped.
  const others = urisOf(whole.mayPut, place).filter((uri) => !targets.some((one) => isBelow(uri, one.uri)))
  const { objects, trees } = setsOf(whole.prepared, place)
  const bases = [...objects, ...trees].flatMap(({ baseUris }) => baseUris)
  const earlier = [...new Set(bases)].filter((uri) => !targets.some((one) => one.uri === uri))
  const logs = whole.needs(place).flatMap(({ logs }) => logs ?? [])
  return [
    ...targets,
    ...earlier.map((uri) => ({ uri, writes: false })),
    ...others.map((uri) => ({ uri, writes: true })),
    ...logs.map((log) => ({ uri: `file://${log}`, writes: false })),
  ]
}
