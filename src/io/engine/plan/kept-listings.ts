/** Lists the objects of workloads in another thread. It keeps the listings that later stages need, until something may have changed them. */

import { orElse } from '../../../shared/io-errors.ts'
import { mayAffect } from '../../../work/inventory/changes.ts'
import type { Effects } from '../../../work/inventory/effects.ts'
import { rivalsOf } from '../../../work/inventory/listed-shares.ts'
import { mayNeedListing } from '../../../work/inventory/outlook.ts'
import { isOwnOp, type LaneWork } from '../../../work/lanes/lane-plan.ts'
import { KEPT_LISTINGS_BYTES } from '../../../work/limits.ts'
import { patternsOf } from '../../../work/objects/glob.ts'
import { OPERATIONS } from '../../../work/operations.ts'
import { limitsOfUnmeasuredWork, patienceOf } from '../../../work/progress.ts'
import type { ArmingOptions, Containment, ExecuteWork, StageWork, WorkloadOp } from '../../../work/types.ts'
import type { Watched } from '../../system/answering.ts'
import { allowReads } from '../../system/containment.ts'
import type { Lease } from '../../system/lease.ts'
import { mayContestFolders } from '../listings/folder-shares.ts'
import { COUNTER, type ListAccess } from '../listings/listing.ts'
import { type Asked, type Listed, type ListJob, listingKey, pathsIn, queryOf } from '../listings/op-listing.ts'
import type { ListedObjects, Query } from '../listings/survey.ts'
import { inOwnThread, inThread, type Threads } from '../tasks/run-task.ts'
import type { Attendance } from './attendance.ts'

/** How often the number of listed names is reported, ms. */
const REPORT_MS = 200

/** What happens in a plan beside the work of this agent. */
export interface Surroundings {
  /** Sequences of the stages during which, or right after which, any agent or the submitter runs a command. */
  readonly commandsIn: readonly number[]
  /** The targets of all agents. */
  readonly targets: readonly string[]
}

/** All that happens in a plan, as far as it can change a listing. */
export interface Course extends Surroundings {
  /** The work of each sequence from 1 on. */
  readonly stages: readonly StageWork[]
}

interface Host extends Threads {
  readonly containment: Containment
  readonly attendance: Attendance
  readonly lease: Lease
  readonly places: ReadonlyMap<string, string>
  effectsOf(work: StageWork): Effects
}

interface Kept {
  readonly query: Query
  readonly objects: ListedObjects
  /** The stage for which it was listed. */
  readonly sequence: number
  /** The first stage whose changes the listing may lack. */
  firstUnseen: number
}

/** An op of the plan that may need a listing in the stage `sequence`. */
interface Need {
  readonly sequence: number
  readonly op: WorkloadOp
  readonly work: ExecuteWork
}

export class KeptListings {
  readonly #host: Host
  readonly #course: Course | null
  /** These two are by `listingKey`. Needs are in the order of their stages. */
  readonly #kept = new Map<string, Kept>()
  #needs: ReadonlyMap<string, readonly Need[]> | undefined

  /** `course` null: anything may happen between two stages, so nothing is kept. */
  constructor(host: Host, course: Course | null) {
    this.#host = host
    this.#course = course
  }

  /**
   * Returns this agent's share of the objects for each op of a workload, and lists only what isn't kept. Call it only when the stage before
   * has been released. Throws IoError.
   */
  async list(job: ListJob, { signal, onListed }: ArmingOptions): Promise<Listed> {
    const { work, context } = job
    const { sequence } = context
    const { containment, pool, lease } = this.#host
    const withTargets = allowReads(containment, context.targets ?? [])
    const ask = (asked: Asked, of: ExecuteWork): Query => queryOf(asked, of, job, containment, withTargets)

    // Entries of other agents that compete for the objects are listed too: only that shows whether they have folders, or a sample.
    const paths = pathsIn(job)
    const isContested = paths.some(({ op }) => rivalsOf(op, paths, work, context).length > 0)
    const performed = job.toList.filter(({ op }) => isOwnOp(op, context))
    const needed = job.toList.filter((other) =>
      performed.some((one) => one === other || isContested || mayContestFolders(one.op, other.op)),
    )
    const own = needed.filter(({ op }) => op.op !== 'rmdir').map((one) => ask(one, work))
    const keys = new Set(own.map(({ key }) => key))
    this.#forgetChanged(sequence)
    const spareBytes = this.#makeRoom(keys, sequence)

    // If the storage must be read anyway, the same walks also collect the names for later stages.
    const missing = own.filter(({ key }) => !this.#kept.has(key))
    const foreseen = missing.length === 0 ? [] : this.#foresee(job).map((need) => ask(need, need.work))
    const all = joinQueries([...missing, ...foreseen])
    const survey = {
      queries: all.filter(({ key }) => keys.has(key)),
      later: all.filter(({ key }) => !keys.has(key)),
      spareBytes,
      seed: context.seed,
    }
    const known = new Map([...this.#kept].flatMap(([key, { objects }]) => (keys.has(key) ? [[key, objects]] : [])))

    const folders = job.toList.flatMap(({ op }) => patternsOf(op)).map(({ folder }) => folder)
    const { watched, access } = watchListing(folders, job, signal, lease)
    const reportCount = (): void => {
      const count = access.counters[COUNTER.NAMES] as number
      if (count > 0) onListed?.(count)
    }
    using _reporting = setInterval(reportCount, REPORT_MS)
    const task = { job, access, survey, known }
    const listed = await (missing.length > 0
      ? inOwnThread(watched, 'list', task)
      : inThread(pool, watched, 'list', task))
    reportCount()

    for (const wanted of work.onlyOwnFiles === true ? performed : []) {
      const listing = listed.objects.get(listingKey(wanted, work))?.listing
      if (wanted.op.op !== 'write' || 'set' in wanted || listing === undefined) continue
      await inThread(pool, watched, 'checkOwnFiles', listing, wanted.op.data, access)
    }

    const firstUnseen = this.#firstUnsettled(sequence)
    for (const query of this.#course === null ? [] : all) {
      const objects = listed.objects.get(query.key)
      if (objects !== undefined) this.#kept.set(query.key, { query, objects, sequence, firstUnseen })
    }
    return listed
  }

  /** Frees the listings that no later stage needs. Call it when a stage starts. */
  release(sequence: number): void {
    for (const [key, { query }] of this.#kept) {
      // A listing of prepared objects (`only`) stays, because the plan doesn't say which stages will need it.
      if (query.only === undefined && this.#needsAfter(key, sequence).length === 0) this.#kept.delete(key)
    }
  }

  /** Returns the first stage that may still be changing objects. An agent that was late or lost may still work on an earlier one. */
  #firstUnsettled(sequence: number): number {
    for (let first = sequence; first > 1; first--) {
      const { began, finished } = this.#host.attendance.membersOf(first - 1)
      const done = new Set(finished)
      if (began.length > 0 && began.every((agent) => done.has(agent))) return first
    }
    return 1
  }

  /** Drops the listings that a stage or a command before `sequence` may have outdated. */
  #forgetChanged(sequence: number): void {
    for (const [key, kept] of this.#kept) {
      // The stage is armed again.
      if (kept.sequence === sequence) continue

      // A link may lead into any folder.
      const resolve = (uri: string): string | undefined =>
        kept.objects.hasLinks ? undefined : this.#host.places.get(uri)
      if (this.#mayChange(kept.query, kept.firstUnseen, sequence, resolve)) this.#kept.delete(key)
      else kept.firstUnseen = sequence
    }
  }

  /** Whether a stage from `first` to before `end` may change what a path matches. */
  #mayChange(
    path: Pick<Query, 'uris' | 'pattern'>,
    first: number,
    end: number,
    resolve: (uri: string) => string | undefined,
  ): boolean {
    if (this.#course === null) return true
    const { stages, commandsIn, targets } = this.#course
    if (commandsIn.some((sequence) => first <= sequence && sequence < end)) return true

    const patterns = patternsOf(path)
    return stages.slice(first - 1, end - 1).some((work) => {
      const { changes } = this.#host.effectsOf(work)
      return changes?.some((folder) => patterns.some((one) => mayAffect(folder, one, targets, resolve))) ?? true
    })
  }

  /** Of the listings that this stage doesn't use, it keeps those that are needed soonest. Returns the bytes that are left for more. */
  #makeRoom(used: ReadonlySet<string>, sequence: number): number {
    const dueAt = (key: string): number => this.#needsAfter(key, sequence)[0]?.sequence ?? Number.MAX_SAFE_INTEGER
    const others = [...this.#kept].filter(([key]) => !used.has(key)).sort(([a], [b]) => dueAt(a) - dueAt(b))

    let left = KEPT_LISTINGS_BYTES
    for (const [key, { objects }] of others) {
      const { text, offsets, baseOf, sizes } = (objects.folders ?? objects).listing
      const bytes = text.byteLength + offsets.byteLength + baseOf.byteLength + sizes.byteLength
      if (bytes > left) this.#kept.delete(key)
      else left -= bytes
    }
    return left
  }

  /** What later stages will list, if a listing of now will probably still be right then. The earliest come first. */
  #foresee({ work, context }: ListJob): Need[] {
    const needs = [...this.#allNeeds().keys()].flatMap((key) => {
      const later = this.#needsAfter(key, context.sequence).filter(({ op }) => isOwnOp(op, context))
      const [next] = later
      if (next === undefined || this.#kept.has(key)) return []
      // Other credentials may see other objects.
      if (JSON.stringify(next.work.store) !== JSON.stringify(work.store)) return []

      const isUseful = (): boolean =>
        !this.#mayChange(next.op, context.sequence, next.sequence, (uri) => uri) && mayNeedListing(next.op, next.work)
      // A stage with invalid work reports that itself.
      return orElse(isUseful, false) ? later : []
    })
    return needs.sort((a, b) => a.sequence - b.sequence)
  }

  #needsAfter(key: string, sequence: number): Need[] {
    const needs = this.#allNeeds().get(key) ?? []
    return needs.filter((need) => need.sequence > sequence)
  }

  #allNeeds(): ReadonlyMap<string, readonly Need[]> {
    const needsOf = (work: StageWork, at: number): Need[] =>
      'ops' in work ? work.ops.filter(usesObjects).map((op) => ({ sequence: at + 1, op, work })) : []
    this.#needs ??= Map.groupBy(this.#course?.stages.flatMap(needsOf) ?? [], (need) => listingKey(need, need.work))
    return this.#needs
  }
}

const usesObjects = ({ op }: WorkloadOp): boolean => op !== 'put' && OPERATIONS[op].isOnFolders !== true

/** Keeps one query for each key, and prefers one that wants sizes. */
function joinQueries(queries: readonly Query[]): Query[] {
  const joined = new Map<string, Query>()
  for (const query of queries) if (query.wantsSizes || !joined.has(query.key)) joined.set(query.key, query)
  return [...joined.values()]
}

/** Returns the `access` with which a task lists these folders, and the limits (`watched`) that end the wait if it makes no progress. */
export function watchListing(
  folders: readonly string[],
  { work, containment, remote }: Pick<ListJob, 'containment' | 'remote'> & { readonly work: LaneWork },
  signal: AbortSignal,
  lease: Lease | null,
): { watched: Watched; access: ListAccess } {
  const counters = new Float64Array(new SharedArrayBuffer(8 * COUNTER.LENGTH))
  const limits = limitsOfUnmeasuredWork(work)
  const progress = (): number => counters[COUNTER.BEATS] as number
  const times = { ms: patienceOf(work).silenceMs, stillMs: patienceOf(limits).silenceMs }
  return {
    watched: { what: 'The listing', uris: folders, ...times, progress, signal },
    access: { containment, remote, limits, counters, lease: lease?.end },
  }
}
