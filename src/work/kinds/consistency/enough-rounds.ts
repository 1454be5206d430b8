/** When the rounds of all agents together are enough for a promise to hold. Agents and results use the same rule. Pure. */

import { type Endpoint, type KindCount, keyOfEndpoint, type PromiseName, type Report, type RoundKind } from './data.ts'

/** Of each kind. A fault that strikes in 1 of 7 such rounds then shows with a probability of 95 %. */
export const ROUNDS_NEEDED = 20

/**
 * Returns the kinds of test rounds that are needed to check a guarantee (`promise`), or only `plain` if it has no special ones. Each kind
 * finds faults that the others can't: only a reader that has looked too early meets a cache of missing names.
 */
export function roundKindsOf(promise: PromiseName, isOnFiles: boolean): readonly RoundKind[] {
  switch (promise) {
    case 'exclusive_create':
      return isOnFiles ? ['new_name', 'deleted_name', 'folder'] : ['new_name', 'deleted_name']
    case 'upload_in_parts':
      return ['new_name', 'same_size', 'deleted_name']
    case 'read_after_write':
      return ['new_name', 'longer', 'early_look', 'same_size', 'deleted_name']
    case 'list_after_write':
      return isOnFiles ? ['new_name', 'early_look'] : ['new_name', 'early_look', 'longer']
    default:
      return ['plain']
  }
}

/** A promise holds without rounds of these kinds, because a storage may be too slow for them, or have no uploads in parts. */
export const EXTRA_KINDS: readonly RoundKind[] = ['in_parts', 'large']

/** Returns the extra kinds of rounds that a promise gets. One of those rounds can break it. */
export function extraKindsOf(promise: PromiseName, isOnFiles: boolean): readonly RoundKind[] {
  return !isOnFiles && (promise === 'atomic_replace' || promise === 'list_after_write') ? EXTRA_KINDS : []
}

/** Leaves out the counts of extra kinds. */
export function neededIn<Count extends Pick<KindCount, 'kind'>>(counts: readonly Count[]): Count[] {
  return counts.filter(({ kind }) => !EXTRA_KINDS.includes(kind))
}

type RoundTimes = NonNullable<KindCount['lastMs']>

/** A count of a report or of a summary. */
interface Counted extends Omit<KindCount, 'lastMs'> {
  readonly lastMs?: RoundTimes | undefined
}

/** Returns the latest ROUNDS_NEEDED times, in rising order. They are enough to tell whether a promise had its rounds after any moment. */
export function lastOf(times: readonly number[]): number[] {
  return times.toSorted((a, b) => a - b).slice(-ROUNDS_NEEDED)
}

/** Adds up the counts of several agents or runs, and returns one count for each kind of round. */
export function addKindCounts(counts: readonly Counted[]): Counted[] {
  return [...Map.groupBy(counts, ({ kind }) => kind)].map(([kind, own]) => {
    const times = own.flatMap(({ lastMs }) => lastMs ?? [])
    const last = (key: keyof RoundTimes): number[] => lastOf(times.flatMap((one) => one[key]))

    return {
      kind,
      contested: own.reduce((sum, { contested }) => sum + contested, 0),
      across: own.reduce((sum, { across }) => sum + across, 0),
      ...(times.length > 0 && { lastMs: { contested: last('contested'), across: last('across') } }),
    }
  })
}

/** The number of different mounts or endpoints. */
export function countEndpoints(reports: readonly Report[]): number {
  return new Set(reports.flatMap((report) => report.ways.map(({ through }) => through))).size
}

/**
 * Returns the number of test rounds that count as proof: `contested` with one mount or endpoint, and `across` with several. Only rounds
 * between them count then, because one mount has one cache and one table of locks.
 */
export function countedRounds(rounds: Pick<KindCount, 'contested' | 'across'>, endpoints: number): number {
  return endpoints > 1 ? rounds.across : rounds.contested
}

/** Returns the number of rounds that count as proof (see `countedRounds`) and began after `afterMs`, up to ROUNDS_NEEDED. */
export function countedRoundsAfter({ lastMs }: Counted, endpoints: number, afterMs: number): number {
  const after = (times: readonly number[] = []): number => times.filter((ms) => ms > afterMs).length
  return countedRounds({ contested: after(lastMs?.contested), across: after(lastMs?.across) }, endpoints)
}

/**
 * Finds the endpoints of a writer and a reader that may not lead to one storage, because the reader never found the writer's names. A pair
 * doesn't count if some agent has seen the two linked, also over other endpoints.
 */
export function endpointsApart(reports: readonly Report[]): readonly [Endpoint, Endpoint] | undefined {
  const parents = new Map<string, string>()
  const rootOf = (endpoint: Endpoint): string => {
    let key = keyOfEndpoint(endpoint)
    while (parents.has(key)) key = parents.get(key) as string
    return key
  }

  for (const [one, other] of reports.flatMap(({ shared = [] }) => shared)) {
    if (rootOf(one) !== rootOf(other)) parents.set(rootOf(one), rootOf(other))
  }
  return reports.flatMap(({ apart = [] }) => apart).find(([one, other]) => rootOf(one) !== rootOf(other))
}

/**
 * Returns, for each guarantee, the kinds of test rounds of which fewer than ROUNDS_NEEDED count so far. It leaves out guarantees that are
 * broken or that the storage refuses, and is empty if the endpoints may not lead to one storage. `reports` has the newest report of each
 * agent. With `afterMs`, only later rounds count.
 */
export function roundsWanted(reports: readonly Report[], afterMs?: number): Map<PromiseName, RoundKind[]> {
  const wanted = new Map<PromiseName, RoundKind[]>()
  if (endpointsApart(reports) !== undefined) return wanted

  const endpoints = countEndpoints(reports)
  const counted = (count: Counted): number =>
    afterMs === undefined ? countedRounds(count, endpoints) : countedRoundsAfter(count, endpoints, afterMs)

  const allTallies = reports.flatMap(({ tallies }) => tallies)
  for (const [promise, tallies] of Map.groupBy(allTallies, ({ promise }) => promise)) {
    // One round is enough to break a promise.
    if (tallies.some(({ broken }) => broken > 0)) continue

    const counts = addKindCounts(tallies.flatMap(({ kinds = [] }) => neededIn(kinds)))
    const isRefused = tallies.some(({ refusal }) => refusal !== '')
    if (isRefused && counts.some(({ contested }) => contested === 0)) continue

    const lacking = counts.filter((count) => counted(count) < ROUNDS_NEEDED).map(({ kind }) => kind)
    if (lacking.length > 0) wanted.set(promise, lacking)
  }
  return wanted
}
