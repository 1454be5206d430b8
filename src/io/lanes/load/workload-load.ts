/** Describes the load of a workload on one agent: see load.ts. Pure. */

import { sum } from '../../../shared/numbers.ts'
import { UNKNOWN_VARIANT } from '../../../work/contents/variants.ts'
import { isOwnOp, laneGroups } from '../../../work/lanes/lane-plan.ts'
import { isNeighbour } from '../../../work/lanes/neighbour.ts'
import { loadNamesOf } from '../../../work/lanes/stage-loads.ts'
import { blockOf } from '../../../work/objects/amounts.ts'
import { collectionOf } from '../../../work/objects/collections.ts'
import { numberAt } from '../../../work/objects/selection.ts'
import { OPERATIONS, OPS, transferOf } from '../../../work/operations.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { rowsOf } from '../counters/board.ts'
import { type Choice, Describer, type Given } from './describer.ts'
import { itemsOf, type LoadEntry, newEntry } from './load.ts'

/** Returns one entry for each op, with its objects and their order. Ops of other agents get empty entries. */
export function describeWorkload(job: Given, work: ExecuteWork): LoadEntry[] {
  const loadNames = loadNamesOf(work, job.context)
  const rows = rowsOf(work, loadNames)
  const groups = laneGroups(work, job.context)
  const lanesFor = (position: number): number =>
    Math.min(job.lanes, groups.find(({ ops }) => ops.includes(position))?.lanes ?? 0)

  return work.ops.map((spec, position) => {
    const op = OPS.indexOf(spec.op)
    const source = job.sources[position] ?? { kind: 'fresh', variant: UNKNOWN_VARIANT }
    const block = blockOf(spec)
    const describer = new Describer(job, work, spec, position)
    const choice: Choice = isOwnOp(spec, job.context) ? describer.describe(source) : { order: 'once', parts: [] }
    return newEntry({
      // Strings that came in a message are compared character by character, this constant isn't.
      name: OPS[op] ?? spec.op,
      op,
      row: rows.findIndex((row) => row.op === op && row.name === spec.name && row.load === loadNames.get(position)),
      step: spec.op === 'read' ? 'get' : (OPS[op] ?? spec.op),
      spec,
      position,
      block,
      isEpoch: work.isEpoch === true,
      limit: spec.concurrency !== null && spec.concurrency < lanesFor(position) ? spec.concurrency : 0,
      verifies: work.verify && transferOf(spec.op) === 'get' && !(source.kind === 'objects' && source.isSparse),
      ...choice,
    })
  })
}

/**
 * Returns the number of jobs that this agent wants, if it has enough lanes; undefined if the workload has no jobs. With `auto`, it is the
 * fewest files that any of its ops has, at least 1, and Infinity if none of its ops works on existing files.
 */
export function countJobs(job: Given, work: ExecuteWork): number | undefined {
  if (work.jobs !== 'auto') return work.jobs

  const files = work.ops.flatMap((spec, position) => {
    const source = job.sources[position]
    if (source?.kind !== 'objects' || !isOwnOp(spec, job.context) || spec.weight === 0 || isNeighbour(spec)) return []
    return new Describer(job, work, spec, position).countOwnFiles(source)
  })
  return Math.max(1, Math.min(...files))
}

/** Returns this agent's operations in one epoch, and `bytesLeftOut` for each op. If the files differ in size, it goes through all. */
export function measureEpoch(job: Given, work: ExecuteWork): { length: number; leftOut: number[] } {
  const length = sum(describeWorkload(job, work), (entry) =>
    entry.order === 'stretch' ? entry.stretchOf(0, 1).count : itemsOf(entry),
  )
  return { length, leftOut: work.ops.map((_, position) => bytesLeftOut(job, work, position)) }
}

/** The bytes at the ends of files that an epoch leaves out, because they are less than a block. Of all agents' files. */
function bytesLeftOut(job: Given, work: ExecuteWork, position: number): number {
  const [spec, source] = [work.ops[position], job.sources[position]]
  if (spec === undefined || !OPERATIONS[spec.op].isOnBlocks || !isOwnOp(spec, job.context)) return 0
  const block = blockOf(spec)
  const restOf = (size: number): number => (size > block ? size % block : 0)
  if (source?.kind !== 'objects' || spec.blocks === 'written') return 0

  let bytes = 0
  for (const { listing } of source.listed) {
    for (const size of new Float64Array(job.listings[listing]?.sizes ?? new ArrayBuffer(0))) bytes += restOf(size)
  }
  for (const { set, numbers } of source.prepared) {
    const collection = collectionOf(set)
    const { count } = numbers
    if (collection.size.kind === 'fixed') bytes += count * restOf(collection.size.bytes)
    else for (let at = 0; at < count; at++) bytes += restOf(collection.sizeOf(numberAt(numbers, at)))
  }
  return bytes
}
