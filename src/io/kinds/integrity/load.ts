/** The load of an integrity stage on one agent: lanes that overwrite its objects, and lanes that read those of all agents. */

import { hashText, Random } from '../../shared/random.ts'
import type { Access, Place } from './access.ts'
import {
  DAMAGED_MAX,
  EXAMPLES_MAX,
  EXCEPTIONS_MAX,
  type Finding,
  type IntegrityWork,
  type Ledger,
  TIMES_MAX,
} from './data.ts'
import { judge, type Known, type Wrong } from './judge.ts'
import { type Acknowledged, HeardTimes, LaneRecord, recordsOf } from './ledger.ts'
import { contentsOf } from './sectors.ts'

/** Time for the load and the audit. Tests pass a simulated one. */
export interface Clock {
  now(): number
  sleep(ms: number, signal?: AbortSignal): Promise<void>
}

/** Counts an operation. `check`: the read that a write has to wait for. */
export type Measure = <T>(op: 'read' | 'write' | 'check', name: string, perform: () => Promise<T>) => Promise<T>

export interface LoadOptions {
  readonly work: Pick<IntegrityWork, 'objects' | 'size' | 'opsPerSecond'> & { readonly base: string }
  readonly run: string
  readonly sequence: number
  readonly agent: string
  readonly place: Pick<Place, 'uri' | 'isAtomic' | 'lanes'>
  readonly clock: Clock
  readonly measure: Measure
}

/** A lane waits this long after a failure, so pauses are measured to about this. */
export const RETRY_MS = 50
/** If an object can't be read this often while others can, its lane goes on without it. */
const READ_TRIES = 3
/** A stale object is read again after a tenth of its age, but not sooner than this. */
const AGAIN_MS_MIN = 20
/** Stale objects that are followed at the same time. */
const FOLLOWED_MAX = 8
/** An object that can't be read is tried again after this time, to find the end of its outage. */
const FAILING_AGAIN_MS = 100
/** Half of the reads choose among the last steps of a lane, where stale data is most likely. */
const RECENT_STEPS = 4
/** Operations may catch up with the rate by this much: timers are coarser than their intervals. */
const CATCH_UP_MS = 20

/** What a reader expects, and since when. */
interface Expected {
  readonly object: Acknowledged
  readonly heard: HeardTimes
}

interface Writer {
  serial: number
  records: readonly LaneRecord[]
  readonly heard: HeardTimes[]
}

export function findingOf(kind: Finding['kind'], folder: string, object: Acknowledged, wrong: Wrong): Finding {
  const { writer, name, version: expected, at: acknowledgedAt, isTimeExact } = object
  const { offset, found, detail } = wrong
  return { kind, object: folder + name, offset, expected, found, detail, writer, acknowledgedAt, isTimeExact }
}

export class Load {
  readonly #options: LoadOptions
  readonly #own: Writer
  readonly #others = new Map<string, Writer>()
  readonly #random: Random
  readonly #counts = { serial: 0, acknowledged: 0, unknown: 0, stale: 0, staleMsMax: 0 }
  readonly #seen = new Set<string>()
  readonly #damaged = new Map<string, Finding>()
  #stalest: Finding | null = null
  readonly #followed = new Map<string, Expected & { dueAt: number }>()
  #failing: (Expected & { dueAt: number }) | null = null
  /** Lanes whose write has no answer yet. */
  readonly #writing = new Set<LaneRecord>()
  #reads = 0
  #nextAt = 0
  #isOver = false

  constructor(options: LoadOptions) {
    const { work, agent, place } = options
    this.#options = options
    this.#random = new Random(hashText(agent))
    const lanes = Math.min(work.objects, Math.ceil(place.lanes.length / 2))
    const records = Array.from({ length: lanes }, (_, lane) =>
      LaneRecord.empty(agent, lane, Math.floor((work.objects + lane) / lanes)),
    )
    this.#own = { serial: 0, records, heard: records.map(() => new HeardTimes()) }
  }

  /** Lanes begin no operation after `stop`. Resolves when their last ones have ended. */
  async run(stop: AbortSignal): Promise<void> {
    const lanes = this.#options.place.lanes.map(async (access, lane) => {
      const [record, heard] = [this.#own.records[lane], this.#own.heard[lane]]
      try {
        if (record === undefined || heard === undefined) await this.#readLane(access, stop)
        else await this.#writeLane(access, record, heard, stop)
      } catch (error) {
        if (error !== stop.reason) throw error
      }
    })
    await Promise.all(lanes)
  }

  hear(ledger: Ledger): void {
    const { run, agent, clock } = this.#options
    if (ledger.run !== run || ledger.writer === agent) return
    const writer = this.#others.get(ledger.writer) ?? { serial: -1, records: [], heard: [] }
    this.#others.set(ledger.writer, writer)
    if (ledger.serial <= writer.serial) return
    writer.serial = ledger.serial
    writer.records = recordsOf(ledger)
    for (const [lane, { steps }] of writer.records.entries()) {
      writer.heard[lane] ??= new HeardTimes()
      writer.heard[lane].note(steps, clock.now())
    }
  }

  get exceptions(): number {
    return this.#own.records.reduce((sum, record) => sum + record.exceptions, 0)
  }

  /** Writes that have no answer yet become unknown, and later answers are ignored. Returns the last ledger. */
  finish(): Ledger {
    this.#isOver = true
    for (const record of this.#writing) this.#retire(record)
    return this.ledger()
  }

  ledger(): Ledger {
    const { work, run, sequence, agent, clock } = this.#options
    const { records } = this.#own
    const at = Math.ceil(clock.now())
    const times = this.#isOver ? Math.floor(TIMES_MAX / records.length) : 0
    this.#counts.serial++
    return {
      ...{ run, sequence, writer: agent, base: work.base, size: work.size, at, isFinal: this.#isOver, ...this.#counts },
      lanes: records.map((record) => record.snapshot(at, times)),
      seen: [...this.#seen],
      damaged: [...this.#damaged.keys()],
      examples: [
        ...[...this.#damaged.values()].slice(0, EXAMPLES_MAX),
        ...(this.#stalest === null ? [] : [this.#stalest]),
      ],
    }
  }

  /** Waits for the next turn of the rate. Throws the reason of `stop`. */
  async #turn(stop: AbortSignal): Promise<void> {
    const { work, clock } = this.#options
    if (work.opsPerSecond !== null) {
      const at = Math.max(this.#nextAt, clock.now() - CATCH_UP_MS)
      this.#nextAt = at + 1000 / work.opsPerSecond
      if (at > clock.now()) await clock.sleep(at - clock.now(), stop)
    }
    stop.throwIfAborted()
  }

  async #writeLane(access: Access, record: LaneRecord, heard: HeardTimes, stop: AbortSignal): Promise<void> {
    const { work, run, clock, measure } = this.#options
    while (this.exceptions < EXCEPTIONS_MAX) {
      const { name, version, before } = record.next()
      if (before !== null && !(await this.#check(access, { object: before, heard }, stop))) {
        record.setAside(clock.now())
        continue
      }
      await this.#turn(stop)
      const data = contentsOf({ run, name }, version, work.size)
      this.#writing.add(record)
      const isAcknowledged = await measure('write', name, () => access.write(name, data, before === null)).then(
        () => true,
        () => false,
      )
      if (this.#isOver) return
      if (isAcknowledged) {
        this.#writing.delete(record)
        this.#counts.acknowledged++
        record.acknowledge(clock.now())
        heard.note(record.steps, clock.now())
      } else {
        this.#retire(record)
        await clock.sleep(RETRY_MS, stop)
      }
    }
  }

  #retire(record: LaneRecord): void {
    this.#writing.delete(record)
    this.#counts.unknown++
    record.retire()
  }

  /** Whether the object may be overwritten: an overwrite must not hide a loss. */
  async #check(access: Access, expected: Expected, stop: AbortSignal): Promise<boolean> {
    for (let tries = 0; tries < READ_TRIES; ) {
      await this.#turn(stop)
      const reads = this.#reads
      const outcome = await this.#read(access, 'check', expected)
      if (outcome !== 'failed') return outcome === 'right'
      await this.#options.clock.sleep(RETRY_MS, stop)
      if (this.#reads > reads) tries++
    }
    return false
  }

  async #readLane(access: Access, stop: AbortSignal): Promise<void> {
    const { clock } = this.#options
    while (true) {
      await this.#turn(stop)
      const expected = this.#dueFailing() ?? this.#due() ?? this.#choose()
      const outcome = expected === null ? 'failed' : await this.#read(access, 'read', expected)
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

  /** A stale object whose turn has come. */
  #due(): Expected | null {
    const now = this.#options.clock.now()
    const due = [...this.#followed.values()].find(({ dueAt }) => dueAt <= now)
    if (due === undefined) return null
    due.dueAt = now + Math.max(AGAIN_MS_MIN, (now - due.heard.of(due.object.step)) / 10)
    return due
  }

  /** Every fourth read is of an own object: this agent knows at once what was acknowledged there. */
  #choose(): Expected | null {
    const random = this.#random
    const others = [...this.#others.values()]
    const writer = (random.below(4) === 0 ? undefined : others[random.below(others.length)]) ?? this.#own
    const lane = random.below(writer.records.length)
    const [record, heard] = [writer.records[lane], writer.heard[lane]]
    if (record === undefined || heard === undefined || record.steps === 0) return null
    const back = random.below(Math.min(record.steps, random.below(2) === 0 ? RECENT_STEPS : record.slots))
    const object = record.objectAt((record.steps - 1 - back) % record.slots)
    return object === null ? null : { object, heard }
  }

  async #read(access: Access, op: 'read' | 'check', expected: Expected): Promise<'right' | 'wrong' | 'failed'> {
    const { work, run, place, clock, measure } = this.#options
    const { name, version, writer } = expected.object
    const beganAt = clock.now()
    const data = await measure(op, name, () => access.read(name)).catch(() => undefined)
    if (data === undefined) this.#failing ??= { ...expected, dueAt: clock.now() + FAILING_AGAIN_MS }
    else if (this.#failing?.object.name === name) this.#failing = null
    if (data === undefined || this.#isOver) return 'failed'
    this.#reads++
    if (data !== null) this.#seen.add(writer)
    const writes: Known['writes'] = op === 'check' ? 'none' : 'running'
    const wrong = judge(data, { run, name, version, size: work.size, isAtomic: place.isAtomic, writes })
    if (wrong?.kind === 'old') this.#noteStale(expected, wrong, beganAt)
    else this.#followed.delete(name)
    if (wrong?.kind === 'corrupt' && this.#damaged.size < DAMAGED_MAX && !this.#damaged.has(name)) {
      this.#damaged.set(name, findingOf('corrupt', place.uri, expected.object, wrong))
    }
    return wrong === null ? 'right' : 'wrong'
  }

  #noteStale(expected: Expected, wrong: Wrong, beganAt: number): void {
    const { object, heard } = expected
    const ms = Math.max(0, beganAt - heard.of(object.step))
    this.#counts.stale++
    if (ms >= this.#counts.staleMsMax) {
      this.#counts.staleMsMax = ms
      this.#stalest = findingOf('stale', this.#options.place.uri, object, wrong)
    }
    if (this.#followed.size < FOLLOWED_MAX && !this.#followed.has(object.name)) {
      this.#followed.set(object.name, { ...expected, dueAt: beganAt + AGAIN_MS_MIN })
    }
  }
}
