/** The words for what a missing agent has done, and for the faults that a user can plan for an agent. */

export const STOPPED_ANSWERING = 'stopped answering'
/** What became of an agent whose end the user has asked for. */
export const KILLED = 'killed by --kill'

/** The faults that only last for some time. An agent gets those of one barrier in this order. */
export const DELAY_KINDS = ['slow', 'freeze', 'cut'] as const
/** Each is the name of a flag. */
export const FAULT_KINDS = ['kill', ...DELAY_KINDS] as const
export type DelayKind = (typeof DELAY_KINDS)[number]
export type FaultKind = (typeof FAULT_KINDS)[number]

/** The values of the flags. */
export type FaultFlags = Readonly<Record<FaultKind, readonly string[]>>
export const NO_FAULTS: Readonly<Record<FaultKind, string[]>> = { kill: [], slow: [], freeze: [], cut: [] }

/** What each fault has done to an agent. */
export const HIT_BY: Readonly<Record<FaultKind, string>> = {
  kill: KILLED,
  slow: 'delayed by --slow',
  freeze: 'frozen by --freeze',
  cut: 'cut off by --cut',
}

/** Returns only the flags for faults among a command's options. */
export function faultFlagsIn({ kill, slow, freeze, cut }: FaultFlags): FaultFlags {
  return { kill, slow, freeze, cut }
}

/** Returns the first kind of fault that the flags ask for; undefined if they ask for none. */
export function firstFaultIn(flags: Partial<FaultFlags>): FaultKind | undefined {
  return FAULT_KINDS.find((kind) => (flags[kind]?.length ?? 0) > 0)
}

/** Tells whether the flags ask for any fault. */
export function hasFaults(flags: Partial<FaultFlags>): boolean {
  return firstFaultIn(flags) !== undefined
}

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
