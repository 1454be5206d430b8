/**
 * Lists the objects of several queries, and reads each place only once for all of them. A walk is one pass through a folder or a bucket
 * prefix. Each query has a Collector, which sees all names of a walk and keeps those that match. It blocks the thread while it reads folders.
 */

import { realpathSync, statSync } from 'node:fs'
import { relative } from 'node:path'
import { localPath } from '../../../shared/schemes.ts'
import { resolvePath } from '../../../shared/system/paths.ts'
import { isRemote, parseUri } from '../../../shared/uri.ts'
import {
  collectionOf,
  isPutFolder,
  type PreparedSet,
  type PutFolders,
  parentFolderOf,
  withoutPutFolder,
} from '../../../work/objects/collections.ts'
import { type FolderPattern, folderPatternsOf } from '../../../work/objects/folder-paths.ts'
import { type Pattern, patternsOf } from '../../../work/objects/glob.ts'
import { isMark } from '../../../work/objects/ownership.ts'
import { numbersByPath } from '../../../work/objects/sections.ts'
import { has, type Selection } from '../../../work/objects/selection.ts'
import { type AgentCause, causeOf } from '../../../work/results/causes.ts'
import type { Containment, WorkloadOp } from '../../../work/types.ts'
import type { Listing } from '../../lanes/jobs.ts'
import type { ListedPage } from '../../stores/http/listing.ts'
import { allowedRoot } from '../../system/containment.ts'
import { pagesIn, type Reader, withProfile } from './listing.ts'
import { NameSample } from './name-sample.ts'

/** What an op needs to have listed. */
export interface Query extends Pick<WorkloadOp, 'uris' | 'pattern'> {
  /** Queries with the same key get the same names. */
  readonly key: string
  /** Of the tenant that lists. Default: the agent's usual credentials. */
  readonly profile?: string | null
  /** If more objects match, it gets a sample of this many. */
  readonly most: number
  /** All agents need the same order. */
  readonly sorts: boolean
  /** See `NameSample`. Default: no. */
  readonly isDistinct?: boolean
  /** The start of the names of this run's puts and folders. Without it, no folders are collected. */
  readonly runTag?: string
  /** The number of subfolders (shards) over which puts are spread. A put also matches without its shard or its lane's folder. Default: 1. */
  readonly putShards?: number
  /** Of the names with the run's tag, it only wants those that have this one. */
  readonly agentTag?: string
  /** It only wants names with the run's tag. */
  readonly onlyPuts?: boolean
  /** It only wants these prepared objects. `uris` have the bases of the set. */
  readonly only?: { readonly set: PreparedSet; readonly numbers: Selection }
  /** A link to a file in these places stands for that file; null leaves all links out. */
  readonly linksTo: Containment | null
  /** Keep the objects' sizes. Only object storage has them in its listings. */
  readonly wantsSizes: boolean
}

export interface Matches {
  /** A size is -1 until somebody has asked for it. */
  readonly listing: Listing & { readonly sizes: SharedArrayBuffer }
  /** Number of matching objects. Larger than `listing.count` if only a sample was kept. */
  readonly found: number
}

export const isSample = ({ found, listing }: Matches): boolean => found > listing.count

export interface ListedObjects extends Matches {
  /** Only if the path matches no file, but folders: see work/objects/folder-paths.ts. */
  readonly folders?: Matches
  /** Links have matched, so it also depends on the places that they lead to. */
  readonly hasLinks: boolean
  /** About matching links that were left out. */
  readonly warnings: readonly AgentCause[]
}

export interface Survey {
  readonly queries: readonly Query[]
  /** The queries of later stages, the earliest first. They are answered if their places are read anyway, as far as they fit in `spareBytes`. */
  readonly later: readonly Query[]
  readonly spareBytes: number
  /** Chooses the names that a sample keeps. */
  readonly seed: number
}

/** Lists the objects that match each query, and returns them by the query's key. Missing folders have no objects. */
export async function survey(all: Survey, reader: Reader): Promise<Map<string, ListedObjects>> {
  // Other credentials may see other objects, so tenants share no listing.
  const byProfile = Map.groupBy(all.queries, ({ profile }) => profile)
  const answers = new Map<string, ListedObjects>()

  for (const [profile, queries] of byProfile) {
    const later = all.later.filter((query) => query.profile === profile)
    const own = { ...all, queries, later, spareBytes: all.spareBytes / byProfile.size }
    for (const [key, objects] of await surveyOfTenant(own, withProfile(reader, profile ?? null)))
      answers.set(key, objects)
  }
  return answers
}

async function surveyOfTenant(
  { queries, later, spareBytes, seed }: Survey,
  reader: Reader,
): Promise<Map<string, ListedObjects>> {
  const walks = fewestWalksFor(queries)
  const spare = later.filter((query) => walksFor(query).every((one) => walks.some((walk) => covers(walk, one))))
  const collectors = [...queries, ...spare].map((query) => new Collector(query, seed))
  const spareUsed = (): number => collectors.slice(queries.length).reduce((sum, { bytes }) => sum + bytes, 0)

  for (const walk of walks) {
    await readWalk(walk, collectors, reader, () => {
      // The query of the latest stage is dropped first.
      while (spareUsed() > spareBytes) collectors.pop()
    })
  }
  return new Map(collectors.map((collector) => [collector.query.key, collector.finish(reader.beat)]))
}

/** Returns the patterns to list. It leaves out those that the listing for another pattern covers. */
function fewestWalksFor(queries: readonly Query[]): Pattern[] {
  const patterns = queries.flatMap(walksFor).filter(({ single }) => !single)
  const walks: Pattern[] = []
  for (const pattern of patterns.toSorted((a, b) => startOf(a).length - startOf(b).length)) {
    if (!walks.some((walk) => covers(walk, pattern))) walks.push(pattern)
  }
  return walks
}

/** Lists one pattern, and gives each page to all collectors. `afterPage` may remove some of them from the array. */
async function readWalk(
  walk: Pattern,
  collectors: readonly Collector[],
  reader: Reader,
  afterPage: () => void,
): Promise<void> {
  for (const collector of collectors) collector.begin(walk)
  const links: string[] = []
  const pages = pagesIn(walk.folder, reader, {
    start: walk.prefix,
    hasSizes: collectors.some(({ query }) => query.wantsSizes),
    links,
    enters(dir) {
      for (const collector of collectors) collector.takeFolder(dir)
      return collectors.some((collector) => collector.mayMatchIn(dir))
    },
  })

  for await (const page of pages) {
    for (const collector of collectors) collector.take(page, links)
    links.length = 0
    afterPage()
  }
}

/** Sharded puts that match `new/a-*` start with their shard, and not with `a-`. */
function walksFor(query: Query): Pattern[] {
  return patternsOf(query).map((pattern) => ((query.putShards ?? 1) > 1 ? { ...pattern, prefix: '' } : pattern))
}

/** Whether a query wants a name that its pattern matches. */
function filterOf({ only, runTag, agentTag, onlyPuts = false }: Query): (path: string, base: number) => boolean {
  if (only === undefined) {
    return (path) => {
      const isPutOfRun = runTag !== undefined && path.includes(runTag)
      if (!isPutOfRun) return !onlyPuts
      return agentTag === undefined || path.includes(agentTag)
    }
  }

  const collection = collectionOf(only.set)
  const numberOf = numbersByPath(collection, (number) => has(only.numbers, number))
  return (path, base) => {
    const number = numberOf(path)
    return number >= 0 && collection.baseOf(number) === base
  }
}

const startOf = ({ folder, prefix }: Pattern): string => folder + prefix

/** Whether the listing for one pattern passes all objects of another. A subfolder may be a link, which a walk doesn't follow. */
function covers(walk: Pattern, pattern: Pattern): boolean {
  if (isRemote(walk.folder)) return startOf(pattern).startsWith(startOf(walk))
  return (localPath(walk.folder) ?? walk.folder) === (localPath(pattern.folder) ?? pattern.folder)
}

/** A query's pattern that the current walk covers. `base`: its index in the query. `lead`: the path from the walk's folder to its own. */
interface Sought extends Pattern {
  readonly base: number
  readonly lead: string
}

/** Collects the files that match one query. Until the first file matches, it also collects matching folders. */
class Collector {
  readonly query: Query
  readonly sample: NameSample
  readonly #patterns: readonly Pattern[]
  readonly #folders: NameSample
  /** By base, like `#patterns`. */
  readonly #folderPatterns: readonly FolderPattern[]
  /** Links that were left out, by folder. */
  readonly #skippedLinks = new Map<string, { count: number; example: string }>()
  readonly #wants: ReturnType<typeof filterOf>
  readonly #putFolders: PutFolders | null
  #sought: readonly Sought[] = []
  #hasLinks = false

  constructor(query: Query, seed: number) {
    this.query = query
    this.sample = new NameSample(query.most, seed, query.isDistinct)
    this.#patterns = patternsOf(query)
    this.#wants = filterOf(query)
    this.#putFolders = query.runTag === undefined ? null : { runTag: query.runTag, shards: query.putShards ?? 1 }
    // Several endpoints may show the same folders.
    this.#folders = new NameSample(query.most, seed, true)
    this.#folderPatterns = query.runTag === undefined ? [] : folderPatternsOf(query, query.runTag)
    for (const [base, { single, prefix }] of this.#patterns.entries())
      if (single && this.#wants(prefix, base)) this.sample.add(prefix, base, -1)
  }

  get bytes(): number {
    return this.sample.bytes + this.#folders.bytes
  }

  begin(walk: Pattern): void {
    this.#sought = this.#patterns.flatMap((pattern, base) => {
      if (pattern.single || !covers(walk, pattern)) return []
      return { ...pattern, base, lead: isRemote(walk.folder) ? pattern.folder.slice(walk.folder.length) : '' }
    })
  }

  /** Whether the walk must enter a subfolder for this query. `dir` ends with a slash. */
  mayMatchIn(dir: string): boolean {
    const mayHavePuts = this.#putFolders !== null && isPutFolder(dir, this.#putFolders)
    if (mayHavePuts && this.#sought.some(({ rest }) => rest.allowsStart(parentFolderOf(dir)))) return true

    return this.#sought.some(
      ({ rest, base }) => this.#foldersSoughtIn(base)?.mayMatchBelow(dir.slice(0, -1)) ?? rest.allowsStart(dir),
    )
  }

  takeFolder(dir: string): void {
    const path = dir.slice(0, -1)
    for (const { base } of this.#sought)
      if (this.#foldersSoughtIn(base)?.matches(path) && this.#wants(path, base)) this.#folders.add(path, base, -1)
  }

  /** After the first file, folders no longer matter. */
  #foldersSoughtIn(base: number): FolderPattern | undefined {
    return this.sample.found === 0 ? this.#folderPatterns[base] : undefined
  }

  take({ names, sizes }: ListedPage, links: readonly string[]): void {
    for (const sought of this.#sought) {
      const { lead, rest, base } = sought
      names.forEach((name, at) => {
        if (!name.startsWith(lead)) return
        const path = name.slice(lead.length)
        if (!this.#matches(rest, path) || isMark(path) || !this.#wants(path, base)) return
        // A lane takes a known size of 0 as intended, and would count a range of nothing as a very fast read. So it has to ask.
        this.sample.add(path, base, sizes[at] || -1)
      })
      if (links.length > 0) this.#takeLinks(sought, links)
    }
  }

  #matches(rest: Pattern['rest'], path: string): boolean {
    if (rest.test(path)) return true

    const plain = this.#putFolders === null ? path : withoutPutFolder(path, this.#putFolders)
    return plain !== path && rest.test(plain)
  }

  #takeLinks({ folder, rest, base }: Sought, links: readonly string[]): void {
    const { linksTo } = this.query
    const root = resolvePath(parseUri(folder).path)

    for (const link of links.filter((path) => rest.test(path) && this.#wants(path, base))) {
      this.#hasLinks = true
      const file = linksTo && linkedFile(`${root}/${link}`, linksTo)
      if (file !== null) {
        // Lanes never follow links, so they get the path of the file itself.
        this.sample.add(relative(root, file), base, -1)
        continue
      }

      const { count = 0, example = link } = this.#skippedLinks.get(folder) ?? {}
      this.#skippedLinks.set(folder, { count: count + 1, example })
    }
  }

  finish(beat: () => void): ListedObjects {
    const bases = this.#patterns.map(({ folder }) => folder)
    const matchesIn = (sample: NameSample): Matches => ({
      listing: sample.finish(bases, this.query.sorts, beat),
      found: sample.found,
    })
    const hasOnlyFolders = this.sample.found === 0 && this.#folders.found > 0

    return {
      ...matchesIn(this.sample),
      ...(hasOnlyFolders ? { folders: matchesIn(this.#folders) } : {}),
      hasLinks: this.#hasLinks,
      warnings: [...this.#skippedLinks].map(([uri, skipped]) => causeOf('LINKS_SKIPPED', { uri, ...skipped })),
    }
  }
}

/** The regular file that a link leads to. Null if there is none, or if it isn't in an allowed place. */
function linkedFile(link: string, containment: Containment): string | null {
  try {
    const file = realpathSync(link)
    return allowedRoot(containment, file) !== null && statSync(file).isFile() ? file : null
  } catch {
    return null
  }
}
