/** Tells apart the ways in which a plan can end on an agent. Pure. */

interface End {
  readonly status: string
  readonly unilateral: boolean
}

/**
 * Tells whether a plan was completed or aborted by a decision of the quorum, and not by one agent alone (`unilateral`). Then no agent can
 * know of another end.
 */
export function isDecided({ status, unilateral }: End): boolean {
  return (status === 'completed' || status === 'aborted') && !unilateral
}

/** Tells whether an agent has aborted the plan by itself, without a decision of the group. */
export function hasStoppedAlone(end: End): boolean {
  return end.status === 'aborted' && end.unilateral
}
