/** Announces the values of a plan that its stages will cut or round, because they don't fit its objects, its service or its time. */

import { plural } from '../shared/format.ts'
import { sum } from '../shared/numbers.ts'
import { shortSizeText } from '../shared/quantities.ts'
import { isRemote } from '../shared/uri.ts'
import { effectsOf } from '../work/kinds/effects.ts'
import { isWorkload, laneGroups, TRANSFER_BYTES_MAX } from '../work/lanes/lane-plan.ts'
import { blockOf, bytesOfMix, setsOfOp, treeFiles } from '../work/objects/amounts.ts'
import { largestOf } from '../work/objects/sizes.ts'
import { OPERATIONS } from '../work/operations.ts'
import { opsPerSecondAt } from '../work/rates.ts'
import type { ExecuteWork, StageWork, WorkloadOp } from '../work/types.ts'
import type { PlanContext } from './kinds/mod.ts'
import { isFarFrom } from './language/content-notes.ts'
import { largerParts } from './language/part-size.ts'
import type { PlanSource } from './language/source.ts'
import type { ParsedStage } from './stages/read-stages.ts'
import type { Schedule } from './stages/schedule.ts'

/** Returns a sentence about the first value of a work that is cut in one way, or null. */
type CutFinder = (work: StageWork) => string | null

const FINDERS: readonly CutFinder[] = [
  inEntries(shortBlocks),
  inEntries(splitCalls),
  inEntries(fewHotObjects),
  inEntries(largerPartsOfPut),
  largerPartsOfPrepare,
  rareEntry,
]

/**
 * Adds at most one notice for each stage and each way to cut a value. Stages with the same cut share one. It looks at the work of the first
 * agent.
 */
export function noteCuts(
  source: PlanSource,
  plan: PlanContext,
  stages: readonly ParsedStage[],
  schedule: Schedule,
): void {
  const withObjects = stages.filter(({ ops, prepares }) => (ops ?? prepares) !== undefined)
  const cuts = withObjects.flatMap((stage) => {
    const works = schedule.worksOf(stage, plan.agents[0]?.name ?? '')
    return FINDERS.flatMap((find) => firstOf(works, find) ?? []).map((cut) => ({ cut, stage: stage.name }))
  })

  for (const [cut, [first, ...others]] of Map.groupBy(cuts, ({ cut }) => cut)) {
    const more = others.length === 0 ? '' : ` and ${others.length} more`
    source.notice([], `in stage "${first?.stage}"${more}, ${cut}`)
  }
}

function firstOf<Item>(items: readonly Item[], find: (item: Item) => string | null): string | null {
  for (const item of items) {
    const found = find(item)
    if (found !== null) return found
  }
  return null
}

function inEntries(find: (entry: WorkloadOp, work: ExecuteWork) => string | null): CutFinder {
  return (work) => {
    if (!('ops' in work)) return null
    return firstOf(work.ops, (entry) => (entry.weight > 0 ? find(entry, work) : null))
  }
}

function shortBlocks(entry: WorkloadOp, work: ExecuteWork): string | null {
  const block = blockOf(entry)
  const sizes = block === 0 ? [] : setsOfOp(entry, work).map(({ size }) => largestOf(size))
  const largest = Math.max(...sizes)
  if (sizes.length === 0 || largest >= block) return null

  const wanted = `${entry.op === 'get' ? 'range_size' : 'block_size'} ${shortSizeText(block)}`
  return `${wanted} is larger than the prepared objects, so each ${entry.op} of them moves at most ${shortSizeText(largest)}`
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
  return `${percent} % of ${plural(count, 'prepared object')} is less than one, so skew makes one whole object hot`
}

function largerPartsOfPut({ op, uris, size, partBytes }: WorkloadOp, work: ExecuteWork): string | null {
  // Without a limit of time or operations, a script gives the puts and their sizes.
  const isScripted = work.durationMs === null && work.opsMax === null
  if (op !== 'put' || size === null || isScripted) return null

  return largerParts(uris, largestOf(size), partBytes ?? work.store?.partBytes)
}

function largerPartsOfPrepare(work: StageWork): string | null {
  const { objects = [], trees = [] } = effectsOf(work).prepares ?? {}
  const partBytes = 'store' in work ? work.store?.partBytes : undefined
  return firstOf([...objects, ...trees], ({ baseUris, size }) => largerParts(baseUris, largestOf(size), partBytes))
}

/** Finds an entry that is due less than once, by its weight and the stage's fixed rate or number of operations. */
function rareEntry(work: StageWork): string | null {
  // If agents have different entries, the weights of the whole workload say nothing about each agent's shares.
  if (!('ops' in work) || !isWorkload(work) || work.ops.some(({ agents }) => agents !== undefined)) return null

  const seconds = (work.durationMs ?? Number.POSITIVE_INFINITY) / 1000
  const ofWeight = (work.opsMax ?? Number.POSITIVE_INFINITY) / sum(work.ops, ({ weight }) => weight)

  return firstOf(laneGroups(work, null), ({ ops, rate }) => {
    const mix = ops.flatMap((position) => work.ops[position] ?? [])
    const meanBytes = rate.throughput === undefined ? 0 : bytesOfMix(mix, work, 'least')
    const inTime = (seconds * opsPerSecondAt(rate, meanBytes)) / sum(mix, ({ weight }) => weight)

    const rare = mix.find(({ weight }) => weight * Math.min(inTime, ofWeight) < 1 - Number.EPSILON * mix.length)
    if (rare === undefined) return null

    const more = inTime < ofWeight ? 'the rate or the duration' : 'expected_tasks'
    const advice = `Raise ${work.ops.length > 1 ? 'its weight, or ' : ''}${more}`
    const entry = rare.name === undefined ? rare.op : `${rare.op} (${rare.name})`
    return `${entry} is due less than once on each agent, so it may never be measured. ${advice}`
  })
}
