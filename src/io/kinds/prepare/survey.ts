/**
 * Finds out which objects of an agent's share exist on object storage, before the first put. The threads list different sections, and
 * note what they find in one bit for each object. Where a listing is of no use, they ask for each object.
 *
 * Files need none of this: a folder's listing has no sizes, and creating a file shows whether it exists.
 */

import { causeCodeOf } from '../../../shared/io-errors.ts'
import { isRemote } from '../../../shared/uri.ts'
import { numbersByPath, type Section, sectionsOf } from '../../../work/objects/sections.ts'
import { has, positionOf as positionAmong } from '../../../work/objects/selection.ts'
import { objectsIn } from '../../../work/objects/shares.ts'
import { OPS } from '../../../work/operations.ts'
import { countListed, forEachConcurrently, isOfThread } from '../../lanes/bulk-work.ts'
import { HEAD } from '../../lanes/counters/board.ts'
import { addKept } from '../../lanes/counters/entry-totals.ts'
import { beat, isMissing, isStopped, type LaneContext } from '../../lanes/lane.ts'
import type { OwnPart } from '../../lanes/load/parts.ts'
import type { HttpStore } from '../../stores/http/store.ts'
import { callIfExists, ObjectRef } from '../../stores/types.ts'
import { sleep } from '../../system/clock.ts'

/** So few objects aren't worth a listing. */
const FEW = 4
/** A page of 1,000 names costs about as much as ten looks. So a listing is given up after this many names for each object. */
const NAMES_PER_OBJECT_MAX = 100
/** Listings of one thread at a time. Their pages outlive garbage collections, so more of them make the heap grow. */
const LISTINGS_MAX = 4
/** How often a thread checks whether the others have ended, ms. */
const MEET_MS = 5

const LIST = OPS.indexOf('list')
const STAT = OPS.indexOf('stat')

/** Slots in the job's `cursors`: the number of threads that have ended the survey, and then the bits. Slot 0 belongs to `takeNext`. */
const THREADS_DONE = 1
const BITS = 2
const slotOf = (position: number): number => BITS + (position >>> 5)
const bitOf = (position: number): number => 1 << (position & 31)

/** Allocates the `cursors` of a prepare, with a bit for each of `count` objects: 12.5 MB for a hundred million. */
export function surveyMemory(count: number): SharedArrayBuffer {
  return new SharedArrayBuffer(4 * (BITS + Math.ceil(count / 32)))
}

/** One section at one endpoint. Endpoints may lead to different storage, so each is asked about its own objects. */
interface Area {
  readonly part: OwnPart
  /** Objects of the agent's share before this part. */
  readonly offset: number
  readonly section: Section
  readonly base: number
  readonly store: HttpStore
}

/** The lanes of one thread share one survey. */
export class Survey {
  readonly #lane: LaneContext
  readonly #parts: readonly OwnPart[]
  #running: Promise<void> | null = null

  /** `lane`: the first one of its thread. */
  constructor(lane: LaneContext, parts: readonly OwnPart[]) {
    this.#lane = lane
    this.#parts = parts
  }

  /** Starts the survey at the first call. Resolves when all threads have ended it, or at a stop. */
  complete(): Promise<void> {
    this.#running ??= this.#run()
    return this.#running
  }

  /** Whether the object at this position of the agent's share exists with the right size. */
  has(position: number): boolean {
    return ((this.#lane.cursors[slotOf(position)] ?? 0) & bitOf(position)) !== 0
  }

  async #run(): Promise<void> {
    const lane = this.#lane
    const { threads } = lane.job

    const all = [...this.#areas()]
    const own = all.filter((_, at) => isOfThread(lane, at))
    const unlisted: Area[] = []
    await forEachConcurrently(lane, own, Math.min(lane.job.assignments.length, LISTINGS_MAX), async (area) => {
      if (area.part.count <= FEW || !(await this.#list(area))) unlisted.push(area)
    })

    // If there are fewer sections than threads, this thread also takes the place of the idle lanes.
    const lanes = Math.floor(lane.job.lanes / Math.max(1, Math.min(threads, all.length)))
    await forEachConcurrently(lane, this.#unknownIn(unlisted), lanes, async ([area, number]) => {
      // Any other problem than a missing object will make the put fail too, which reports it.
      this.#noteIfRightSize(area, number, await this.#statSize(area, number).catch(() => -1))
    })

    Atomics.add(lane.cursors, THREADS_DONE, 1)
    while (Atomics.load(lane.cursors, THREADS_DONE) < threads && !isStopped(lane)) await sleep(MEET_MS)
  }

  *#areas(): Iterable<Area> {
    let offset = 0
    for (const part of this.#parts) {
      const { collection, stores, first, step, count, table } = part
      // Objects take turns at the endpoints, so the first few show which of them the agent uses.
      const length = Math.min(count, stores.length)
      const bases = new Set(Array.from({ length }, (_, at) => collection.baseOf(first + at * step)))

      for (const section of sectionsOf(collection)) {
        for (const [base, store] of stores.entries()) {
          if ((table !== null || bases.has(base)) && isRemote(store.base))
            yield { part, offset, section, base, store: store as HttpStore }
        }
      }
      offset += count
    }
  }

  /** Notes the objects that an area's listing shows. False if that may not be all: then each of the others is asked for. */
  async #list(area: Area): Promise<boolean> {
    const { part, section, store } = area
    const numberOf = numbersByPath(part.collection, (number) => isOwn(area, number))
    let namesLeft = (NAMES_PER_OBJECT_MAX * objectsIn(section.shares)) / part.step
    let isTrusted = false

    try {
      let from = performance.now()
      for await (const { names, sizes } of store.entries({ start: section.start, hasSizes: true })) {
        this.#lane.recorder.warm(LIST, 0, (performance.now() - from) * 1e6)
        countListed(this.#lane, names.length)
        if (sizes.length < names.length) return false

        for (let at = 0; at < names.length; at++) {
          const number = numberOf(names[at] as string)
          if (number < 0) continue

          isTrusted ||= await this.#confirms(area, number, sizes[at] as number)
          if (!isTrusted) return false
          this.#noteIfRightSize(area, number, sizes[at] as number)
        }

        namesLeft -= names.length
        if (namesLeft < 0 || isStopped(this.#lane)) return false
        from = performance.now()
      }
      return true
    } catch (error) {
      // Without a bucket there are no objects, and the first put says so.
      return ['NoSuchBucket', 'ContainerNotFound'].includes(causeCodeOf(error))
    }
  }

  /** Checks the first listed object with a stat. Some servers still list deleted objects, or list sizes after compression. */
  async #confirms(area: Area, number: number, listedSize: number): Promise<boolean> {
    try {
      return [listedSize, -1].includes(await this.#statSize(area, number))
    } catch (error) {
      return !isMissing(error)
    }
  }

  *#unknownIn(areas: readonly Area[]): Iterable<readonly [Area, number]> {
    for (const area of areas) {
      beat(this.#lane)
      for (const { first, step, count } of area.section.shares) {
        for (let number = first; number < first + count * step; number += step) {
          if (isOwn(area, number) && !this.has(positionOf(area, number))) yield [area, number]
        }
      }
    }
  }

  /** Returns the object's size, or -1 if the server doesn't tell it. */
  async #statSize({ part, store }: Area, number: number): Promise<number> {
    const ref = new ObjectRef()
    ref.point(part.collection, part.index, number)

    const from = performance.now()
    try {
      return await store.stat(ref, callIfExists())
    } finally {
      this.#lane.recorder.warm(STAT, 0, (performance.now() - from) * 1e6)
    }
  }

  #noteIfRightSize(area: Area, number: number, size: number): void {
    if (size !== area.part.collection.sizeOf(number)) return

    const position = positionOf(area, number)
    const bit = bitOf(position)
    const before = Atomics.or(this.#lane.cursors, slotOf(position), bit)
    if ((before & bit) !== 0) return

    this.#lane.recorder.add(HEAD.EXISTED, 1)
    addKept(this.#lane.job, area.part.index)
  }
}

function isOwn({ part, base }: Area, number: number): boolean {
  return has(part, number) && part.collection.baseOf(number) === base
}

function positionOf({ part, offset }: Area, number: number): number {
  return offset + positionAmong(part, number)
}
