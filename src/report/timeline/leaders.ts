/** Who led when: as peers saw it, or else as the decisions show. Pure. */

import type { DecisionLine, Observation } from '../../results/mod.ts'
import type { LeaderPeriod } from '../types.ts'
import type { Moments } from './moments.ts'

/** Returns which agent was the leader from when to when, in the order of the terms: as peers saw it, or else as the decisions show. */
export function leadersOf(decisions: readonly DecisionLine[], moments: Moments): LeaderPeriod[] {
  const agreed = decisions.filter(({ unilateral }) => unilateral !== true)
  const [first] = agreed
  if (first === undefined) return []
  const beginnings = new Map<number, Pick<LeaderPeriod, 'name' | 'term' | 'from' | 'seen'>>()
  for (const { at, event, term, name } of moments.observed) {
    if (event === 'leader.elected' && term !== null && !beginnings.has(term))
      beginnings.set(term, { name, term, from: at, seen: true })
  }
  for (const { term, leader, sequence } of agreed) {
    if (!beginnings.has(term)) beginnings.set(term, { name: leader, term, from: moments.endOf(sequence), seen: false })
  }
  // The first leader led before the plan began.
  beginnings.set(first.term, { name: first.leader, term: first.term, from: 0, seen: true })
  const inOrder = [...beginnings.values()].filter(({ term }) => term >= first.term).sort((a, b) => a.term - b.term)
  return inOrder.map((period, index) => {
    const next = inOrder[index + 1]
    const lost = lossOf(period.term, moments)
    const to = lost === undefined ? (next?.from ?? null) : Math.max(period.from, lost.at)
    return { ...period, to, lostReason: lost?.reason ?? '' }
  })
}

/** If a peer lost its connection to the leader and found it again, the leader led all the time. */
function lossOf(term: number, { observed }: Moments): Observation | undefined {
  const own = observed.filter((one) => one.term === term)
  return own.find(({ event, by, at }) => {
    const back = own.some((one) => one.event === 'leader.elected' && one.by === by && one.at > at)
    return event === 'leader.lost' && !back
  })
}
