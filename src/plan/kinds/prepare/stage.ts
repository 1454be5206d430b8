/** Prepare stages create objects with fixed names, for workloads to use. */

import { formatBytes } from '../../../shared/format.ts'
import { meanBytes, treeFiles } from '../../../work/objects/amounts.ts'
import { dataSetOf, isKeptBase, KEPT_START } from '../../../work/objects/data-sets.ts'
import type { PrepareWork } from '../../../work/types.ts'
import { prepareKeys, type WrittenPrepare } from '../../language/schema-storage.ts'
import { flag } from '../../language/schema-values.ts'
import { type PrepareTemplate, readPrepare } from '../../language/storage.ts'
import { lanes, threads, uncounted } from '../keys.ts'
import { type Amount, type Reading, type Scene, type Shares, type StageDraft, stageKind } from '../kind.ts'
import { secondsOfSets } from '../slow-storage.ts'
import {
  chosenInterfaces,
  createdIn,
  lanesOf,
  lanesText,
  noteMissingTarget,
  ownedStoreOf,
  sizesText,
  threadsOf,
} from '../work.ts'

export const prepare = stageKind({
  about: 'Creates objects: those in its own ensure_objects, or else those of the plan.',
  keys: {
    ...prepareKeys,
    keep: flag()
      .prefault(false)
      .describe("Keep the objects as a data set, which cleanup stages don't delete; see plans.md#data-sets."),
    concurrency: lanes,
    threads,
    expected_objects: uncounted,
  },
  completion: 'tasks_done',
  isMadeUp: true,
  ends: 'when all objects exist, however long that takes',
  read(written, at): StageDraft<PrepareWork> {
    const own = ownObjects(written, at)
    const prepares = written.keep ? keptObjects(own, at) : (own ?? at.plan.prepare)
    if (prepares === null) {
      at.source.problem(at.path, `: stage "${at.name}" needs a prepare section, or ensure_objects of its own`)
      return { metrics: [], parts: [] }
    }
    const bases = [...prepares.objects, ...(prepares.tree === null ? [] : [prepares.tree])].map(
      (one) => one.baseUri ?? '',
    )
    noteMissingTarget(at, 'objects without base_uri', bases)
    const work = (on: Scene): PrepareWork => ({
      ...workOf(on, prepares, written.concurrency),
      ...threadsOf(on, written.threads),
      ...chosenInterfaces(on),
    })
    return { metrics: [], parts: [{ work }], prepares }
  },
  // A data set has its lock above the objects.
  needs: ({ objects }) => ({
    folders: objects.flatMap(({ baseUris, isKept }) => (isKept === true ? baseUris.map(dataSetOf) : [])),
  }),
  describe(work, shares) {
    const { objects, bytes } = amountOf(shares)
    const sizes = sizesText([...work.objects, ...work.trees].map(({ size }) => size))
    return `${objects} ${objects === 1 ? 'object' : 'objects'}${sizes}, ${formatBytes(bytes)}, ${lanesText(work)}`
  },
  estimate: (work, agents) => secondsOfSets(work, agents, true) + work.postDelayMs / 1000,
  effects: ({ iterations }) => ({
    sentences: iterations.flat().some(({ work }) => work.objects.some(({ isKept }) => isKept))
      ? ['Objects of a data set are only written if they are missing or incomplete, and they stay.']
      : [],
    writes: iterations.map((shares) => ({
      amount: amountOf(shares),
      places: shares
        .flatMap(({ work }) => (work.skipVerification && !work.forceOverwrite ? [] : [...work.objects, ...work.trees]))
        .flatMap(({ baseUris }) => baseUris),
    })),
  }),
})

/** Null if the stage has none: it then creates those of the plan's prepare section. */
function ownObjects(written: WrittenPrepare, { source, keys, path }: Reading): PrepareTemplate | null {
  if (written.ensure_objects.length > 0 || written.directory_structure !== undefined) {
    return readPrepare(source, written, keys)
  }
  // A plan without stages has no mapping for this stage.
  for (const key of path.length === 0 ? [] : Object.keys(prepareKeys)) {
    if (source.has([...keys, key])) source.problem([...keys, key], 'needs ensure_objects in the same stage')
  }
  return null
}

function keptObjects(own: PrepareTemplate | null, { source, keys }: Reading): PrepareTemplate | null {
  if (own === null) return null

  const refuse = (why: string): void => source.problem([...keys, 'keep'], `: ${why}`)
  if (own.tree !== null || own.prefixShards > 1)
    refuse('a data set has no directory_structure and no key_prefix_shards')
  for (const { baseUri, set } of own.objects) {
    if (!isKeptBase(baseUri ?? '')) refuse(`each base_uri must end with a folder such as ${KEPT_START}1MiB/`)
    if (set.isSparse === true) refuse('later runs would read the holes of fill: none')
  }
  return { ...own, objects: own.objects.map((one) => ({ ...one, set: { ...one.set, isKept: true } })) }
}

function workOf(on: Scene, template: PrepareTemplate, ownLanes: number | undefined): PrepareWork {
  const { sharing, checksum, hugePages } = on.plan.settings
  const { written } = template
  return {
    type: 'prepare',
    ...createdIn(on.whole.createdBy(template), on.place),
    sharing,
    concurrency: lanesOf(on, ownLanes),
    opTimeoutMs: on.plan.settings.opTimeoutMs,
    skipVerification: written.skip_verification,
    forceOverwrite: written.force_overwrite,
    strategy: written.prepare_strategy,
    postDelayMs: written.post_prepare_delay,
    ...ownedStoreOf(on),
    ...(checksum === undefined ? {} : { checksum }),
    ...(hugePages === undefined ? {} : { hugePages }),
  }
}

/** Agents that see the same objects share the work; isolated ones each create their own. */
function amountOf(shares: Shares<PrepareWork>): Amount {
  // Agents that share objects have one list of sharers, so it can be a key.
  const known = new Map<unknown, Set<number>>()
  let [objects, bytes] = [0, 0]
  for (const { work, agents } of shares) {
    const isolated = work.sharing === 'isolated'
    const sets = [...work.objects, ...work.trees.map((tree) => ({ ...tree, count: treeFiles(tree) }))]
    for (const [position, set] of sets.entries()) {
      const seen = known.get(set.sharers) ?? new Set<number>()
      if (!isolated && seen.has(position)) continue
      known.set(set.sharers, seen.add(position))
      const count = set.count * (isolated ? agents : 1)
      objects += count
      bytes += count * meanBytes(set)
    }
  }
  return { objects, bytes: Math.round(bytes) }
}
