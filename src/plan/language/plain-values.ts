/** The values of a plan before they are checked: texts in lists and mappings. Pure. */

import { isRecord, type Path } from './schema-walk.ts'

export function startsWith(path: Path, start: Path): boolean {
  return start.every((key, at) => path[at] === key)
}

/** Returns the value at a path in nested lists and mappings; undefined if there is none. */
export function valueAt(value: unknown, [key, ...rest]: Path): unknown {
  if (key === undefined) return value
  if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key)) return undefined

  return valueAt(Reflect.get(value, key), rest)
}

/** Returns a copy of `whole` with `value` at `path`, and adds the mappings that the path needs. Undefined removes the key. */
export function withValueAt(whole: unknown, path: Path, value: unknown): unknown {
  const [key, ...rest] = path
  if (key === undefined) return value
  if (value === undefined && valueAt(whole, path) === undefined) return whole

  const inner = withValueAt(valueAt(whole, [key]), rest, value)
  if (Array.isArray(whole)) return whole.map((item, at) => (at === key ? inner : item))

  const mapping: Record<PropertyKey, unknown> = { ...(isRecord(whole) && whole), [key]: inner }
  if (inner === undefined) delete mapping[key]
  return mapping
}

/** Every text in a value, with its path. */
export function textsIn(value: unknown, path: Path = []): { readonly path: Path; readonly text: string }[] {
  if (typeof value === 'string') return [{ path, text: value }]
  if (Array.isArray(value)) return value.flatMap((item, at) => textsIn(item, [...path, at]))

  return isRecord(value) ? Object.entries(value).flatMap(([key, item]) => textsIn(item, [...path, key])) : []
}
