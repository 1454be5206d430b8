/**
 * The one answer to "is this ours?". A plan owns the objects that its prepare names, and those that its run has put. Consent, the
 * cleanup and the notes about leftovers all ask here. Pure.
 */

import { asFolder, belowAllEndpoints, placeOf } from '../../shared/uri.ts'
import type { CleanupWork, StageContext } from '../types.ts'
import { type Collection, collectionsIn, isRenamed, putNames, shardFolders } from './collections.ts'
import { type Pattern, parsePattern } from './glob.ts'
import { commonStart, numbersByPath } from './sections.ts'

/** The data that a stage or a whole plan calls its own. The work of a cleanup is the claim of its plan. */
export type Claim = Pick<
  CleanupWork,
  'objects' | 'trees' | 'sharing' | 'putUris' | 'deepPutUris' | 'putsAreLiteral' | 'putShards' | 'onlyStages'
>

/** The run that puts, and the agents that may have prepared objects in folders of their own. */
export type Owners = Pick<StageContext, 'run' | 'agent' | 'agents' | 'heirOf'>

/** What a plan owns in one folder. Paths are relative to that folder. */
export interface Owned {
  /** The text with which all these paths start. */
  readonly start: string
  hasObject(path: string): boolean
  /** Tells whether the plan makes this subfolder. `path` ends with a slash. */
  hasFolder?(path: string): boolean
}

/**
 * What the puts with one path have created: in their folder, its shards, and the folders of lanes. Other subfolders may have the puts of
 * another run with the same ID, which only locks the folder that it puts into.
 */
export interface OwnedPuts extends Owned {
  readonly folder: string
  /** The plan's own start of the names, such as `new-` for the path `data/new-*`. */
  readonly prefix: string
  /** `prefix` and the tag of the run. The names of new objects and folders start with it. */
  readonly nameStart: string
  /** They may be in any subfolder: see `deepPutUris`. */
  readonly isDeep: boolean
}

/** Tells which objects and folders belong to a plan and its run, from their names alone. It joins the claims of the plan's stages. */
export class Ownership {
  /** What the run's puts own, once for each folder and prefix. */
  readonly puts: readonly OwnedPuts[]
  readonly claims: readonly Claim[]
  readonly #owners: Owners
  readonly #runTag: string
  /**
   * What the plan owns in each folder, by `placeOf` that folder. Built at the first question, because the lanes of a cleanup only need
   * `puts`.
   */
  #byFolder: ReadonlyMap<string, readonly (readonly [string, Owned])[]> | undefined

  constructor(claims: readonly Claim[], owners: Owners) {
    this.claims = claims
    this.#owners = owners
    this.#runTag = putNames(owners, owners.agent).runTag
    const puts = claims.flatMap((claim) => ownedPuts(claim, this.#runTag))
    this.puts = [...new Map(puts.map((one) => [one.folder + one.prefix, one])).values()]
  }

  /** Whether the plan prepares this object, or its run has put it. */
  has(uri: string): boolean {
    return this.#isOwned(uri, (owned, path) => owned.hasObject(path))
  }

  /** Tells whether `has` is true for the URI in any of the plan's folders above it. */
  #isOwned(uri: string, has: (owned: Owned, path: string) => boolean): boolean {
    this.#byFolder ??= Map.groupBy(this.#places(), ([folder]) => placeOf(folder))
    const place = placeOf(uri)
    for (let end = place.indexOf('/') + 1; end > 0; end = place.indexOf('/', end) + 1) {
      if (this.#byFolder.get(place.slice(0, end))?.some(([, owned]) => has(owned, place.slice(end)))) return true
    }
    return false
  }

  /**
   * Tells whether an object of a listing is somebody else's. Paceline's lock files and probes aren't, and neither is a file that a rename
   * of this run has given the run's tag for a moment. The plan doesn't own those either: a cleanup must not delete them.
   */
  isForeign(uri: string): boolean {
    const isRenamedByRun = hasNameStart(uri, this.#runTag) && isRenamed(uri)
    return !isRenamedByRun && !isMark(uri) && !this.has(uri)
  }

  /**
   * Tells whether the object at `path` in one of an entry's folders is somebody else's. A put of this run into one of the `aliases` isn't:
   * they may be mounts or gateways of one storage, so each may show the puts of the others.
   */
  isForeignIn(folder: string, path: string, aliases: readonly string[]): boolean {
    if (!this.isForeign(folder + path)) return false

    const hasPutName = this.puts.some(({ nameStart }) => hasNameStart(path, nameStart))
    return !hasPutName || !aliases.some((alias) => this.has(alias + path))
  }

  /**
   * Tells whether a folder, without a slash at its end, is somebody else's. The plan's own are those of a mkdir, which have names like
   * puts, and the trees and shards of a prepare.
   */
  isForeignFolder(uri: string): boolean {
    return this.isForeign(uri) && !this.#isOwned(uri, (owned, path) => owned.hasFolder?.(`${path}/`) === true)
  }

  /**
   * Returns this folder, the same below the other endpoints, and the folders that share a set with it. They may lead to one storage, and
   * show each other's objects.
   */
  aliasesOf(folder: string, endpoints?: readonly string[]): string[] {
    const sets = this.claims.flatMap(({ objects, trees }) => [...objects, ...trees])
    const bases = sets.map(({ baseUris }) => baseUris.map(asFolder)).filter((all) => all.includes(folder))
    return [...new Set([folder, ...belowAllEndpoints([folder], endpoints), ...bases.flat()])]
  }

  /** Tells whether a put of the plan has exactly this folder. */
  putsInto(folder: string): boolean {
    return this.puts.some((puts) => placeOf(puts.folder) === placeOf(folder))
  }

  /** Yields each folder in which the plan has objects, with what it owns there. */
  *#places(): Iterable<readonly [string, Owned]> {
    for (const puts of this.puts) yield [puts.folder, puts]
    const { agent: self, agents, heirOf = [] } = this.#owners
    const all = this.claims.flatMap(({ objects, trees, sharing }) =>
      (sharing === 'isolated' ? [...agents, ...heirOf] : [self]).flatMap((agent) =>
        collectionsIn({ objects, trees, sharing }, { agent }),
      ),
    )
    for (const collection of all) {
      for (const [at, base] of collection.bases.entries()) yield [base, ownedPrepared(collection, at)]
    }
  }
}

/**
 * Returns tests that tell whether a relative path is an object or a folder of the collection in its base folder number `at`. Each object is
 * in one base; the same name in another base isn't the plan's. `includes` selects some objects by their numbers.
 */
export function ownedPrepared(
  collection: Collection,
  at: number,
  includes = (_number: number): boolean => true,
): Owned {
  const numberOf = numbersByPath(collection, (number) => collection.baseOf(number) === at && includes(number))
  let folders: ReadonlySet<string> | undefined
  return {
    start: commonStart(collection),
    hasObject: (path) => numberOf(path) >= 0,
    hasFolder(path) {
      folders ??= new Set(collection.folders(Number.POSITIVE_INFINITY))
      return folders.has(path)
    },
  }
}

/** Returns tests for the paths that the run's puts have created, one for each of the claim's `putUris`. */
function ownedPuts(claim: Claim, runTag: string): OwnedPuts[] {
  const shards = new Set(shardFolders(claim.putShards))
  return putPatternsOf(claim).map(({ folder, prefix }) => {
    const nameStart = prefix + runTag
    const isDeep = claim.deepPutUris?.includes(folder + prefix) === true
    const isInPlace = (path: string): boolean => {
      const top = path.slice(0, path.indexOf('/') + 1)
      return isDeep || path.startsWith(nameStart, shards.has(top) ? top.length : 0)
    }
    // An agent that is killed leaves renamed files behind, and they may be somebody else's.
    const hasObject = (path: string): boolean =>
      hasNameStart(path, nameStart) && isInPlace(path) && !isRenamed(path) && isOfStages(path, nameStart, claim)
    return { folder, prefix, nameStart, isDeep, start: '', hasObject, hasFolder: (path) => shards.has(path) }
  })
}

/** Tells whether a put's name comes from one of the claim's `onlyStages`. True if the claim has no such list. */
function isOfStages(path: string, nameStart: string, { onlyStages }: Claim): boolean {
  if (onlyStages === undefined) return true

  const afterAgent = path.indexOf('_', path.lastIndexOf('/') + 1 + nameStart.length) + 1
  return onlyStages.some((mark) => path.startsWith(mark, afterAgent))
}

/** Returns the folder and the prefix of each path into which a claim puts objects, as patterns. */
export function putPatternsOf({ putUris, putsAreLiteral }: Claim): Pattern[] {
  return putUris.map((uri) => parsePattern(uri, putsAreLiteral === true ? '' : uri))
}

/** Returns each folder once in which a claim (the data that a stage or a plan owns) has prepared objects or puts new ones. */
export function foldersOf(claim: Claim): string[] {
  const bases = [...claim.objects, ...claim.trees].flatMap(({ baseUris }) => baseUris.map(asFolder))
  return [...new Set([...bases, ...putPatternsOf(claim).map(({ folder }) => folder)])]
}

/** Tells whether a path is one of Paceline's `.paceline-*` files: a lock file or the probe of a validation, of this run or another. */
export function isMark(path: string): boolean {
  return hasNameStart(path, '.paceline-')
}

function hasNameStart(path: string, start: string): boolean {
  return path.startsWith(start, path.lastIndexOf('/') + 1)
}
