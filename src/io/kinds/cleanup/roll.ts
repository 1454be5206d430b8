/** The lanes of a cleanup tick off this agent's puts in their listings, and ask for those that are absent or have a wrong size. */

import { describeReason } from '../../../shared/io-errors.ts'
import { OwnPuts, type WrittenObject } from '../../../work/inventory/acknowledged.ts'
import { limitsOfUnmeasuredWork } from '../../../work/progress.ts'
import { COUNTER } from '../../engine/listings/listing.ts'
import { ASKED_MAX, type Question, readBack } from '../../engine/listings/read-back.ts'
import { RollCall } from '../../engine/listings/roll-call.ts'
import type { Job, PutRoll } from '../../lanes/jobs.ts'
import { isStopped, type LaneContext } from '../../lanes/lane.ts'

/** How often a thread that asks looks whether its stage was stopped, ms. */
const LOOK_MS = 100

const rollsByJob = new WeakMap<Job, Roll>()

/** Returns the roll that the lanes of this thread share; null if the cleanup checks no puts. */
export function rollOf(lane: LaneContext): Roll | null {
  const { job } = lane
  const { putRoll } = job
  if (putRoll === undefined) return null

  return rollsByJob.getOrInsertComputed(job, () => new Roll(lane, putRoll))
}

class Roll {
  readonly #lane: LaneContext
  readonly #given: PutRoll
  readonly #puts: OwnPuts
  readonly #call: RollCall
  /** Some gateways list the size after their compression, so wrong sizes are only asked about once. */
  #asksAboutSizes: boolean

  constructor(lane: LaneContext, given: PutRoll) {
    this.#lane = lane
    this.#given = given
    this.#puts = new OwnPuts(given.acknowledged)
    this.#call = new RollCall(this.#puts, given.memory)
    this.#asksAboutSizes = !given.hasDamaged
  }

  /** Ticks off the names of a page. If it returns a promise, they must not be deleted before that has settled. */
  readonly note = (names: readonly string[], sizes: readonly number[]): Promise<void> | undefined => {
    const suspects: WrittenObject[] = []
    for (const [at, name] of names.entries()) {
      const put = this.#call.note(name)
      if (put === null || sizes.length === 0 || !this.#asksAboutSizes || suspects.length === ASKED_MAX) continue

      // A listing that lags may show it through a second endpoint after its delete.
      if (sizes[at] !== this.#puts.sizeOf(put)) suspects.push({ ...this.#puts.objectOf(put), mayBeDeleted: true })
    }
    if (suspects.length === 0) return undefined

    this.#asksAboutSizes = false
    return this.#ask(suspects, 'sample')
  }

  /** Asks for some of the puts that no listing had. Call it after all lanes have ended, and before anything hidden is deleted. */
  async confirmAbsent(): Promise<void> {
    if (isStopped(this.#lane)) return
    this.#lane.putNotes.hasListedAll = true

    const { examples } = this.#call.absent(ASKED_MAX)
    if (examples.length > 0 && !this.#given.hasLost) await this.#ask(examples, 'size')
  }

  /** It has a client of its own, so that its errors can't make the cleanup give up. */
  async #ask(objects: readonly WrittenObject[], reads: Question['reads']): Promise<void> {
    const { job, putNotes } = this.#lane
    const { containment, work } = job
    const counters = new Float64Array(COUNTER.LENGTH)
    const access = {
      containment,
      remote: this.#given.remote,
      limits: limitsOfUnmeasuredWork(work),
      counters,
      lease: this.#given.lease,
    }

    const stopped = new AbortController()
    const timer = setInterval(() => isStopped(this.#lane) && stopped.abort(), LOOK_MS)
    try {
      const questions = objects.map((object) => ({ object, reads }))
      putNotes.reads.push(...(await readBack(questions, access, stopped.signal)))
    } catch (error) {
      putNotes.reads.push({ uri: '', outcome: 'unreadable', reason: describeReason(error) })
    } finally {
      clearInterval(timer)
    }
  }
}
