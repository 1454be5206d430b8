/** What happens to a message between two hosts: lost, late, duplicated, reordered, or held until a cut is repaired. */

import type { Prng } from './prng.ts'

export interface Weather {
  /** Share of lost messages. */
  loss: number
  /** Share of duplicated messages. */
  duplication: number
  /** Share of messages that are delayed by up to `reorderMs`, so that others overtake them. */
  reordering: number
  reorderMs: number
  delayMinMs: number
  delayMaxMs: number
}

export const fairWeather: Weather = {
  loss: 0,
  duplication: 0,
  reordering: 0,
  reorderMs: 0,
  delayMinMs: 0.1,
  delayMaxMs: 0.6,
}

/**
 * What a cut does to messages. `hold`: they arrive after the repair, as with TCP. `drop`: they are lost. `reject`: they are lost, and new
 * connections are refused.
 */
export type CutMode = 'drop' | 'hold' | 'reject'

/** When two hosts could last not reach each other, in one direction at least; `to` is null while they still can't. */
export interface Absence {
  readonly from: number
  readonly to: number | null
  readonly before?: Absence | undefined
}

export class Network {
  weather: Weather = { ...fairWeather }
  readonly #prng: Prng
  readonly #now: () => number
  readonly #absences = new Map<string, Absence>()
  readonly #cuts = new Map<string, CutMode>()
  #held: { readonly from: string; readonly to: string; readonly deliver: () => void }[] = []

  constructor(prng: Prng, now: () => number) {
    this.#prng = prng
    this.#now = now
  }

  /** Cuts the link in one direction. */
  cut(from: string, to: string, mode: CutMode): void {
    if (from === to) return
    if (this.connects(from, to))
      this.#absences.set(pairOf(from, to), { from: this.#now(), to: null, before: this.absence(from, to) })
    this.#cuts.set(`${from}>${to}`, mode)
  }

  /** The last time that the two hosts couldn't reach each other; undefined if they always could. */
  absence(a: string, b: string): Absence | undefined {
    return this.#absences.get(pairOf(a, b))
  }

  /** Repairs all links. Returns the deliveries that they held back. */
  heal(): (() => void)[] {
    this.#cuts.clear()
    for (const [pair, one] of this.#absences) this.#absences.set(pair, { ...one, to: one.to ?? this.#now() })
    const held = this.#held.map(({ deliver }) => deliver)
    this.#held = []
    return held
  }

  passes(from: string, to: string): boolean {
    return this.#cuts.size === 0 || !this.#cuts.has(`${from}>${to}`)
  }

  rejects(from: string, to: string): boolean {
    return this.#cuts.get(`${from}>${to}`) === 'reject'
  }

  /** True if the hosts can connect, which takes both directions. */
  connects(a: string, b: string): boolean {
    return this.passes(a, b) && this.passes(b, a)
  }

  /** Keeps a message for later if the cut link holds messages. False if the message is lost. */
  hold(from: string, to: string, deliver: () => void): boolean {
    if (this.#cuts.get(`${from}>${to}`) !== 'hold') return false
    this.#held.push({ from, to, deliver })
    return true
  }

  /** The delay of each copy that arrives, ms. Empty if the message is lost. */
  fates(): number[] {
    const { weather } = this
    if (weather.loss > 0 && this.#prng.chance(weather.loss)) return []
    const fates = [this.delay()]
    if (weather.duplication > 0 && this.#prng.chance(weather.duplication)) fates.push(this.delay() * 3)
    return fates
  }

  delay(): number {
    const { weather } = this
    const base = this.#prng.between(weather.delayMinMs, weather.delayMaxMs)
    const late = weather.reordering > 0 && this.#prng.chance(weather.reordering)
    return late ? base + this.#prng.next() * weather.reorderMs : base
  }
}

function pairOf(a: string, b: string): string {
  return a < b ? `${a}|${b}` : `${b}|${a}`
}
