/** The words for what a missing agent has done, and for what the others did without it. */

export const STOPPED_ANSWERING = 'stopped answering'
/** What became of an agent whose end the user has asked for. */
export const KILLED = 'killed by --kill'

const DEEDS: Readonly<Record<string, string>> = {
  dead: 'died',
  left: 'left',
  'left the plan': 'left',
  restarted: 'restarted',
  'refusing connections': 'refused connections',
  'not connected': STOPPED_ANSWERING,
  'not answering': STOPPED_ANSWERING,
}

/** Returns the verb, such as "died", for the reason that the barrier core gives for an absence. */
export function deedOf(reason: string): string {
  return Object.hasOwn(DEEDS, reason) ? (DEEDS[reason] ?? reason) : reason
}

/** Tells whether an agent that is missing for this reason may still be running, and take part again. */
export function mayComeBack(reason: string): boolean {
  return reason === 'refusing connections' || deedOf(reason) === STOPPED_ANSWERING
}
