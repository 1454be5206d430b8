/** Lets `--set` treat a short form, such as `barrier: majority`, like the mapping that it stands for. Pure. */

import type { Change } from '../changes.ts'
import { planSchema } from '../keys/schema.ts'
import { valueAt, withValueAt } from '../language/plain-values.ts'
import { knownKeysOf, type Path, schemaAt, shortFor } from '../language/schema-walk.ts'

/** Returns a copy of a plan's values in which each short form is written as a mapping. */
export function withLongForms(plan: unknown): unknown {
  let whole = plan
  for (const { path, value } of knownKeysOf(planSchema, plan)) {
    const key = typeof value === 'string' ? keyBehind(plan, path) : undefined
    if (key !== undefined) whole = withValueAt(whole, path, { [key]: value })
  }
  return whole
}

/** Returns the path that a typed value is for. A word only changes the key that it stands for, so the mapping keeps its other keys. */
export function meantPath(plan: unknown, path: Path, text: string): Path {
  const isWord = /^[\w -]+$/.test(text) && text.toLowerCase() !== 'null'
  const key = isWord ? keyBehind(plan, path) : undefined
  return key === undefined ? path : [...path, key]
}

/** Turns a change of the long forms into one of the plan as it is written: a change within a short form replaces all of it. */
export function asChangeOf(plan: unknown, change: Change): Change {
  const above = change.path.slice(0, -1)
  if (typeof valueAt(plan, above) !== 'string') return change

  const changed = withValueAt(withLongForms(plan), change.path, change.value)
  return { path: above, value: valueAt(changed, above) }
}

function keyBehind(plan: unknown, path: Path): string | undefined {
  const entry = schemaAt(planSchema, plan, path)
  return entry && shortFor(entry.schema)
}
