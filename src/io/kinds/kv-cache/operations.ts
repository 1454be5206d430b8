/**
 * Turns the requests of a trace into one agent's operations. A new block is put. A known block is a hit: in memory, or else a get.
 * Each agent follows the whole cache, so the hits don't depend on the number of agents.
 */

import { IoError } from '../../../shared/io-errors.ts'
import { sum } from '../../../shared/numbers.ts'
import { kindOf } from '../../../shared/schemes.ts'
import type { KvCacheSpec } from '../../../work/kinds/kv-cache/data.ts'
import { laneTag } from '../../../work/objects/collections.ts'
import { OPS } from '../../../work/operations.ts'
import { causeOf } from '../../../work/results/causes.ts'
import { editionBits, isUnderWay } from '../../../work/results/editions.ts'
import type { Safeguards } from '../../../work/safeguards.ts'
import type { ExecuteWork, StageContext } from '../../../work/types.ts'
import { forEachInSlices } from '../../engine/listings/listing.ts'
import { ReplayRows } from '../../engine/scripts/replay-rows.ts'
import { ownLog } from '../../engine/scripts/schedule.ts'
import { type Scripted, type TraceFormat, workOfLog } from '../../engine/scripts/scripts.ts'
import { runLockIn } from '../../engine/targets/run-locks.ts'
import { checkSpaceIn } from '../../engine/tasks/space.ts'
import { checkAllowed } from '../../system/containment.ts'
import { type Prefix, PrefixLoads } from './loads.ts'
import { isKvTrace, type KvRequest, type KvTrace, readKvTrace } from './trace.ts'

const GET = OPS.indexOf('get')
const PUT = OPS.indexOf('put')

/** The size of a block that isn't on the storage. */
const NOT_STORED = -1

/** Requests between two pauses, in which the agent answers other peers. */
const REQUESTS_AT_ONCE = 500
/** A block is common, like a system prompt, if this share of all requests and this many of them use it. */
const COMMON_SHARE = 0.05
const COMMON_USES = 100

export const kvCacheTraces: TraceFormat = {
  matches: isKvTrace,
  async read(file) {
    const trace = await readKvTrace(file)
    const arrivals = Float64Array.from(trace.requests, ({ at }) => at)
    return {
      arrivals,
      async script(work, { context, containment, runtime }) {
        const folders = work.kvCache?.folders ?? []
        for (const uri of folders) checkAllowed(uri, containment)

        const locks = folders.filter((uri) => kindOf(uri) !== 'nothing').map((uri) => runLockIn(uri, work, context))
        await runtime.locks.takeFor(work, context, runtime.closing, locks)
        return await scriptOfTrace(work, trace, context, containment.safeguards)
      },
    }
  },
}

/**
 * Simulates the cache for a KV cache trace, and returns the script of this agent's operations: a put for each new block, and a get for each
 * hit that isn't in memory. Throws IoError if the blocks have no place, or don't fit there.
 */
export async function scriptOfTrace(
  work: ExecuteWork,
  trace: KvTrace,
  context: StageContext,
  safeguards?: Safeguards,
): Promise<Scripted> {
  const spec = work.kvCache
  if (spec === undefined || spec.folders.length === 0) {
    const advice = 'add a target, such as file:///mnt/bench/, or null://x/ to count only the hits'
    throw new IoError(
      'BAD_LOG',
      `${work.loggedOps?.log} is a trace of a KV cache, and its blocks need a place: ${advice}`,
    )
  }
  const cache = new Cache(spec, trace.blocks, laneTag(context, 0))
  const route = router(trace)
  const isOwn = (request: KvRequest): boolean => route(request) % context.agents.length === context.agentIndex
  await forEachInSlices(trace.requests, (request) => cache.serve(request, isOwn(request)), REQUESTS_AT_ONCE)
  const warnings = [...trace.warnings]
  if (cache.storedSizes.every((size) => size === NOT_STORED)) warnings.push(causeOf('TRACE_ALL_IN_MEMORY', {}))
  const sizes = work.sharing === 'isolated' ? cache.ownSizes : cache.storedSizes
  const bytes = sizes.reduce((sum, size) => sum + Math.max(0, size), 0)
  warnings.push(...checkSpaceIn(spec.folders, bytes, safeguards))
  const log = { ...(await ownLog(cache.rows, spec.folders)), warnings }
  const { counts, prefixes } = cache
  const speed = work.loggedOps?.speed ?? null
  const soFar = new PrefixLoads(prefixes, speed)
  return {
    work: workOfLog(work, log, 1, [GET, PUT]),
    log,
    cached: [],
    measure: (result, times) => {
      // The counts are those of the whole trace.
      if (result.status === 'failed') return result

      if (isUnderWay(result)) {
        const taken = result.measuring.lanes + sum(result.stats, ({ count, errors }) => count + errors)
        soFar.read(times, taken)
        return { ...result, kvCache: { ...soFar.counts, histogram: soFar.histogram(editionBits(1)) } }
      }

      const all = new PrefixLoads(prefixes, speed)
      all.read(times, log.count)
      return { ...result, kvCache: { ...counts, histogram: all.histogram(0) } }
    },
  }
}

/** Numbers conversations, so that one agent serves all requests of each. Their first block that isn't common identifies them. */
function router({ requests, blocks }: KvTrace): (request: KvRequest) => number {
  const uses = new Uint32Array(blocks)
  for (const request of requests) for (const block of request.blocks) uses[block] = (uses[block] ?? 0) + 1
  const common = Math.max(COMMON_USES, COMMON_SHARE * requests.length)
  const routes = new Map<number | undefined, number>()
  return (request) => {
    const key = request.blocks.find((block) => (uses[block] ?? 0) < common) ?? request.blocks.at(-1)
    return routes.getOrInsert(key, routes.size)
  }
}

class Cache {
  readonly rows = new ReplayRows()
  readonly prefixes: Prefix[] = []
  readonly counts = { requests: 0, blocks: 0, memoryHits: 0 }
  /** Sizes of the blocks that any agent has put, and that this one has put, by their numbers. */
  readonly storedSizes: Float64Array
  readonly ownSizes: Float64Array
  readonly #spec: KvCacheSpec
  readonly #tag: string
  /** Blocks in memory, the least recently used first. One iterator serves all evictions: a new one would pass every gap again. */
  readonly #memory = new Set<number>()
  readonly #oldest = this.#memory.values()

  constructor(spec: KvCacheSpec, blocks: number, tag: string) {
    this.#spec = spec
    this.#tag = tag
    this.storedSizes = new Float64Array(blocks).fill(NOT_STORED)
    this.ownSizes = new Float64Array(blocks).fill(NOT_STORED)
  }

  /**
   * Follows one request through the cache, and adds its operations if this agent serves it. A CSV trace says in `access` which tier had
   * the block. That is followed unless the plan gives the memory a size. Otherwise `#memory` decides.
   */
  serve({ at, blocks, access }: KvRequest, isOwn: boolean): void {
    const followsTrace = access !== undefined && this.#spec.memoryBlocks === null
    const isEviction = access?.isEviction === true
    // An eviction that reads from memory is no hit, and a simulated memory makes its own evictions.
    const isFollowed = followsTrace && (access.isWrite || access.isOnStorage)
    if (isEviction && !isFollowed) return
    const bytes = access?.bytes ?? this.#spec.blockBytes
    const gets: number[] = []
    for (const block of blocks) {
      const isNew = access?.isWrite ?? this.storedSizes[block] === NOT_STORED
      const isInMemory = followsTrace ? !access.isOnStorage : this.#use(block) && !isNew
      if (!isInMemory) this.storedSizes[block] = Math.max(bytes, this.storedSizes[block] ?? 0)
      if (!isOwn) continue
      if (isInMemory) {
        if (!isNew) this.counts.memoryHits++
        continue
      }
      // Only operations of one agent keep their order, so each agent puts its own copy of a common block.
      if (isNew || (this.ownSizes[block] ?? 0) < bytes) this.#add(PUT, block, bytes, at)
      if (!isNew) gets.push(this.#add(GET, block, bytes, at))
    }
    if (!isOwn || isEviction) return
    this.counts.requests++
    this.counts.blocks += blocks.length
    if (gets.length > 0) this.prefixes.push({ at, gets, counts: { ...this.counts } })
  }

  /** Makes a block the most recent one in memory, and evicts the oldest if that is full. Returns whether it was there before. */
  #use(block: number): boolean {
    const wasThere = this.#memory.delete(block)
    this.#memory.add(block)
    if (this.#memory.size > (this.#spec.memoryBlocks ?? 0)) this.#memory.delete(this.#oldest.next().value ?? block)
    return wasThere
  }

  /** Returns the position of the operation. Names are like those of other puts, so a cleanup deletes them. */
  #add(op: number, block: number, bytes: number, at: number): number {
    const { folders } = this.#spec
    if (op === PUT) this.ownSizes[block] = bytes
    this.rows.add(op, `${folders[block % folders.length]}${this.#tag}block-${block}`, bytes, at)
    return this.rows.count - 1
  }
}
