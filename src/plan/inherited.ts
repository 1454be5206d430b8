/**
 * The variables that a fio job file takes from the user's shell, unless they set its load or place. Users keep them out of their files on
 * purpose, so agents get their values under `inherited_env`, but no result folder does. Pure.
 */

import { checksumOf, isChecksum } from '../work/private-texts.ts'
import { withChanges } from './changes.ts'
import { textsIn } from './language/plain-values.ts'
import type { Path } from './language/schema-walk.ts'
import { YamlText } from './language/yaml.ts'

type Environment = Readonly<Record<string, string | undefined>>

/** Returns the YAML of a plan as its result folder keeps it: with a checksum in place of each inherited value. */
export function storedPlan(yaml: string): string {
  const given = inheritedIn(yaml).filter(({ text }) => !isChecksum(text))
  const changes = given.map(({ path, text }) => ({ path, value: checksumOf(text) }))
  return changes.length === 0 ? yaml : withChanges(yaml, changes)
}

/** Returns a stored plan with the values that `environment` has for its inherited variables. The others keep their checksums. */
export function withInherited(yaml: string, environment: Environment): string {
  const changes = checksumsIn(yaml).flatMap(({ path, name }) => {
    const value = environment[name]
    return value === undefined ? [] : { path, value }
  })
  return changes.length === 0 ? yaml : withChanges(yaml, changes)
}

/** Returns the names of the inherited variables for which a plan has only a checksum, and `environment` has no value that fits it. */
export function lackingVariables(yaml: string, environment: Environment = {}): string[] {
  const lacking = checksumsIn(yaml).filter(({ name, text }) => {
    const value = environment[name]
    return value === undefined || checksumOf(value) !== text
  })
  return [...new Set(lacking.map(({ name }) => name))]
}

function checksumsIn(yaml: string): ReturnType<typeof inheritedIn> {
  return inheritedIn(yaml).filter(({ text }) => isChecksum(text))
}

function inheritedIn(yaml: string): { path: Path; name: string; text: string }[] {
  if (!yaml.includes('inherited_env')) return []

  const own = textsIn(new YamlText(yaml).value).filter(({ path }) => path.at(-2) === 'inherited_env')
  return own.map(({ path, text }) => ({ path, name: String(path.at(-1)), text }))
}
