/** The keys of plans, as comparisons tell runs apart by them: without secrets, and without the names of clients. Pure. */

import { createHash } from 'node:crypto'
import { looksSecret } from '../language/set-flag.ts'
import { YamlText } from '../language/yaml.ts'
import { withoutDefaults } from './defaults.ts'
import { Spellings } from './spellings.ts'

/** These say who the clients are, or name other runs. */
const NO_SETTING = /^(agent_names|cleanup_run|left_behind|distributed\.ssh|distributed\.agents\[\d+\]\.(id|address))\b/
/** It only says when an agent is lost. Generated plans of older releases lack it, and must still compare as equal. */
const WAITS_FOR_SILENT = /\.wait_for_silent$/
const NAMES_AGENT = /\.(on|agents?)(\[\d+\])?$/
/** Any of these may contain a password, whatever it is called. */
const FREE_TEXT = /(^|\.)(command|args|env|headers|tags|exec_\w+)\b/
const SECRET_NAME = /pass|pwd|secret|token|auth|key(id)?$/i
const QUANTITY = /^\d{1,5}(\.\d+)? ?([kmgt]i?b?|[mu]?s|%)?$/i

export interface ComparedPlan {
  readonly yaml: string
  /** The names of the run's agents. */
  readonly agents: readonly string[]
}

/**
 * Returns the settings of each plan as a map, such as "stages[read].duration" to "5s", or null for a plan that can't be read. Equal values
 * get the spelling of the first plan that has them. A default that only some plans write is left out, and possible secrets are hidden.
 */
export function comparedKeysOf(plans: readonly ComparedPlan[]): (Map<string, string> | null)[] {
  const values = withoutDefaults(plans.map(({ yaml }) => new YamlText(yaml).value))
  const spellings = new Spellings()

  return plans.map(({ agents }, at) => {
    if (values[at] === undefined) return null
    const settings = spellings
      .pairsOf(values[at])
      .filter(([key]) => !NO_SETTING.test(key) && !WAITS_FOR_SILENT.test(key))
    return new Map(settings.map(([key, value]) => [key, shownValue(key, value, agents)]))
  })
}

function shownValue(key: string, value: string, agents: readonly string[]): string {
  if (NAMES_AGENT.test(key) && agents.includes(value)) return `agent ${agents.indexOf(value) + 1}`

  // A new password is no new setting.
  const name = key.slice(key.lastIndexOf('.') + 1)
  if (SECRET_NAME.test(name)) return 'hidden'
  if (!FREE_TEXT.test(key) || QUANTITY.test(value)) return value
  if (looksSecret(name, '')) return 'hidden'

  // Four digits tell texts apart, and are too few to confirm a guessed password.
  return `text #${createHash('sha256').update(value).digest('hex').slice(0, 4)}`
}
