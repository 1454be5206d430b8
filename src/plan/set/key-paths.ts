/** Finds the places in a plan that the KEY of `--set` means, such as stages.mixed.duration. Pure. */

import { listed, plural } from '../../shared/format.ts'
import { nearestWord } from '../../shared/nearest.ts'
import { planSchema } from '../keys/schema.ts'
import { valueAt } from '../language/plain-values.ts'
import { isRecord, keysFor, type Path, schemaAt, takesList } from '../language/schema-walk.ts'
import { namesOfStages } from '../stages/read-stages.ts'

export interface Found {
  readonly paths: readonly Path[]
  /** Why there are none. */
  readonly fault?: string
  /** The key may exist in another part of the plan. */
  readonly isAbsent?: true
}

/** Users choose the keys of these mappings, so a dot is part of the key. */
const FREE_KEYS: readonly unknown[] = ['headers', 'tags', 'env', 'steps']
const NAMES_MAX = 12

const SIZES = ['size_spec', 'size_distribution', 'object_size', 'size']
export const SIZE_BOUNDS: readonly unknown[] = ['min_size', 'max_size']
const TIMEOUTS = ['default_agent_barrier_timeout', 'agent_barrier_timeout', 'timeout_seconds']
const OP_TIMEOUTS = ['op_timeout', 'op_timeout_secs']
const POLICIES = ['type', 'policy']
const DURATIONS = ['max_duration', 'duration']

/** Splits the KEY of `--set` at the dots outside of double quotes. Null if a part is empty or has brackets. */
export function partsOf(key: string): string[] | null {
  const parts = key.match(/"[^"]+"|[^."[\]]+/g)
  return parts?.join('.') === key ? parts.map((part) => part.replaceAll('"', '')) : null
}

/**
 * Returns the keys that the schema allows in the mapping at `path` of a plan's values, like `keysFor`. Empty for an unknown path, and for a
 * mapping whose keys users choose, such as `env`.
 */
export function keysAt(plan: unknown, path: Path): ReturnType<typeof keysFor> {
  const entry = schemaAt(planSchema, plan, path)
  return entry === undefined ? { all: [], used: [] } : keysFor(entry.schema, entry.value ?? {})
}

/**
 * Resolves the parts of a `--set` KEY to paths in the plan's values, starting at `above`. A list item is chosen by its name, its number
 * from 1, or `*`. If nothing matches, the result has a `fault` instead.
 */
export function pathsOf(plan: unknown, parts: readonly string[], above: Path = []): Found {
  const [first, ...rest] = parts
  if (first === undefined) return { paths: [above] }

  const value = valueAt(plan, above)
  if (Array.isArray(value)) return pathsInList(plan, parts, above)
  if (typeof value === 'string') {
    return { paths: [], fault: `${keyOf(plan, above)} is a single value in this plan, so set it as a whole` }
  }

  const schema = schemaAt(planSchema, plan, above)?.schema
  if (first === '*' || (schema !== undefined && takesList(schema))) {
    return { paths: [], fault: `the plan has no list ${keyOf(plan, above) || 'at its top'}`, isAbsent: true }
  }

  const length = lengthOfName(parts, Object.keys(value ?? {}))
  if (length > 0) return pathsOf(plan, parts.slice(length), [...above, parts.slice(0, length).join('.')])
  if (FREE_KEYS.includes(above.at(-1))) return { paths: [[...above, parts.join('.')]] }

  const path = placeOfNewKey(plan, above, first)
  return pathsOf(plan, rest, rest.length === 0 ? path : (spellingsOf(plan, path)[0] ?? path))
}

/** How many parts make the longest of these names; 0 if none fits. */
function lengthOfName(parts: readonly string[], names: readonly unknown[]): number {
  return 1 + parts.findLastIndex((_, at) => names.includes(parts.slice(0, at + 1).join('.')))
}

/** sai3-bench has the stages in `distributed`, and the keys of a stage's type in `config`. */
function placeOfNewKey(plan: unknown, above: Path, key: string): Path {
  const lists = [['stages'], ['distributed', 'stages']]
  const path = [...above, key]
  if (lists.some((list) => list.join() === path.join())) return lists.find((list) => valueAt(plan, list)) ?? path

  const config = valueAt(plan, [...above, 'config'])
  const isOfType = isRecord(config) && (Object.hasOwn(config, key) || !keysAt(plan, above).all.includes(key))
  return isOfType ? [...above, 'config', key] : path
}

function pathsInList(plan: unknown, parts: readonly string[], list: Path): Found {
  const [first = '', ...rest] = parts
  const names = namesIn(plan, list)

  if (first === '*') {
    const all = names.flatMap((_, at) => pathsOf(plan, rest, [...list, at]).paths)
    const paths = all.filter((path) => spellingsOf(plan, path).length > 0)
    if (paths.length > 0) return { paths }
    return { paths, fault: `no item of ${keyOf(plan, list)} has ${rest.join('.') || 'a value'}`, isAbsent: true }
  }

  const length = lengthOfName(parts, names)
  if (length > 0) {
    const name = parts.slice(0, length).join('.')
    const numbers = names.flatMap((one, at) => (one === name ? `${at + 1}` : []))
    if (numbers.length === 1) return pathsOf(plan, parts.slice(length), [...list, names.indexOf(name)])
    return { paths: [], fault: `items ${listed(numbers)} are called "${name}", so use a number, or *` }
  }

  const isNumber = /^[1-9]\d*$/.test(first) && Number(first) <= names.length
  if (isNumber) return pathsOf(plan, rest, [...list, Number(first) - 1])

  const isKey = names.some((_, at) => keysAt(plan, [...list, at]).used.includes(first))
  if (isKey) return { paths: [], fault: `a name, a number or * must follow ${keyOf(plan, list)}`, isAbsent: true }

  return { paths: [], fault: `${keyOf(plan, list)} has no item "${first}". ${adviceOnItems(first, names)}` }
}

function adviceOnItems(typed: string, names: readonly (string | undefined)[]): string {
  const known = [...new Set(names.filter((name) => name !== undefined))]
  // A sweep of `paceline load` may give each step a stage of its own.
  const steps = known.filter((name) => name.startsWith(`${typed}-`))
  if (steps.length > 1) return `It has ${listed(steps, NAMES_MAX)}: give each its own --set`

  const near = nearestWord(typed, known)
  if (near !== undefined && !/^\d+$/.test(typed)) return `Did you mean "${near}"?`

  const byName = known.length === 0 ? '' : `a name (${listed(known, NAMES_MAX)}), `
  return `It has ${plural(names.length, 'item')}: use ${byName}a number from 1, or *`
}

function namesIn(plan: unknown, list: Path): (string | undefined)[] {
  const items = [valueAt(plan, list)].flat()
  const firstText = (item: unknown, ...paths: Path[]): string | undefined =>
    paths.map((path) => valueAt(item, path)).find((value) => typeof value === 'string')

  if (list.at(-1) !== 'stages') return items.map((item) => firstText(item, ['name'], ['id'], ['op']))
  return namesOfStages(
    items.map((item) => ({
      name: firstText(item, ['name']),
      type: firstText(item, ['type'], ['config', 'type']) ?? '',
    })),
  )
}

/**
 * Returns the paths at which the plan has this key, under any of its names, such as `size` and `object_size`. The one that counts is first.
 */
export function spellingsOf(plan: unknown, path: Path): Path[] {
  const above = path.slice(0, -1)
  const key = path.at(-1) ?? ''
  const isOurs = typeof key === 'string' && !FREE_KEYS.includes(above.at(-1))

  const paths = isOurs ? wordsFor(plan, above, key).map((word) => [...above, word]) : [path]
  return paths.filter((one) => valueAt(plan, one) !== undefined)
}

function wordsFor(plan: unknown, above: Path, key: string): readonly string[] {
  if (SIZES.includes(key)) return [...SIZES, ...SIZE_BOUNDS.map(String)]
  if (TIMEOUTS.includes(key)) return TIMEOUTS
  if (OP_TIMEOUTS.includes(key)) return OP_TIMEOUTS
  if (POLICIES.includes(key)) return POLICIES
  // In stages without a count of tasks, max_duration extends the duration.
  if (DURATIONS.includes(key) && keysAt(plan, above).all.includes('expected_tasks')) return DURATIONS

  return [`default_${key}`, key]
}

/**
 * Returns the shortest KEY by which `--set` names a path, such as stages.mixed.duration. `item`: stands for each item of a list, in place
 * of its name or number.
 */
export function keyOf(plan: unknown, path: Path, item?: '*'): string {
  const parts = path.flatMap((key, at) => {
    if (key === 'config' || (key === 'distributed' && path[at + 1] === 'stages')) return []
    if (typeof key !== 'number') return String(key)
    if (item !== undefined) return item

    const names = namesIn(plan, path.slice(0, at))
    const name = names[key]
    return name !== undefined && names.indexOf(name) === names.lastIndexOf(name) ? name : `${key + 1}`
  })
  return parts.join('.')
}
