/** The cell "size x depth" of a row. Pure. */

import { type Amount, type StageSummary, wasBuffered } from '../criteria/mod.ts'
import type { Measurement } from '../results/mod.ts'
import { formatBytes, withoutZeros } from '../shared/format.ts'
import { sum } from '../shared/numbers.ts'
import { countsInTotals } from '../work/operations.ts'

/**
 * "4 KiB x 32": the mean size of the operations that move data, and how many one agent can have in flight, over all targets. "4 KiB x 8 x 4
 * jobs" has the depth of each job. With parts, it names the requests too: "64 MiB x 4 (32 requests)". It ends with "buffered" if the load
 * couldn't use direct I/O in a path.
 */
export function describeSizeAndDepth(point: Pick<Measurement, 'results' | 'depths'>): string {
  return wasBuffered(point.results) ? `${sizeAndDepthOf(point)} buffered`.trim() : sizeAndDepthOf(point)
}

/** Tells whether all operations that move data had this size, and the cell has it exactly. Its three digits round 1MB to 977 KiB. */
export function isSizeOf(amount: Amount | null, results: readonly StageSummary[]): boolean {
  const { bytes, isOneSize } = sizeIn(results)
  const inUnit = bytes / 1024 ** Math.floor(Math.log2(bytes) / 10)
  return isOneSize && amount?.value === bytes && Number(inUnit.toPrecision(3)) === inUnit
}

function sizeIn(results: readonly StageSummary[]): { bytes: number; isOneSize: boolean } {
  const ops = results.flatMap((one) => one.ops).filter(({ op, bytes }) => countsInTotals(op) && bytes > 0)
  const bytes = sum(ops, (one) => one.bytes) / sum(ops, (one) => one.count)
  return { bytes, isOneSize: Number.isInteger(bytes) && ops.every((one) => one.bytes === bytes * one.count) }
}

function sizeAndDepthOf({ results, depths = [] }: Pick<Measurement, 'results' | 'depths'>): string {
  const { bytes, isOneSize } = sizeIn(results)
  const size = Number.isFinite(bytes) ? `${isOneSize ? '' : '~'}${withoutZeros(formatBytes(bytes))}` : ''
  const agents = results.flatMap((one) => one.agents).filter(({ lanes = 0 }) => lanes > 0)
  if (agents.length === 0) return size

  // An agent may have got fewer lanes than the plan wants, and the limits of entries may leave lanes idle.
  const planned = depths.length === 0 ? Number.POSITIVE_INFINITY : sum(depths, (one) => one.ops)
  const ofJobs = agents.map(({ lanes = 0, jobs = 1 }) => Math.min(lanes, planned) / jobs)
  const jobs = agents.flatMap((agent) => agent.jobs ?? [])
  const inJobs = jobs.length === 0 ? '' : ` x ${rangeOf(jobs)} ${Math.max(...jobs) === 1 ? 'job' : 'jobs'}`

  const requests = sum(depths, (one) => one.requests)
  const inParts = requests > planned ? ` (${requests} requests)` : ''
  return `${size} x ${rangeOf(ofJobs)}${inJobs}${inParts}`.trim()
}

/** "8", or "5-6" for the depths of 3 jobs with 16 lanes. */
function rangeOf(values: readonly number[]): string {
  const least = Math.floor(Math.min(...values))
  const most = Math.ceil(Math.max(...values))
  return least === most ? String(most) : `${least}-${most}`
}
