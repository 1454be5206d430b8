/** The reads of an integrity load: which object is read next, and what the answer means. load-state.ts explains the words. */

import type { Ledger, Region } from '../../../work/kinds/integrity/data.ts'
import { type Acknowledged, recordsOf } from '../../../work/kinds/integrity/ledger.ts'
import { hashText, Random } from '../../../work/random.ts'
import type { LeaveOut } from '../../engine/meters/call-meter.ts'
import type { Access } from './access.ts'
import { judge, type Known, type Returned } from './judge.ts'
import { type Lane, type LoadOptions, type LoadState, laneOf, RETRY_MS } from './load-state.ts'
import { Observed, type Read } from './observed.ts'
import { mayBeApart } from './visibility.ts'

/** If an object can't be read this often while others can, its lane goes on without it. */
const READ_TRIES = 3
/** A stale object is read again after a tenth of the time for which it has been followed, but not sooner than this. */
const AGAIN_MS_MIN = 20
/** Stale objects that are followed at the same time. */
const FOLLOWED_MAX = 8
/** An object that can't be read is tried again after this time, to find the end of its outage. */
const FAILING_AGAIN_MS = 100
/** A writer that seems to have other storage is tried again after this share of the time since the first try. */
const UNSEEN_AGAIN_SHARE = 0.25
/** Half of the reads choose among the last steps of a lane, where stale data is most likely. */
const RECENT_STEPS = 4
/** One in this many reads is of an own object, because this agent knows at once what was acknowledged there. */
const OWN_EVERY = 4
/** One in this many reads is of a cold object. */
const COLD_EVERY = 3

/** What a reader expects. */
interface Expected {
  readonly object: Acknowledged
  readonly lane: Lane
  /** The endpoint to ask. Default: the next one. */
  readonly folder?: string
}

type Outcome = 'right' | 'wrong' | 'failed'

/** Another writer, as far as its ledgers have arrived. */
interface Writer {
  serial: number
  readonly lanes: Lane[]
  readonly region?: Region | undefined
  /**
   * Set while the writer may have other storage, because no read has found an object of it. `misses` are those reads. They only
   * count as stale if a later one finds an object.
   */
  unseen?: { readonly misses: Read[]; dueAt: number } | undefined
}

export class LoadReader {
  readonly others = new Map<string, Writer>()
  readonly observed: Observed
  readonly #options: LoadOptions
  readonly #state: Readonly<LoadState>
  readonly #random: Random
  /** Stale objects, by name. They are read again and again, to measure how long they stay stale. */
  readonly #followed = new Map<string, Expected & { readonly since: number; dueAt: number }>()
  /** One object that no endpoint could read. */
  #failing: (Expected & { dueAt: number }) | null = null
  #answeredReads = 0

  constructor(options: LoadOptions, state: LoadState) {
    this.#options = options
    this.#state = state
    this.#random = new Random(hashText(options.agent))
    this.observed = new Observed(options.work.settleMs)
  }

  hear(ledger: Ledger): void {
    const { run, agent, clock } = this.#options
    if (ledger.run !== run || ledger.writer === agent) return
    const writer = this.others.get(ledger.writer) ?? {
      serial: -1,
      lanes: [],
      region: ledger.home?.region,
      unseen: mayBeApart(this.#state.home, ledger.home) ? { misses: [], dueAt: 0 } : undefined,
    }
    this.others.set(ledger.writer, writer)
    if (ledger.serial <= writer.serial) return
    writer.serial = ledger.serial
    for (const [index, record] of recordsOf(ledger).entries()) {
      const lane = writer.lanes[index] ?? laneOf(record, index >= (ledger.coldFrom ?? Number.POSITIVE_INFINITY))
      writer.lanes[index] = lane
      lane.record = record
      lane.times.note(record.steps, clock.now(), ledger.at)
      for (const [slot, version] of ledger.lanes[index]?.aside ?? []) lane.times.noteKept(slot, version, record.steps)
    }
  }

  /** Reads an object before its overwrite, which must not hide a loss. False if it is wrong, or can't be read while others can. */
  async mayOverwrite(access: Access, expected: Expected, stop: AbortSignal): Promise<boolean> {
    for (let tries = 0; tries < READ_TRIES;) {
      const waitedMs = await this.#state.pace.untilDue(stop)
      const answeredBefore = this.#answeredReads
      const outcome = await this.#read(access, 'check', expected, waitedMs)
      if (outcome !== 'failed') return outcome === 'right'
      await this.#options.clock.sleep(RETRY_MS, stop)
      if (this.#answeredReads > answeredBefore) tries++
    }
    return false
  }

  /** Runs a lane that only reads, until `stop` makes it throw. */
  async runLane(access: Access, stop: AbortSignal): Promise<void> {
    const { clock } = this.#options
    while (true) {
      const waitedMs = await this.#state.pace.untilDue(stop)
      const expected = this.#dueFailing() ?? this.#dueStale() ?? this.#choose()
      const outcome = expected === null ? 'failed' : await this.#read(access, 'read', expected, waitedMs)
      if (outcome === 'failed') await clock.sleep(RETRY_MS, stop)
    }
  }

  /** Returns the failing object if it is due. It gets at most every second read, so that the others show whether the storage works. */
  #dueFailing(): Expected | null {
    const [failing, now] = [this.#failing, this.#options.clock.now()]
    if (failing === null || now < failing.dueAt || this.#random.below(2) === 0) return null
    failing.dueAt = now + FAILING_AGAIN_MS
    return failing
  }

  #dueStale(): Expected | null {
    const now = this.#options.clock.now()
    const due = [...this.#followed.values()].find(({ dueAt }) => dueAt <= now)
    if (due === undefined) return null
    due.dueAt = now + Math.max(AGAIN_MS_MIN, (now - due.since) / 10)
    return due
  }

  /** Chooses a writer, then one of its lanes, and then an object of that lane. Null if the choice has no acknowledged object. */
  #choose(): Expected | null {
    const random = this.#random
    const now = this.#options.clock.now()
    const others = [...this.others.values()].filter(({ unseen }) => unseen === undefined || unseen.dueAt <= now)
    const other = random.below(OWN_EVERY) === 0 ? undefined : others[random.below(others.length)]
    const writerLanes = other?.lanes ?? this.#state.lanes

    const chooseLane = (isCold: boolean): Lane | undefined => {
      const lanes = writerLanes.filter((lane) => lane.isCold === isCold && lane.record.steps > 0)
      return lanes[random.below(lanes.length)]
    }
    const hot = chooseLane(false)
    const lane = (hot === undefined || random.below(COLD_EVERY) === 0 ? chooseLane(true) : undefined) ?? hot
    if (lane === undefined) return null

    const { steps, slots } = lane.record
    const readsInOrder = lane.isCold && hot !== undefined
    const recent = Math.min(steps, random.below(2) === 0 ? RECENT_STEPS : slots)
    const step = readsInOrder ? lane.coldReads++ % steps : steps - 1 - random.below(recent)
    const object = lane.record.objectAt(step % slots)
    return object === null ? null : { object, lane }
  }

  /** If an endpoint fails, the next one is asked: the object is only out of reach if none has it. */
  async #read(access: Access, op: 'read' | 'check', expected: Expected, waitedMs: number): Promise<Outcome> {
    const { work, run, clock, measure } = this.#options
    const { name, version } = expected.object
    const object = { run, name, version, size: work.size }
    const folders = expected.folder === undefined ? [] : [expected.folder]
    for (const folder of new Set([...folders, ...this.#state.endpoints.forRead()])) {
      const beganAt = clock.now()
      const read = (leaveOut?: LeaveOut): Promise<Returned> => access.read(folder, object, undefined, leaveOut)
      const data = await measure(op, name, read, folder, waitedMs).catch(() => undefined)
      if (this.#state.isOver) return 'failed'
      if (data === undefined) continue
      if (this.#failing?.object.name === name) this.#failing = null
      this.#answeredReads++
      this.#state.endpoints.noteAnswer(folder)
      return this.#judge({ ...expected, folder }, data, beganAt) ? 'right' : 'wrong'
    }
    this.#failing ??= { ...expected, dueAt: clock.now() + FAILING_AGAIN_MS }
    return 'failed'
  }

  /** Returns whether the read is right. */
  #judge(expected: Required<Expected>, data: Returned, beganAt: number): boolean {
    const { work, run, place } = this.#options
    const { object, lane, folder } = expected
    const { name, version } = object
    const writes: Known['writes'] = this.#isUntouched(expected) ? 'none' : 'running'
    const isOnDevice = this.#state.home?.region !== undefined
    const wrong = judge(data, { run, name, version, size: work.size, isAtomic: place.isAtomic, isOnDevice, writes })
    const isOld = wrong?.kind === 'old'
    const heardAt = isOld ? lane.times.heardOfNewer(object, wrong.behind ?? 0) : beganAt
    // Old data counts as stale since this agent knew of a newer version. Only its writer reads a retried object, so `at` is by this clock.
    const isRetried = object.attempted === version
    const ageMs = Math.max(0, beganAt - (isOld && isRetried ? object.at : heardAt))
    if (!this.#observe({ object, folder, beganAt, wrong, exists: data !== null, ageMs })) return false
    const followed = this.#followed.get(name)
    if (isOld && followed === undefined && this.#followed.size < FOLLOWED_MAX) {
      this.#followed.set(name, { ...expected, since: beganAt, dueAt: beganAt + AGAIN_MS_MIN })
    } else if (!isOld && followed?.folder === folder) this.#followed.delete(name)
    return wrong === null
  }

  /** Counts a read for the ledger. False if it doesn't count yet, because the object may just be on another host's disk. */
  #observe(read: Read): boolean {
    const writer = this.others.get(read.object.writer)
    if (writer?.unseen !== undefined) {
      const { misses } = writer.unseen
      if (!read.exists) {
        misses.push(read)
        const triedMs = read.beganAt - (misses[0] ?? read).beganAt
        writer.unseen.dueAt = read.beganAt + Math.max(AGAIN_MS_MIN, triedMs * UNSEEN_AGAIN_SHARE)
        return false
      }
      writer.unseen = undefined
      for (const miss of misses) this.observed.add(miss)
    }
    this.observed.add(read)
    return true
  }

  /** Whether this agent knows that no write to the object has begun since the expected one. */
  #isUntouched({ object, lane: { record, isCold } }: Expected): boolean {
    if (isCold) return true
    if (object.writer !== this.#options.agent) return false
    const now = record.objectAt(object.step % record.slots)
    const isWritten = this.#state.writing.has(record) && record.next().name === object.name
    return now?.name === object.name && now.version === object.version && !isWritten
  }
}
