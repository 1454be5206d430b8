/**
 * The one answer to "is this ours?". A plan owns the objects that its prepare names, and those that its run has put. Consent, the
 * cleanup and the notes about leftovers all ask here. Pure.
 */

import { asFolder, belowAllEndpoints, placeOf } from '../../shared/uri.ts'
import type { CleanupWork, StageContext } from '../types.ts'
import { type Collection, collectionsOf, isRenamed, putNames, shardFolders } from './collections.ts'
import { type Pattern, parsePattern } from './glob.ts'
import { commonStart, numbersByPath } from './sections.ts'

/** The data that a stage or a whole plan calls its own. The work of a cleanup is the claim of its plan. */
export type Claim = Pick<
  CleanupWork,
  'objects' | 'trees' | 'sharing' | 'putUris' | 'putsAreLiteral' | 'putShards' | 'onlyStages'
>

/** The run that puts, and the agents that may have prepared objects in folders of their own. */
export type Owners = Pick<StageContext, 'run' | 'agent' | 'agents' | 'heirOf'>

/** What a plan owns in one folder. Paths are relative to that folder. */
export interface Owned {
  /** All paths start with it. */
  readonly start: string
  hasObject(path: string): boolean
  /** `path` ends with a slash. */
  hasFolder?(path: string): boolean
}

/** What the puts with one path have created, at any depth below their folder. */
export interface OwnedPuts extends Owned {
  readonly folder: string
  /** The plan's own start of the names, such as `new-` for the path `data/new-*`. */
  readonly prefix: string
  /** `prefix` and the tag of the run. The names of new objects and folders start with it. */
  readonly nameStart: string
}

export class Ownership {
  readonly puts: readonly OwnedPuts[]
  readonly claims: readonly Claim[]
  readonly #owners: Owners
  readonly #runTag: string
  /** By `placeOf` their folder. Built at the first question, because the lanes of a cleanup only need `puts`. */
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

  #isOwned(uri: string, has: (owned: Owned, path: string) => boolean): boolean {
    this.#byFolder ??= Map.groupBy(this.#places(), ([folder]) => placeOf(folder))
    const place = placeOf(uri)
    for (let end = place.indexOf('/') + 1; end > 0; end = place.indexOf('/', end) + 1) {
      if (this.#byFolder.get(place.slice(0, end))?.some(([, owned]) => has(owned, place.slice(end)))) return true
    }
    return false
  }

  /**
   * Whether an object of a listing is somebody else's. Marks aren't, and neither is a file that a rename of this run has given the
   * run's tag for a moment. The plan doesn't own these two: a cleanup must not delete them.
   */
  isForeign(uri: string): boolean {
    return !hasNameStart(uri, this.#runTag) && !isMark(uri) && !this.has(uri)
  }

  /** The same for one of an entry's folders. They may be mounts or gateways of one storage, so each may show the puts of the others. */
  isForeignIn(folder: string, path: string, aliases: readonly string[]): boolean {
    if (!this.isForeign(folder + path)) return false

    const hasPutName = this.puts.some((puts) => puts.hasObject(path))
    return !hasPutName || !aliases.some((alias) => this.has(alias + path))
  }

  /** The same for a folder, without a slash at its end. Those of a mkdir have names like puts; a prepare makes trees and shards. */
  isForeignFolder(uri: string): boolean {
    return this.isForeign(uri) && !this.#isOwned(uri, (owned, path) => owned.hasFolder?.(`${path}/`) === true)
  }

  /** This folder, also below the other endpoints, and those that share a set with it. They may lead to one storage, and show each other's objects. */
  aliasesOf(folder: string, endpoints?: readonly string[]): string[] {
    const sets = this.claims.flatMap(({ objects, trees }) => [...objects, ...trees])
    const bases = sets.map(({ baseUris }) => baseUris.map(asFolder)).filter((all) => all.includes(folder))
    return [...new Set([folder, ...belowAllEndpoints([folder], endpoints), ...bases.flat()])]
  }

  putsInto(folder: string): boolean {
    return this.puts.some((puts) => placeOf(puts.folder) === placeOf(folder))
  }

  *#places(): Iterable<readonly [string, Owned]> {
    for (const puts of this.puts) yield [puts.folder, puts]
    const { agent: self, agents, heirOf = [] } = this.#owners
    const all = this.claims.flatMap(({ objects, trees, sharing }) =>
      (sharing === 'isolated' ? [...agents, ...heirOf] : [self]).flatMap((agent) =>
        collectionsOf(objects, trees, sharing, { agent }),
      ),
    )
    for (const collection of all) {
      for (const [at, base] of collection.bases.entries()) yield [base, ownedPrepared(collection, at)]
    }
  }
}

/**
 * The objects of a collection in its base number `at`. Each object is in one base; the same name in another base isn't the plan's.
 * `includes` selects some of them by their numbers.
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

function ownedPuts(claim: Claim, runTag: string): OwnedPuts[] {
  const shards = new Set(shardFolders(claim.putShards))
  return putPatternsOf(claim).map(({ folder, prefix }) => {
    const nameStart = prefix + runTag
    // An agent that is killed leaves renamed files behind, and they may be somebody else's.
    const hasObject = (path: string): boolean =>
      hasNameStart(path, nameStart) && !isRenamed(path) && isOfStages(path, nameStart, claim)
    return { folder, prefix, nameStart, start: '', hasObject, hasFolder: (path) => shards.has(path) }
  })
}

function isOfStages(path: string, nameStart: string, { onlyStages }: Claim): boolean {
  if (onlyStages === undefined) return true

  const afterAgent = path.indexOf('_', path.lastIndexOf('/') + 1 + nameStart.length) + 1
  return onlyStages.some((mark) => path.startsWith(mark, afterAgent))
}

/** Where the puts of a claim are. */
export function putPatternsOf({ putUris, putsAreLiteral }: Claim): Pattern[] {
  return putUris.map((uri) => parsePattern(uri, putsAreLiteral === true ? '' : uri))
}

/** All folders in which a claim has objects. */
export function foldersOf(claim: Claim): string[] {
  const bases = [...claim.objects, ...claim.trees].flatMap(({ baseUris }) => baseUris.map(asFolder))
  return [...new Set([...bases, ...putPatternsOf(claim).map(({ folder }) => folder)])]
}

/** Lock files and the probes of a validation, of this run or another one. */
export function isMark(path: string): boolean {
  return hasNameStart(path, '.paceline-')
}

function hasNameStart(path: string, start: string): boolean {
  return path.startsWith(start, path.lastIndexOf('/') + 1)
}
