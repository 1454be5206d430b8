/** What one lane of a writer has had acknowledged: a counter and a few exceptions. Pure. */

import type { LaneLedger, Ledger } from './data.ts'

/** An object, and its last acknowledged write. */
export interface Acknowledged {
  readonly writer: string
  readonly name: string
  readonly lane: number
  readonly version: number
  /** The object's first version. If that is unknown, it is `version`. */
  readonly firstVersion: number
  /** The step that wrote this version. */
  readonly step: number
  /** When it was acknowledged, by the clock of its ledger, ms. Unless `isTimeExact`, it was at this time or before. */
  readonly at: number
  readonly isTimeExact: boolean
  /** The version of a write whose outcome is unknown. It equals `version` if a retry was acknowledged. */
  readonly attempted?: number
}

/** A write of a lane, and what it overwrites. */
export interface Write {
  readonly name: string
  readonly slot: number
  readonly generation: number
  readonly version: number
  readonly before: Acknowledged | null
}

/** Returns how many lanes of a writer overwrite objects. It has the same number for cold objects, which are written once. */
export function hotLanes(objects: number, concurrency: number): number {
  return Math.min(objects, Math.ceil(concurrency / 2))
}

const NO_AGES: LaneLedger['ages'] = []

/**
 * Keeps which version of each object the storage has acknowledged to one lane of a writer, and says what the lane writes next. The lane
 * writes its slots in turn, so a count of steps and a few exceptions are enough.
 */
export class LaneRecord {
  readonly slots: number
  readonly #writer: string
  readonly #lane: number
  #steps: number
  readonly #replaced: Map<number, readonly [generation: number, firstVersion: number]>
  readonly #aside: Map<number, readonly [version: number, at: number]>
  readonly #retired: LaneLedger['retired'][number][]
  /** When the latest step of each slot was completed. */
  readonly #times = new Map<number, number>()
  /** No step was completed after this time. */
  readonly #until: number
  /** Snapshots share these lists until one changes, so that nobody has to copy or compare them a hundred times a second. */
  #lists: Pick<LaneLedger, 'replaced' | 'aside' | 'retired'> | null = null

  /** `at`: the time of the ledger that `from` is a part of. */
  constructor(writer: string, lane: number, from: LaneLedger, at: number) {
    this.slots = from.slots
    this.#writer = writer
    this.#lane = lane
    this.#steps = from.steps
    this.#replaced = new Map(from.replaced.map(([slot, ...rest]) => [slot, rest]))
    this.#aside = new Map(from.aside.map(([slot, ...rest]) => [slot, rest]))
    this.#retired = [...from.retired]
    const first = from.steps - from.ages.length
    for (const [index, age] of from.ages.entries()) this.#times.set((first + index) % from.slots, at - age)
    this.#until = at - (from.ages[0] ?? 0)
  }

  static empty(writer: string, lane: number, slots: number): LaneRecord {
    return new LaneRecord(writer, lane, { slots, steps: 0, replaced: [], aside: [], retired: [], ages: [] }, 0)
  }

  get steps(): number {
    return this.#steps
  }

  get exceptions(): number {
    return this.#replaced.size + this.#aside.size + this.#retired.length
  }

  /** The write of the current step. */
  next(): Write {
    const [slot, generation] = [this.#slot, this.#generationOf(this.#slot)]
    return {
      name: this.#nameOf(slot, generation),
      slot,
      generation,
      version: this.#version,
      before: this.objectAt(slot),
    }
  }

  /** Records that the write of the current step was acknowledged, and moves to the next step. */
  acknowledge(at: number): void {
    if (this.#aside.delete(this.#slot)) this.#lists = null
    this.#complete(at)
  }

  /** Skips the current step, whose object read wrong. The object stays as it is, and the lane goes on. */
  setAside(at: number): void {
    const before = this.objectAt(this.#slot)
    if (before !== null) this.#aside.set(this.#slot, [before.version, before.at])
    this.#lists = null
    this.#complete(at)
  }

  /**
   * Gives up the object of the current step, whose write may still land: no later step writes it. The step is repeated with a fresh one.
   */
  retire(): void {
    const slot = this.#slot
    const [before, generation] = [this.objectAt(slot), this.#generationOf(slot)]
    if (before !== null) this.#retired.push([slot, generation, before.version, before.at, this.#version])
    this.#aside.delete(slot)
    this.#replaced.set(slot, [generation + 1, this.#version])
    this.#lists = null
  }

  /** Records that a retry of a failed write was acknowledged. The failed write may still land, so reads must accept its version. */
  acknowledgeRetry({ slot, generation, version }: Write, at: number): Acknowledged {
    const index = this.#retired.findIndex((one) => one[0] === slot && one[1] === generation)
    this.#retired[index < 0 ? this.#retired.length : index] = [slot, generation, version, Math.round(at), version]
    this.#lists = null
    return { ...this.#describe(slot, generation, version, Math.round(at)), attempted: version }
  }

  /** Returns the slot's current object with its last acknowledged write. Null if none was acknowledged. */
  objectAt(slot: number): Acknowledged | null {
    const [generation, firstVersion] = this.#replaced.get(slot) ?? [0, 1]
    const rounds = Math.ceil((this.#steps - slot) / this.slots)
    const [version, at] = this.#aside.get(slot) ?? [rounds, this.#times.get(slot)]
    return version < firstVersion ? null : this.#describe(slot, generation, version, at)
  }

  /** All objects with an acknowledged write. */
  objects(): Acknowledged[] {
    const current = Array.from({ length: Math.min(this.slots, this.#steps) }, (_, slot) => this.objectAt(slot) ?? [])
    const retired = this.#retired.map(([slot, generation, version, at, attempted]) => {
      return { ...this.#describe(slot, generation, version, at), attempted }
    })
    return [...current.flat(), ...retired]
  }

  /** Returns the lane's state for a ledger with the time `at`. Only the last `times` steps get their time. */
  snapshot(at: number, times: number): LaneLedger {
    const length = Math.min(times, this.slots, this.#steps)
    const ageOf = (step: number): number => Math.max(0, Math.round(at - (this.#times.get(step % this.slots) ?? at)))
    this.#lists ??= {
      replaced: [...this.#replaced].map(([slot, rest]) => [slot, ...rest]),
      aside: [...this.#aside].map(([slot, rest]) => [slot, ...rest]),
      retired: [...this.#retired],
    }
    const { replaced, aside, retired } = this.#lists
    const ages = length === 0 ? NO_AGES : Array.from({ length }, (_, index) => ageOf(this.#steps - length + index))
    return { slots: this.slots, steps: this.#steps, replaced, aside, retired, ages }
  }

  get #slot(): number {
    return this.#steps % this.slots
  }

  get #version(): number {
    return Math.floor(this.#steps / this.slots) + 1
  }

  #complete(at: number): void {
    this.#times.set(this.#slot, Math.round(at))
    this.#steps++
  }

  #generationOf(slot: number): number {
    return this.#replaced.get(slot)?.[0] ?? 0
  }

  #nameOf(slot: number, generation: number): string {
    return `${this.#writer}.${this.#lane}.${slot}.${generation}.dat`
  }

  #describe(slot: number, generation: number, version: number, at: number | undefined): Acknowledged {
    const [name, step] = [this.#nameOf(slot, generation), (version - 1) * this.slots + slot]
    const [current, since] = this.#replaced.get(slot) ?? [0, 1]
    const firstVersion = generation === 0 ? 1 : generation === current ? since : version
    const [writer, lane] = [this.#writer, this.#lane]
    return { writer, name, lane, version, firstVersion, step, at: at ?? this.#until, isTimeExact: at !== undefined }
  }
}

/** Rebuilds the record of each of a writer's lanes from its ledger. */
export function recordsOf({ writer, lanes, at }: Ledger): LaneRecord[] {
  return lanes.map((lane, index) => new LaneRecord(writer, index, lane, at))
}

/** Time between two ledgers that differ. It leaves 2 of the promised 10 ms for the network. */
export const TELL_MS = 8

/**
 * Tells whether the writer of this ledger (its record of acknowledged writes) was sending a new one within TELL_MS of each change. If so,
 * the ledger lacks at most the writes of a few milliseconds.
 */
export function isPrompt({ told }: Ledger): boolean {
  return told !== undefined && told.everyMs <= TELL_MS
}
