/** The names of network interfaces, in a plan or on a command line. Pure. */

import { INTERFACES_MAX } from '../../work/results/evidence.ts'

/** Returns what is wrong with a list of names, as the rest of a sentence; null if nothing is. */
export function faultOfInterfaces(names: readonly string[]): string | null {
  if (names.length === 0 || names.length > INTERFACES_MAX) return `must have 1 to ${INTERFACES_MAX} names`

  const wrong = names.find((name) => !/^[a-z][\w.@-]{0,14}$/i.test(name))
  if (wrong !== undefined) return `must have names of network interfaces, such as eth0: got "${wrong}"`

  const twice = names.find((name, at) => names.indexOf(name) < at)
  return twice === undefined ? null : `has ${twice} twice`
}
