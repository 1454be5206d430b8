/** The lanes in which a leader plays the rounds of one promise, and their pace. */

import type { RoundKind } from '../../../work/kinds/consistency/data.ts'
import { PING_MS } from '../../engine/channel/asking.ts'
import type { Clock } from '../../system/clock.ts'
import type { Round, Rule } from './round.ts'
import { isDone, type Verdict } from './verdict.ts'

/** The pause after a round without a verdict doubles up to this, so that a dead storage isn't flooded. */
const REST_MS_MAX = 250
/** The share of a promise's calls that each extra kind of round gets. */
const EXTRA_SHARE = 0.15
/** The share of the time in which an extra lane plays. */
const EXTRA_TIME_SHARE = 0.25
/** An extra lane begins a round at most this often. */
const EXTRA_ROUND_MS = 100
/** A large round moves up to 100 MiB. Number n waits for n² times this after the start, so there are 13 in 25 s, and 155 in an hour. */
const LARGE_ROUND_MS = 150

/** What the lanes need from their leader. */
export interface Lead {
  readonly clock: Clock
  readonly startedAt: number
  /** The end of the duration. Extra rounds end there, but the needed ones may go on. */
  readonly dueAt: number
  /** Each of these gets a lane of its own. */
  readonly extraKinds: readonly RoundKind[]
  /** False as soon as no more rounds begin. */
  waitUntil(at: number): Promise<boolean>
  /** The needed kind whose turn it is. Undefined if the promise has enough rounds. */
  kindOf(turn: number): RoundKind | undefined
  /** The time for one call, if one lane made all calls of the promise. 0 without a fixed rate. */
  callMs(): number
  newRound(kind: RoundKind, number: number, onVerdict: (verdict: Verdict) => void): Round
  /** Whether a round waits so long that it should leave its lane to a new one. */
  mayOvertake(round: Round): boolean
  /** Whether the round's name must stay, because an example is about it. */
  isEvidence(round: Round): boolean
}

export class PromiseLanes {
  /** The rounds that have begun. Each has its number as its name. */
  count = 0
  readonly #rule: Rule
  readonly #lead: Lead
  /** The rounds whose names may exist. */
  readonly #undeleted = new Set<number>()
  /** The needed rounds that hold a lane, and when they began. */
  readonly #open = new Map<Round, number>()
  readonly #lanes = new Set<Promise<unknown>>()
  readonly #defects: unknown[] = []
  #turn = 0
  #restMs = 0
  #callsOfLastRound = 0

  constructor(rule: Rule, lead: Lead) {
    this.#rule = rule
    this.#lead = lead
  }

  /** Plays rounds until no more begin, and waits for those that are under way. */
  async run(): Promise<void> {
    const { clock, extraKinds, waitUntil, mayOvertake } = this.#lead
    for (let lane = 0; lane < (this.#rule.lanes ?? 1); lane++) this.#watch(this.#playNeeded(0))
    for (const kind of extraKinds) this.#watch(this.#playExtra(kind))

    while (this.#defects.length === 0 && (await waitUntil(clock.now() + PING_MS))) {
      for (const [round, began] of [...this.#open].filter(([one]) => mayOvertake(one))) {
        this.#open.delete(round)
        this.#watch(this.#playNeeded(began + Math.max(round.calls, this.#callsOfLastRound) * this.#neededCallMs()))
      }
    }
    await Promise.all(this.#lanes)
    if (this.#defects.length > 0) throw this.#defects[0]
  }

  /** Whether the storage has confirmed the deletion of a round's name, and no call of that round can still take effect. */
  isDeleted(name: string): boolean {
    return Number(name) < this.count && !this.#undeleted.has(Number(name))
  }

  #watch(rounds: Promise<void>): void {
    const lane: Promise<unknown> = rounds
      .catch((error: unknown) => this.#defects.push(error))
      .finally(() => this.#lanes.delete(lane))
    this.#lanes.add(lane)
  }

  #neededCallMs(): number {
    const { callMs, extraKinds } = this.#lead
    return (callMs() * (this.#rule.lanes ?? 1)) / (1 - EXTRA_SHARE * extraKinds.length)
  }

  /** One lane of needed rounds. It ends early if another lane has taken its place. */
  async #playNeeded(firstAt: number): Promise<void> {
    const { clock, waitUntil, kindOf, newRound } = this.#lead
    const onVerdict = ({ is }: Verdict): void => {
      this.#restMs = is === 'undecided' ? Math.min(REST_MS_MAX, 2 * this.#restMs + 1) : 0
    }

    for (let nextAt = firstAt; await waitUntil(nextAt);) {
      const began = clock.now()
      const kind = kindOf(this.#turn)
      // With enough rounds, a promise leaves the extra time to the others.
      nextAt = began + PING_MS
      if (kind === undefined) continue

      this.#turn++
      const round = newRound(kind, this.count++, onVerdict)
      this.#open.set(round, began)
      await this.#play(round, kind)
      this.#callsOfLastRound = round.calls
      if (!this.#open.delete(round)) return

      const restedAt = this.#restMs === 0 ? 0 : clock.now() + this.#restMs
      nextAt = Math.max(began + round.calls * this.#neededCallMs(), restedAt)
    }
  }

  /** The lane of one extra kind. It mostly rests, so that the needed rounds keep their pace. */
  async #playExtra(kind: RoundKind): Promise<void> {
    const { clock, startedAt, dueAt, waitUntil, callMs, newRound } = this.#lead

    for (let [played, nextAt] = [1, 0]; nextAt < dueAt && (await waitUntil(nextAt)); played++) {
      const began = clock.now()
      const round = newRound(kind, this.count++, () => {})
      await this.#play(round, kind)

      const turnMs = Math.max(
        EXTRA_ROUND_MS,
        (clock.now() - began) / EXTRA_TIME_SHARE,
        (round.calls * callMs()) / EXTRA_SHARE,
      )
      nextAt = Math.max(began + turnMs, kind === 'large' ? startedAt + LARGE_ROUND_MS * played ** 2 : 0)
    }
  }

  /** Plays a round, and deletes its name. */
  async #play(round: Round, kind: RoundKind): Promise<void> {
    // A rule with a last look of its own keeps track of its names.
    if (this.#rule.finish === undefined) this.#undeleted.add(round.number)
    await this.#rule.play(round, kind)
    if (round.remover === null || this.#lead.isEvidence(round)) return

    const removal = await round.call(round.participants[0], { op: round.remover })
    if (isDone(removal) && round.unanswered === 0) this.#undeleted.delete(round.number)
  }
}
