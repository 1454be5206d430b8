/** Asks for the puts that a listing has lacked, to tell lost objects from those that are only listed late. */

import type { WrittenObject } from '../../../work/inventory/acknowledged.ts'
import type { ReadBack } from '../../../work/results/put-check.ts'
import { ContentPools } from '../../contents/content.ts'
import type { Unlisted } from '../../lanes/jobs.ts'
import { sleep } from '../../system/clock.ts'
import type { Reader } from './listing.ts'
import { ASKED_MAX, ask, UNREADABLE_MAX, WAITS_MS } from './read-back.ts'

/** The names that are held in memory at once. S3 deletes this many with one request. */
const NAMES_AT_ONCE = 1000
/** After this many missing objects, the others aren't asked for. */
const MISSES_MAX = 1000

interface InquiryOptions {
  readonly concurrency: number
  isStopped(): boolean
  onAnswer(): void
}

/** Gets the objects that may exist, once no question about them is left. */
type Settled = (objects: readonly WrittenObject[]) => Promise<void>

/** Cuts items into lists of up to NAMES_AT_ONCE. */
export function* batchesOf<Item>(items: Iterable<Item>): Generator<Item[]> {
  let batch: Item[] = []
  for (const item of items) {
    if (batch.push(item) < NAMES_AT_ONCE) continue
    yield batch
    batch = []
  }
  if (batch.length > 0) yield batch
}

/** Asks for objects by their names, and adds the answers to `found`. Its memory doesn't grow with their number. */
export class Inquiry {
  /** A few of the objects that exist. */
  readonly examples: WrittenObject[] = []
  readonly #reader: Reader
  readonly #found: Unlisted
  readonly #options: InquiryOptions
  readonly #pools = new ContentPools()
  /** Objects that must exist, and were missing or had a wrong size. They are asked for again. */
  #suspects = new Map<WrittenObject, ReadBack>()
  #misses = 0
  #unreadable = 0

  constructor(reader: Reader, found: Unlisted, options: InquiryOptions) {
    this.#reader = reader
    this.#found = found
    this.#options = options
  }

  /** Asks for each object, and for the missing ones again after some waits. */
  async askAll(objects: Iterable<WrittenObject>, onSettled: Settled): Promise<void> {
    const { isStopped } = this.#options
    for (const batch of batchesOf(objects)) {
      if (isStopped()) return
      await onSettled(await this.#askBatch(batch))
    }

    for (const ms of WAITS_MS) {
      if (this.#suspects.size === 0 || isStopped()) break
      await sleep(ms)
      const suspects = [...this.#suspects.keys()]
      this.#suspects = new Map()
      this.#misses = 0
      await onSettled(await this.#askBatch(suspects))
    }

    const faults = [...this.#suspects.values()]
    this.#found.reads.push(...faults)
    this.#found.unlisted += faults.filter(({ outcome }) => outcome === 'lost').length
    await onSettled([...this.#suspects.keys()])
  }

  /** Returns the objects that may exist, without the suspects. */
  async #askBatch(objects: readonly WrittenObject[]): Promise<WrittenObject[]> {
    const settled: WrittenObject[] = []
    const waiting = objects.values()
    const askWaiting = async (): Promise<void> => {
      for (const object of waiting) {
        const answer = this.#misses < MISSES_MAX ? await this.ask(object) : null
        if (this.#note(object, answer)) settled.push(object)
      }
    }
    await Promise.all(Array.from({ length: this.#options.concurrency }, askWaiting))
    return settled
  }

  /** Returns whether the object may exist, and needs no further question. */
  #note(object: WrittenObject, answer: ReadBack | null): boolean {
    if (answer?.outcome === 'deleted' || answer?.outcome === 'lost') this.#misses++
    if (answer?.outcome === 'deleted') return false

    const isFault = answer?.outcome === 'lost' || answer?.outcome === 'damaged'
    if (isFault && !object.mayBeDeleted && this.#suspects.size < MISSES_MAX) {
      this.#suspects.set(object, answer)
      return false
    }

    if (exists(answer)) this.noteFound(object)
    else if (!object.mayBeDeleted) this.#found.unlisted++
    return true
  }

  noteFound(object: WrittenObject): void {
    this.#found.foundByName++
    if (this.examples.length < ASKED_MAX) this.examples.push(object)
  }

  /** Asks for one object. Returns null without a request if the storage doesn't answer such questions, or after a stop. */
  async ask(object: WrittenObject): Promise<ReadBack | null> {
    if (this.#unreadable >= UNREADABLE_MAX || this.#options.isStopped()) return null

    const answer = await ask({ object, reads: 'size' }, this.#reader, this.#pools)
    if (answer.outcome === 'unreadable') this.#unreadable++
    this.#options.onAnswer()
    return answer
  }
}

/** Asks for all these objects, with up to `concurrency` questions at a time, and returns what became of them. */
export async function askForAll(
  objects: Iterable<WrittenObject>,
  reader: Reader,
  concurrency: number,
): Promise<Unlisted> {
  const found: Unlisted = { reads: [], foundByName: 0, unlisted: 0 }
  const options = { concurrency, isStopped: () => false, onAnswer: reader.beat }
  await new Inquiry(reader, found, options).askAll(objects, async () => {})
  return found
}

/** Tells whether an answer proves that its object exists. */
export function exists(answer: ReadBack | null): boolean {
  return answer?.outcome === 'right' || answer?.outcome === 'damaged'
}
