/** What the judges of all promises work with. Pure. */

import type { Answer, Ask } from '../../../work/kinds/consistency/topic.ts'

/** Calls that begin within this time count as simultaneous: the clocks of two agents can't be compared more precisely. */
const PRECISION_MS = 1

/** An agent and one of its endpoints. One agent may be several participants of a round. */
export interface Participant {
  readonly agent: string
  readonly endpoint: number
}

/** A call and its answer. `began` and `ended` are by the clock of the round's leader. */
export interface Reply extends Answer {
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

/**
 * Returns the verdict that a round kept its promise. `rivals`: the pairs of calls that really tested it, such as the winner and a loser of
 * a race.
 */
export const held = (rivals: readonly Pair[]): Verdict => ({ is: 'held', rivals })
/** Returns the verdict that a round broke its promise. `what` describes the violation, and `calls` prove it. */
export const broken = (what: string, calls: readonly Reply[]): Verdict => ({ is: 'broken', what, calls })
/** Returns the verdict that a round proves nothing. `calls`: those that may say why. */
export const undecided = (calls: readonly Reply[]): Verdict => ({ is: 'undecided', calls })

/** Tells whether a call has succeeded. */
export const isDone = ({ is }: Reply): boolean => is === 'done'
/** Tells whether a call has lost its race, and so had no effect: the name exists, the version has changed, or the lock is taken. */
export const isLost = ({ is }: Reply): boolean => is === 'lost'
/** Tells whether the storage has answered a read, with contents or with "not found". */
export const isAnswered = ({ is }: Reply): boolean => is === 'done' || is === 'missing'

/** Pairs each reply of `some` with each reply of `others`, but never with itself. */
export function pairsOf(some: readonly Reply[], others: readonly Reply[] = some): Pair[] {
  return some.flatMap((one) => others.filter((other) => other !== one).map((other): Pair => [one, other]))
}

/** Tells whether two calls ran at the same time, or began within PRECISION_MS of each other. */
export function overlap([one, other]: Pair): boolean {
  return (one.began < other.ended && other.began < one.ended) || Math.abs(one.began - other.began) <= PRECISION_MS
}

/** Names the agents of two calls for a message: `a and b`, or `two calls of a`. */
export function nameAgentsOf(one: Reply, other: Reply): string {
  return one.participant.agent === other.participant.agent
    ? `two calls of ${one.participant.agent}`
    : `${one.participant.agent} and ${other.participant.agent}`
}

/**
 * Returns the verdict on attempts of which at most one may win: broken if two have won, held if one has won and another lost, else
 * undecided. A race without a winner is no fault: a gateway's retry may have met its own first attempt. `deed`: what the winners did, as in
 * `created the same name`.
 */
export function judgeRace(attempts: readonly Reply[], deed: string): Verdict {
  const winners = attempts.filter(isDone)
  const [first, second] = winners
  if (first !== undefined && second !== undefined) return broken(`${nameAgentsOf(first, second)} both ${deed}`, winners)
  const pairs = pairsOf(winners, attempts.filter(isLost))
  return pairs.length === 0 ? undecided(attempts) : held(pairs.filter(overlap))
}
