/**
 * Patterns for object names. `data/*` stays in `data`. If a pattern has two stars in a row, or a wildcard in the name of a folder, its
 * stars also match slashes. `?` matches one character, and two stars with a slash match any number of folders, also none. The time for
 * a match grows with the lengths of pattern and name and never explodes, whatever the plan contains. Pure.
 */

import { IoError } from '../../shared/io-errors.ts'
import { splitName, withEachScheme } from '../../shared/uri.ts'
import type { WorkloadOp } from '../types.ts'
import { Automaton, literalSteps, type State, type Step } from './automaton.ts'
import { isOnRawDevice } from './raw-devices.ts'

export interface Pattern {
  /** The part before the first wildcard, cut after its last slash: where a listing starts. */
  readonly folder: string
  /** The text between `folder` and the first wildcard: new objects get names that start with it. */
  readonly prefix: string
  /** Tests names relative to `folder`. */
  readonly rest: Automaton
  /** What `rest` is made of. */
  readonly steps: readonly Step[]
  /** True if it names one object: there is no wildcard and no slash at the end. */
  readonly single: boolean
  /** True if it only matches names directly in `folder`. */
  readonly isFlat: boolean
}

/**
 * Reads `file:///a/b*`, `file:///a/` (the objects in it) or `file:///a/b` (one object). Only `pattern`, the end of the URI, can
 * have wildcards: a folder may be called `Why?`. Throws IoError BAD_WORK if the URI doesn't end with it.
 */
export function parsePattern(uri: string, pattern = uri): Pattern {
  const key = `${pattern.length} ${uri}`
  const known = parsed.get(key)
  if (known !== undefined && uri.endsWith(pattern)) return known

  if (parsed.size === PARSED_MAX) parsed.clear()
  const result = readPattern(uri, pattern)
  parsed.set(key, result)
  return result
}

/** A plan with a target for each of 1,000 agents asks for the same patterns in each stage. */
const parsed = new Map<string, Pattern>()
const PARSED_MAX = 8192

function readPattern(uri: string, pattern: string): Pattern {
  if (!uri.endsWith(pattern)) throw new IoError('BAD_WORK', `Cannot use ${uri}: it doesn't end with ${pattern}`)
  const wild = pattern.search(/[*?]/)
  const [folder, prefix] = splitName(wild === -1 ? uri : uri.slice(0, uri.length - pattern.length + wild))
  const isFolder = uri === folder
  const wildcards = isFolder ? '*' : uri.slice(folder.length + prefix.length)
  // As in sai3-bench, `a/*` means the objects in `a`. Only wildcards in a folder's name, or `**`, reach into subfolders.
  const isFlat = !/\/|\*\*/.test(wildcards)
  const steps = [...literalSteps(prefix), ...stepsOf(wildcards, isFlat)]
  return { folder, prefix, steps, rest: new Automaton([steps]), single: wild === -1 && !isFolder, isFlat }
}

/** Returns an automaton that matches the whole URIs of an op's objects, on any of its endpoints. */
export function pathsOf(op: Pick<WorkloadOp, 'uris' | 'pattern'>): Automaton {
  return new Automaton(patternsOf(op).map(({ folder, steps }) => [...literalSteps(folder), ...steps]))
}

/** Returns a cache key that is equal for ops with the same `pathsOf`. */
export function keyOfPaths({ uris, pattern }: Pick<WorkloadOp, 'uris' | 'pattern'>): string {
  return JSON.stringify([pattern, uris])
}

/**
 * Returns the state of the automaton `paths` after it has read any one of these folder URIs, from which names in them can be matched. A
 * folder of files is tried with both `file://` and `direct://`.
 */
export function stateIn(paths: Automaton, folders: readonly string[]): State {
  return paths.anyOf(folders.flatMap(withEachScheme).map((folder) => paths.after(paths.start, folder)))
}

/** Where an op finds or puts its objects, one pattern per endpoint. */
export function patternsOf({ uris, pattern }: Pick<WorkloadOp, 'uris' | 'pattern'>): Pattern[] {
  return uris.map((uri) => parsePattern(uri, pattern))
}

/** The folders in which an op works, or its raw device. */
export function placesOf(op: Pick<WorkloadOp, 'op' | 'uris' | 'pattern' | 'leadsToDevice'>): readonly string[] {
  return isOnRawDevice(op) ? op.uris : patternsOf(op).map(({ folder }) => folder)
}

/** Compiles a glob into the steps of an `Automaton`. With `isFlat`, stars match no slash. */
export function stepsOf(glob: string, isFlat: boolean): Step[] {
  // `**/*` means the same as `*`, and so do several stars in a row.
  const plain = glob.replace(/(?:\*\*\/)+(?!\*\*\/)\*+|\*{3,}/g, '*').replace(/(?:\*\*\/)+/g, '**/')
  const tokens: readonly string[] = plain.match(/\*\*\/|\*+|\?|[^*?]+/g) ?? []

  return tokens.flatMap((token): Step[] => {
    if (token === '**/') return [{ kind: 'folders' }, { kind: 'within' }]
    if (token.startsWith('*')) return [{ kind: isFlat ? 'name' : 'star' }]
    return token === '?' ? [{ kind: 'one' }] : literalSteps(token)
  })
}
