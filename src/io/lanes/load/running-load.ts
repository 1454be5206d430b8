/**
 * A load that lanes of the C module run: brings what they have counted (native/tally.h) and done back to JavaScript.
 *
 * The C module counts by key. Each entry has a key for each size bucket, and one for its warm-up. After those, each endpoint has one, and
 * the last key is for all other places.
 */

import { BUCKETS } from '../../../work/objects/sizes.ts'
import { listsNames } from '../../../work/operations.ts'
import { HISTOGRAM_LENGTH } from '../../../work/results/histogram.ts'
import type { Operation } from '../../stores/operation.ts'
import type { Native } from '../../system/native.ts'
import type { RequestQueue } from '../../system/queue.ts'
import { FLAG, MARK_TIME, REQUEST, REQUEST_WORD, UPPER_HALF } from '../../system/queue-layout.ts'
import { HEAD } from '../counters/board.ts'
import { addKept, addToEntry } from '../counters/entry-totals.ts'
import { noteAcknowledged } from '../counters/put-progress.ts'
import { noteWritten } from '../counters/write-progress.ts'
import type { LaneContext, LoadEnd } from '../lane.ts'
import type { LoadEntry } from './load.ts'
import type { LoadMemory } from './load-memory.ts'
import { Picker } from './picker.ts'
import { pileCounts } from './piles.ts'

const KEYS_PER_ENTRY = BUCKETS + 1
/** Numbers for each key: the key, operations, bytes and ns. */
const SUMS = 4

/** Sums that a lane keeps in its marks, and their places on its board. */
const MARKED_SUMS = [
  { mark: MARK_TIME.KEPT, head: HEAD.EXISTED },
  { mark: MARK_TIME.PLANNED, head: HEAD.PLANNED },
  { mark: MARK_TIME.QUEUED, head: HEAD.QUEUED },
  { mark: MARK_TIME.QUEUED_MS, head: HEAD.QUEUED_MS },
  { mark: MARK_TIME.OPENING_MS, head: HEAD.OPENING_MS },
] as const

/** What the lanes count under one key. `bucket`: null for the warm-up. */
interface Key {
  readonly entry: LoadEntry
  readonly bucket: number | null
}

/** Listings are all in bucket 0 of the results. The C module counts their names as bytes, and has only empty ones in its bucket 0. */
function bucketInResults({ name }: LoadEntry, bucket: number | null): number | null {
  return bucket !== null && listsNames(name) ? 0 : bucket
}

/** Collects the sums and latencies that the C module has counted for a load, and adds them to the boards of the thread's lanes. */
export class RunningLoad {
  readonly memory: LoadMemory
  readonly #library: Native
  /** The buffer into which the C module writes the counters that have changed. */
  readonly #changes: Float64Array
  readonly #firstEndpointKey: number
  /** Keys with successes whose latencies haven't been collected yet. */
  readonly #uncollectedKeys = new Set<number>()

  constructor(memory: LoadMemory, library: Native) {
    this.memory = memory
    this.#library = library
    this.#firstEndpointKey = memory.entries.length * KEYS_PER_ENTRY
    const keys = this.#firstEndpointKey + memory.endpoints.length + 1
    this.#changes = new Float64Array(Math.max(SUMS * keys, 2 * HISTOGRAM_LENGTH))
  }

  /** Adds the successes of a lane since the last call to its board. */
  collectSums(lane: LaneContext): void {
    const { job, assignment, recorder, endpoints } = lane
    const changes = this.#changes
    const length = this.#library.sums(assignment.index, changes)
    for (let at = 0; at < length; at += SUMS) {
      const key = changes[at] as number
      const counted = {
        count: changes[at + 1] as number,
        bytes: changes[at + 2] as number,
        ns: changes[at + 3] as number,
      }
      this.#uncollectedKeys.add(key)
      if (key >= this.#firstEndpointKey) {
        endpoints?.addCounted(key - this.#firstEndpointKey, counted)
        continue
      }

      const { entry, bucket } = this.#meaningOf(key)
      if (listsNames(entry.name)) {
        recorder.addCounted(entry.row, bucketInResults(entry, bucket), { ...counted, bytes: 0 })
        if (bucket !== null) recorder.addNames(entry.row, counted.bytes)
        // The entry's total counts the listings that found nothing.
        if (bucket === 0) addToEntry(job, entry, counted.count)
        continue
      }

      recorder.addCounted(entry.row, bucket, counted)
      if (entry.step === 'write') noteWritten(lane, entry.position, counted.count)
      if (entry.step === 'delete') recorder.add(HEAD.DELETED, counted.count)
      if (entry.step === 'put' && entry.spec === null) recorder.add(HEAD.CREATED, counted.count)
      if (entry.step === 'put') noteAcknowledged(lane, entry.position, counted.count)
      if (entry.step === 'put' || entry.step === 'delete') addToEntry(job, entry, counted.count)
      if (bucket !== null && entry.verifies) recorder.verified(counted.count, counted.bytes)
    }
  }

  /** Adds the latencies of the collected successes to the thread's histograms. Returns whether every entry had successes. */
  collectLatencies({ job, recorder, endpoints }: LaneContext): boolean {
    const entries = new Set<LoadEntry>()
    for (const key of this.#uncollectedKeys) {
      const pairs = this.#changes.subarray(0, this.#library.latencies(key, this.#changes))
      if (key >= this.#firstEndpointKey) {
        endpoints?.addCounters(key - this.#firstEndpointKey, pairs)
        continue
      }

      const { entry, bucket } = this.#meaningOf(key)
      entries.add(entry)
      recorder.addCounters(job.loadOfEntry[entry.position ?? 0] ?? 0, entry.row, bucketInResults(entry, bucket), pairs)
    }
    this.#uncollectedKeys.clear()
    return entries.size === this.memory.entries.length
  }

  /** Returns the entry and the size bucket that a key of the C module stands for. */
  #meaningOf(key: number): Key {
    const bucket = key % KEYS_PER_ENTRY
    const entry = this.memory.entries[Math.floor(key / KEYS_PER_ENTRY)]
    if (entry === undefined) throw new RangeError(`A lane has counted for the unknown key ${key}`)
    return { entry, bucket: bucket === BUCKETS ? null : bucket }
  }
}

/** Reads what a lane of the C module has done with its load: its counters, and the few operations that JavaScript must look at. */
export class LoadReader {
  readonly #lane: LaneContext
  readonly #queue: RequestQueue
  readonly #load: RunningLoad
  /** Names the objects of the operations that the lane reports. It is created for the first such operation. */
  #picker: Picker | null = null
  /** For each of MARKED_SUMS: how much of it is on the board. */
  readonly #collected = MARKED_SUMS.map(() => 0)

  constructor(lane: LaneContext, queue: RequestQueue, load: RunningLoad) {
    this.#lane = lane
    this.#queue = queue
    this.#load = load
  }

  /** Adds what the lane has counted since the last call to its board. */
  collect(): void {
    this.#load.collectSums(this.#lane)
    const { recorder } = this.#lane
    recorder.raise(HEAD.LAG_MS, this.#queue.time(MARK_TIME.LAG))
    for (const [at, { mark, head }] of MARKED_SUMS.entries()) {
      const sum = this.#queue.time(mark)
      recorder.add(head, sum - (this.#collected[at] ?? 0))
      this.#collected[at] = sum
    }
  }

  /** Fills in `op` from a request that the lane has reported. `at`: where that request is in the queue's `times`. */
  recall(op: Operation, at: number): void {
    const { times, words } = this.#queue
    const position = words[2 * at + REQUEST_WORD.PART] as number
    const part = this.#load.memory.parts[position]
    if (part === undefined) throw new RangeError('A lane has reported an unknown part of its load')
    const read = (field: number): number => times[at + field] as number
    this.#picker ??= new Picker(this.#lane)
    this.#picker.recall(op, {
      entry: words[2 * at + REQUEST_WORD.ENTRY] as number,
      part,
      number: read(REQUEST.NUMBER),
      offset: read(REQUEST.OFFSET),
      pick: read(REQUEST.PICK),
    })
    if (op.step === 'put') op.size = read(REQUEST.SIZE) || read(REQUEST.LENGTH)
    op.startAt = read(REQUEST.START)
    op.begunAt = read(REQUEST.BEGUN)
    const flags = (words[2 * at + REQUEST_WORD.KIND] as number) >>> UPPER_HALF
    op.isWarm = (flags & FLAG.WARM) !== 0
  }

  /** Call it after the load. Copies the final schedules, piles and counts of kept objects, and returns how far the lane came. */
  end(): LoadEnd {
    const { index } = this.#lane.assignment
    const { memory } = this.#load
    memory.copySchedules(performance.now() - this.#lane.timing.startAt)

    // Lanes take from each other's piles, so only the copy of the last lane is complete.
    for (const [position, entry] of memory.entries.entries()) {
      const counts = memory.pileCountsOf(entry)
      if (counts !== null) pileCounts(this.#lane, position).set(counts)
    }

    for (const [at, { naming }] of memory.parts.entries()) {
      if (naming.kind === 'numbered') addKept(this.#lane.job, naming.index, memory.takeKept(at))
    }

    const ranOut = memory.progressOf(index, 'ran_out')
    return {
      made: memory.progressOf(index, 'made'),
      removed: memory.progressOf(index, 'removed'),
      ranOut: memory.entries.filter((_, at) => ranOut[at] === 1),
    }
  }
}
