/** When this agent heard of the steps of one lane, and which steps left their object alone. Pure. */

import type { Ledger } from '../../../work/kinds/integrity/data.ts'
import type { Acknowledged } from '../../../work/kinds/integrity/ledger.ts'

/** Entries of each list. With more, times are thinned out, which can only make a stale read look younger. */
const ENTRIES_MAX = 20_000
/** After thinning, the gap between two entries is about this share of their age. */
const GAP_SHARE = 0.002

/** `heardAt` is by this agent's clock and `toldAt` by the writer's, both in ms. */
type Entry = readonly [steps: number, heardAt: number, toldAt: number]

/**
 * Records when this agent heard of the writes (steps) of one writer's lane, to tell how old stale data is, and when lost writes were
 * acknowledged.
 */
export class LaneTimes {
  readonly #slots: number
  #entries: Entry[] = []
  /** By slot and version: the object still had that version after this many steps. */
  readonly #kept = new Map<string, number>()
  /** `#kept` is incomplete before this step. */
  #knownFrom = 0

  constructor(slots: number) {
    this.#slots = slots
  }

  /** Records that the lane had done this many steps: at `heardAt` by this agent's clock, and at `toldAt` by the writer's. */
  note(steps: number, heardAt: number, toldAt = heardAt): void {
    if (steps <= (this.#entries.at(-1)?.[0] ?? -1)) return
    this.#entries.push([steps, heardAt, toldAt])
    if (this.#entries.length <= ENTRIES_MAX) return
    let nextAt = 0
    this.#entries = this.#entries.filter(([, at]) => {
      if (at < nextAt) return false
      nextAt = at + 1 + (heardAt - at) * GAP_SHARE
      return true
    })
  }

  /** At most `max` pairs of steps and their age at `at`, oldest first. The gap after each is a share of its age. */
  marks(at: number, max: number): [steps: number, age: number][] {
    for (let share = GAP_SHARE; ; share *= 1.5) {
      let nextAge = Number.POSITIVE_INFINITY
      const marks = this.#entries.flatMap(([steps, , toldAt]): [number, number][] => {
        const age = Math.max(0, Math.ceil(at - toldAt))
        if (age > nextAge) return []
        nextAge = age / (1 + share) - 1
        return [[steps, age]]
      })
      if (marks.length <= max) return marks
    }
  }

  /**
   * Records that the object in `slot` still had `version` after this many steps. The writer has set it aside, so the versions of the steps
   * that skipped it were never written.
   */
  noteKept(slot: number, version: number, steps: number): void {
    this.#kept.set(`${slot} ${version}`, steps)
    for (const [key, until] of this.#kept) {
      if (this.#kept.size <= ENTRIES_MAX) return
      this.#kept.delete(key)
      this.#knownFrom = Math.max(this.#knownFrom, until)
    }
  }

  /** When this agent first heard of a version of `object` that is newer than `found`; infinite if it never did, or can't tell. */
  heardOfNewer(object: Acknowledged, found: number): number {
    // A retry is acknowledged later than its step, so that time would make the data look too old.
    if (object.attempted === object.version) return Number.POSITIVE_INFINITY
    const step = this.#firstNewer(object, found)
    return this.#entries.find(([steps]) => steps > step)?.[1] ?? Number.POSITIVE_INFINITY
  }

  /** A time, by the writer's clock, at which no version newer than `found` was acknowledged yet. */
  beforeNewer(object: Acknowledged, found: number): number | undefined {
    const step = this.#firstNewer(object, found)
    return this.#entries.findLast(([steps]) => steps <= step)?.[2]
  }

  /** The step that wrote the first version after `found`. */
  #firstNewer({ step, version, firstVersion }: Acknowledged, found: number): number {
    const slots = this.#slots
    const usual = step - (version - Math.max(found + 1, firstVersion)) * slots
    const from = Math.max(usual, this.#kept.get(`${step % slots} ${found}`) ?? 0, this.#knownFrom)
    return Math.min(step, usual + Math.ceil((from - usual) / slots) * slots)
  }
}

/** Rebuilds when each lane of a writer made its writes, from the writer's last ledger and the earlier ones that a journal has. */
export function timesIn(last: Ledger, journal: readonly Ledger[]): LaneTimes[] {
  const ledgers = [...journal.filter(({ run, writer }) => run === last.run && writer === last.writer), last]
  return last.lanes.map(({ slots }, lane) => {
    const times = new LaneTimes(slots)
    const known = ledgers.flatMap(({ lanes, marks, at }) => [
      ...(marks?.[lane] ?? []).map(([steps, age]) => ({ steps, at: at - age })),
      // A ledger's time is rounded up.
      { steps: lanes[lane]?.steps ?? 0, at: at - 1 },
    ])
    // Of several times for one number of steps, the latest is the closest to the next write.
    for (const { steps, at } of known.sort((a, b) => a.steps - b.steps || b.at - a.at)) times.note(steps, at)
    return times
  })
}
