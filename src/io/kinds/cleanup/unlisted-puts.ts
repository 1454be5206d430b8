/** Deletes the puts that a cleanup's listing has lacked. */

import { type Address, addressOf, type WrittenObject } from '../../../work/inventory/acknowledged.ts'
import { exists, Inquiry } from '../../engine/listings/inquiry.ts'
import type { Reader } from '../../engine/listings/listing.ts'
import { WAITS_MS } from '../../engine/listings/read-back.ts'
import { forEachConcurrently } from '../../lanes/bulk-work.ts'
import { beat, isStopped, type LaneContext } from '../../lanes/lane.ts'
import { sleep } from '../../system/clock.ts'
import { deleteByName, warnOfLeft } from './by-name.ts'
import type { ListedOrphans, OrphanCall } from './orphan-call.ts'

/** A lost lane is taken to have ended before this many missing numbers in a row. Fewer may be failed puts. */
const MISSES_IN_A_ROW = 8

/** Use it once, after all listings have ended. It writes what it finds to the lane's `putNotes`. */
export class UnlistedPuts {
  readonly #lane: LaneContext
  readonly #inquiry: Inquiry

  constructor(lane: LaneContext, reader: Reader) {
    this.#lane = lane
    this.#inquiry = new Inquiry(reader, lane.putNotes, {
      concurrency: lane.job.lanes,
      isStopped: () => isStopped(lane),
      onAnswer: () => beat(lane),
    })
  }

  /** Deletes puts of this process. With `asks`, it first finds out which of them exist. */
  async deleteOwn(objects: Iterable<WrittenObject>, { asks }: { readonly asks: boolean }): Promise<void> {
    const remove = (some: Iterable<WrittenObject>): Promise<void> =>
      deleteByName(this.#lane, Iterator.from(some).flatMap(addressesOf))
    await (asks ? this.#inquiry.askAll(objects, remove) : remove(objects))
  }

  /**
   * Deletes the puts of processes that can't name them. A lane numbers its puts, so they are below the highest number that was listed, or
   * follow it closely.
   */
  async deleteOrphans(all: readonly ListedOrphans[], call: OrphanCall): Promise<void> {
    const ranges: { listed: ListedOrphans; end: number }[] = []
    await forEachConcurrently(this.#lane, all, this.#lane.job.lanes, async (listed) => {
      ranges.push({ listed, end: await this.#findEnd(listed, call) })
    })

    function* addresses(): Generator<Address> {
      for (const { listed, end } of ranges) {
        for (let number = listed.hasGaps ? 0 : listed.end; number < end; number++) yield addressOf(listed.lane, number)
      }
    }
    await deleteByName(this.#lane, addresses())
  }

  /** Returns the number after the lane's last put that may exist. */
  async #findEnd({ lane, end: listedEnd }: ListedOrphans, call: OrphanCall): Promise<number> {
    let end = listedEnd
    for (let number = end; number < end + MISSES_IN_A_ROW; number++) {
      const { folder, path } = addressOf(lane, number)
      const object = { folders: [folder], path, profile: lane.profile, size: 0, contents: null, mayBeDeleted: true }
      const answer = await this.#inquiry.ask(object)
      if (answer === null || answer.outcome === 'unreadable') return end + MISSES_IN_A_ROW
      if (!exists(answer)) continue

      end = number + 1
      this.#inquiry.noteFound(object)
      call.noteByName(lane)
    }
    return end
  }

  /** Warns if a few of the deleted objects are still there. A bucket with versions only deletes those that its listing of versions shows. */
  async confirmDeletes(): Promise<void> {
    let left = this.#inquiry.examples
    for (const ms of [0, ...WAITS_MS]) {
      if (left.length === 0) return
      await sleep(ms)
      const answers = await Promise.all(left.map((object) => this.#inquiry.ask(object)))
      left = left.filter((_, at) => exists(answers[at] ?? null))
    }

    for (const [folder, own] of Map.groupBy(left, ({ folders }) => folders[0] ?? '')) {
      const paths = own.map(({ path }) => path)
      warnOfLeft(this.#lane, folder, paths)
    }
  }
}

function addressesOf({ folders, path }: WrittenObject): Address[] {
  return folders.map((folder) => ({ folder, path }))
}
