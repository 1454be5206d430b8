/** Refuses a line whose `--set` changes what one of its flags says. Pure. */

import { isDeepStrictEqual } from 'node:util'
import { valueAt } from '../../../plan/language/plain-values.ts'
import { isRecord, type Path } from '../../../plan/language/schema-walk.ts'
import { YamlText } from '../../../plan/language/yaml.ts'
import { readSettings, withSettings } from '../../../plan/set/settings.ts'
import { contradiction } from '../../arguments/contradictions.ts'
import { load } from '../../arguments/load-command.ts'
import { isGiven, type LoadLine } from './line.ts'
import { settingsOf } from './settings.ts'
import type { TranslatedStage } from './stages.ts'

/**
 * Throws a usage error if a `--set` changes the value of a flag of the line, as in `--verify --set verify=false`. It compares the plan's
 * values before and after each setting, so it finds every spelling of a key. `text`: the plan without its settings, which must be valid.
 */
export function checkNoOverrides(line: LoadLine, stages: readonly TranslatedStage[], text: string): void {
  if (line.set.length === 0) return

  const given = load.flags.filter((flag) => isGiven(flag, line))
  let plan: unknown = new YamlText(text).value

  for (const word of line.set) {
    const before = plan
    plan = withSettings(before, readSettings(before, settingsOf(line, stages, [word])))

    const key = word.slice(0, word.indexOf('=')).trim()
    for (const { name, planKeys = [], overridableKeys = [] } of given) {
      const keys = [...planKeys.map((one) => one.key), ...overridableKeys]
      const paths = keys.flatMap((one) => pathsOfKey(one, stages))
      if (paths.every((path) => isDeepStrictEqual(plainValueAt(before, path), plainValueAt(plan, path)))) continue

      throw contradiction(key, name)
    }
  }
}

/** The places at which a key can stand for a flag. The lanes and times of a prepare aren't among them, but its objects are. */
function pathsOfKey(key: string, stages: readonly TranslatedStage[]): Path[] {
  const starts = stages.flatMap(({ keys: { workload = [], ensure_objects: sets = [] }, isMeasured }, at): Path[] => {
    // The validation is the first stage of the plan.
    const stage = ['stages', at + 1]
    if (!isMeasured) return sets.map((_, set) => [...stage, 'ensure_objects', set])
    return [stage, [...stage, 'steps'], ...workload.map((_, entry) => [...stage, 'workload', entry])]
  })
  return [[], ...starts].map((start) => [...start, ...key.split('.')])
}

/** A mapping counts as no value, because `--set` may add keys to it that the flag says nothing about, as in `io_rate.distribution`. */
function plainValueAt(plan: unknown, path: Path): unknown {
  const value = valueAt(plan, path)
  return isRecord(value) && !Array.isArray(value) ? undefined : value
}
