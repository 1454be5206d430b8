/** Reads each `--set KEY=VALUE`, and turns it into changes of a plan's values. Pure. */

import { z } from 'zod'
import { printable } from '../../shared/width.ts'
import type { Change } from '../changes.ts'
import { planSchema } from '../keys/schema.ts'
import { PlanError } from '../language/errors.ts'
import { valueAt, withValueAt } from '../language/plain-values.ts'
import { type Path, schemaAt } from '../language/schema-walk.ts'
import { YamlText } from '../language/yaml.ts'
import { partsOf, pathsOf, SIZE_BOUNDS, spellingsOf } from './key-paths.ts'
import { describeUnknown, suggestPossibleKey, suggestWrittenKey, type Typed } from './meant-keys.ts'
import { asChangeOf, meantPath, withLongForms } from './short-forms.ts'

export interface Setting extends Typed {
  readonly changes: readonly Change[]
}

/** More parts than any key has. */
const PARTS_MAX = 32

/** Returns the error that refuses `--set KEY`, with these sentences as its message. Undefined ones are left out. */
export function refusal(key: string, ...sentences: readonly (string | undefined)[]): PlanError {
  return new PlanError('PLAN_INVALID', printable(`--set ${key}: ${sentences.filter(Boolean).join('. ')}`))
}

/** Returns a copy of a plan's values with the changes of these `--set` settings applied in order. */
export function withSettings(plan: unknown, settings: readonly Pick<Setting, 'changes'>[]): unknown {
  const changes = settings.flatMap((setting) => setting.changes)
  return changes.reduce((whole, { path, value }) => withValueAt(whole, path, value), plan)
}

/**
 * Turns each KEY=VALUE of `--set` into changes of the plan's values. Each setting sees the plan as those before it have left it. Throws
 * PlanError for an unknown key or a malformed setting.
 */
export function readSettings(plan: unknown, words: readonly string[]): Setting[] {
  const distinct = words.filter((word, at) => words.lastIndexOf(word) === at)
  const settings: Setting[] = []
  for (const word of distinct) settings.push(readSetting(withSettings(plan, settings), typedOf(word)))

  const changed = withSettings(plan, settings)
  for (const setting of settings) {
    for (const { path, value } of setting.changes) {
      // Removing a wrong key repairs the plan.
      if (value === undefined && valueAt(plan, path) !== undefined) continue

      const unknown = describeUnknown(changed, setting, path)
      if (unknown !== null) throw refusal(setting.key, unknown)
    }
  }
  return settings
}

function typedOf(word: string): Typed {
  const [before = '', ...after] = word.split('=')
  const key = before.trim()
  const text = after.join('=').trim()

  const parts = partsOf(key)
  if (parts === null || parts.length > PARTS_MAX) {
    throw refusal(key, 'write the key with dots, and count items from 1, as in workload.1.size')
  }
  // This is usually a variable of the shell that isn't set.
  if (text === '') throw refusal(key, 'the value is missing', 'Write KEY=VALUE, or KEY=null to remove the key')
  // Printed commands have that in place of a private text.
  if (text === '...') throw refusal(key, 'the value is missing', 'Write it in place of the dots')
  return { key, parts, text }
}

function readSetting(plan: unknown, typed: Typed): Setting {
  const whole = withLongForms(plan)
  const { paths, fault, isAbsent } = pathsOf(whole, typed.parts)
  if (fault !== undefined) {
    const meant =
      isAbsent && (suggestWrittenKey(plan, typed, []) ?? suggestPossibleKey(plan, typed, typed.parts.slice(-1)))
    throw refusal(typed.key, fault, meant)
  }

  const changes = paths.flatMap((path) => changesAt(whole, meantPath(whole, path, typed.text), typed))
  return { ...typed, changes: changes.map((change) => asChangeOf(plan, change)) }
}

/** The plan keeps its own word for the key if that takes the value. Its other words go, because they might win. */
function changesAt(plan: unknown, path: Path, typed: Typed): Change[] {
  const value = readValue(typed, accepts(plan, path, typed.text))
  if (value === undefined && typeof path.at(-1) === 'number') {
    throw refusal(typed.key, "an item of a list can't be removed", 'Set the whole list')
  }

  const written = spellingsOf(plan, path)
  const kept = written.find((one) => !SIZE_BOUNDS.includes(one.at(-1)) && accepts(plan, one, value)) ?? path
  const others = written.filter((one) => one.at(-1) !== kept.at(-1))
  return [{ path: kept, value }, ...others.map((one) => ({ path: one, value: undefined }))]
}

function accepts(plan: unknown, path: Path, value: unknown): boolean {
  const entry = schemaAt(planSchema, plan, path)
  return entry === undefined || z.safeParse(entry.schema, value).success
}

/** The shell has removed the quotes around `*.dat`, `run #2` or `a: b`, so these stay whole for a key that takes them as text. */
function readValue({ key, text }: Typed, isValidText: boolean): unknown {
  if (/^(~|null|Null|NULL)$/.test(text)) return undefined

  const hasYamlSigns = /^[[{"']/.test(text)
  if (isValidText && !hasYamlSigns) return text

  const { value, problems } = new YamlText(`value:\n${text.replace(/^/gm, '  ')}`)
  if (problems.length === 0) return valueAt(value, ['value']) ?? text

  // A fio job starts with a bracket too.
  if (!hasYamlSigns || (isValidText && text.includes('\n'))) return text
  throw refusal(key, "the value isn't valid YAML", 'Close its brackets and quotes, or put a text into quotes')
}
