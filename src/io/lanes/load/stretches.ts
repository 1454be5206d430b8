/**
 * Gives each job its stretch of an entry's items, for the order `stretch`: see load.ts for the words. Pure.
 *
 * Agents divide the items first, then each divides its own among its jobs or lanes: so shares don't depend on the number of lanes.
 */

import { leavesTrail } from '../../../work/inventory/blocks/trails.ts'
import { stretchOf as pieceOf, type Rank, type Share } from '../../../work/objects/shares.ts'
import { isFixedRate } from '../../../work/rates.ts'
import type { ExecuteWork, WorkloadOp } from '../../../work/types.ts'
import { type JobShares, wholeFiles } from './job-shares.ts'
import { itemsOf, type LoadEntry, type LoadPart } from './load.ts'

/** Divides the items of `parts`. `rank`: this agent among those that have the same parts. */
export function divideIntoStretches(
  parts: readonly LoadPart[],
  rank: Rank,
  spec: WorkloadOp,
  work: ExecuteWork,
): Pick<LoadEntry, 'sharesStretch' | 'stretchOf'> {
  const isInterleaved = spec.order === 'interleaved'
  const all = { first: 0, step: 1, count: itemsOf({ parts }) }
  // Null if the cuts may go through files: whole files aren't wanted, or there are too few of them.
  const byFiles = wantsWholeFiles(spec, work) ? wholeFiles(parts, rank, work) : null
  const ofAgent = byFiles === null ? pieceOf(all, rank.agentIndex, rank.agents, isInterleaved) : ofAllJobs(byFiles)

  // All lanes go through the agent's items together.
  if (sharesStretch(spec, work)) return { sharesStretch: true, stretchOf: () => ofAgent }
  // Each job has its own files.
  if (byFiles !== null && work.jobs !== undefined) return { sharesStretch: false, stretchOf: byFiles }

  // Each job or lane has an equal piece of the agent's items.
  const mayRepeatItems = work.isEpoch !== true && spec.op !== 'rename'
  const byPieces: JobShares = (job, jobs) => {
    const piece = pieceOf(ofAgent, job, jobs, isInterleaved)
    if (piece.count > 0 || !mayRepeatItems) return piece

    // With more lanes than blocks, they share some.
    return ofAgent.count > 0 ? ofAgent : all
  }
  return { sharesStretch: false, stretchOf: byPieces }
}

/** Returns all items of the agent. They are what job 0 gets if it is the only one. */
function ofAllJobs(shares: JobShares): Share {
  return shares(0, 1)
}

/** Jobs want files of their own, unless the op itself says which blocks each gets. An agent without jobs must cut as those with jobs do. */
function wantsWholeFiles({ order, blocks }: WorkloadOp, { jobs, sharesAsJobs = false }: ExecuteWork): boolean {
  return (jobs !== undefined || sharesAsJobs) && order !== 'interleaved' && blocks !== 'written'
}

/**
 * Tells whether all lanes go through one stretch together. They do in an epoch at a fixed rate, where the last blocks of a slow lane
 * would otherwise wait for it while the others have ended.
 */
function sharesStretch(spec: WorkloadOp, work: ExecuteWork): boolean {
  const { isEpoch, jobs, rate, durationMs } = work
  const isPaced = isFixedRate(spec.rate ?? rate)
  // If writes may end early, only the stretches of the lanes tell which blocks they have reached.
  const needsTrail = durationMs !== null && leavesTrail(spec, work)
  // A lane's open file reads ahead, and a lane takes back its own renames.
  const staysWithLane = spec.order === 'sequential' || spec.op === 'rename'
  return isEpoch === true && isPaced && jobs === undefined && !needsTrail && !staysWithLane
}
