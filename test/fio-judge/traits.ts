/** What a storage can tell about a load from its log alone. Pure. */

import { median, sum } from '../../bench/statistics.ts'
import type { Request } from './storage.ts'

export interface Traits {
  /** Reads and writes. */
  readonly transfers: number
  /** Different blocks among them. */
  readonly blocks: number
  /** Of all transfers. */
  readonly bytes: number
  /** Of as many transfers as the files have blocks: the share that repeats an earlier one. */
  readonly repeatShare: number
  /** What the first write of each pass has found in its place. */
  readonly found: string
  /** Of the first writes to each block: the share whose data an earlier one has had. */
  readonly duplicateShare: number
  readonly files: number
  /** Of these files together. */
  readonly fileBytes: number
  /** The share of the transfers that the busiest file got. */
  readonly busiestShare: number
  /** The most common size, and its share. */
  readonly blockBytes: number
  readonly blockShare: number
  /** The share of each direction and size, such as "read 4096". */
  readonly shares: Readonly<Record<string, number>>
  readonly readShare: number
  readonly directShare: number
  /** The share of the transfers that begin where a recent one has ended. */
  readonly inOrderShare: number
  /** How many separate stretches are in use at a time. */
  readonly streams: number
  /** Requests in flight: the median over the time in which there are any. */
  readonly depth: number
  /** After the first transfer. */
  readonly opens: number
  readonly syncs: number
  /** From the first transfer to the last. */
  readonly seconds: number
}

/** A transfer is recent for this many fillings of the queue. */
const RECENT_ROUNDS = 4

const isTransfer = ({ call }: Request): boolean => call === 'read' || call === 'write'
const startOf = ({ call, file, offset }: Request): string => `${call} ${file} ${offset}`
const endOf = ({ call, file, offset, bytes }: Request): string => `${call} ${file} ${offset + bytes}`

/** `passes`: the log of each measured pass. `jobs`: how many the line has; they may take turns at the storage. */
export function traitsOf(passes: readonly (readonly Request[])[], jobs: number): Traits {
  const log = passes.flatMap((pass) => pass.slice(pass.findIndex(isTransfer)))
  const transfers = log.filter(isTransfer)
  if (transfers.length === 0) throw new Error('The storage got no read or write')

  const shareOf = (some: readonly Request[]): number => some.length / transfers.length
  const files = groupsOf(transfers, 'file')
  const [usual = []] = groupsOf(transfers, 'bytes')
  const depth = depthOf(log)
  const recent = RECENT_ROUNDS * Math.max(depth, jobs)
  // In a mix, the rarer direction comes too seldom to show its streams.
  const [main = []] = groupsOf(usual, 'call')
  const fileBytes = sum(files.map((ofFile) => ofFile.at(-1)?.fileBytes ?? 0))
  const firstPass = transfers.slice(0, Math.ceil(fileBytes / (usual[0]?.bytes ?? 1)))
  const writes = transfers.filter(({ call }) => call === 'write')
  const firstWrites = [...Map.groupBy(writes, startOf).values()].map(([first]) => first?.contents)

  return {
    transfers: transfers.length,
    blocks: new Set(transfers.map(startOf)).size,
    bytes: sum(transfers.map(({ bytes }) => bytes)),
    repeatShare: repeatShareOf(firstPass.map(startOf)),
    found: [...new Set(passes.flatMap((pass) => pass.find(({ call }) => call === 'write')?.found ?? []))].join(', '),
    duplicateShare: repeatShareOf(firstWrites),
    files: files.length,
    fileBytes,
    busiestShare: shareOf(files[0] ?? []),
    blockBytes: usual[0]?.bytes ?? 0,
    blockShare: shareOf(usual),
    shares: Object.fromEntries(
      [...Map.groupBy(transfers, ({ call, bytes }) => `${call} ${bytes}`)].map(([kind, some]) => [kind, shareOf(some)]),
    ),
    readShare: shareOf(transfers.filter(({ call }) => call === 'read')),
    directShare: shareOf(transfers.filter(({ isDirect }) => isDirect)),
    inOrderShare: sum(groupsOf(transfers, 'call').map((some) => countInOrder(some, recent))) / transfers.length,
    streams: streamsOf(main, recent),
    depth,
    opens: log.filter(({ call }) => call === 'open').length,
    syncs: log.filter(({ call }) => call === 'sync').length,
    seconds: sum(passes.map(secondsOf)),
  }
}

function repeatShareOf(values: readonly unknown[]): number {
  return values.length === 0 ? 0 : 1 - new Set(values).size / values.length
}

/** The largest group comes first. */
function groupsOf(requests: readonly Request[], key: keyof Request): Request[][] {
  return [...Map.groupBy(requests, (request) => request[key]).values()].sort((a, b) => b.length - a.length)
}

function secondsOf(pass: readonly Request[]): number {
  return ((pass.findLast(isTransfer)?.answeredAt ?? 0) - (pass.find(isTransfer)?.arrivedAt ?? 0)) / 1000
}

function countInOrder(transfers: readonly Request[], recent: number): number {
  const placeOfEnd = new Map<string, number>()
  let count = 0

  for (const [at, transfer] of transfers.entries()) {
    const before = placeOfEnd.get(startOf(transfer))
    if (before !== undefined && at - before <= recent) count++
    placeOfEnd.set(endOf(transfer), at)
  }
  return count
}

function streamsOf(transfers: readonly Request[], recent: number): number {
  const counts: number[] = []
  for (let at = 0; at < transfers.length; at += recent) {
    const some = transfers.slice(at, at + recent)
    const ends = new Set(some.map(endOf))
    counts.push(some.filter((transfer) => !ends.has(startOf(transfer))).length)
  }
  return median(counts)
}

function depthOf(log: readonly Request[]): number {
  const changes = log.flatMap(({ arrivedAt, answeredAt }) => [
    { at: arrivedAt, by: 1 },
    { at: answeredAt, by: -1 },
  ])
  const msAtDepth = [0]
  let depth = 0
  let since = 0

  for (const { at, by } of changes.sort((a, b) => a.at - b.at)) {
    if (depth > 0) msAtDepth[depth] = (msAtDepth[depth] ?? 0) + at - since
    depth += by
    since = at
  }

  let leftMs = sum(msAtDepth) / 2
  return msAtDepth.findIndex((ms) => {
    leftMs -= ms
    return leftMs <= 0
  })
}
