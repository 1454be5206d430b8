/** The keys that a plan writes, by the names that comparisons give them. Pure. */

import type { Path } from '../language/schema-walk.ts'

export interface WrittenKey {
  /** Such as "stages[read].duration". */
  readonly key: string
  readonly path: Path
  readonly value: unknown
}

/** Wraps the values of a plan as the root key, which has an empty name and path, for `keysIn` and `allKeysIn`. */
export const wholePlan = (value: unknown): WrittenKey => ({ key: '', path: [], value })

/** Returns the children of a key: the keys of its mapping, or the items of its list. Keys without a value are left out. */
export function keysIn({ key, path, value }: WrittenKey): WrittenKey[] {
  if (typeof value !== 'object' || value === null) return []
  if (!Array.isArray(value)) {
    return Object.entries(value).flatMap(([name, item]) =>
      item == null ? [] : { key: key === '' ? name : `${key}.${name}`, path: [...path, name], value: item },
    )
  }

  // An item is called by its name, so that a new stage doesn't change all after it.
  const taken = new Set<string>()
  return value.map((item, at) => {
    const name: string = typeof item?.name === 'string' && !taken.has(item.name) ? item.name : `${at}`
    taken.add(name)
    return { key: `${key}[${name}]`, path: [...path, at], value: item }
  })
}

/** Returns all keys and list items below `above`, at any depth. */
export function allKeysIn(above: WrittenKey): WrittenKey[] {
  return keysIn(above).flatMap((one) => [one, ...allKeysIn(one)])
}
