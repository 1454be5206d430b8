/** The words for what a missing agent has done, and for what the others did without it. */

export const STOPPED_ANSWERING = 'stopped answering'

const DEEDS: Readonly<Record<string, string>> = {
  dead: 'died',
  left: 'left',
  'left the plan': 'left',
  restarted: 'restarted',
  'not connected': STOPPED_ANSWERING,
  'not answering': STOPPED_ANSWERING,
}

/** Returns the verb, such as "died", for the reason that the barrier core gives for an absence. */
export function deedOf(reason: string): string {
  return Object.hasOwn(DEEDS, reason) ? (DEEDS[reason] ?? reason) : reason
}
