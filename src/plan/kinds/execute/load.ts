/** Says which load a workload is, so that results can tell equal loads from different ones. Pure. */

import { joinedLoads, type Load, loadFrom, type PlannedEntry, withNeighbourLoad } from '../../../criteria/mod.ts'
import { sum } from '../../../shared/numbers.ts'
import { shortSizeText, sizeText } from '../../../shared/quantities.ts'
import { sha256 } from '../../../shared/sha256.ts'
import { jobsFault } from '../../../work/lanes/job-positions.ts'
import { isNeighbour, neighbourAlone, withoutNeighbour } from '../../../work/lanes/neighbour.ts'
import { meanBytes } from '../../../work/objects/amounts.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import { isFixedRate } from '../../../work/rates.ts'
import type { OpOptions, StoreOptions } from '../../../work/store-options.ts'
import type { DataSpec, ExecuteWork, RateSpec, SizeSpec, WorkloadOp } from '../../../work/types.ts'
import type { EarlierPuts } from '../earlier-puts.ts'
import { type Objects, objectsOf } from './entry-objects.ts'
import { skewText } from './workload.ts'

/**
 * Returns the settings that identify a workload, such as its operations, sizes and concurrency, so that results can tell equal loads from
 * different ones. `earlierPuts`: the puts of the stages before, which say how large the objects of a later get are.
 */
export function loadOfWorkload(work: ExecuteWork, earlierPuts: EarlierPuts): Load {
  const neighbour = neighbourAlone(work)
  const main = loadOfEntries(withoutNeighbour(work), earlierPuts)
  return neighbour === null ? main : withNeighbourLoad(main, loadOfEntries(neighbour, earlierPuts))
}

function loadOfEntries(work: ExecuteWork, earlierPuts: EarlierPuts): Load {
  const ops = work.ops.filter(({ weight }) => weight > 0)
  const entries = ops.map((op) => loadOfEntry(op, objectsOf(op, work, earlierPuts)))
  const targets = new Set(ops.map(({ laneGroup }) => laneGroup)).size

  return loadFrom({
    op: mixText(ops),
    ...requestsOf(work.store ?? {}),
    ...joinedLoads(entries),
    block_shares: blockSharesText(ops),
    concurrency: work.concurrency,
    jobs: jobsOf(work, ops),
    targets: targets > 1 && targets,
    ...rateOf(work.rate),
    threads: work.threads,
    once: work.isEpoch === true || work.opsMax !== null,
    shift: work.shift,
    cache: work.dropsEachPass ? 'drop_each_pass' : work.dropsCache && 'drop',
    huge_pages: work.hugePages === false && 'false',
    path_selection: work.pathSelection !== 'random' && work.pathSelection,
    accelerators: work.pace?.accelerators,
    pace: work.pace && `${work.pace.batch} per ${work.pace.computeMs}ms`,
  })
}

/** Returns the named entries of the main load that stand for one of its targets, or for one of the block sizes of an operation. */
export function entriesOf(all: readonly WorkloadOp[]): PlannedEntry[] {
  const ops = all.filter((op) => !isNeighbour(op))
  const hasTargets = new Set(ops.map(({ laneGroup }) => laneGroup)).size > 1

  return ops.flatMap((entry) => {
    const { name, laneGroup: target, blockBytes: bytes = 0 } = entry
    const op = opText(entry)
    const hasSizes = ops.some((other) => opText(other) === op && other.blockBytes !== entry.blockBytes)
    if (name === undefined || !(hasTargets || hasSizes)) return []
    return { name, ...(hasTargets && { target }), ...(hasSizes && { block: { op, bytes } }) }
  })
}

/** Returns a fixed rate as the settings `io_rate` and `io_rate.distribution` of a load. Empty if the rate is unlimited. */
export function rateOf(rate: RateSpec): Load {
  if (!isFixedRate(rate)) return {}

  const { opsPerSecond, throughput, arrivals } = rate
  return loadFrom({
    io_rate: throughput === undefined ? opsPerSecond : `${throughput.amount}${throughput.unit}`,
    'io_rate.distribution': arrivals !== 'fixed' && arrivals,
  })
}

/** As a phase of `paceline load`: "randread", or "get:70,put:30". The order of the entries makes no difference. */
function mixText(ops: readonly WorkloadOp[]): string {
  const order = Object.keys(OPERATIONS)
  const sorted = ops.toSorted((a, b) => order.indexOf(a.op) - order.indexOf(b.op) || opText(a).localeCompare(opText(b)))
  const names = [...new Set(sorted.map(opText))]
  return names.length === 1 ? names.join() : sharesText(sorted, opText)
}

/**
 * Says which share of the block operations has each size: "4KiB:70,64KiB:30", or "read=4KiB:70,write=64KiB:30" with reads and writes. Null if
 * they have one size. `block_size` only lists the sizes.
 */
function blockSharesText(ops: readonly WorkloadOp[]): string | null {
  const onBlocks = ops.filter(({ blockBytes }) => blockBytes !== undefined)
  if (new Set(onBlocks.map(({ blockBytes }) => blockBytes)).size < 2) return null

  const hasDirections = new Set(onBlocks.map(({ op }) => op)).size > 1
  const sorted = onBlocks.toSorted((a, b) => a.op.localeCompare(b.op) || (a.blockBytes ?? 0) - (b.blockBytes ?? 0))
  return sharesText(sorted, ({ op, blockBytes = 0 }) => (hasDirections ? `${op}=` : '') + sizeText(blockBytes))
}

/** "a:70,b:30": each name with the percentage of the weights that its entries have. */
function sharesText(ops: readonly WorkloadOp[], nameOf: (op: WorkloadOp) => string): string {
  const total = sum(ops, ({ weight }) => weight)
  const percentOf = (own: readonly WorkloadOp[]): number => (100 * sum(own, ({ weight }) => weight)) / total
  return [...Map.groupBy(ops, nameOf)]
    .map(([name, own]) => `${name}:${Number(percentOf(own).toPrecision(4))}`)
    .join(',')
}

function opText({ op, order = 'random', batch }: WorkloadOp): string {
  if (batch !== undefined) return 'multi_delete'
  return OPERATIONS[op].isOnBlocks && order === 'random' ? `rand${op}` : op
}

/** `none`: it could have jobs, but hasn't. */
function jobsOf({ jobs }: ExecuteWork, ops: readonly WorkloadOp[]): number | string | undefined {
  return jobs ?? (ops.every((op) => jobsFault(op) === null) ? 'none' : undefined)
}

function loadOfEntry(op: WorkloadOp, objects: readonly Objects[]): Load {
  const blockBytes = op.blockBytes ?? op.callBytes
  const ofWrites = op.op === 'write' ? [contentsOf(op.data)] : []

  return loadFrom({
    ...joinedLoads([...objects.map(({ size, data }) => ({ size: sizesText(size), ...contentsOf(data) })), ...ofWrites]),
    block_size: blockBytes && sizeText(blockBytes),
    range_size: op.rangeBytes && sizeText(op.rangeBytes),
    pattern: op.order === 'interleaved' && op.order,
    sync: op.syncs,
    buffered: op.uris.some((uri) => uri.startsWith('file:')),
    skew: op.skew && skewText(op.skew),
    blocks: op.blocks,
    reserve: op.op === 'write' && objects.some(({ isReserved }) => isReserved),
    offset: op.device?.offset ? sizeText(op.device.offset) : null,
    batch: op.batch,
    versions: op.versions,
    folder: op.hasLaneFolders && 'per_lane',
    key_prefix_shards: (op.prefixShards ?? 1) > 1 && op.prefixShards,
    entry_concurrency: op.concurrency,
    entry_rate: op.rate && rateOf(op.rate).io_rate,
    ...requestsOf({ ...op.options, partBytes: op.partBytes ?? undefined }),
  })
}

function contentsOf({ fill, dedupFactor, compressFactor }: DataSpec): Load {
  return loadFrom({
    fill: fill !== 'random' && fill,
    dedup_factor: dedupFactor !== 1 && dedupFactor,
    compress_factor: compressFactor !== 1 && compressFactor,
  })
}

function requestsOf(options: OpOptions & StoreOptions): Load {
  return loadFrom({
    part_size: options.partBytes && sizeText(options.partBytes),
    part_concurrency: options.partConcurrency !== 1 && options.partConcurrency,
    page_size: options.pageSize,
    sign_payload: options.signsPayload?.toString(),
    checksum: options.checksum,
    encryption: options.encryption,
    storage_class: options.storageClass,
    // Their values may be secrets, or differ from night to night, as the ID of a build does.
    headers: Object.keys(options.headers ?? {}).join(' '),
    tags: Object.keys(options.tags ?? {}).join(' '),
  })
}

/** "4KiB", or "4KiB to 1MiB (uniform)". */
function sizesText(size: SizeSpec): string {
  if (size.kind === 'fixed') return shortSizeText(size.bytes)

  const range = `${shortSizeText(size.min)} to ${shortSizeText(size.max)}`
  if (size.kind === 'uniform' || size.kind === 'log_uniform') return `${range} (${size.kind})`

  // The range and the mean don't tell all such distributions apart.
  const checksum = sha256(JSON.stringify(size)).slice(0, 4)
  return `${range} (${size.kind} #${checksum}, mean ${Math.round(meanBytes({ size }))}B)`
}
