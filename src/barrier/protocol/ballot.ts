import type { Ballot } from './plans.ts'

/** Lower than every ballot of an election. */
export const NO_BALLOT: Ballot = { term: 0, peer: '' }

/** Compares two ballots by term, then by peer ID. The result is negative if `a` is lower than `b`, and 0 if they are equal. */
export function compareBallots(a: Ballot, b: Ballot): number {
  if (a.term !== b.term) return a.term - b.term
  if (a.peer === b.peer) return 0
  return a.peer < b.peer ? -1 : 1
}

export function sameBallot(a: Ballot, b: Ballot): boolean {
  return a.term === b.term && a.peer === b.peer
}

export function showBallot(ballot: Ballot): string {
  return ballot.term === 0 ? 'none' : `${ballot.term}/${ballot.peer}`
}
