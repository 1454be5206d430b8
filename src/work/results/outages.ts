/** Finds outages from failed operations: times in which some objects can't be used while others can. Pure. */

import { z } from 'zod'
import { type Calm, Calms, cutAt, WAVE_GAP_MAX } from './calms.ts'
import { endOf, isMostlyIn, longest, PAUSE_MS_MIN, PAUSES_MAX, type Pause, pauseSchema, TOLERANCE_MS } from './spans.ts'
import { Streaks } from './streaks.ts'

/** `hasHung`: it is one operation that got no answer for this long. Otherwise operations failed. */
export const outageSchema = pauseSchema.extend({ hasHung: z.literal(true).exactOptional() })
export type Outage = z.infer<typeof outageSchema>

/** An outage from the start of its first failure to the end of its last one, unless a pause explains it. */
export interface Suspected extends Outage {
  /** Its last failure came after a long wait, as with a timeout. Then the next try may have waited too before it succeeded. */
  readonly hasWaited?: boolean
}

/** Failed objects that are watched at the same time. The same as in native/load.h. */
export const WATCHED = 1024

/** Lanes of the C module only report a success if its key is here. */
export interface WatchList {
  /** Each key is at the position that its lowest bits give; 0: free. */
  readonly keys: Int32Array
  /** One number: how many keys there are. */
  readonly count: Int32Array
}

/**
 * Returns the hash by which an `OutageTracker` watches one kind of operation (`group`, an index) on object `number`. Never 0. The same as
 * `is_watched` in native/lane.c.
 */
export function keyOf(group: number, number: number): number {
  return (Math.imul(group + 1, 0x9e3779b1) + (number | 0)) | (1 << 30)
}

/** An object must fail this often in a row, and more often if other objects fail at random. */
const FAILURES_MIN = 3
/** Two failures are enough if operations waited for the object for this share of the time. */
const UNBROKEN_SHARE = 0.75
/** The accepted chance that random errors look like an outage of one object. */
const CHANCE_MAX = 0.01
/** An object that hasn't failed for this long gives its place in the list to another one, ms. */
const KEPT_MS = 10_000
/** A failure that took this long was no refusal: the storage didn't answer. Timers of 1 s may fire a little early. */
const WAITED_MS = 900
/** An object still fails at the end if its last failure is less than this many of its usual gaps ago. */
const OPEN_GAPS = 5
/** Each failure of a wave allows for WAVE_GAP_MAX successes. This credit adds up to a limit, and the wave ends when it is used up. */
const CREDIT_MAX = 60
const WAVE_FAILURES_MIN = 10
/** A wave is random if its objects work at their next attempt this much more often than they fail again. */
const BACK_MAX = 3

/** Failures of one object, or of a wave. */
interface Failures {
  readonly op: string
  fromMs: number
  untilMs: number
  count: number
  /** Time in which one of these operations was under way. */
  waitedMs: number
  /** How long the last one took. */
  lastMs: number
}

/** Failures of many objects. It shows an outage of objects that are chosen too seldom to fail twice. */
interface Wave extends Failures {
  credit: number
  /** Successes of this kind of operation at its last failure. */
  successes: number
  /** Its objects that worked at their next attempt, less those that failed again. */
  back: number
  /** When it last failed with a success just before. Since then, all operations of its kind have failed. */
  mixedMs: number
  /** The end of its last pause, in which everything failed. */
  pausedUntilMs: number
  /** By key: when the objects that have worked again since its last failure did so. */
  readonly recoveredMs: Map<number, number>
}

/** An outage, unless it is chance or calms divide it. */
interface Found extends Suspected {
  /** Failures of its object; null for a wave. */
  readonly inRow: number | null
  /** Its object timed out again and again, which is never chance. */
  readonly isUnbroken: boolean
}

/**
 * Finds outages from the failures and successes of a load: times in which some objects couldn't be used while others could. Times are ms
 * from the start of the stage. A key stands for one kind of operation on one object.
 */
export class OutageTracker {
  readonly #successesOf: (op: string) => number
  #list: WatchList = { keys: new Int32Array(WATCHED), count: new Int32Array(1) }
  /** By their position in the list. */
  readonly #objects = new Map<number, Failures>()
  readonly #waves = new Map<string, Wave>()
  /** By operation: objects that failed once, and then worked. */
  readonly #sporadic = new Map<string, number>()
  readonly #calms: Calms
  readonly #streaks = new Streaks()
  #found: Found[] = []
  /** The times from the end of a pause until an object that had recovered failed again (a relapse), the earliest first. */
  #breaks: Pause[] = []
  /** When a failed object last worked again. */
  #backMs = Number.NEGATIVE_INFINITY

  /** `successesOf`: how many operations of a kind have succeeded so far. */
  constructor(successesOf: (op: string) => number) {
    this.#successesOf = successesOf
    this.#calms = new Calms(successesOf)
  }

  /** Keeps the keys in this empty list. Call it before the load. */
  shareList(list: WatchList): void {
    this.#list = list
  }

  /** Goes on with a copy. Call it before the memory of a shared list is freed. */
  unshareList(): void {
    this.#list = { keys: this.#list.keys.slice(), count: this.#list.count.slice() }
  }

  /** Whether any failed object is watched. While it is false, successes don't matter. */
  get isWatching(): boolean {
    return this.#objects.size > 0
  }

  /** Notes a failed operation, and watches its object. `key` is null for an object that is never used again. */
  failed(op: string, key: number | null, fromMs: number, untilMs: number): void {
    const first = { op, fromMs: Math.max(0, fromMs), untilMs, count: 0, waitedMs: 0, lastMs: 0 }
    this.#calms.failed(op, first.fromMs, untilMs)
    this.#streaks.failed(op, first.fromMs, untilMs, this.#successesOf(op))

    const wave = this.#waveOf(first, key)
    const object = key === null ? undefined : this.#watch(key, first)
    if (object !== undefined && object.count > 0) wave.back--
    for (const one of object === undefined ? [wave] : [wave, object]) {
      one.waitedMs += Math.max(0, untilMs - Math.max(first.fromMs, one.count > 0 ? one.untilMs : 0))
      one.count++
      one.lastMs = untilMs - first.fromMs
      one.fromMs = Math.min(one.fromMs, first.fromMs)
      one.untilMs = Math.max(one.untilMs, untilMs)
    }
  }

  succeeded(key: number, atMs: number): void {
    const slot = key & (WATCHED - 1)
    const object = this.#list.keys[slot] === key ? this.#objects.get(slot) : undefined
    if (object === undefined) return

    const { op, fromMs, untilMs, count } = object
    this.#release(slot, object)
    this.#calms.recovered(op)
    this.#backMs = atMs
    if (count === 1) this.#sporadic.set(op, (this.#sporadic.get(op) ?? 0) + 1)
    const wave = this.#waves.get(op)
    wave?.recoveredMs.set(key, atMs)
    if (wave === undefined || fromMs < wave.fromMs) return

    // Most objects come back after a pause, also if one shard stays broken. So they don't show that the later failures are random.
    if (untilMs > wave.pausedUntilMs) wave.back++
    if (wave.back < BACK_MAX && this.isWatching) return

    this.#endWave(wave)
    // If all failed objects work again, later failures are another outage.
    if (this.isWatching) this.#streaks.lookedRandom(op)
    else this.#streaks.end(op)
  }

  /**
   * The times until `atMs` that may have been one outage each: see streaks.ts. The outages are among them, undivided by relapses, because
   * requests that fail at random cause relapses too.
   */
  streaks(atMs: number): Suspected[] {
    return [...this.#streaks.dividedBy(this.#calms.byKind(), atMs), ...this.#outagesIn(this.#foundUntil(atMs))]
  }

  /** The outages, if the load ends at this time. It changes nothing, so the load may go on. */
  finish(atMs: number): Suspected[] {
    return this.#outagesIn(this.#foundUntil(atMs).flatMap((one) => dividedAtBreaks(one, this.#breaks)))
  }

  #outagesIn(found: readonly Found[]): Suspected[] {
    return this.#sifted(found).map(({ inRow, isUnbroken, ...outage }) => outage)
  }

  #foundUntil(atMs: number): Found[] {
    const isOpen = (one: Failures): boolean =>
      one.untilMs > this.#backMs && atMs - one.untilMs <= Math.max(PAUSE_MS_MIN, OPEN_GAPS * gapOf(one))
    const objects = [...this.#objects.values()].flatMap((object) => ofObject(object, isOpen(object)))
    const waves = [...this.#waves.values()].flatMap((wave) =>
      ofWave(wave, isOpen(wave) && this.#successesOf(wave.op) - wave.successes <= CREDIT_MAX),
    )
    return [...this.#found, ...objects, ...waves]
  }

  #waveOf(first: Failures, key: number | null): Wave {
    const successes = this.#successesOf(first.op)
    const known = this.#waves.get(first.op)
    if (known !== undefined && successes - known.successes > known.credit) this.#endWave(known)

    const fresh = { ...first, credit: 0, successes, back: 0, mixedMs: first.untilMs, pausedUntilMs: 0 }
    const wave = this.#waves.get(first.op) ?? { ...fresh, recoveredMs: new Map() }
    this.#waves.set(first.op, wave)
    if (key !== null && isRelapse(wave, key, first.fromMs, successes)) {
      const between = { op: first.op, fromMs: wave.untilMs, ms: first.fromMs - wave.untilMs }
      this.#breaks = [...this.#breaks.slice(1 - PAUSES_MAX), between]
    }

    wave.recoveredMs.clear()
    if (successes > wave.successes) wave.mixedMs = first.untilMs
    if (first.untilMs - wave.mixedMs > PAUSE_MS_MIN) wave.pausedUntilMs = first.untilMs

    wave.credit = Math.min(CREDIT_MAX, wave.credit - (successes - wave.successes) + WAVE_GAP_MAX)
    wave.successes = successes
    return wave
  }

  #endWave(wave: Wave): void {
    this.#waves.delete(wave.op)
    this.#add(ofWave(wave, false))
  }

  /** Undefined if another object has its place. */
  #watch(key: number, first: Failures): Failures | undefined {
    const slot = key & (WATCHED - 1)
    const known = this.#objects.get(slot)
    if (known !== undefined) {
      if (this.#list.keys[slot] === key) return known
      if (first.untilMs - known.untilMs < KEPT_MS) return undefined
      this.#release(slot, known)
    }
    this.#objects.set(slot, first)
    this.#publish(slot, key)
    return first
  }

  #release(slot: number, object: Failures): void {
    this.#objects.delete(slot)
    this.#publish(slot, 0)
    this.#add(ofObject(object, false))
  }

  #publish(slot: number, key: number): void {
    this.#list.keys[slot] = key
    this.#list.count[0] = this.#objects.size
  }

  #add(found: readonly Found[]): void {
    this.#found.push(...found)
    if (this.#found.length > 2 * PAUSES_MAX) this.#found = this.#sifted(this.#found)
  }

  #sifted(found: readonly Found[]): Found[] {
    const calms = this.#calms.byKind()
    const real = found.filter((one) => !this.#isChance(one))
    return joinOutages(real.flatMap((one) => partsOf(one, calms.get(one.op) ?? [])))
  }

  #isChance({ op, inRow, isUnbroken }: Found): boolean {
    const sporadic = this.#sporadic.get(op) ?? 0
    if (inRow === null || isUnbroken || sporadic === 0) return false
    return sporadic * (sporadic / Math.max(sporadic, this.#successesOf(op))) ** (inRow - 1) > CHANCE_MAX
  }
}

/**
 * Whether the first failure after a pause is a new fault. A few successes after a pause prove nothing, because the load may just not have
 * come to a broken object. But this object has worked since the pause, and then broke again.
 */
function isRelapse(wave: Wave, key: number, failedFromMs: number, successes: number): boolean {
  const recoveredMs = wave.recoveredMs.get(key)
  if (recoveredMs === undefined || recoveredMs > failedFromMs || wave.untilMs > wave.pausedUntilMs) return false

  return successes - wave.successes > WAVE_GAP_MAX && failedFromMs - wave.untilMs > TOLERANCE_MS
}

/** Divides a wave at its breaks. An open one stays whole, because its last part may be too short to count. */
function dividedAtBreaks(found: Found, breaks: readonly Pause[]): Found[] {
  if (found.inRow !== null || found.isOpen) return [found]

  const own = breaks.filter(({ op }) => op === found.op)
  return cutAt(found, own).map((part) => ({ ...found, ...part }))
}

/**
 * An object may fail in two faults without being chosen in between. If other objects recovered in the calm, nothing says that this
 * one didn't. If none did, the failures of an object in a row are all that is known about it, and they stay one outage.
 */
function partsOf({ isOpen, ...found }: Found, calms: readonly Calm[]): Found[] {
  const parts = cutAt(found, found.inRow === null ? calms : calms.filter(({ dividesObjects }) => dividesObjects))
  return parts
    .map((part) => ({ ...found, ...part, ...(isOpen && part === parts.at(-1) && { isOpen }) }))
    .filter(({ ms }) => ms > PAUSE_MS_MIN)
}

function ofObject(object: Failures, isOpen: boolean): Found[] {
  return object.count >= FAILURES_MIN || isUnbroken(object) ? foundIn(object, isOpen, object.count) : []
}

function ofWave(wave: Wave, isOpen: boolean): Found[] {
  return wave.count >= WAVE_FAILURES_MIN ? foundIn(wave, isOpen, null) : []
}

/** It ends with its last failure: an object may have worked long before it was chosen again. */
function foundIn(failures: Failures, isOpen: boolean, inRow: number | null): Found[] {
  const { op, fromMs, untilMs, lastMs } = failures
  if (untilMs - fromMs <= PAUSE_MS_MIN) return []

  const span = { op, fromMs, ms: untilMs - fromMs, ...(isOpen && { isOpen }) }
  return [{ ...span, hasWaited: lastMs > WAITED_MS, inRow, isUnbroken: isUnbroken(failures) }]
}

function isUnbroken({ fromMs, untilMs, count, waitedMs }: Failures): boolean {
  return count > 1 && waitedMs > UNBROKEN_SHARE * (untilMs - fromMs)
}

/** The usual time between two failures. */
function gapOf({ fromMs, untilMs, count }: Failures): number {
  return (untilMs - fromMs) / Math.max(1, count - 1)
}

/** Joins the outages of one operation that mostly overlap, because many objects show the same outage. Keeps the PAUSES_MAX longest. */
export function joinOutages<T extends Outage>(outages: readonly T[]): T[] {
  const kept: T[] = []
  for (const one of outages.toSorted((a, b) => b.ms - a.ms)) {
    const at = kept.findIndex((longer) => longer.op === one.op && isMostlyIn(one, longer))
    const longer = kept[at]
    if (longer === undefined) kept.push(one)
    else kept[at] = joined(longer, one)
  }
  return longest(kept)
}

/** Each object is only chosen now and then, so failures last from the first of any to the last of any. A hang stays one operation's. */
function joined<T extends Outage>(longer: T, other: T): T {
  const both = { ...longer, ...(other.isOpen && { isOpen: true }) }
  if (longer.hasHung || other.hasHung) return both

  const fromMs = Math.min(longer.fromMs, other.fromMs)
  return { ...both, fromMs, ms: Math.max(endOf(longer), endOf(other)) - fromMs }
}
