/**
 * Removes defaults that some plans write out and others don't. A key counts as a default if the plan does the same work without it. So no
 * list has to repeat which keys a stage inherits, or which become hard limits when they are written. Pure.
 */

import { isDeepStrictEqual } from 'node:util'
import { orElse } from '../../shared/io-errors.ts'
import { valueAt, withValueAt } from '../language/plain-values.ts'
import { isRecord, type Path } from '../language/schema-walk.ts'
import { parsePlan } from '../parse.ts'
import { behaviourOf } from '../set/effect.ts'
import { allKeysIn, type WrittenKey, wholePlan } from './written-keys.ts'

/** Whether some other plan could be equal to this one without the key. */
type IsInQuestion = (written: WrittenKey) => boolean

/** Each run of a command has a folder of its own. */
const OWN_FOLDER = /\/paceline-[\w.-]+/g

/**
 * Returns the plans without the keys that only spell out a default and that another of the plans omits. `plans`: their values before they
 * are checked. A plan that this version can't read stays as it is.
 */
export function withoutDefaults(plans: readonly unknown[]): unknown[] {
  // Names come first, because the other keys of a stage are called after its name.
  return without(without(plans, namesInQuestion), keysInQuestion)
}

/** The name of an item is in question if another plan has an item without a name in its place. */
function namesInQuestion(counts: ReadonlyMap<string, number>): IsInQuestion {
  return ({ key, path }) =>
    key.endsWith('].name') && counts.has(key.replace(/\[[^[]*\]\.name$/, `[${String(path.at(-2))}]`))
}

/** A key is in question if another plan lacks it, but has the stage or entry that it belongs to. */
function keysInQuestion(counts: ReadonlyMap<string, number>): IsInQuestion {
  return ({ key }) => (counts.get(key) ?? 0) < (counts.get(key.slice(0, key.lastIndexOf(']') + 1)) ?? 0)
}

/** `question` gets the number of plans that have each key. */
function without(plans: readonly unknown[], question: typeof keysInQuestion): unknown[] {
  const keys = plans.map((plan) => (plan === undefined ? [] : [wholePlan(plan), ...allKeysIn(wholePlan(plan))]))
  const counts = new Map<string, number>()
  for (const { key } of keys.flat()) counts.set(key, (counts.get(key) ?? 0) + 1)
  const isInQuestion = question(counts)

  // A thousand nightly runs have only a few plans.
  const found = new Map<string, Path[]>()
  return plans.map((plan, at) => {
    const asked = (keys[at] ?? []).filter(
      (one) => typeof one.value === 'string' && typeof one.path.at(-1) === 'string' && isInQuestion(one),
    )
    if (asked.length === 0) return plan

    const text = JSON.stringify(plan).replace(OWN_FOLDER, '')
    const defaults = found.getOrInsertComputed(text, () => defaultsAmong(plan, asked))
    return defaults.reduce(withoutKey, plan)
  })
}

function defaultsAmong(plan: unknown, asked: readonly WrittenKey[]): Path[] {
  const actual = behaviourIn(plan)
  if (actual === null) return []

  // Each try reads the whole plan, so hundreds of like stages share one.
  const alike = Map.groupBy(asked, ({ path, value }) => {
    const kind = ['type', 'op'].map((key) => valueAt(plan, [...path.slice(0, -1), key]))
    return JSON.stringify([path.filter((part) => typeof part === 'string'), value, kind])
  })

  const defaults: Path[] = []
  let rest = plan
  for (const group of alike.values()) {
    const paths = group.map(({ path }) => path)
    const shorter = paths.reduce(withoutKey, rest)
    if (!isDeepStrictEqual(behaviourIn(shorter), actual)) continue
    rest = shorter
    defaults.push(...paths)
  }
  return defaults
}

/** A mapping that becomes empty goes too. It would show no key, although it may switch something on, as `until_steady: {}` does. */
function withoutKey(plan: unknown, path: Path): unknown {
  const shorter = withValueAt(plan, path, undefined)
  const above = path.slice(0, -1)
  const mapping = valueAt(shorter, above)
  return above.length > 0 && isRecord(mapping) && Object.keys(mapping).length === 0
    ? withoutKey(shorter, above)
    : shorter
}

/** Null if the plan isn't valid. */
function behaviourIn(plan: unknown): unknown {
  return orElse(() => behaviourOf(parsePlan(JSON.stringify(plan), 'the plan')), null)
}
