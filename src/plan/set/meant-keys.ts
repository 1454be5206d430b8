/** Finds the `--set` that a user meant by one that doesn't fit the plan. Pure. */

import { nearestWord } from '../../shared/nearest.ts'
import { hintForStageKey, hintForWord } from '../keys/other-words.ts'
import { planSchema, stageKeys } from '../keys/schema.ts'
import { startsWith, valueAt } from '../language/plain-values.ts'
import { isRecord, knownKeysOf, type Path, placesBelow } from '../language/schema-walk.ts'
import { setFlag } from '../language/set-flag.ts'
import { keyOf, keysAt, pathsOf, spellingsOf } from './key-paths.ts'

/** A `--set` as it was typed. */
export interface Typed {
  readonly key: string
  readonly parts: readonly string[]
  readonly text: string
}

const GUESSES_MAX = 3

/** Undefined without keys. */
function question(keys: readonly string[], { key: typed, text }: Typed): string | undefined {
  // The steps of a curve take a list.
  const valueFor = (key: string): string => (/\bsteps\.\w+$/.test(key) && !text.startsWith('[') ? `[${text}]` : text)

  const flags = [...new Set(keys)].filter((key) => key !== typed).map((key) => setFlag(key, valueFor(key)))
  return flags.length === 0 ? undefined : `Did you mean ${flags.slice(0, GUESSES_MAX).join(' or ')}?`
}

function mappingsIn(plan: unknown, above: Path): Path[] {
  const known = knownKeysOf(planSchema, plan).filter(({ path, value }) => isRecord(value) && startsWith(path, above))
  return known.map(({ path }) => path)
}

/**
 * Returns "Did you mean --set …?" with the other places below `above` where the plan already has such a key; undefined if there are none.
 * `own`: the places that the typed key has led to.
 */
export function suggestWrittenKey(
  plan: unknown,
  typed: Typed,
  own: readonly Path[],
  above: Path = [],
): string | undefined {
  const mappings = mappingsIn(plan, above)
  const last = typed.parts.at(-1) ?? ''

  for (const parts of [typed.parts, [last], [`${last}_override`]]) {
    const keys = mappings.flatMap((mapping) => {
      const others = pathsOf(plan, parts, mapping).paths.filter((path) => !own.some((one) => startsWith(path, one)))
      if (others.every((path) => spellingsOf(plan, path).length === 0)) return []
      return keyOf(plan, [...mapping, ...parts], above.length === 0 ? '*' : undefined)
    })
    if (keys.length > 0) return question(keys, typed)
  }
  return undefined
}

/**
 * Returns "Did you mean --set …?" with the places below `above` where the schema allows this key; undefined if there are none. `parts`: the
 * key, and what follows it.
 */
export function suggestPossibleKey(plan: unknown, typed: Typed, parts: Path, above: Path = []): string | undefined {
  const key = String(parts[0])
  const hasStages = pathsOf(plan, ['stages', '1']).paths.length > 0
  const isOnlyOfStages = hasStages && Object.hasOwn(stageKeys, key)

  const existing = mappingsIn(plan, above).filter((path) => keysAt(plan, path).used.includes(key))
  const places = existing.length > 0 || above.length > 0 ? existing : placesBelow(planSchema, plan, key)
  const fitsOp = (path: Path): boolean =>
    key !== 'block_size' || /^(read|write|)$/i.test(String(valueAt(plan, [...path, 'op']) ?? ''))
  if (places.length > 0 && !places.some(fitsOp))
    return 'Only read and write have blocks. For objects, set size or range_size'

  const useful = places.filter((path) => (path.length > 0 || !isOnlyOfStages) && fitsOp(path))
  return question(
    useful.map((path) => keyOf(plan, [...path, ...parts])),
    typed,
  )
}

/**
 * Returns a message with advice about the first key of `path` that the schema doesn't know; null if it knows all. `plan`: with the change,
 * which may choose the type of a stage.
 */
export function describeUnknown(plan: unknown, typed: Typed, path: Path): string | null {
  const at = path.findIndex((key, length) => {
    const { all } = keysAt(plan, path.slice(0, length))
    return typeof key === 'string' && all.length > 0 && !all.includes(key)
  })
  if (at < 0) return null

  const above = path.slice(0, at)
  const key = String(path[at])
  const { used } = keysAt(plan, above)
  const near = nearestWord(key.toLowerCase().replaceAll('-', '_'), used)
  const nearKeys = near === undefined ? [] : [keyOf(plan, path.with(at, near))]
  const hint = hintForWord(key) ?? hintForStageKey(key)

  const isStageName = at === 0 && path.length > 1 && pathsOf(plan, ['stages', key]).paths.length > 0
  const elsewhere = at === path.length - 1 ? suggestWrittenKey(plan, typed, [path], above) : undefined
  const advice =
    question(isStageName ? [`stages.${typed.key}`] : [], typed) ??
    elsewhere ??
    suggestPossibleKey(plan, typed, path.slice(at), above) ??
    hint?.replace(/^./, (letter) => letter.toUpperCase()) ??
    question(nearKeys, typed) ??
    suggestPossibleKey(plan, typed, path.slice(at)) ??
    `Allowed there: ${used.sort().join(', ')}`
  return `unknown key "${key}". ${advice}`
}
