/** Adds up the verdicts of one promise. Pure. */

import {
  type Call,
  EXAMPLES_MAX,
  type PromiseName,
  type RoundKind,
  type Tally,
  TEXT_CHARS_MAX,
  type Violation,
} from '../../../work/kinds/consistency/data.ts'
import { lastOf } from '../../../work/kinds/consistency/enough-rounds.ts'
import { HISTOGRAM_LENGTH, highestAt, histogramIndex } from '../../../work/results/histogram.ts'
import type { Pair, Reply, Verdict } from './verdict.ts'

const ANSWERS = {
  done: 'done',
  lost: 'turned down',
  missing: 'not found',
  refused: 'not offered',
  unknown: 'no answer',
}

/** What a verdict is about. */
export interface PlayedRound {
  /** Null for the last look, which gives second verdicts on rounds that were held. */
  readonly kind: RoundKind | null
  /** False if no round of this agent can be a contest. */
  readonly hasRival: boolean
  /** After the start. A round that hangs through a fault says nothing about the time after it. */
  readonly beganMs: number
  /** The score of the promise in whose folder the name is. Default: this one. */
  readonly owner?: Score
}

interface ScoreOptions {
  readonly mayHaveFaults: boolean
  /** The plan's clock minus this agent's, ms. */
  readonly offsetMs: number
}

interface KindScore {
  readonly kind: RoundKind
  contested: number
  across: number
  lastMs?: Readonly<Record<'contested' | 'across', readonly number[]>>
}

/** Adds up the verdicts of one promise's rounds, with examples of violations and the times until changes were visible. */
export class Score {
  /** The names that the examples are about. */
  readonly evidence = new Set<string>()
  readonly counts = { rounds: 0, contested: 0, across: 0, broken: 0, undecided: 0 }
  readonly #promise: PromiseName
  /** What comes between a base and the name of a round. */
  readonly #prefix: string
  readonly #offsetMs: number
  readonly #examples: Violation[] = []
  readonly #latestMs = { contested: 0, across: 0 }
  readonly #kinds: KindScore[]
  #error = ''
  #refusal = ''
  /** Why the held rounds don't count yet. Empty if they do. */
  #lacks = ''
  #times: { readonly bins: Uint32Array; count: number; longestMs: number; never: number } | null = null

  constructor(
    promise: PromiseName,
    kinds: readonly RoundKind[],
    prefix: string,
    { mayHaveFaults, offsetMs }: ScoreOptions,
  ) {
    const times = mayHaveFaults ? { lastMs: { contested: [], across: [] } } : {}

    this.#promise = promise
    this.#kinds = kinds.map((kind) => ({ kind, contested: 0, across: 0, ...times }))
    this.#prefix = prefix
    this.#offsetMs = offsetMs
  }

  add(verdict: Verdict, { kind, hasRival, beganMs, owner = this }: PlayedRound): void {
    const { counts } = this
    if (verdict.is === 'undecided') {
      counts.undecided++
      const refused = verdict.calls.find(({ is }) => is === 'refused')
      this.#refusal ||= refused?.reason ?? ''
      this.#error ||= whyUndecided(verdict.calls)
      return
    }

    const ofKind = this.#kinds.find((one) => one.kind === kind)
    if (ofKind !== undefined) {
      const rivals = verdict.is === 'held' ? verdict.rivals : []
      const isAcross = ([one, other]: Pair): boolean => one.endpoint.through !== other.endpoint.through
      counts.rounds++
      const count = (key: 'contested' | 'across'): void => {
        counts[key]++
        ofKind[key]++
        this.#latestMs[key] = Math.max(this.#latestMs[key], Math.round(beganMs))
        ofKind.lastMs &&= { ...ofKind.lastMs, [key]: lastOf([...ofKind.lastMs[key], Math.round(beganMs)]) }
      }
      if (hasRival && rivals.length > 0) count('contested')
      if (hasRival && rivals.some(isAcross)) count('across')
    }
    if (!hasRival) this.#refusal ||= 'A race needs a second agent, or a second way to the storage'
    if (verdict.is === 'held') return
    counts.broken++
    if (this.#examples.length === EXAMPLES_MAX) return
    this.#examples.push({
      what: verdict.what.slice(0, TEXT_CHARS_MAX),
      calls: verdict.calls.map((one) => owner.#callOf(one)),
    })
    for (const { name } of verdict.calls) owner.evidence.add(name)
  }

  /** Makes held rounds count as undecided until `endLastLook`. */
  needLastLook(): void {
    this.#lacks = 'the stage ended before the last look'
  }

  /** Notes the end of the last look, after which held rounds count. `failure`: the call that left it incomplete, or null. */
  endLastLook(failure: Reply | null): void {
    this.#lacks = failure === null ? '' : `the last look failed: ${whyUndecided([failure])}`
  }

  /** Records how long a change took to become visible, ms. `isVisible`: false if the wait ended before it did. */
  took(ms: number, isVisible: boolean): void {
    this.#times ??= { bins: new Uint32Array(HISTOGRAM_LENGTH), count: 0, longestMs: 0, never: 0 }
    const times = this.#times
    const bin = histogramIndex(Math.round(ms * 1e6))
    times.bins[bin] = (times.bins[bin] ?? 0) + 1
    times.count++
    times.longestMs = Math.max(times.longestMs, ms)
    if (!isVisible) times.never++
  }

  tally(): Tally {
    const { rounds, broken, undecided } = this.counts
    const isOpen = this.#lacks !== '' && rounds > 0 && broken === 0
    const counts = isOpen ? { rounds: 0, contested: 0, across: 0, broken, undecided: undecided + rounds } : this.counts
    const texts = { error: (isOpen ? this.#lacks : this.#error).slice(0, TEXT_CHARS_MAX), refusal: this.#refusal }
    const tally = {
      promise: this.#promise,
      ...counts,
      kinds: this.#kinds.map((one) => ({ ...one })),
      latestMs: { ...this.#latestMs },
      ...texts,
      examples: [...this.#examples],
    }
    if (this.#times === null) return tally
    const { bins, count, longestMs, never } = this.#times
    let below = 0
    const median = bins.findIndex((times) => {
      below += times
      return 2 * below >= count
    })
    const typicalMs = median === 0 ? 0 : Math.min(longestMs, highestAt(median) / 1e6)
    return { ...tally, visible: { typicalMs, longestMs, never } }
  }

  #callOf({ participant, endpoint, name, op, is, began, requestId, isOfDeleted }: Reply): Call {
    const uri = endpoint.base + this.#prefix + name
    const call = {
      agent: participant.agent,
      uri,
      what: `${op}: ${ANSWERS[is]}`,
      at: began + this.#offsetMs,
      ...(requestId ? { requestId } : {}),
    }
    if (isOfDeleted) return { ...call, isOfDeleted }
    return is === 'missing' ? { ...call, isMiss: true } : call
  }
}

function whyUndecided(calls: readonly Reply[]): string {
  const failed = calls.find(({ reason }) => reason !== undefined)
  if (failed !== undefined) return `${failed.op} by ${failed.participant.agent}: ${failed.reason}`
  if (calls.some(({ op }) => op === 'read')) return 'a reader did not see in time what the round had written'
  return `the answers decide nothing: ${calls.map(({ op, is }) => `${op} ${ANSWERS[is]}`).join(', ')}`
}
