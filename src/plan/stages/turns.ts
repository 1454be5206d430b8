/** The settings `agent` and `endpoint` of `steps`: the same load on one agent at a time, or through one endpoint at a time. */

import { endpointNames } from '../../criteria/endpoint-names.ts'
import { plainName } from '../../shared/names.ts'
import type { Reading } from '../kinds/mod.ts'

/** With more agents than this, `agent: sample` chooses some. A choice has at most this many too. */
export const TURNS_MAX = 16
export const TYPICAL_TURNS = ['typical1', 'typical2']

/** The words for `agent` that need the names of the agents. */
const WORDS = ['each', 'sample', 'suspects']

export interface Turns {
  readonly values: readonly string[]
  /** The values are places that earlier results fill with agents. `suspects`: if there is no suspect, all are left out. */
  readonly choice?: 'sample' | 'suspects'
  /** The plan has no ids, so the values depend on `agent_names`. */
  readonly needsNames?: boolean
}

/**
 * Reads `steps: { agent }` or `steps: { endpoint }`, and returns the agents or endpoints that run the load alone, one after another. Agents
 * that are only chosen during the run get placeholders, such as "suspect1". After a problem, which it reports, there are none.
 */
export function readTurns(setting: 'agent' | 'endpoint', listed: string | readonly string[], at: Reading): Turns {
  const problem = (message: string): Turns => {
    at.source.problem([...at.keys, 'steps', setting], message)
    return { values: [] }
  }
  const { agents, endpoints, agentNames } = at.plan
  if (setting === 'endpoint') {
    if (listed !== 'each') return problem('must be each')
    if (endpoints === null || agents.some((one) => one.endpoints !== null || one.target !== null)) {
      return problem('needs multi_endpoint at the top of the plan, and no agent with its own endpoints or target')
    }
    return { values: endpointNames(endpoints) }
  }
  if (at.varied.includes('agents')) return problem("can't be combined with agents")
  if (typeof listed !== 'string') {
    const wrong = listed.find((name) => !plainName.pattern.test(name))
    return wrong === undefined ? { values: [...new Set(listed)] } : problem(`: "${wrong}" isn't the name of an agent`)
  }
  if (!WORDS.includes(listed)) return problem('must be each, sample, suspects, or a list of names')
  const needsNames = agents.length === 0 || agents.some(({ name }) => name === '')
  // Until a launcher has filled in the names, one turn stands for all.
  const names = needsNames ? (agentNames ?? [listed]) : agents.map(({ name }) => name)
  if (listed === 'each' || (listed === 'sample' && names.length <= TURNS_MAX)) return { values: names, needsNames }
  const length = Math.min(names.length - 1, TURNS_MAX - TYPICAL_TURNS.length)
  const values = [...TYPICAL_TURNS, ...Array.from({ length }, (_, before) => `suspect${before + 1}`)]
  return { values, choice: listed === 'sample' ? 'sample' : 'suspects', needsNames }
}
