/** Checks a plan against the table of its keys. */

import type { z } from 'zod'
import { nearestWord } from '../../shared/nearest.ts'
import { listSchemes, schemeOf, serviceOf } from '../../shared/schemes.ts'
import { isRemote, uriFault } from '../../shared/uri.ts'
import type { DirectUnits } from '../../work/paths.ts'
import { execute, kinds } from '../kinds/mod.ts'
import { expandEndpoints } from '../language/endpoints.ts'
import { withValueAt } from '../language/plain-values.ts'
import { hasRange } from '../language/ranges.ts'
import { asFlag, wrongValueMessage } from '../language/schema-values.ts'
import { keysFor, knownKeysOf, meantOption, type Path, placesBelow, schemaAt } from '../language/schema-walk.ts'
import { type PlanSource, pathText } from '../language/source.ts'
import { isRelative } from '../language/storage.ts'
import { noteDoubtfulNumbers, notePastedCharacters, noteUselessLimits } from '../pitfalls.ts'
import { type FullPath, fullPathsAmong, withRootsAlike, withUris } from './full-paths.ts'
import { hintForStageKey, hintForValue, hintForWord } from './other-words.ts'
import { planSchema, type WrittenPlan } from './schema.ts'

/** Storage that sai3-bench or other tools support and Paceline doesn't. */
const foreignSchemes = /^(gcs|https?):\/\//

/** Unknown keys listed per mapping; the rest is counted. */
const unknownKeysMax = 40

/**
 * Validates a plan against its schema, and returns its parsed values with the defaults filled in. Adds notices to `source`. Throws
 * PlanError with every problem: unknown keys, wrong types, values out of bounds.
 */
export function checkPlan(source: PlanSource): WrittenPlan {
  const { value } = source
  const checked = planSchema.safeParse(value, { error: messageOf })
  if (!checked.success) for (const issue of checked.error.issues) report(source, issue, [])
  const known = knownKeysOf(planSchema, value)
  for (const { path, value: written, meta } of known) {
    if (typeof meta.ignored === 'string' && asFlag(written) !== meta.anyway)
      source.notice(path, `is ignored: ${meta.ignored}`)
    if (meta.storage !== undefined && typeof written === 'string') checkUri(source, path, written, meta.storage)
  }
  source.finish()
  notePastedCharacters(source, value)
  noteDoubtfulNumbers(source, known)
  noteUselessLimits(source, known)
  if (!checked.success) throw new TypeError('A plan with problems got past the check')
  return checked.data
}

/**
 * Validates a plan like `checkPlan`, expands its ranges of endpoints, and replaces its full paths with URIs. Also returns those paths.
 * A path becomes direct://, or file:// if its unit says that this host has no direct I/O there.
 */
export function checkPlanWithUris(source: PlanSource, units: DirectUnits): { written: WrittenPlan; paths: FullPath[] } {
  const written = checkPlan(source)
  const lists = endpointLists(source, written)
  const expand = (plan: unknown): unknown =>
    lists.reduce((whole, { path, names }) => withValueAt(whole, path, names), plan)

  const paths = fullPathsAmong(knownKeysOf(planSchema, expand(source.value)))
  return { written: withUris(expand(written), paths, withRootsAlike(units, paths)) as WrittenPlan, paths }
}

/** Each `multi_endpoint.endpoints`, with its ranges written out. Throws PlanError. */
function endpointLists(source: PlanSource, written: WrittenPlan): { path: Path; names: string[] }[] {
  const agents = written.distributed.agents.map((owner, at) => ({ owner, above: ['distributed', 'agents', at] }))
  const lists = [{ owner: written, above: [] }, ...agents].flatMap(({ owner, above }) => {
    if (owner.multi_endpoint === undefined) return []

    const path = [...above, 'multi_endpoint', 'endpoints']
    const expanded = expandEndpoints(owner.multi_endpoint.endpoints)
    if ('names' in expanded) return { path, names: expanded.names }

    source.problem(path, `: ${expanded.fault}`)
    return []
  })

  source.finish()
  return lists
}

/** Messages for values whose schema has none. */
function messageOf(issue: z.core.$ZodRawIssue): string {
  const { input } = issue
  switch (issue.code) {
    case 'invalid_type':
      if (issue.expected === 'array') return wrongValueMessage('a list', input)
      return wrongValueMessage(
        issue.expected === 'object' || issue.expected === 'record' ? 'a mapping of keys to values' : issue.expected,
        input,
      )
    case 'invalid_value':
      return wrongValueMessage(issue.values.map(String).join(' or '), input)
    case 'too_big':
      return `has more than ${issue.maximum} entries`
    case 'too_small':
      return `must have at least ${issue.minimum} entries`
    default:
      return 'is not allowed here'
  }
}

function report(source: PlanSource, issue: z.core.$ZodIssue, above: Path): void {
  const path = [...above, ...issue.path]
  if (issue.code === 'unrecognized_keys') {
    const shown = issue.keys.slice(0, unknownKeysMax)
    for (const key of shown) source.keyProblem([...path, key], unknownKey(source, path, key))
    const more = issue.keys.length - shown.length
    if (more > 0) source.problem(path, `: ${more} more unknown keys`)
    return
  }
  if (issue.code === 'invalid_key') {
    source.keyProblem(path, `${pathText(path)}: ${issue.issues[0]?.message ?? 'is not allowed here'}`)
    return
  }
  const at = issue.code === 'invalid_union' ? schemaAt(planSchema, source.value, path) : undefined
  const option = issue.code !== 'invalid_union' || at === undefined ? -1 : meantOption(at.schema, at.value)
  const inner = issue.code === 'invalid_union' ? issue.errors[option] : undefined
  // If no alternative takes this kind of value, the union's own message lists them.
  if (inner?.some(({ code, path: below }) => code !== 'invalid_type' || below.length > 0)) {
    for (const one of inner) report(source, one, path)
    return
  }

  const hint = hintForValue(path, schemaAt(planSchema, source.value, path)?.value)
  source.problem(path, hint === undefined ? issue.message : `${issue.message}; ${hint}`)
}

function unknownKey(source: PlanSource, path: Path, key: string): string {
  const at = schemaAt(planSchema, source.value, path)
  const hint = at === undefined ? 'no keys are allowed here' : hintFor(key, at.schema, at.value, path)
  return `unknown key "${pathText([...path, key])}"; ${hint}`
}

function hintFor(key: string, schema: z.core.$ZodType, value: unknown, path: Path): string {
  // barrier_sync has such a key too, but at the top of a plan it means the work.
  if (path.length === 0 && Object.hasOwn(kinds, key)) return `use a stage with "type: ${key}"`

  const places = placesBelow(schema, value, key).map((place) => `"${pathText([...path, ...place])}"`)
  if (places.length > 0) return `it belongs in ${places.join(' or ')}`
  const known = path.includes('expect')
    ? undefined
    : (hintForWord(key) ??
      hintForEntryKey(key, schema, value, path) ??
      (isStage(path) ? hintForStageKey(key) : undefined))
  if (known !== undefined) return known
  const { all, used } = keysFor(schema, value)
  const nearest = nearestWord(key, all)
  return nearest === undefined ? `allowed here: ${used.sort().join(', ')}` : `did you mean "${nearest}"?`
}

/** The lists whose entries have keys that other tools take for the whole job. */
const entryLists: readonly Path[] = [['workload'], ['ensure_objects'], ['prepare', 'ensure_objects']]

/** For a key that stands beside a list instead of in its entries, or the other way round. */
function hintForEntryKey(key: string, schema: z.core.$ZodType, value: unknown, path: Path): string | undefined {
  if (path.at(-2) === 'workload') {
    if (key === 'type') return 'use "op"'
    if (key === 'count') return 'use "count" in prepare.ensure_objects, or "expected_tasks" to limit the operations'
    return Object.hasOwn(execute.keys, key) ? 'it belongs beside "workload", not in an entry' : undefined
  }

  const homes = entryLists.filter((list) => schemaAt(schema, value, [...list, 0, key]) !== undefined)
  const names = homes.map((list) => `"${pathText([...path, ...list])}"`)
  return names.length === 0 ? undefined : `it belongs in an entry of ${names.join(' or ')}`
}

/** The plan itself stands for a stage if it has none. */
function isStage(path: Path): boolean {
  return path.length === 0 || /^(distributed\.)?stages\[\d+\](\.config)?$/.test(pathText(path))
}

/** Results show their URIs, and both "user:password@" and the query of a signed URL are secrets. */
const LOGIN_OR_QUERY = /:\/\/[^/]*:[^/]*@|\?[\w-]+=/

/** `form`: what the key takes besides URIs. `relative`: a path below the target. `target`: a full path. */
function checkUri(source: PlanSource, path: Path, value: string, form: unknown): void {
  if (form === 'relative' && isRelative(value)) return
  const uri = value.startsWith('/') ? `direct://${value}` : value
  if (schemeOf(uri) !== null) {
    const fault = uriFault(uri)
    if (fault !== null) source.problem(path, `: ${fault}`)
    if (!path.includes('endpoints') && hasRange(uri.split('/')[2] ?? ''))
      source.problem(path, ': a range of servers belongs in multi_endpoint.endpoints')
    if (isRemote(uri) && LOGIN_OR_QUERY.test(uri))
      source.refuse(path, ": a URI can't have a login or a query. Put credentials into the environment")
    const caveat = serviceOf(value)?.caveats.ofUri?.(value) ?? null
    if (caveat !== null) source.notice(path, `: ${caveat}`)
    return
  }
  const supported = `use ${listSchemes()}`
  if (foreignSchemes.test(value)) {
    source.notice(path, `: Paceline can't reach ${value}, so the validation stage will fail; ${supported}`)
    return
  }
  const wanted = form === 'target' ? 'a URI or a full path such as /mnt/bench' : 'a URI such as file:///tmp/paceline/x/'
  const advice = form === 'target' && isRelative(value) ? 'agents have no common working folder' : supported
  source.problem(path, `must be ${wanted}, not ${JSON.stringify(value)}; ${advice}`)
}
