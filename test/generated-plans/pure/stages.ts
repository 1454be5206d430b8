/** Does the work of one agent with the engine's own choices, on one lane, and without threads, clocks or sockets. */

import { listWith, queryOf } from '../../../src/io/engine/listings/op-listing.ts'
import { withReached, writeLayouts } from '../../../src/io/engine/meters/reached-blocks.ts'
import { samplesOfHelpers } from '../../../src/io/engine/same-storage/helpers.ts'
import { preparedShareOf } from '../../../src/io/kinds/cleanup/prepared-share.ts'
import { PutShare } from '../../../src/io/kinds/cleanup/put-share.ts'
import { buildActions } from '../../../src/io/kinds/execute/op-actions.ts'
import { checkSupply, withCounts } from '../../../src/io/kinds/execute/supply.ts'
import { addToEntry, newEntryTotals } from '../../../src/io/lanes/counters/entry-totals.ts'
import { newWriteProgress, noteWritten } from '../../../src/io/lanes/counters/write-progress.ts'
import type { LaneContext } from '../../../src/io/lanes/lane.ts'
import { Picker } from '../../../src/io/lanes/load/picker.ts'
import { newCursors } from '../../../src/io/lanes/load/piles.ts'
import { describeWorkload } from '../../../src/io/lanes/load/workload-load.ts'
import { Operation } from '../../../src/io/stores/operation.ts'
import type { Inventory } from '../../../src/work/inventory/inventory.ts'
import { leftoversOf } from '../../../src/work/inventory/leftovers.ts'
import { mustOverwrite, sharesToCreate } from '../../../src/work/inventory/preparing.ts'
import { resolve } from '../../../src/work/inventory/resolve.ts'
import type { Leftovers } from '../../../src/work/inventory/sources.ts'
import { knownPutsOf } from '../../../src/work/inventory/tallies.ts'
import { laneGroups } from '../../../src/work/lanes/lane-plan.ts'
import { type Collection, collectionsIn } from '../../../src/work/objects/collections.ts'
import { has, numberAt } from '../../../src/work/objects/selection.ts'
import type { Share } from '../../../src/work/objects/shares.ts'
import { isWithin } from '../../../src/work/objects/sizes.ts'
import { Random } from '../../../src/work/random.ts'
import { describeAgentCause } from '../../../src/work/results/causes.ts'
import { plainResult } from '../../../src/work/results/result.ts'
import type { CleanupWork, ExecuteWork, PrepareWork, StageContext, StageResult } from '../../../src/work/types.ts'
import { MKDIR_FOLDER } from '../case.ts'
import { belowTarget } from '../names.ts'
import type { Client } from './client.ts'

export interface PureAgent {
  readonly client: Client
  readonly context: StageContext
  readonly inventory: Inventory
}

/** All agents are armed before the first one runs. */
export type Armed = () => StageResult

export const NOTHING_DONE = plainResult({ startedAt: 0, endedAt: 0 })
/** A timed load does up to this many operations. */
const TIMED_OPS_MAX = 18
const ANYWHERE = { allow: [], allowExec: false }

const numbersIn = (share: Share): number[] =>
  Array.from({ length: share.count }, (_, at) => numberAt({ ...share, table: null }, at))

export function armPrepare(work: PrepareWork, { client, context, inventory }: PureAgent): Armed {
  const collections = collectionsIn(work, context)
  const shares = sharesToCreate(inventory, work, context)
  const overwrites = mustOverwrite(inventory, work) && context.makeUp?.hadFinished !== true

  const samples = context.makeUp && shares.length > 0 ? samplesOfHelpers(inventory, work, context) : []
  if (samples.some(({ base, path }) => client.find(base + path) === undefined)) {
    return () => ({ ...NOTHING_DONE, status: 'failed' })
  }

  return () => {
    let existed = 0
    for (const share of shares) {
      const collection = collections[share.index] as Collection
      for (const number of numbersIn(share)) {
        const uri = collection.bases[collection.baseOf(number)] + collection.pathOf(number)
        const size = collection.sizeOf(number)
        if (!overwrites && (work.skipVerification || client.find(uri)?.size === size)) existed++
        else client.perform('put', uri, { size })
      }
    }
    return { ...NOTHING_DONE, objects: { ...NOTHING_DONE.objects, existed } }
  }
}

export function armCleanup(work: CleanupWork, { client, context, inventory }: PureAgent): Armed {
  const leftovers = leftoversOf(inventory, work, context)
  const { sections } = preparedShareOf(work, { context, leftovers })

  const prepared = collectionsIn(work, context).flatMap((collection, at) => {
    const { there, unsure } = leftovers[at] as Leftovers
    return (sections[at] ?? [])
      .flatMap(({ shares }) => shares.flatMap(numbersIn))
      .flatMap((number) => {
        const uri = collection.bases[collection.baseOf(number)] + collection.pathOf(number)
        const isListed = has(unsure, number) && client.find(uri) !== undefined
        return has(there, number) || isListed ? uri : []
      })
  })

  return () => {
    for (const uri of prepared) client.perform('delete', uri)
    for (const { puts, ranges } of new PutShare(work, context).places) {
      const op = belowTarget(puts.folder) === MKDIR_FOLDER ? 'rmdir' : 'delete'
      for (const { name } of client.list(puts.folder)) {
        for (const _ of ranges.filter(({ hasObject }) => hasObject(name))) client.perform(op, puts.folder + name)
      }
    }
    return NOTHING_DONE
  }
}

export async function armLoad(work: ExecuteWork, { client, context, inventory }: PureAgent): Promise<Armed> {
  const ops = laneGroups(work, context).flatMap((group) => group.ops)
  if (ops.length === 0) return () => NOTHING_DONE

  const resolved = resolve(inventory, work, context)
  const listJob = {
    ...resolved,
    ...knownPutsOf(inventory, work, context),
    startsTogether: true,
    work,
    context,
    containment: ANYWHERE,
    remote: null,
  }
  const queries = resolved.toList.map((wanted) => queryOf(wanted, work, listJob, ANYWHERE, ANYWHERE))
  const survey = { queries, later: [], spareBytes: 0, seed: context.seed }
  const listed = await listWith(client.reader, { job: listJob, survey, known: new Map() })
  checkSupply(work, context, resolved, listed)
  client.errors.push(...listed.warnings.map(describeAgentCause))

  const cursors = newCursors(work.ops.length, 1)
  const job = {
    work,
    context,
    sources: resolved.sources,
    listings: listed.listings,
    lanes: 1,
    cursors,
    entryTotals: newEntryTotals(work.ops.length),
    writeProgress: newWriteProgress(work, 1),
  }
  const random = new Random(context.seed + 100 * context.sequence + context.agentIndex)
  const stores = new Map<string, object>()
  const lane = {
    job,
    random,
    assignment: { index: 0, ops, peers: { index: 0, count: 1 }, inJob: { index: 0, count: 1, depth: 1, lane: 0 } },
    entries: describeWorkload(job, work),
    cursors: new Int32Array(cursors),
    openStore: (base: string) => stores.get(base) ?? stores.set(base, { base }).get(base),
  } as unknown as LaneContext

  return () => {
    const actions = buildActions(lane, { ...work, endpointStrategy: 'round_robin' }, new Picker(lane))
    const isTimed = work.opsMax === null && work.isEpoch !== true
    let left = isTimed ? 1 + random.below(TIMED_OPS_MAX) : (work.opsMax ?? Number.POSITIVE_INFINITY)

    while (left > 0 && actions.length > 0) {
      // Generated weights are multiples of 0.5.
      const weighted = actions.flatMap((action) => Array.from({ length: 2 * action.weight }, () => action))
      const action = weighted[random.below(weighted.length)] as (typeof weighted)[number]
      const op = new Operation()
      if (action.next(op)) {
        perform(op, action.name, client)
        if (['put', 'delete'].includes(action.name)) addToEntry(job, action, op.step === 'bulk' ? op.paths.length : 1)
        if (action.name === 'write') noteWritten(lane, action.position, 1)
        left--
      } else if (!action.refills) actions.splice(actions.indexOf(action), 1)
    }
    // The time may be up just after a lane has taken an object.
    if (isTimed && random.below(3) === 0) actions[0]?.next(new Operation())

    const result = withCounts(
      { ...NOTHING_DONE, objects: { ...NOTHING_DONE.objects, deleted: client.countOf('delete') } },
      work,
      job,
    )
    return withReached(result, writeLayouts(job, work), work, job)
  }
}

function perform(
  { at: { base }, ref, step, paths, size, copy, possibleSizes, offset, range }: Operation,
  name: string,
  client: Client,
): void {
  const uri = base + ref.dir + ref.file
  const found = client.find(uri)
  if ((step === 'get' || step === 'write') && found !== undefined && ref.size >= 0 && ref.size !== found.size) {
    client.errors.push(`${uri} has ${found.size} bytes, and not ${ref.size}`)
  }
  if (found !== undefined && possibleSizes !== undefined && !isWithin(possibleSizes, found.size)) {
    client.errors.push(`${uri} has ${found.size} bytes, which is none of the expected sizes`)
  }

  const block = range > 0 && offset >= 0 && { offset, size: Math.min(range, ref.size) }
  const more = { size, ...block, ...(copy && { copyName: belowTarget(copy.store.base) + copy.name }) }
  for (const one of step === 'bulk' ? paths.map((path) => base + path) : [uri]) client.perform(name, one, more)
}
