/** The keys of plans, as comparisons tell runs apart by them: without private texts, and without the names of clients. Pure. */

import { checksumOf, isChecksum, PRIVATE } from '../../work/private-texts.ts'
import { YamlText } from '../language/yaml.ts'
import { withStandIns } from '../shown.ts'
import { withoutDefaults } from './defaults.ts'
import { Spellings } from './spellings.ts'

/** These say who the clients are or which command made the plan, or name other runs. */
const NO_SETTING =
  /^(made_by|agent_names|cleanup_run|left_behind|distributed\.ssh|distributed\.agents\[\d+\]\.(id|address))\b/
/** It only says when an agent is lost. Generated plans of older releases lack it, and must still compare as equal. */
const WAITS_FOR_SILENT = /\.wait_for_silent$/
/** It doesn't matter whether a variable came from the shell, and older plans have all of them under `env`. */
const INHERITED = '.inherited_env.'
const NAMES_AGENT = /\.(on|agents?)(\[\d+\])?$/

export interface ComparedPlan {
  readonly yaml: string
  /** The names of the run's agents. */
  readonly agents: readonly string[]
}

/**
 * Returns the settings of each plan as a map, such as "stages[read].duration" to "5s", or null for a plan that can't be read. Equal values
 * get the spelling of the first plan that has them. A default that only some plans write is left out. Equal private texts get the
 * same number, as in "<private 2>". One that its plan lacks stays `PRIVATE`.
 */
export function comparedKeysOf(plans: readonly ComparedPlan[]): (Map<string, string> | null)[] {
  const numbered = numberer()
  const values = withoutDefaults(plans.map(({ yaml }) => new YamlText(withStandIns(yaml, numbered)).value))
  const spellings = new Spellings()

  return plans.map(({ agents }, at) => {
    if (values[at] === undefined) return null
    const settings = spellings
      .pairsOf(values[at])
      .filter(([key]) => !NO_SETTING.test(key) && !WAITS_FOR_SILENT.test(key))
    return new Map(settings.map(([key, value]) => [key.replace(INHERITED, '.env.'), shownValue(key, value, agents)]))
  })
}

/** Returns a function that numbers private texts as they come. A plan has only the checksums of variables from the user's shell. */
function numberer(): (text: string) => string {
  const numbers = new Map<string, number>()
  return (text) => {
    if (text === PRIVATE) return text

    const checksum = isChecksum(text) ? text : checksumOf(text)
    if (!numbers.has(checksum)) numbers.set(checksum, numbers.size + 1)
    return `<private ${numbers.get(checksum)}>`
  }
}

function shownValue(key: string, value: string, agents: readonly string[]): string {
  return NAMES_AGENT.test(key) && agents.includes(value) ? `agent ${agents.indexOf(value) + 1}` : value
}
