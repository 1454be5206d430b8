/** The load of an integrity stage on one agent, and its writes. load-reader.ts has the reads, and load-state.ts explains the words. */

import {
  EXCEPTIONS_MAX,
  type Home,
  type Ledger,
  MARKS_MAX,
  type Region,
  TIMES_MAX,
} from '../../../work/kinds/integrity/data.ts'
import { folderOf } from '../../../work/kinds/integrity/folder.ts'
import { type Acknowledged, hotLanes, LaneRecord, type Write } from '../../../work/kinds/integrity/ledger.ts'
import { PAUSE_MS_MIN } from '../../../work/results/spans.ts'
import type { LeaveOut } from '../../engine/meters/call-meter.ts'
import type { Access } from './access.ts'
import { Endpoints } from './endpoints.ts'
import type { LaneTimes } from './lane-times.ts'
import { LoadReader } from './load-reader.ts'
import { type Lane, type LoadOptions, type LoadState, laneOf, RETRY_MS } from './load-state.ts'
import { Pace } from './pace.ts'
import { Retries } from './retries.ts'

/** Before the load, cold objects get as long as its duration, and at least this. */
const COLD_MS_MIN = 60_000

/** The failed write of a retired object. It was sent `tries` times, last through `folder`. `owed`: what a read must find. */
type Retired = Write & { readonly lane: Lane; folder: string; tries: number; owed: Acknowledged | null }

function marksOf(lanes: readonly Lane[], at: number): NonNullable<Ledger['marks']> {
  return lanes.map(({ times }) => times.marks(at, MARKS_MAX / lanes.length))
}

/** Runs the lanes: some overwrite this agent's objects, and others read those of all agents. It keeps the ledger of acknowledged writes. */
export class Load {
  /** For its ledgers, once the load has begun. */
  loadAfterMs: number | undefined
  readonly pace: Pace
  readonly #options: LoadOptions
  readonly #state: LoadState
  readonly #reader: LoadReader
  readonly #since: number
  readonly #counts = { serial: 0, acknowledged: 0, unknown: 0 }
  readonly #retries = new Retries<Retired>()
  #endedColdLanes = 0
  #hasBegun = false

  constructor(options: LoadOptions) {
    const { work, run, agent, agentIndex, place, clock } = options
    this.#options = options
    this.pace = new Pace(work.opsPerSecond, clock, work.throughput)
    this.#since = Math.floor(clock.now())
    const folders = work.bases.map((base) => base + folderOf(run))
    const endpoints = new Endpoints(folders, agentIndex)
    // The hot lanes divide the objects among them, and so do the cold ones.
    const hot = hotLanes(work.objects, place.lanes.length)
    const lanes = Array.from({ length: 2 * hot }, (_, index) =>
      laneOf(LaneRecord.empty(agent, index, Math.floor((work.objects + (index % hot)) / hot)), index >= hot),
    )
    this.#state = { lanes, writing: new Set(), endpoints, pace: this.pace, home: undefined, isOver: false }
    this.#reader = new LoadReader(options, this.#state)
  }

  /** Where this writer's objects are. Set it before the first ledger is made or heard. */
  set home(home: Home | undefined) {
    this.#state.home = home
  }

  /** Resolves when all lanes have ended. Only cold objects are written before `begun`, and no operation begins after `stop`. */
  async run(stop: AbortSignal, begun = Promise.resolve()): Promise<void> {
    stop.addEventListener('abort', () => this.pace.end(), { once: true })
    const gate = begun.then(() => {
      this.#hasBegun = true
    })
    const own = this.#state.lanes
    const lanes = this.#options.place.lanes.map(async (access, index) => {
      const [hot, cold] = [own[index], own[index + own.length / 2]]
      const isWriter = hot !== undefined && cold !== undefined
      try {
        if (isWriter) await this.#writeCold(access, cold, stop).finally(() => this.#endedColdLanes++)
        await gate
        if (isWriter) await this.#writeHot(access, hot, stop)
        else await this.#reader.runLane(access, stop)
      } catch (error) {
        if (error !== stop.reason) throw error
      }
    })
    await Promise.all(lanes)
  }

  /** Takes another writer's ledger, so that reads know what to expect of its objects. Old ledgers, and those of other runs, are ignored. */
  hear(ledger: Ledger): void {
    this.#reader.hear(ledger)
  }

  /** The entries that the ledger needs for objects that are retired or set aside. Writing stops at EXCEPTIONS_MAX. */
  get exceptions(): number {
    return this.#state.lanes.reduce((sum, { record }) => sum + record.exceptions, 0)
  }

  /** Cold objects that were written. */
  get cold(): number {
    return this.#state.lanes.reduce((sum, { record, isCold }) => sum + (isCold ? record.steps : 0), 0)
  }

  get isWritingCold(): boolean {
    return this.#endedColdLanes < this.#state.lanes.length / 2
  }

  /** Indexes of the bases that never answered, although another one did. */
  get dead(): number[] {
    return this.#state.endpoints.dead()
  }

  /** Indexes of the bases that only answered reads. */
  get readOnly(): number[] {
    return this.#state.endpoints.readOnly()
  }

  timesOf(writer: string, lane: number): LaneTimes | undefined {
    const lanes = writer === this.#options.agent ? this.#state.lanes : this.#reader.others.get(writer)?.lanes
    return lanes?.[lane]?.times
  }

  /** Returns the ledger of a writer that died, with the times of its steps as this agent heard of them. */
  withMarks(ledger: Ledger): Ledger {
    const lanes = this.#reader.others.get(ledger.writer)?.lanes
    return lanes === undefined || ledger.marks !== undefined ? ledger : { ...ledger, marks: marksOf(lanes, ledger.at) }
  }

  /** Returns a writer's region of the raw device. Undefined without a device, and for a writer that this agent hasn't heard of. */
  regionOf(writer: string): Region | undefined {
    return writer === this.#options.agent ? this.#state.home?.region : this.#reader.others.get(writer)?.region
  }

  /** Ends the load, and returns the last ledger. Writes that have no answer yet become unknown, and later answers are ignored. */
  finish(): Ledger {
    this.#state.isOver = true
    for (const record of this.#state.writing) this.#retire(record)
    return this.ledger()
  }

  /** Returns this writer's ledger as it is now, each time with a higher serial. */
  ledger(timesMax: number = TIMES_MAX): Ledger {
    const { work, run, sequence, agent, agentIndex, clock } = this.#options
    const { lanes } = this.#state
    const at = Math.ceil(clock.now())
    const times = this.#state.isOver ? Math.floor(timesMax / lanes.length) : 0
    const base = work.bases[agentIndex % work.bases.length] ?? ''
    this.#counts.serial++
    return {
      ...{ run, sequence, writer: agent, base, size: work.size, at, since: this.#since, isFinal: this.#state.isOver },
      ...(this.#state.home && { home: this.#state.home }),
      ...(this.loadAfterMs !== undefined && { loadAfterMs: this.loadAfterMs }),
      ...this.#counts,
      lanes: lanes.map(({ record }) => record.snapshot(at, times)),
      coldFrom: lanes.length / 2,
      ...(this.#state.isOver && { marks: marksOf(lanes, at) }),
      ...this.#reader.observed.findings(),
    }
  }

  /**
   * Writes a lane's cold objects, without a limit on the rate. If the load begins meanwhile, they get half of its duration. A failed write
   * doesn't count against that time, and a slow one counts for a tenth of the duration at most.
   */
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

  /** Overwrites a lane's hot objects in turn, each after a read has found it right. Retries of failed writes go first. */
  async #writeHot(access: Access, lane: Lane, stop: AbortSignal): Promise<void> {
    const { record, times } = lane
    while (this.exceptions < EXCEPTIONS_MAX) {
      const retired = this.#retries.take(this.#options.clock.now())
      // After a retry that hung, the lane's next write might hang too, and leave a gap between the tries.
      if (retired !== undefined && (await this.#retry(access, retired, stop)) === 'hung') continue
      const { before } = record.next()
      if (before === null || (await this.#reader.mayOverwrite(access, { object: before, lane }, stop))) {
        await this.pace.ahead(stop, (waitedMs) => this.#write(access, lane, stop, waitedMs))
      } else {
        this.#state.writing.delete(record)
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
    const folder = this.#state.endpoints.forWrite(beganAt)
    this.#state.writing.add(record)
    const isAcknowledged = await this.#send(access, isCold ? 'cold' : 'write', folder, write, waitedMs)
    if (this.#state.isOver) throw stop.reason
    lane.isFailing = !isAcknowledged
    this.#state.endpoints.noteWrite(folder, isAcknowledged, clock.now())
    if (isAcknowledged) {
      this.#state.writing.delete(record)
      this.#counts.acknowledged++
      record.acknowledge(clock.now())
      times.note(record.steps, clock.now())
    } else {
      // On a device, an object has only one place. The write is repeated: the kernel only fails one that can no longer land.
      if (this.#state.home?.region === undefined) {
        this.#retire(record)
        // Only the first of several failures in a row: a long pause must not fill the list with fresh names.
        if (!isFailing) this.#retries.add({ ...write, lane, folder, tries: 1, owed: write.before }, beganAt)
      } else this.#counts.unknown++
      await clock.sleep(RETRY_MS, stop)
    }
    return isAcknowledged
  }

  /** Writes a retired object again, to see whether its outage has ended. An object that reads wrong is left alone. */
  async #retry(access: Access, retired: Retired, stop: AbortSignal): Promise<'hung' | 'ended'> {
    const { owed, lane } = retired
    if (owed !== null && !(await this.#reader.mayOverwrite(access, { object: owed, lane }, stop))) {
      this.#retries.giveBack('done')
      return 'ended'
    }
    return await this.pace.ahead(stop, (waitedMs) => this.#rewrite(access, retired, stop, waitedMs))
  }

  async #rewrite(access: Access, retired: Retired, stop: AbortSignal, waitedMs: number): Promise<'hung' | 'ended'> {
    const { clock, place } = this.#options
    const { owed, lane } = retired
    retired.folder = this.#state.endpoints.after(retired.folder)
    // No put is sent twice. A file gets the same bytes, because the judge must know all versions that a tear can mix.
    const version = retired.version + (place.isAtomic ? retired.tries++ : 0)
    const beganAt = clock.now()
    const isAcknowledged = await this.#send(access, 'write', retired.folder, { ...retired, version }, waitedMs)
    if (this.#state.isOver) throw stop.reason
    const hasHung = !isAcknowledged && clock.now() - beganAt > PAUSE_MS_MIN / 2
    this.#retries.giveBack(isAcknowledged ? 'done' : 'failed')
    if (isAcknowledged) this.#state.endpoints.noteWrite(retired.folder, true, clock.now())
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
    this.#state.writing.delete(record)
    this.#counts.unknown++
    record.retire()
  }
}
