/** Refuses the values of a plan that its stages would have to cut or round, because they don't fit its objects, its service or its time. */

import { plural } from '../shared/format.ts'
import { sum } from '../shared/numbers.ts'
import { shortSizeText } from '../shared/quantities.ts'
import { isRemote } from '../shared/uri.ts'
import { areNear, foldersOfOp } from '../work/inventory/places.ts'
import { fileLanesLimit, hasOnlyDirectBlocks, lanesFault } from '../work/lanes/file-lanes-limit.ts'
import { isWorkload, laneGroups, mostLanes, needsQueues, TRANSFER_BYTES_MAX } from '../work/lanes/lane-plan.ts'
import { PAGE_BYTES } from '../work/limits.ts'
import { blockOf, bytesOfMix, setsOfOp, treeFiles } from '../work/objects/amounts.ts'
import { largestOf } from '../work/objects/sizes.ts'
import { OPERATIONS } from '../work/operations.ts'
import { opsPerSecondAt } from '../work/rates.ts'
import type { ExecuteWork, StageWork, WorkloadOp } from '../work/types.ts'
import type { PlanContext } from './kinds/mod.ts'
import { isFarFrom } from './language/content-notes.ts'
import { largerParts } from './language/part-size.ts'
import type { PlanSource } from './language/source.ts'
import { expandOps } from './language/storage.ts'
import type { ParsedStage } from './stages/read-stages.ts'
import type { Schedule } from './stages/schedule.ts'

/** Returns a sentence about the first value of a work that is cut in one way, or null. `puts`: the folders that the plan puts into. */
type CutFinder = (work: StageWork, puts: readonly string[]) => string | null

const REFUSED: readonly CutFinder[] = [
  inEntries(shortBlocks),
  inEntries(fewHotObjects),
  inEntries(largerPartsOfPut),
  rareLoad,
  tooManyLanes,
]

/** With these, each operation still has the size and the weight that the plan writes. */
const NOTED: readonly CutFinder[] = [inEntries(splitCalls), rareEntry]

/** Reports each way to cut a value at most once for each stage. Stages with the same cut share a line. It looks at the work of the first agent. */
export function checkCuts(
  source: PlanSource,
  plan: PlanContext,
  stages: readonly ParsedStage[],
  schedule: Schedule,
): void {
  const loads = stages
    .filter(({ ops }) => ops !== undefined)
    .map((stage) => ({ name: stage.name, works: schedule.worksOf(stage, plan.agents[0]?.name ?? '') }))
  const puts = expandOps(schedule.whole.puts, schedule.placeOf(plan.agents[0]?.name ?? '')).flatMap(foldersOfOp)

  const linesOf = (finders: readonly CutFinder[]): string[] => {
    const cuts = loads.flatMap(({ name, works }) =>
      finders.flatMap((find) => firstOf(works, (work) => find(work, puts)) ?? []).map((cut) => ({ cut, name })),
    )
    return [...Map.groupBy(cuts, ({ cut }) => cut)].map(([cut, [first, ...others]]) => {
      const more = others.length === 0 ? '' : ` and ${others.length} more`
      return `in stage "${first?.name}"${more}, ${cut}`
    })
  }
  for (const line of linesOf(REFUSED)) source.refuse([], line)
  for (const line of linesOf(NOTED)) source.notice([], line)
}

function firstOf<Item>(items: readonly Item[], find: (item: Item) => string | null): string | null {
  for (const item of items) {
    const found = find(item)
    if (found !== null) return found
  }
  return null
}

function inEntries(find: (entry: WorkloadOp, work: ExecuteWork, puts: readonly string[]) => string | null): CutFinder {
  return (work, puts) => {
    if (!('ops' in work)) return null
    return firstOf(work.ops, (entry) => (entry.weight > 0 ? find(entry, work, puts) : null))
  }
}

function shortBlocks(entry: WorkloadOp, work: ExecuteWork, puts: readonly string[]): string | null {
  const block = blockOf(entry)
  // The default of block_size is no wish of the user's. Objects that the plan puts may be larger than the prepared ones.
  if (block === 0 || entry.blockBytes === PAGE_BYTES || areNear(foldersOfOp(entry), puts)) return null

  const sizes = setsOfOp(entry, work).map(({ size }) => largestOf(size))
  const largest = Math.max(...sizes)
  if (sizes.length === 0 || largest >= block) return null

  const wanted = `${entry.op === 'get' ? 'range_size' : 'block_size'} ${shortSizeText(block)}`
  return `${wanted} is larger than the prepared objects, so each ${entry.op} would move at most ${shortSizeText(largest)}. Lower it, or prepare larger objects`
}

function splitCalls({ op, uris, blockBytes, rangeBytes, callBytes }: WorkloadOp): string | null {
  const bytes = blockBytes ?? rangeBytes ?? callBytes ?? 0
  if (bytes <= TRANSFER_BYTES_MAX || uris.every(isRemote)) return null

  const limit = `one system call moves at most ${shortSizeText(TRANSFER_BYTES_MAX)}`
  return `${limit}, so a ${op} needs several calls for ${shortSizeText(bytes)}`
}

function fewHotObjects(entry: WorkloadOp, work: ExecuteWork): string | null {
  const { op, skew } = entry
  if (skew === undefined || !('hot' in skew) || OPERATIONS[op].isOnBlocks) return null

  const count = sum(setsOfOp(entry, work), (set) => ('count' in set ? set.count : treeFiles(set)))
  const hot = skew.hot * count
  if (count === 0 || hot > 1 || !isFarFrom(hot, 1)) return null

  const percent = Number((100 * skew.hot).toPrecision(6))
  return `${percent} % of ${plural(count, 'prepared object')} is less than one, so skew can't make that share hot. Prepare more objects`
}

function largerPartsOfPut({ op, uris, size, partBytes }: WorkloadOp, work: ExecuteWork): string | null {
  // Without a limit of time or operations, a script gives the puts and their sizes.
  const isScripted = work.durationMs === null && work.opsMax === null
  if (op !== 'put' || size === null || isScripted) return null

  return largerParts(uris, largestOf(size), partBytes ?? work.store?.partBytes)
}

/** Finds more lanes than any agent can have on files. If agents have different entries, each one counts its own lanes before the start. */
function tooManyLanes(work: StageWork): string | null {
  if (!('ops' in work) || !isWorkload(work) || !needsQueues(work)) return null
  if (work.ops.some(({ agents }) => agents !== undefined)) return null

  return lanesFault(work, mostLanes(work), fileLanesLimit(hasOnlyDirectBlocks(work)))
}

/** Finds a load that has less than one operation in its measured time, at its fixed rate. */
function rareLoad(work: StageWork): string | null {
  const rare = dueIn(work).find(({ inTime, mix }) => isBelowOne(inTime * sum(mix, ({ weight }) => weight), mix))
  if (rare === undefined) return null

  const load = [...new Set(rare.mix.map(nameOf))].join(' or ')
  return `${load} is due less than once on each agent, so it may never be measured. Raise the rate or the duration`
}

/** Finds an entry of a mix that is due less than once, by its weight and the stage's fixed rate or number of operations. */
function rareEntry(work: StageWork): string | null {
  if (rareLoad(work) !== null) return null

  return firstOf(dueIn(work), ({ mix, inTime, inCount }) => {
    const rare = mix.find(({ weight }) => isBelowOne(weight * Math.min(inTime, inCount), mix))
    if (rare === undefined) return null

    const more = inTime < inCount ? 'the rate or the duration' : 'expected_tasks'
    return `${nameOf(rare)} is due less than once on each agent, so it may never be measured. Raise its weight, or ${more}`
  })
}

/** Returns the entries of each lane group, and how often one with a weight of 1 is due: in the stage's time, and in its number of operations. */
function dueIn(work: StageWork): { mix: WorkloadOp[]; inTime: number; inCount: number }[] {
  // If agents have different entries, the weights of the whole workload say nothing about each agent's shares.
  if (!('ops' in work) || !isWorkload(work) || work.ops.some(({ agents }) => agents !== undefined)) return []

  const seconds = (work.durationMs ?? Number.POSITIVE_INFINITY) / 1000
  const inCount = (work.opsMax ?? Number.POSITIVE_INFINITY) / sum(work.ops, ({ weight }) => weight)

  return laneGroups(work, null).map(({ ops, rate }) => {
    const mix = ops.flatMap((position) => work.ops[position] ?? [])
    const meanBytes = rate.throughput === undefined ? 0 : bytesOfMix(mix, work, 'least')
    return { mix, inTime: (seconds * opsPerSecondAt(rate, meanBytes)) / sum(mix, ({ weight }) => weight), inCount }
  })
}

function isBelowOne(count: number, mix: readonly WorkloadOp[]): boolean {
  return count < 1 - Number.EPSILON * mix.length
}

function nameOf({ op, name }: WorkloadOp): string {
  return name === undefined ? op : `${op} (${name})`
}
