/** How long a fixed amount of work takes on a slow storage. Launchers ask for this time, so too much is better than too little. Pure. */

import {
  type ExecuteWork,
  meanBytes,
  type ObjectSet,
  opsPerSecondAt,
  type PrepareWork,
  treeFiles,
  type WorkloadOp,
} from '../../io/mod.ts'

/** Per second. */
const SLOW = { opsOfLane: 50, bytesOfAgent: 50 * 2 ** 20, opsOfAll: 5000, bytesOfAll: 2 ** 30 } as const

const USUAL_BLOCK_BYTES = 4096

/** Of one agent. */
export interface Effort {
  readonly ops: number
  readonly bytes: number
}

type Sets = Pick<PrepareWork, 'objects' | 'trees' | 'sharing'>
type CountedSet = Pick<ObjectSet, 'baseUris' | 'count' | 'size' | 'sharers' | 'isRepeat'>

/** `agents` do the same at the same time. */
export function slowSeconds({ ops, bytes }: Effort, lanes: number, agents: number): number {
  const opsPerSecond = Math.min(lanes * SLOW.opsOfLane, SLOW.opsOfAll / agents)
  const bytesPerSecond = Math.min(SLOW.bytesOfAgent, SLOW.bytesOfAll / agents)
  return ops / opsPerSecond + bytes / bytesPerSecond
}

function countedSets({ objects, trees }: Omit<Sets, 'sharing'>): CountedSet[] {
  return [...objects, ...trees.map((tree) => ({ ...tree, count: treeFiles(tree) }))]
}

/** The most objects of a set that one agent works on. */
function shareOf({ count, sharers }: CountedSet, sharing: Sets['sharing'], agents: number): number {
  return sharing === 'concurrent' ? Math.ceil(count / Math.min(agents, sharers?.length ?? agents)) : count
}

/** For one operation on each object. `movesData`: false for deletes. */
export function secondsOfSets(
  work: Sets & { readonly concurrency: number },
  agents: number,
  movesData: boolean,
): number {
  const working = work.sharing === 'coordinator' ? 1 : agents
  let seconds = 0
  for (const set of countedSets(work)) {
    const ops = shareOf(set, work.sharing, agents)
    seconds += slowSeconds({ ops, bytes: movesData ? ops * meanBytes(set) : 0 }, work.concurrency, working)
  }
  return seconds
}

/** For a number of operations, or for an epoch. Null if the plan doesn't say how many objects an epoch has. */
export function secondsOfLoad(work: ExecuteWork, agents: number): number | null {
  const weights = work.ops.reduce((sum, { weight }) => sum + weight, 0)
  let seconds = 0
  for (const op of work.ops) {
    const effort =
      work.opsMax === null
        ? effortOfEpoch(op, work, agents)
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

/** The prepared sets that the path of an operation may match. */
function setsUnder({ uris }: WorkloadOp, { prepared, trees }: ExecuteWork): CountedSet[] {
  const starts = uris.map((uri) => uri.replace(/[*?[{].*/s, ''))
  const overlaps = (base: string): boolean => starts.some((start) => start.startsWith(base) || base.startsWith(start))
  return countedSets({ objects: prepared, trees }).filter(
    ({ baseUris, isRepeat }) => !isRepeat && baseUris.some(overlaps),
  )
}

/** Null for an operation on whole objects. */
function blockBytesOf({ op, blockBytes = USUAL_BLOCK_BYTES, rangeBytes }: WorkloadOp): number | null {
  return op === 'read' || op === 'write' ? blockBytes : rangeBytes
}

function readsWhole({ op }: WorkloadOp): boolean {
  return op === 'get' || op === 'copy'
}

function effortOfOps(op: WorkloadOp, work: ExecuteWork, ops: number): Effort {
  const ownBytes = op.size === null ? blockBytesOf(op) : meanBytes({ size: op.size })
  if (ownBytes !== null) return { ops, bytes: ops * ownBytes }

  const sizes = readsWhole(op) ? setsUnder(op, work).map(meanBytes) : []
  // Existing objects have unknown sizes, but their number alone may take days.
  return { ops, bytes: ops * Math.max(0, ...sizes) }
}

function effortOfEpoch(op: WorkloadOp, work: ExecuteWork, agents: number): Effort | null {
  const sets = setsUnder(op, work)
  let objects = 0
  let bytes = op.device?.bytes ?? 0
  if (sets.length === 0 && bytes === 0) return null

  for (const set of sets) {
    // All agents read what a coordinator has prepared alone.
    const count = shareOf(set, work.sharing === 'isolated' ? 'isolated' : 'concurrent', agents)
    objects += count
    bytes += count * meanBytes(set)
  }

  const blockBytes = blockBytesOf(op)
  if (blockBytes !== null) return { ops: bytes / blockBytes, bytes }
  return { ops: objects, bytes: readsWhole(op) ? bytes : 0 }
}
