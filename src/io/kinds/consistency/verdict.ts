/** What the judges of all promises work with. Pure. */

import type { Ask } from '../../../work/kinds/consistency/topic.ts'
import type { Timed } from './peers.ts'

/** Calls that begin within this time count as simultaneous: the clocks of two agents can't be compared more precisely. */
const PRECISION_MS = 1

/** An agent and one of its endpoints. One agent may be several participants of a round. */
export interface Participant {
  readonly agent: string
  readonly endpoint: number
}

/** A call and its answer. */
export interface Reply extends Timed {
  readonly participant: Participant
  readonly op: Ask['op']
  readonly name: string
  /** The contents that the call was to write. */
  readonly sent: string
  /** A read found what the name had before it was deleted. */
  readonly isOfDeleted?: true
}

export type Pair = readonly [Reply, Reply]

/** `rivals`: the pairs of calls that really met. `calls` of an undecided round: those that may say why. */
export type Verdict =
  | { readonly is: 'held'; readonly rivals: readonly Pair[] }
  | { readonly is: 'broken'; readonly what: string; readonly calls: readonly Reply[] }
  | { readonly is: 'undecided'; readonly calls: readonly Reply[] }

export const held = (rivals: readonly Pair[]): Verdict => ({ is: 'held', rivals })
export const broken = (what: string, calls: readonly Reply[]): Verdict => ({ is: 'broken', what, calls })
export const undecided = (calls: readonly Reply[]): Verdict => ({ is: 'undecided', calls })

export const isDone = ({ is }: Reply): boolean => is === 'done'
export const isLost = ({ is }: Reply): boolean => is === 'lost'
/** For a read: the storage has said what is there. */
export const isAnswered = ({ is }: Reply): boolean => is === 'done' || is === 'missing'

export function pairsOf(some: readonly Reply[], others: readonly Reply[] = some): Pair[] {
  return some.flatMap((one) => others.filter((other) => other !== one).map((other): Pair => [one, other]))
}

export function overlap([one, other]: Pair): boolean {
  return (one.began < other.ended && other.began < one.ended) || Math.abs(one.began - other.began) <= PRECISION_MS
}

/** `a and b`, or `two calls of a`. */
export function both(one: Reply, other: Reply): string {
  return one.participant.agent === other.participant.agent
    ? `two calls of ${one.participant.agent}`
    : `${one.participant.agent} and ${other.participant.agent}`
}

/** For attempts of which at most one may win. No winner is no fault: a gateway's retry may have met its own first attempt. */
export function judgeRace(attempts: readonly Reply[], deed: string): Verdict {
  const winners = attempts.filter(isDone)
  const [first, second] = winners
  if (first !== undefined && second !== undefined) return broken(`${both(first, second)} both ${deed}`, winners)
  const pairs = pairsOf(winners, attempts.filter(isLost))
  return pairs.length === 0 ? undecided(attempts) : held(pairs.filter(overlap))
}
