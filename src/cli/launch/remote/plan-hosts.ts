/** Gives each host of a run the name of its agent. Pure. */

import { plural } from '../../../shared/format.ts'
import { agentNameOf, badHosts, destinationOf, nameHosts, type PlannedHost } from './host-list.ts'

/** Leaves room for a number at the end of a name. */
const NUMBERED_CHARS_MAX = 59

/** Returns the hosts that the run uses. `agents`: the names in the plan, if it has any. Throws a PacelineError `BAD_HOSTS`. */
export function planHosts(targets: readonly string[], agents: readonly string[]): PlannedHost[] {
  const twice = targets.find((target, at) => targets.indexOf(target) !== at)
  if (twice !== undefined) throw badHosts(`${twice} is listed twice`)
  // A word that begins with a dash would be an option of ssh.
  const wrong = targets.find((target) => !/^[^-\s][^\s]*$/.test(target))
  if (wrong !== undefined) throw badHosts(`"${wrong}" is not the name of a host`)
  if (targets.length === 0) throw badHosts('there are none')
  if (agents.length > targets.length) {
    throw badHosts(
      `the plan names ${agents.length} agents (${nameHosts(agents)}), but the run has only ${plural(targets.length, 'host')}`,
    )
  }
  return agents.length === 0 ? nameAfterHosts(targets) : placeAgents(targets, agents)
}

/** Names each agent after its host. If an earlier host has the same short name, it adds a number. */
function nameAfterHosts(targets: readonly string[]): PlannedHost[] {
  const names = targets.map(agentNameOf)
  const taken = new Set(names)
  return targets.map((target, at) => {
    const short = names[at] ?? ''
    if (names.indexOf(short) === at) return { target, name: short }
    let name = short
    for (let number = at + 1; taken.has(name); number++) name = `${short.slice(0, NUMBERED_CHARS_MAX)}-${number}`
    taken.add(name)
    return { target, name }
  })
}

/** Puts each agent on the host of the same name, and the other agents on the remaining hosts in order. Spare hosts are left out. */
function placeAgents(targets: readonly string[], agents: readonly string[]): PlannedHost[] {
  const agentOnHost = new Map<string, string>()
  const unplaced = new Set(agents)
  // A whole name counts first, because n1.east and n1.west have the same short one.
  for (const nameOf of [(target: string) => destinationOf(target).host, agentNameOf]) {
    for (const target of targets) {
      const name = nameOf(target)
      if (!agentOnHost.has(target) && unplaced.delete(name)) agentOnHost.set(target, name)
    }
  }
  const rest = [...unplaced]
  return targets.flatMap((target) => {
    const name = agentOnHost.get(target) ?? rest.shift()
    return name === undefined ? [] : [{ target, name }]
  })
}
