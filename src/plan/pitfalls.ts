/** Warns about valid plans that probably don't say what their author meant. */

import { metricOf } from '../criteria/mod.ts'
import { ambiguousReadings, parseNumber } from '../shared/quantities.ts'
import { describeCharacter } from '../shared/width.ts'
import { largestOf } from '../work/objects/sizes.ts'
import type { Whole } from './kinds/kind.ts'
import { servicesIn } from './language/object-storage.ts'
import { duration } from './language/schema-values.ts'
import type { KnownKey, Path } from './language/schema-walk.ts'
import type { PlanSource } from './language/source.ts'

/**
 * Adds notices about numbers that may not mean what their author thinks: `1.500 MB`, and a limit on a latency without a unit, or with `m`
 * (minutes).
 */
export function noteDoubtfulNumbers(source: PlanSource, values: readonly KnownKey[]): void {
  for (const { path, value, meta } of [...values, ...values.flatMap(numbersOfSteps)]) {
    if (typeof value !== 'string' || meta.kind === undefined) continue
    const readings = ambiguousReadings(value.trim())
    if (readings !== undefined) source.notice(path, `is ${readings.here}; if you mean ${readings.other}, write that`)
    const isLimit = meta.kind === 'duration' && /_(above|below)$/.test(String(path.at(-1)))
    if (isLimit && (parseNumber(value) ?? 0) > 0)
      source.notice(path, `has no unit, so it means ${value} s; for milliseconds, write ${value}ms`)

    const isLatency = isLimit && /^(p\d|mean)/.test(String(path.at(-1)))
    if (isLatency && /^[\d.]+\s*m$/i.test(value)) {
      source.notice(path, `is in minutes; for milliseconds, write ${value}s`)
    }
  }
}

/** The schema takes the values of steps as texts. All but those of variables are read as numbers later. */
export function numbersOfSteps({ path, value }: KnownKey): KnownKey[] {
  if (path.at(-1) !== 'steps' || typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([setting, list]) => {
    if (setting.startsWith('env.') || !Array.isArray(list)) return []
    const kind = setting.endsWith('size') ? 'size' : 'number'
    return list.map((one: unknown, at) => ({ path: [...path, setting, at], value: one, meta: { kind } }))
  })
}

/**
 * Refuses limits in `expect` that have no value and so never fail, or that are finer than the measurement and so are never met.
 */
export function noteUselessLimits(source: PlanSource, values: readonly KnownKey[]): void {
  for (const { path, value } of values.filter(({ path }) => path.includes('expect'))) {
    for (const [key, limit] of Object.entries(typeof value === 'object' ? (value ?? {}) : {})) {
      if (limit === undefined)
        source.refuse([...path, key], 'has no value, so nothing is expected. Give it one, or remove it')
    }
  }
  for (const { path, value } of values.filter(({ path }) => path.includes('expect'))) {
    const [, name = ''] = /^(.*)_below$/.exec(String(path.at(-1))) ?? []
    const { resolution } = metricOf(name) ?? {}
    const ms = resolution === undefined ? undefined : duration({ min: 0.001 }).safeParse(value).data
    if (resolution === undefined || ms === undefined || ms >= 1000 * resolution) continue
    const advice = `write ${resolution}s or more, or limit the slowest operation with max_below`
    source.refuse(path, `can't be met, because only a ${name} of more than ${resolution} s is measured; ${advice}`)
  }
}

/** Curly quotes at an end of a text, a long dash where an option begins, and spaces that only look like ordinary ones. */
const pasted = /^[“”„«»‘’‚‹›]|[“”„«»‘’‚‹›]$|(?<=^|\s)[–—]|[\u00a0\u00ad\u2007\u200b\u202f\u2060\ufeff]/gu

/**
 * Adds a notice for each text in `value` with characters that were probably pasted from a document, such as curly quotes or no-break
 * spaces.
 */
export function notePastedCharacters(source: PlanSource, value: unknown, path: Path = []): void {
  if (typeof value === 'string') {
    const found = [...new Set(value.match(pasted))].map(describeCharacter)
    if (found.length > 0) source.notice(path, `contains ${found.join(' and ')}, probably pasted from a document`)
  } else if (typeof value === 'object' && value !== null) {
    for (const [key, item] of Object.entries(value)) {
      notePastedCharacters(source, item, [...path, Array.isArray(value) ? Number(key) : key])
    }
  }
}

/** Adds a notice if the workload copies objects, and some prepared objects are larger than the service copies with one request. */
export function noteLargeCopies(source: PlanSource, { ops, prepared }: Whole): void {
  if (!ops.some(({ op }) => op.op === 'copy')) return
  const sizes = prepared.flatMap(({ objects, tree }) =>
    [...objects.map(({ set }) => set.size), tree?.size ?? []].flat(),
  )
  const largest = Math.max(0, ...sizes.map(largestOf))
  for (const { cloud, copyBytesMax = largest } of servicesIn(source)) {
    if (largest <= copyBytesMax) continue
    const limit = `${cloud} copies at most ${copyBytesMax / 2 ** 30} GB with one request`
    source.notice(
      source.has(['prepare']) ? ['prepare'] : ['target'],
      `: ${limit}, so copy will fail for larger objects`,
    )
  }
}

/**
 * Adds a notice if random writes will lower the `dedup_factor` of files. The copies of a block only stay equal if a pass rewrites all of
 * them.
 */
export function noteFallingDedup(source: PlanSource, { ops, prepared }: Whole): void {
  const writes = ops.map(({ op }) => op).filter(({ op, order = 'random' }) => op === 'write' && order === 'random')
  const sets = prepared.flatMap(({ objects, tree }) => [...objects.map(({ set }) => set), ...(tree ? [tree] : [])])
  if (writes.length === 0 || ![...writes, ...sets].some(({ data }) => data.dedupFactor > 1 && data.fill !== 'zero'))
    return

  const what = 'random writes change single copies of a block, so files that get them fall below their dedup_factor'
  source.notice(source.has(['prepare']) ? ['prepare'] : ['target'], `: ${what}; pattern: sequential keeps it`)
}

/**
 * Adds a "has no effect" notice for each extra key if the mapping at `path` has one setting under several of its `names`. The earliest in
 * `names` counts.
 */
export function noteOtherNames(source: PlanSource, path: Path, names: readonly string[]): void {
  const [used, ...others] = names.filter((name) => source.has([...path, name]))
  for (const name of others) source.noEffect([...path, name], `has no effect: ${used} is the same setting, and counts`)
}
