/** How long a fixed amount of work takes on a slow storage. Launchers ask for this time, so too much is better than too little. Pure. */

import { sum } from '../../shared/numbers.ts'
import { blockOf, bytesOfOp, meanBytes, setsOfOp, treeFiles } from '../../work/objects/amounts.ts'
import { opsPerSecondAt } from '../../work/rates.ts'
import type { ExecuteWork, ObjectSet, PrepareWork, TreeSpec, WorkloadOp } from '../../work/types.ts'
import { mixesOf, namedAgents } from './execute/roles.ts'

/** Per second. */
const SLOW = { opsOfLane: 50, bytesOfAgent: 50 * 2 ** 20, opsOfAll: 5000, bytesOfAll: 2 ** 30 } as const

/** Of one agent. */
export interface Effort {
  readonly ops: number
  readonly bytes: number
}

type Sets = Pick<PrepareWork, 'objects' | 'trees' | 'sharing'>
type CountedSet = Pick<ObjectSet, 'count' | 'size' | 'sharers'>

/**
 * Estimates the seconds that one agent needs for these operations and bytes on slow storage, while `agents` do the same at once. Slow means
 * 50 ops/s per lane and 50 MiB/s per agent, and at most 5,000 ops/s and 1 GiB/s for all agents.
 */
export function slowSeconds({ ops, bytes }: Effort, lanes: number, agents: number): number {
  const opsPerSecond = Math.min(lanes * SLOW.opsOfLane, SLOW.opsOfAll / agents)
  const bytesPerSecond = Math.min(SLOW.bytesOfAgent, SLOW.bytesOfAll / agents)
  return ops / opsPerSecond + bytes / bytesPerSecond
}

function counted(set: ObjectSet | TreeSpec): CountedSet {
  return 'count' in set ? set : { ...set, count: treeFiles(set) }
}

/** The most objects of a set that one agent works on. */
function shareOf({ count, sharers }: CountedSet, sharing: Sets['sharing'], agents: number): number {
  return sharing === 'concurrent' ? Math.ceil(count / Math.min(agents, sharers?.length ?? agents)) : count
}

/**
 * Estimates the seconds that an agent needs on slow storage for one operation on each object of its share, as in a prepare or a cleanup.
 * `movesData`: false for deletes.
 */
export function secondsOfSets(
  work: Sets & { readonly concurrency: number },
  agents: number,
  movesData: boolean,
): number {
  let seconds = 0
  for (const set of [...work.objects, ...work.trees].map(counted)) {
    const ops = shareOf(set, work.sharing, agents)
    seconds += slowSeconds({ ops, bytes: movesData ? ops * meanBytes(set) : 0 }, work.concurrency, agents)
  }
  return seconds
}

/**
 * Estimates the seconds that the slowest agent needs on slow storage for a workload with a fixed number of operations, or for an epoch.
 * Null if the plan doesn't say how many objects an epoch has.
 */
export function secondsOfLoad(work: ExecuteWork, agents: number): number | null {
  // The empty name stands for the agents that no entry names.
  const all = ['', ...namedAgents(work)].map((agent) => {
    const own = mixesOf(work, { agent }).flatMap(({ ops }) => ops)
    return secondsOfOps(own, work, agents)
  })
  return all.every((seconds) => seconds !== null) ? work.warmupMs / 1000 + Math.max(...all) : null
}

/** `own`: the entries of one agent. */
function secondsOfOps(own: readonly WorkloadOp[], work: ExecuteWork, agents: number): number | null {
  const weights = sum(own, ({ weight }) => weight)
  let seconds = 0
  for (const op of own) {
    const effort =
      work.opsMax === null
        ? effortOfEpoch(op, work, Math.min(agents, op.agents?.length ?? agents))
        : effortOfOps(op, work, (work.opsMax * op.weight) / weights)
    if (effort === null) return null

    const lanes = Math.min(work.concurrency, op.concurrency ?? work.concurrency)
    seconds += Math.max(slowSeconds(effort, lanes, agents), effort.ops / highestRate(op, work, effort))
  }
  return seconds
}

/** The operations per second that the plan allows. */
function highestRate(op: WorkloadOp, { rate, pace }: ExecuteWork, { ops, bytes }: Effort): number {
  if (pace !== undefined) return (1000 * pace.accelerators * pace.batch) / pace.computeMs
  return opsPerSecondAt(op.rate ?? rate, bytes / Math.max(1, ops))
}

function effortOfOps(op: WorkloadOp, work: ExecuteWork, ops: number): Effort {
  // Existing objects have unknown sizes, but their number alone may take days.
  return { ops, bytes: ops * (bytesOfOp(op, work)?.most ?? 0) }
}

function effortOfEpoch(op: WorkloadOp, work: ExecuteWork, agents: number): Effort | null {
  const sets = setsOfOp(op, work).map(counted)
  let objects = 0
  let bytes = op.device?.bytes ?? 0
  if (sets.length === 0 && bytes === 0) return null

  for (const set of sets) {
    const count = shareOf(set, work.sharing, agents)
    objects += count
    bytes += count * meanBytes(set)
  }

  const blockBytes = blockOf(op)
  if (blockBytes > 0) return { ops: bytes / blockBytes, bytes }
  return { ops: objects, bytes: bytesOfOp(op, work)?.most === 0 ? 0 : bytes }
}
