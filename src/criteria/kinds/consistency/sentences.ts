/** The sentences about promises. Pure. */

import { formatCount, formatMilliseconds, plural } from '../../../shared/format.ts'
import type { PromiseName, RoundKind } from '../../../work/kinds/consistency/data.ts'
import type { Consistency, Tested } from './fields.ts'
import { describeKnownLimit, type LimitValues } from './known-limits.ts'

/** What each promise claims, and what goes wrong without it. */
export const MEANINGS: Readonly<Record<PromiseName, readonly [claim: string, risk: string]>> = {
  exclusive_create: ['only one agent creates a name', 'Lock files and the commits of table formats depend on it'],
  compare_and_swap: ['only one agent replaces a version', 'Leases and the manifests of databases depend on it'],
  upload_in_parts: ['conditions also hold for uploads in parts', 'Conditional writes of large objects depend on it'],
  flock: ['only one agent holds an exclusive flock', 'Scripts and services that must run only once depend on it'],
  range_lock: ['only one agent holds an exclusive fcntl lock', 'SQLite and the failover of queues depend on it'],
  append: ['each appended record is there, whole and once', 'Logs with several writers depend on it'],
  atomic_replace: ['readers see the old or the new contents', "Git's references and state files depend on it"],
  read_after_write: ['readers see a finished write', 'Jobs that pass files between hosts depend on it'],
  list_after_write: ['listings have a finished write', 'Jobs that list their input depend on it'],
  delete_stays: ['a deleted name stays away', 'Lock files and queues in folders depend on it'],
}

/** These words follow "20 rounds". */
const KIND_WORDS: Readonly<Record<RoundKind, string>> = {
  plain: '',
  new_name: ' with a new name',
  deleted_name: ' with a name that had been deleted',
  folder: ' with a folder',
  early_look: ' in which the reader had looked too early',
  longer: ' that write longer contents',
  same_size: ' that replace contents of the same size',
  in_parts: ' with uploads in parts',
  large: ' above 8 MiB',
}

/** A promise has fewer rounds than it needs. */
export interface Shortfall {
  /** The kind with the fewest rounds. */
  readonly kind: RoundKind
  readonly counted: number
  readonly needed: number
}

/** The values of a promise that isn't broken. */
export interface Counts
  extends Pick<Tested, 'name' | 'contested' | 'across' | 'undecided' | 'refusal' | 'error' | 'reach'>,
    LimitValues,
    Partial<Shortfall> {
  /** What its agents may have different ones of. */
  readonly way: 'mount' | 'endpoint'
  readonly longestMs: number | undefined
  /** The contested rounds of the extra kinds, if the promise has those. */
  readonly inParts: number | undefined
  readonly large: number | undefined
}

/** The values of a broken promise, with the last call of its first example. */
export interface Breach extends Pick<Tested, 'name' | 'broken' | 'rounds'>, LimitValues {
  readonly longestMs: number
  readonly never: number
  readonly example: string | undefined
  readonly uri: string | undefined
  readonly at: string | undefined
  readonly requestId: string | undefined
}

/** Returns the sentence that says why a promise is unchecked, or why no promise was checked because the agents don't share one storage. */
export function whyUnchecked(values: Counts | NonNullable<Consistency['apart']>): string {
  if ('reader' in values) {
    const what = `${values.reader} never showed what was written to ${values.writer}`
    return `No promise was checked, because this doesn't look like one storage: ${what}. Name a folder or a bucket that all agents share. If it is shared, a cache hides new names: turn that off, or raise the duration`
  }

  const { name, contested, across, refusal, error, undecided, way } = values
  if (values.knownLimit !== undefined) {
    const seen = `${plural(across, 'round')} between mounts showed no fault, but rounds can miss a known one`
    return [`${name} is unchecked: ${seen}`, ...describeKnownLimit(values)].join('. ')
  }

  const nextStep =
    undecided > 0 ? `, and ${formatCount(undecided)} decided nothing (${refusal || error})` : '. Raise the duration'
  if (values.needed !== undefined) {
    const { kind = 'plain', counted = 0, needed } = values
    const rounds = across > 0 ? `rounds between ${way}s` : 'contested rounds'
    return `${name} is unchecked: no round broke it, but it needs ${needed} ${rounds}${KIND_WORDS[kind] ?? ''}. It had ${counted}${nextStep}`
  }

  if (contested > 0) {
    return `${name} is unchecked: no round was contested between different ${way}s${nextStep}`
  }

  if (refusal !== '') return `${name} is ${undecided > 0 ? 'not offered' : 'unchecked'}: ${refusal}`
  if (undecided > 0) return `${name} is unchecked: ${plural(undecided, 'round')} decided nothing (${error})`
  return `${name} is unchecked: no round was contested. Raise the duration`
}

/**
 * Returns the sentence that a promise (a consistency guarantee) is unchecked, because too few test rounds had a real race after the storage
 * had recovered from `fault`.
 */
export function whyNotRetested(values: Pick<Tested, 'name'> & Partial<Shortfall> & { readonly fault: string }): string {
  const { name, fault, kind = 'plain', counted, needed } = values
  const after = `after the storage had recovered from "${fault}"`
  if (needed === undefined) return `${name} is unchecked: no round was contested ${after}`

  return `${name} is unchecked: it needs ${needed} contested rounds${KIND_WORDS[kind] ?? ''} ${after}, and had ${counted}`
}

/**
 * Returns the sentence about a promise (a consistency guarantee) that held: in how many contested rounds, in which calls raced or a read
 * closely followed a write, and how rare a fault would have shown.
 */
export function describeHeld({
  name,
  contested,
  across,
  undecided,
  refusal,
  way,
  longestMs,
  reach: oneIn,
  inParts = 0,
  large,
}: Counts): string {
  const between = `, ${across === contested ? 'all' : formatCount(across)} between ${way}s`
  const within = way === 'mount' ? ' on one mount' : ''
  const where = across > 0 ? between : within
  const seen = longestMs === undefined ? '' : ', seen at once'
  const why = refusal === '' ? '' : `: ${refusal}`
  const open = undecided === 0 ? '' : ` (${formatCount(undecided)} more decided nothing${why})`
  const extras = large === undefined ? '' : describeExtras(inParts, large)
  return `${name} held in ${plural(contested, 'contested round')}${where}${seen}${open}${describeSensitivity(oneIn)}${extras}`
}

function describeExtras(inParts: number, large: number): string {
  return `. Of the rounds, ${formatCount(inParts)} had small uploads in parts, and ${formatCount(large)} went above 8 MiB`
}

function describeSensitivity(oneIn: number | undefined): string {
  if (oneIn === undefined) return ''
  // Only results of formats 4 and 5 hold with so few rounds.
  if (oneIn < 2) return '; so few rounds can miss even a frequent fault'
  return `; a fault in more than 1 of ${formatCount(oneIn)} rounds would have shown`
}

/**
 * Returns the sentences about a broken promise: how often it broke, what depends on it, any known limit that explains it, and an example.
 */
export function describeBroken(values: Breach): string {
  const { name, broken, rounds, longestMs, never, example, uri, at, requestId } = values
  const time = longestMs === 0 ? '' : `, for ${never > 0 ? 'at least' : 'up to'} ${formatMilliseconds(longestMs)}`
  const where = uri === undefined ? '' : ` (${uri} at ${at}${requestId === undefined ? '' : `, request ${requestId}`})`
  return [
    `${name} is broken in ${formatCount(broken)} of ${plural(rounds, 'round')}${time}`,
    ...(MEANINGS[name]?.slice(1) ?? []),
    ...(never > 0 ? ['A cache may hide changes for longer than the test waited'] : []),
    ...describeKnownLimit(values),
    ...(example === undefined ? [] : [`Example: ${example}${where}`]),
  ].join('. ')
}
