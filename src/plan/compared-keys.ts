/** The keys of a plan, as comparisons tell runs apart by them: without secrets, and without the names of clients. Pure. */

import { createHash } from 'node:crypto'
import { parse } from 'yaml'
import { orElse } from '../io/mod.ts'
import { looksSecret } from './language/set-flag.ts'

type Pair = readonly [key: string, value: string]

/** These say who the clients are, or name other runs. */
const NO_SETTING = /^(agent_names|cleanup_run|left_behind|distributed\.ssh|distributed\.agents\[\d+\]\.(id|address))\b/
const NAMES_AGENT = /\.(on|agents?)(\[\d+\])?$/
/** Any of these may contain a password, whatever it is called. */
const FREE_TEXT = /(^|\.)(command|args|env|headers|tags|exec_\w+)\b/
const SECRET_NAME = /pass|pwd|secret|token|auth|key(id)?$/i
const QUANTITY = /^\d{1,5}(\.\d+)? ?([kmgt]i?b?|[mu]?s|%)?$/i

/** Such as "stages[read].duration" with "5s". `agents`: the names of the run's agents. Null if the plan can't be read. */
export function comparedKeysOf(yaml: string, agents: readonly string[]): Map<string, string> | null {
  const pairs = orElse(() => pairsIn(parse(yaml, { maxAliasCount: 100, merge: true, logLevel: 'error' }), ''), [])
  const settings = pairs.filter(([key]) => key !== '' && !NO_SETTING.test(key))
  if (settings.length === 0) return null

  return new Map(settings.map(([key, value]) => [key, shownValue(key, value, agents)]))
}

function pairsIn(value: unknown, key: string): Pair[] {
  if (typeof value === 'string' && key.endsWith('.job')) return optionsOfJob(value, key)
  if (typeof value !== 'object' || value === null) return [[key, String(value)]]
  if (!Array.isArray(value)) {
    return Object.entries(value).flatMap(([name, item]) => pairsIn(item, key === '' ? name : `${key}.${name}`))
  }

  // An item is called by its name, so that a new stage doesn't change all after it.
  const taken = new Set<string>()
  return value.flatMap((item, at) => {
    const name: string = typeof item?.name === 'string' && !taken.has(item.name) ? item.name : `${at}`
    taken.add(name)
    return pairsIn(item, `${key}[${name}]`)
  })
}

/** Each option of a fio job is a setting, so that a group can be called "bs=4k". */
function optionsOfJob(job: string, key: string): Pair[] {
  const pairs: Pair[] = []
  const sections: string[] = []

  for (const line of job.split('\n').map((one) => one.trim())) {
    const [, name, value = '1'] = /^(\w+)\s*(?:=\s*(.*))?/.exec(line) ?? []
    if (line.startsWith('[')) sections.push(sections.includes(line) ? `[${sections.length}]` : line)
    if (name !== undefined) pairs.push([`${key}${sections.at(-1) ?? ''}.${name}`, value])
  }
  return pairs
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
