/** The load of an integrity stage on one agent: lanes that overwrite its objects, and lanes that read those of all agents. */

import {
  EXCEPTIONS_MAX,
  type Home,
  type IntegrityWork,
  type Ledger,
  MARKS_MAX,
  type Region,
  TIMES_MAX,
} from '../../../work/kinds/integrity/data.ts'
import { folderOf } from '../../../work/kinds/integrity/folder.ts'
import { type Acknowledged, hotLanes, LaneRecord, recordsOf, type Write } from '../../../work/kinds/integrity/ledger.ts'
import { hashText, Random } from '../../../work/random.ts'
import { PAUSE_MS_MIN } from '../../../work/results/spans.ts'
import type { LeaveOut } from '../../engine/meters/call-meter.ts'
import type { Clock } from '../../system/clock.ts'
import type { Access, Place } from './access.ts'
import { Endpoints } from './endpoints.ts'
import { judge, type Known, type Returned } from './judge.ts'
import { LaneTimes } from './lane-times.ts'
import { Observed, type Read } from './observed.ts'
import { Pace } from './pace.ts'
import { Retries } from './retries.ts'
import { mayBeApart } from './visibility.ts'

/** Counts an operation. `check`: the read that a write has to wait for. `cold`: the write of a cold object. `waitedMs`: for a lane. */
export type Measure = <T>(
  op: 'read' | 'write' | 'check' | 'cold',
  name: string,
  perform: (leaveOut?: LeaveOut) => Promise<T>,
  folder: string,
  waitedMs?: number,
) => Promise<T>

export interface LoadOptions {
  readonly work: Pick<
    IntegrityWork,
    'bases' | 'objects' | 'size' | 'opsPerSecond' | 'throughput' | 'durationMs' | 'settleMs'
  >
  /** Decides with which endpoint this agent begins. */
  readonly agentIndex: number
  readonly run: string
  readonly sequence: number
  /** Its name as a writer. */
  readonly agent: string
  /** It takes the place of a lost process, whose cold objects are still at rest. So it writes none, and its load begins at once. */
  readonly isSuccessor?: boolean
  readonly place: Pick<Place, 'isAtomic' | 'lanes'>
  /** The plan's clock, which dates the ledger. */
  readonly clock: Clock
  readonly measure: Measure
}

/** A lane waits this long after a failure, so pauses are measured to about this. */
export const RETRY_MS = 50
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
/** One in this many reads is of a cold object. */
const COLD_EVERY = 3
/** Before the load, cold objects get as long as its duration, and at least this. */
const COLD_MS_MIN = 60_000

/** One lane of a writer, as far as this agent has heard of it. */
interface Lane {
  record: LaneRecord
  readonly times: LaneTimes
  readonly isCold: boolean
  /** Cold objects are read in turn. This many have been read. */
  coldReads: number
  /** Its last write has failed. Only for this agent's lanes. */
  isFailing?: boolean
}

/** The failed write of a retired object. It was sent `tries` times, last through `folder`. `owed`: what a read must find. */
type Retired = Write & { readonly lane: Lane; folder: string; tries: number; owed: Acknowledged | null }

/** What a reader expects. */
interface Expected {
  readonly object: Acknowledged
  readonly lane: Lane
  /** The endpoint to ask. Default: the next one. */
  readonly folder?: string
}

type Outcome = 'right' | 'wrong' | 'failed'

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

function laneOf(record: LaneRecord, isCold: boolean): Lane {
  return { record, times: new LaneTimes(record.slots), isCold, coldReads: 0 }
}

function marksOf(lanes: readonly Lane[], at: number): NonNullable<Ledger['marks']> {
  return lanes.map(({ times }) => times.marks(at, MARKS_MAX / lanes.length))
}

/**
 * Runs the load of an integrity stage on one agent: some lanes overwrite its objects, and others read and check those of all agents. It
 * keeps the ledger of the writes that the storage has acknowledged.
 */
export class Load {
  /** Set it before the first ledger is made or heard. */
  home: Home | undefined
  /** For its ledgers, once the load has begun. */
  loadAfterMs: number | undefined
  readonly pace: Pace
  readonly #options: LoadOptions
  readonly #own: Writer
  readonly #others = new Map<string, Writer>()
  readonly #random: Random
  readonly #endpoints: Endpoints
  readonly #observed: Observed
  readonly #since: number
  readonly #counts = { serial: 0, acknowledged: 0, unknown: 0 }
  readonly #followed = new Map<string, Expected & { readonly since: number; dueAt: number }>()
  #failing: (Expected & { dueAt: number }) | null = null
  readonly #retries = new Retries<Retired>()
  /** Lanes whose write has no answer yet, or has failed and will be repeated. */
  readonly #writing = new Set<LaneRecord>()
  /** Cold lanes that have ended. */
  #coldDone = 0
  #hasBegun = false
  #reads = 0
  #isOver = false

  constructor(options: LoadOptions) {
    const { work, run, agent, agentIndex, place, clock } = options
    this.#options = options
    this.pace = new Pace(work.opsPerSecond, clock, work.throughput)
    this.#random = new Random(hashText(agent))
    this.#endpoints = new Endpoints(
      work.bases.map((base) => base + folderOf(run)),
      agentIndex,
    )
    this.#observed = new Observed(work.settleMs)
    this.#since = Math.floor(clock.now())
    const hot = hotLanes(work.objects, place.lanes.length)
    const lanes = Array.from({ length: 2 * hot }, (_, index) =>
      laneOf(LaneRecord.empty(agent, index, Math.floor((work.objects + (index % hot)) / hot)), index >= hot),
    )
    this.#own = { serial: 0, lanes }
  }

  /**
   * Runs the lanes. Only cold objects are written before `begun`. Lanes begin no operation after `stop`. Resolves when their last ones have
   * ended.
   */
  async run(stop: AbortSignal, begun = Promise.resolve()): Promise<void> {
    stop.addEventListener('abort', () => this.pace.end(), { once: true })
    const gate = begun.then(() => {
      this.#hasBegun = true
    })
    const own = this.#own.lanes
    const lanes = this.#options.place.lanes.map(async (access, index) => {
      const [hot, cold] = [own[index], own[index + own.length / 2]]
      try {
        if (hot !== undefined && cold !== undefined)
          await this.#writeCold(access, cold, stop).finally(() => this.#coldDone++)
        await gate
        if (hot === undefined || cold === undefined) await this.#readLane(access, stop)
        else await this.#writeHot(access, hot, stop)
      } catch (error) {
        if (error !== stop.reason) throw error
      }
    })
    await Promise.all(lanes)
  }

  /** Takes another writer's ledger, so that reads know what to expect of its objects. Old ledgers, and those of other runs, are ignored. */
  hear(ledger: Ledger): void {
    const { run, agent, clock } = this.#options
    if (ledger.run !== run || ledger.writer === agent) return
    const writer = this.#others.get(ledger.writer) ?? {
      serial: -1,
      lanes: [],
      region: ledger.home?.region,
      unseen: mayBeApart(this.home, ledger.home) ? { misses: [], dueAt: 0 } : undefined,
    }
    this.#others.set(ledger.writer, writer)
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

  get exceptions(): number {
    return this.#own.lanes.reduce((sum, { record }) => sum + record.exceptions, 0)
  }

  /** Cold objects that were written. */
  get cold(): number {
    return this.#own.lanes.reduce((sum, { record, isCold }) => sum + (isCold ? record.steps : 0), 0)
  }

  get isWritingCold(): boolean {
    return this.#coldDone < this.#own.lanes.length / 2
  }

  /** Indexes of the bases that never answered, although another one did. */
  get dead(): number[] {
    return this.#endpoints.dead()
  }

  /** Indexes of the bases that only answered reads. */
  get readOnly(): number[] {
    return this.#endpoints.readOnly()
  }

  timesOf(writer: string, lane: number): LaneTimes | undefined {
    return (writer === this.#options.agent ? this.#own : this.#others.get(writer))?.lanes[lane]?.times
  }

  /** Returns the ledger of a writer that died, with the times of its steps as this agent heard of them. */
  withMarks(ledger: Ledger): Ledger {
    const lanes = this.#others.get(ledger.writer)?.lanes
    return lanes === undefined || ledger.marks !== undefined ? ledger : { ...ledger, marks: marksOf(lanes, ledger.at) }
  }

  /** Returns a writer's region of the raw device. Undefined without a device, and for a writer that this agent hasn't heard of. */
  regionOf(writer: string): Region | undefined {
    return writer === this.#options.agent ? this.home?.region : this.#others.get(writer)?.region
  }

  /** Ends the load, and returns the last ledger. Writes that have no answer yet become unknown, and later answers are ignored. */
  finish(): Ledger {
    this.#isOver = true
    for (const record of this.#writing) this.#retire(record)
    return this.ledger()
  }

  /** Returns this writer's ledger as it is now, each time with a higher serial. */
  ledger(timesMax: number = TIMES_MAX): Ledger {
    const { work, run, sequence, agent, agentIndex, clock } = this.#options
    const { lanes } = this.#own
    const at = Math.ceil(clock.now())
    const times = this.#isOver ? Math.floor(timesMax / lanes.length) : 0
    const base = work.bases[agentIndex % work.bases.length] ?? ''
    this.#counts.serial++
    return {
      ...{ run, sequence, writer: agent, base, size: work.size, at, since: this.#since, isFinal: this.#isOver },
      ...(this.home && { home: this.home }),
      ...(this.loadAfterMs !== undefined && { loadAfterMs: this.loadAfterMs }),
      ...this.#counts,
      lanes: lanes.map(({ record }) => record.snapshot(at, times)),
      coldFrom: lanes.length / 2,
      ...(this.#isOver && { marks: marksOf(lanes, at) }),
      ...this.#observed.findings(),
    }
  }

  /** The rate doesn't apply. If the load begins first, they get half of it; time in which the storage is away doesn't count. */
  async #writeCold(access: Access, lane: Lane, stop: AbortSignal): Promise<void> {
    const { work, clock, isSuccessor } = this.#options
    if (isSuccessor) return

    const { record } = lane
    let leftMs = work.durationMs / 2
    while (record.steps < record.slots && leftMs > 0 && this.exceptions < EXCEPTIONS_MAX) {
      stop.throwIfAborted()
      const beganAt = clock.now()
      if (!this.#hasBegun && beganAt - this.#since > Math.max(work.durationMs, COLD_MS_MIN)) return
      const isWritten = await this.#write(access, lane, stop)
      if (isWritten && this.#hasBegun) leftMs -= Math.min(clock.now() - beganAt, work.durationMs / 10)
    }
  }

  async #writeHot(access: Access, lane: Lane, stop: AbortSignal): Promise<void> {
    const { record, times } = lane
    while (this.exceptions < EXCEPTIONS_MAX) {
      const retired = this.#retries.take(this.#options.clock.now())
      // After a retry that hung, the lane's next write might hang too, and leave a gap between the tries.
      if (retired !== undefined && (await this.#retry(access, retired, stop)) === 'hung') continue
      const { before } = record.next()
      if (before === null || (await this.#check(access, { object: before, lane }, stop))) {
        await this.pace.ahead(stop, (waitedMs) => this.#write(access, lane, stop, waitedMs))
      } else {
        this.#writing.delete(record)
        record.setAside(this.#options.clock.now())
        times.noteKept(before.step % record.slots, before.version, record.steps)
      }
    }
  }

  /** Returns whether the storage has acknowledged the lane's next write. */
  async #write(access: Access, lane: Lane, stop: AbortSignal, waitedMs = 0): Promise<boolean> {
    const { clock } = this.#options
    const { record, times, isCold, isFailing } = lane
    const write = record.next()
    const beganAt = clock.now()
    const folder = this.#endpoints.forWrite(beganAt)
    this.#writing.add(record)
    const isAcknowledged = await this.#send(access, isCold ? 'cold' : 'write', folder, write, waitedMs)
    if (this.#isOver) throw stop.reason
    lane.isFailing = !isAcknowledged
    this.#endpoints.noteWrite(folder, isAcknowledged, clock.now())
    if (isAcknowledged) {
      this.#writing.delete(record)
      this.#counts.acknowledged++
      record.acknowledge(clock.now())
      times.note(record.steps, clock.now())
    } else {
      // On a device, an object has only one place. The write is repeated: the kernel only fails one that can no longer land.
      if (this.home?.region === undefined) {
        this.#retire(record)
        // Only the first of several failures in a row: a long pause must not fill the list with fresh names.
        if (!isFailing) this.#retries.add({ ...write, lane, folder, tries: 1, owed: write.before }, beganAt)
      } else this.#counts.unknown++
      await clock.sleep(RETRY_MS, stop)
    }
    return isAcknowledged
  }

  async #retry(access: Access, retired: Retired, stop: AbortSignal): Promise<'hung' | 'ended'> {
    const { owed, lane } = retired
    if (owed !== null && !(await this.#check(access, { object: owed, lane }, stop))) {
      this.#retries.giveBack('done')
      return 'ended'
    }
    return await this.pace.ahead(stop, (waitedMs) => this.#rewrite(access, retired, stop, waitedMs))
  }

  async #rewrite(access: Access, retired: Retired, stop: AbortSignal, waitedMs: number): Promise<'hung' | 'ended'> {
    const { clock, place } = this.#options
    const { owed, lane } = retired
    retired.folder = this.#endpoints.after(retired.folder)
    // No put is sent twice. A file gets the same bytes, because the judge must know all versions that a tear can mix.
    const version = retired.version + (place.isAtomic ? retired.tries++ : 0)
    const beganAt = clock.now()
    const isAcknowledged = await this.#send(access, 'write', retired.folder, { ...retired, version }, waitedMs)
    if (this.#isOver) throw stop.reason
    const hasHung = !isAcknowledged && clock.now() - beganAt > PAUSE_MS_MIN / 2
    this.#retries.giveBack(isAcknowledged ? 'done' : 'failed')
    if (isAcknowledged) this.#endpoints.noteWrite(retired.folder, true, clock.now())
    else this.#counts.unknown++
    // Only the first success counts: an audit can't tell later ones from it.
    if (isAcknowledged && owed === retired.before) {
      this.#counts.acknowledged++
      retired.owed = lane.record.acknowledgeRetry(retired, clock.now())
    }
    return hasHung ? 'hung' : 'ended'
  }

  /** Returns whether the storage has acknowledged the write. */
  #send(access: Access, op: 'write' | 'cold', folder: string, write: Write, waitedMs: number): Promise<boolean> {
    const { name, version, before } = write
    const { work, run, measure } = this.#options
    const object = { run, name, version, size: work.size }
    const send = (leaveOut?: LeaveOut): Promise<void> => access.write(folder, object, before === null, leaveOut)
    return measure(op, name, send, folder, waitedMs).then(
      () => true,
      () => false,
    )
  }

  #retire(record: LaneRecord): void {
    this.#writing.delete(record)
    this.#counts.unknown++
    record.retire()
  }

  /** Whether the object may be overwritten: an overwrite must not hide a loss. */
  async #check(access: Access, expected: Expected, stop: AbortSignal): Promise<boolean> {
    for (let tries = 0; tries < READ_TRIES;) {
      const waitedMs = await this.pace.untilDue(stop)
      const reads = this.#reads
      const outcome = await this.#read(access, 'check', expected, waitedMs)
      if (outcome !== 'failed') return outcome === 'right'
      await this.#options.clock.sleep(RETRY_MS, stop)
      if (this.#reads > reads) tries++
    }
    return false
  }

  async #readLane(access: Access, stop: AbortSignal): Promise<void> {
    const { clock } = this.#options
    while (true) {
      const waitedMs = await this.pace.untilDue(stop)
      const expected = this.#dueFailing() ?? this.#due() ?? this.#choose()
      const outcome = expected === null ? 'failed' : await this.#read(access, 'read', expected, waitedMs)
      if (outcome === 'failed') await clock.sleep(RETRY_MS, stop)
    }
  }

  /** It gets at most every second read, so that the others show whether the rest of the storage works. */
  #dueFailing(): Expected | null {
    const [failing, now] = [this.#failing, this.#options.clock.now()]
    if (failing === null || now < failing.dueAt || this.#random.below(2) === 0) return null
    failing.dueAt = now + FAILING_AGAIN_MS
    return failing
  }

  /** A stale object that is due. */
  #due(): Expected | null {
    const now = this.#options.clock.now()
    const due = [...this.#followed.values()].find(({ dueAt }) => dueAt <= now)
    if (due === undefined) return null
    due.dueAt = now + Math.max(AGAIN_MS_MIN, (now - due.since) / 10)
    return due
  }

  /** Every fourth read is of an own object: this agent knows at once what was acknowledged there. */
  #choose(): Expected | null {
    const random = this.#random
    const now = this.#options.clock.now()
    const others = [...this.#others.values()].filter(({ unseen }) => unseen === undefined || unseen.dueAt <= now)
    const writer = (random.below(4) === 0 ? undefined : others[random.below(others.length)]) ?? this.#own
    const choose = (isCold: boolean): Lane | undefined => {
      const lanes = writer.lanes.filter((lane) => lane.isCold === isCold && lane.record.steps > 0)
      return lanes[random.below(lanes.length)]
    }
    const hot = choose(false)
    const lane = (hot === undefined || random.below(COLD_EVERY) === 0 ? choose(true) : undefined) ?? hot
    if (lane === undefined) return null
    const { steps, slots } = lane.record
    const readsInOrder = lane.isCold && hot !== undefined
    const recent = Math.min(steps, random.below(2) === 0 ? RECENT_STEPS : slots)
    const object = lane.record.objectAt(
      (readsInOrder ? lane.coldReads++ % steps : steps - 1 - random.below(recent)) % slots,
    )
    return object === null ? null : { object, lane }
  }

  /** If an endpoint fails, the next one is asked: the object is only out of reach if none has it. */
  async #read(access: Access, op: 'read' | 'check', expected: Expected, waitedMs: number): Promise<Outcome> {
    const { work, run, clock, measure } = this.#options
    const { name, version } = expected.object
    const object = { run, name, version, size: work.size }
    const folders = expected.folder === undefined ? [] : [expected.folder]
    for (const folder of new Set([...folders, ...this.#endpoints.forRead()])) {
      const beganAt = clock.now()
      const read = (leaveOut?: LeaveOut): Promise<Returned> => access.read(folder, object, undefined, leaveOut)
      const data = await measure(op, name, read, folder, waitedMs).catch(() => undefined)
      if (this.#isOver) return 'failed'
      if (data === undefined) continue
      if (this.#failing?.object.name === name) this.#failing = null
      this.#reads++
      this.#endpoints.noteAnswer(folder)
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
    const isOnDevice = this.home?.region !== undefined
    const wrong = judge(data, { run, name, version, size: work.size, isAtomic: place.isAtomic, isOnDevice, writes })
    const isOld = wrong?.kind === 'old'
    const heardAt = isOld ? lane.times.heardOfNewer(object, wrong.behind ?? 0) : beganAt
    // Only its writer reads a retried object, so `at` is by this clock.
    const ageMs = Math.max(0, beganAt - (isOld && object.attempted === version ? object.at : heardAt))
    if (!this.#observe({ object, folder, beganAt, wrong, exists: data !== null, ageMs })) return false
    const followed = this.#followed.get(name)
    if (isOld && followed === undefined && this.#followed.size < FOLLOWED_MAX) {
      this.#followed.set(name, { ...expected, since: beganAt, dueAt: beganAt + AGAIN_MS_MIN })
    } else if (!isOld && followed?.folder === folder) this.#followed.delete(name)
    return wrong === null
  }

  /** False if the read doesn't count yet, because the object may just be on another host's disk. */
  #observe(read: Read): boolean {
    const writer = this.#others.get(read.object.writer)
    if (writer?.unseen !== undefined) {
      const { misses } = writer.unseen
      if (!read.exists) {
        misses.push(read)
        const triedMs = read.beganAt - (misses[0] ?? read).beganAt
        writer.unseen.dueAt = read.beganAt + Math.max(AGAIN_MS_MIN, triedMs * UNSEEN_AGAIN_SHARE)
        return false
      }
      writer.unseen = undefined
      for (const miss of misses) this.#observed.add(miss)
    }
    this.#observed.add(read)
    return true
  }

  /** Whether this agent knows that no write to the object has begun since the expected one. */
  #isUntouched({ object, lane: { record, isCold } }: Expected): boolean {
    if (isCold || object.writer !== this.#options.agent) return isCold
    const now = record.objectAt(object.step % record.slots)
    const isWritten = this.#writing.has(record) && record.next().name === object.name
    return now?.name === object.name && now.version === object.version && !isWritten
  }
}
