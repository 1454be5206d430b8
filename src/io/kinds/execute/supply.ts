/** Whether the entries of a workload have objects, and how many they have made and taken. Pure. */

import { IoError } from '../../../shared/io-errors.ts'
import { isRemote } from '../../../shared/uri.ts'
import { isFed } from '../../../work/inventory/puts.ts'
import type { Resolved } from '../../../work/inventory/resolve.ts'
import type { Source } from '../../../work/inventory/sources.ts'
import { isOwnOp } from '../../../work/lanes/lane-plan.ts'
import { namesFolders } from '../../../work/objects/folder-paths.ts'
import { listsNames, OPERATIONS } from '../../../work/operations.ts'
import { type AgentCause, causeOf, describeAgentCause } from '../../../work/results/causes.ts'
import type { ExecuteWork, StageContext, StageResult, WorkloadOp } from '../../../work/types.ts'
import type { Listed } from '../../engine/listings/op-listing.ts'
import { entryTotalOf } from '../../lanes/counters/entry-totals.ts'
import type { Job } from '../../lanes/jobs.ts'

/**
 * Checks that each of this agent's ops that needs existing objects has some, unless the stage itself creates them. Returns a warning for
 * each op whose objects the plan has used up. Throws IoError NO_OBJECTS for other ops without any: they could only measure errors.
 */
export function checkSupply(
  work: ExecuteWork,
  context: StageContext,
  resolved: Resolved,
  listed: Listed | null,
): AgentCause[] {
  return work.ops.flatMap((op, at) => {
    const source = resolved.sources[at]
    if (source?.kind !== 'objects' || op.weight === 0 || !isOwnOp(op, context) || isFed(op, work)) return []
    if (resolved.supplies[at] === 'prepared' || source.listed.some(({ listing }) => listed?.haveMatches[listing]))
      return []
    if (resolved.supplies[at] === 'used up') return causeOf('OBJECTS_RAN_OUT', { op: op.op })

    const unfinished = resolved.unfinished.map((agent) => causeOf('SHARE_UNFINISHED', { agent }))
    throw noObjects(op, [...unfinished, ...(listed?.warnings.filter(({ code }) => code === 'LINKS_SKIPPED') ?? [])])
  })
}

function noObjects(op: WorkloadOp, causes: readonly AgentCause[]): IoError {
  const where = op.uris.join(', ')
  const maker = op.op === 'rmdir' || namesFolders(op) ? 'a mkdir' : 'a prepare stage'
  const mayMeanFolders = OPERATIONS[op.op].acceptsFolders && !namesFolders(op) && !op.uris.some(isRemote)
  const forFolders = mayMeanFolders ? '. For existing folders, end it with */' : ''
  const hint =
    causes.map(describeAgentCause).join('. ') || `Add ${maker} that creates them, or correct the path${forFolders}`
  return new IoError('NO_OBJECTS', `${op.op} has no objects: nothing matches ${where}. ${hint}`)
}

type Counted = Pick<Job, 'cursors' | 'entryTotals' | 'sources' | 'listings'>

/**
 * Returns the result with how many objects each op of the workload has put, copied or deleted, so that the other agents know which objects are new,
 * and which are gone. Without such ops, the result stays as it is.
 */
export function withCounts(result: StageResult, work: ExecuteWork, job: Counted): StageResult {
  const told = withTaken(result, work, job)
  if (!work.ops.some(({ op }) => op === 'put' || op === 'copy' || op === 'delete')) return told

  const totals = work.ops.map(({ op }, at) => (listsNames(op) ? 0 : entryTotalOf(job, at)))
  return { ...told, forInventory: { ...told.forInventory, totals } }
}

function withTaken(result: StageResult, work: ExecuteWork, job: Counted): StageResult {
  if (!work.ops.some(({ op }) => op === 'delete')) return result

  const cursors = new Int32Array(job.cursors)
  const entries = work.ops.map((op, at) => {
    if (op.op !== 'delete') return { taken: 0, tookPuts: false }

    const count = objectsIn(job.sources[at], job.listings)
    const taken = Math.min(count, cursors[at] ?? 0)
    // It went on with the puts of its lanes, which no cursor counts.
    return { taken, tookPuts: taken === count && isFed(op, work) }
  })

  const taken = entries.map((entry) => entry.taken)
  const hasDeletedAllTaken =
    entries.every(({ tookPuts }) => !tookPuts) && result.objects.deleted === taken.reduce((sum, count) => sum + count)
  return { ...result, taken, forInventory: { hasDeletedAllTaken } }
}

/** Counts the prepared and listed objects that an op can choose from (its `source`). 0 if the source has no existing objects. */
export function objectsIn(source: Source | undefined, listings: Job['listings']): number {
  if (source?.kind !== 'objects') return 0

  const parts = [
    ...source.prepared.map(({ numbers }) => numbers),
    ...source.listed.map(({ listing }) => listings[listing]),
  ]
  return parts.reduce((sum, part) => sum + (part?.count ?? 0), 0)
}
