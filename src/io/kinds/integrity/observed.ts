/** What one agent's reads have shown during the load. Pure. */

import type { Wrong } from '../../../work/kinds/integrity/data.ts'
import { DAMAGED_MAX, EXAMPLES_MAX, type Finding, type Ledger } from '../../../work/kinds/integrity/data.ts'
import type { Acknowledged } from '../../../work/kinds/integrity/ledger.ts'
import { findingOf } from '../../../work/kinds/integrity/load-findings.ts'

type Findings = Pick<Ledger, 'stale' | 'staleMsMax' | 'lasting' | 'seen' | 'damaged' | 'vanished' | 'examples'>

export interface Read {
  readonly object: Acknowledged
  /** The one of `folders` that the read went through. */
  readonly folder: string
  readonly beganAt: number
  /** Null if the read was right. */
  readonly wrong: Wrong | null
  readonly exists: boolean
  /** For how long the reader had known that the data was replaced, ms. Only for old data. */
  readonly ageMs: number
}

/** Stale reads of an object that hasn't been read right since. */
interface StillOld {
  readonly writer: string
  readonly reads: number
  readonly ms: number
}

/** Since when reads through each folder have found no object, and whether another folder has had it meanwhile. */
interface Missing {
  readonly since: Map<string, number>
  isElsewhere: boolean
}

function addTo(writers: Map<string, StillOld>, { writer, reads, ms }: StillOld): void {
  const before = writers.get(writer) ?? { reads: 0, ms: 0 }
  writers.set(writer, { writer, reads: before.reads + reads, ms: Math.max(before.ms, ms) })
}

/**
 * Collects what one agent's reads have found during an integrity load: stale, damaged and vanished objects, and whose objects it has seen.
 */
export class Observed {
  readonly #settleMs: number
  readonly #seen = new Set<string>()
  readonly #damaged = new Map<string, Finding>()
  readonly #stillOld = new Map<string, StillOld & { readonly version: number; readonly isMissing: boolean }>()
  /** By writer: reads that missed objects which are back. Any reader may have missed these for longer than `settle`, which is a loss. */
  readonly #missed = new Map<string, StillOld>()
  readonly #missing = new Map<string, Missing>()
  readonly #vanished = new Map<string, NonNullable<Ledger['vanished']>[number]>()
  #stale = 0
  #staleMsMax = 0
  #stalest: Finding | null = null
  /** The highest age of a stale read whose object was right afterwards. */
  #passedMsMax = 0
  /** Ledgers are made a hundred times a second, and findings rarely change. */
  #findings: Findings | null = null

  constructor(settleMs: number) {
    this.#settleMs = settleMs
  }

  add(read: Read): void {
    const { object, folder, wrong, exists } = read
    const { name, writer } = object
    if (wrong !== null || this.#stillOld.has(name) || !this.#seen.has(writer)) this.#findings = null
    if (exists) this.#seen.add(writer)
    if (exists) this.#noteFound(read)
    else this.#noteMissing(read)
    if (wrong === null) {
      const old = this.#stillOld.get(name)
      // A slow read may have begun when the old version was still the right one.
      if (old === undefined || object.version < old.version) return
      if (old.isMissing) addTo(this.#missed, old)
      else this.#passedMsMax = Math.max(this.#passedMsMax, old.ms)
      this.#stillOld.delete(name)
    } else if (wrong.kind === 'old') this.#noteStale(read, wrong)
    else if (this.#damaged.size < DAMAGED_MAX && !this.#damaged.has(name)) {
      this.#damaged.set(name, findingOf('corrupt', folder, object, wrong))
    }
  }

  findings(): Findings {
    this.#findings ??= {
      stale: this.#stale,
      staleMsMax: this.#staleMsMax,
      ...(this.#stillOld.size + this.#missed.size === 0 ? {} : { lasting: this.#lasting() }),
      seen: [...this.#seen],
      damaged: [...this.#damaged.keys()],
      ...(this.#vanished.size === 0 ? {} : { vanished: [...this.#vanished.values()] }),
      examples: [...this.#damaged.values().take(EXAMPLES_MAX), ...(this.#stalest === null ? [] : [this.#stalest])],
    }
    return this.#findings
  }

  #lasting(): NonNullable<Ledger['lasting']> {
    const writers = new Map(this.#missed)
    for (const old of this.#stillOld.values()) addTo(writers, old)
    return { writers: [...writers.values()], otherMsMax: this.#passedMsMax }
  }

  #noteStale({ object, folder, ageMs, exists }: Read, wrong: Wrong): void {
    const { name, writer } = object
    const { reads = 0, ms = 0, version = object.version } = this.#stillOld.get(name) ?? {}
    this.#stillOld.set(name, { writer, version, isMissing: !exists, reads: reads + 1, ms: Math.max(ms, ageMs) })
    this.#stale++
    if (ageMs < this.#staleMsMax) return
    this.#staleMsMax = ageMs
    this.#stalest = findingOf('stale', folder, object, wrong)
  }

  #noteFound({ object: { name }, folder }: Read): void {
    const missing = this.#missing.get(name)
    if (missing === undefined) return
    if (!missing.since.delete(folder)) missing.isElsewhere = true
    if (missing.since.size === 0) this.#missing.delete(name)
  }

  #noteMissing({ object: { name }, folder, beganAt }: Read): void {
    const missing = this.#missing.getOrInsertComputed(name, () => ({
      since: new Map<string, number>(),
      isElsewhere: false,
    }))
    const since = missing.since.getOrInsert(folder, beganAt)
    const ms = Math.round(beganAt - since)
    const known = this.#vanished.get(name)
    if (ms <= Math.max(this.#settleMs, known?.ms ?? 0)) return
    if (known === undefined && this.#vanished.size >= DAMAGED_MAX) return
    this.#vanished.set(name, { name, ms, isElsewhere: missing.isElsewhere })
  }
}
