/**
 * Computes the names of objects from their numbers, so that ten million objects need no memory: flat sets
 * (`prepared-00000042.dat`) and trees. The names are those of sai3-bench. It also makes the tags in the names of puts. Pure.
 */

import { asFolder } from '../../shared/uri.ts'
import { planTagOf } from '../attempts.ts'
import { hashHex, hashText } from '../random.ts'
import type {
  DataSpec,
  ExecuteWork,
  ObjectSet,
  PrepareWork,
  SharingMode,
  SizeSpec,
  StageContext,
  TreeSpec,
  WorkloadOp,
} from '../types.ts'
import { writerNumber } from '../writers.ts'
import { sizeOf } from './sizes.ts'

/** Where an object is below its base. Filled in by `locate`. */
export interface ObjectPath {
  /** '' or with a slash at its end. */
  dir: string
  name: string
}

/** Computes the path and the size of each object of a prepared set or tree from its number, without keeping any names. */
export abstract class Collection {
  /** Folder URIs, one per endpoint, each ending with a slash. */
  readonly bases: readonly string[]
  /** The bases without the set's subfolder and the agent's own folder: patterns of the plan are compared with these. */
  readonly logicalBases: readonly string[]
  readonly data: DataSpec
  readonly size: SizeSpec
  /** See `ObjectSet`. */
  readonly sharers: readonly string[] | undefined
  /** A prepare gives the files their size without writing them. */
  readonly isSparse: boolean
  /** The prepare also allocates the blocks of sparse files. */
  readonly isReserved: boolean
  /** It is in a data set. */
  readonly isKept: boolean
  /** Tells it from collections with other places or names. */
  readonly id: string
  readonly #seed: number
  abstract readonly count: number
  /** Number of objects in each folder, which have consecutive numbers. 1: they aren't grouped. */
  abstract readonly run: number
  abstract readonly layout: NameLayout

  /** `folder`: the agent's own, or ''. `kind` tells it from other collections in the same place. Sizes depend on `mask`. */
  constructor(spec: ObjectSet | TreeSpec, folder: string, kind: string, mask: string) {
    const { subfolder = '' } = spec
    this.logicalBases = spec.baseUris.map(asFolder)
    this.bases = this.logicalBases.map((base) => base + subfolder + folder)
    this.data = spec.data
    this.size = spec.size
    this.sharers = spec.sharers
    this.isSparse = spec.isSparse === true
    this.isReserved = spec.isReserved === true
    this.isKept = spec.isKept === true
    this.id = `${this.logicalBases.join(' ')} ${subfolder}${kind}${mask}`
    this.#seed = hashText(mask)
  }

  sizeOf(number: number): number {
    return sizeOf(this.size, this.#seed, number)
  }

  /** Returns the position in `bases` of the endpoint that an object uses. */
  baseOf(number: number): number {
    return this.bases.length === 1 ? 0 : number % this.bases.length
  }

  /** Writes the folder and the name of an object into `into`. */
  abstract locate(number: number, into: ObjectPath): void

  /** Returns the path of an object below its base. */
  pathOf(number: number): string {
    const place = { dir: '', name: '' }
    this.locate(number, place)
    return place.dir + place.name
  }
  /** Paths of the folders down to a level (1 is the top), the deepest first. */
  abstract folders(levels: number): Iterable<string>
}

/** How `locate` makes a path of a number, in a form that native/names.c can follow. */
export interface NameLayout {
  /** A name is the prefix, the number with at least `digits` characters, and the suffix. */
  readonly prefix: string
  readonly suffix: string
  readonly digits: number
  readonly padding: string
  /** Folders with files, from the level `topLevel` down to `depth`. Each has `perFolder` numbers in a row, round after round. */
  readonly folders: number
  readonly perFolder: number
  readonly width: number
  readonly depth: number
  readonly topLevel: number
  /** `width` names for each level, with a slash at their end. */
  folderNames(): string[]
}

/** Returns the subfolder for an object's number, such as `0a/`. '' if there is only one shard. */
export function shardFolder(number: number, shards: number): string {
  return shards > 1 ? `${(number % shards).toString(16).padStart(2, '0')}/` : ''
}

/** Returns the layout of numbered names in one folder, or spread over `shards` subfolders. Numbers are padded with zeros to `digits`. */
export function flatLayout(prefix: string, suffix: string, digits: number, shards: number): NameLayout {
  const depth = shards > 1 ? 1 : 0
  const folderNames = (): string[] => shardFolders(shards)
  const folders = { folders: shards, perFolder: 1, width: shards, depth, topLevel: 1, folderNames }
  return { prefix, suffix, digits, padding: '0', ...folders }
}

/** Returns the agent's own subfolder in isolated mode, named after it and with a slash. Otherwise '': all agents share one set. */
export function agentFolder(sharing: SharingMode, agent: string): string {
  if (sharing !== 'isolated') return ''
  const plain = /^[A-Za-z0-9_.-]{1,100}$/.test(agent) && !/^\.+$/.test(agent)
  return plain ? `${agent}/` : `${agent.replace(/[^A-Za-z0-9_-]/g, '_').slice(0, 60)}-${hashHex(agent)}/`
}

/**
 * Returns the names of the subfolders that `key_prefix_shards` spreads objects over, in hexadecimal: `00/`, `01/`, … `0a/` and so on. Empty
 * for one shard, the default, which needs no subfolder.
 */
export function shardFolders(shards = 1): string[] {
  return shards > 1 ? Array.from({ length: shards }, (_, shard) => shardFolder(shard, shards)) : []
}

const PREFIX = 'prepared-'
/** Of the numbers in the names of flat sets. Larger numbers have more. */
const DIGITS = 8

/** A collection with names like `prepared-00000042.dat`, in one folder or in its shards. */
export class FlatSet extends Collection {
  readonly count: number
  readonly run = 1
  readonly layout: NameLayout

  constructor(set: ObjectSet, folder: string) {
    super(set, folder, '', PREFIX)
    this.count = set.count
    this.layout = flatLayout(PREFIX, '.dat', DIGITS, set.prefixShards)
  }

  locate(number: number, into: ObjectPath): void {
    into.dir = shardFolder(number, this.layout.folders)
    into.name = `${this.layout.prefix}${String(number).padStart(DIGITS, '0')}.dat`
  }

  folders(): Iterable<string> {
    return shardFolders(this.layout.folders).slice(0, this.count)
  }
}

/** A tree with `width` folders in each folder and `depth` levels. Folders are numbered level by level, files folder by folder. */
export class Tree extends Collection {
  readonly count: number
  readonly run: number
  readonly width: number
  readonly depth: number
  /** True if all folders have files, not only the lowest ones. */
  readonly isFilled: boolean
  readonly #spec: TreeSpec

  constructor(spec: TreeSpec, folder: string) {
    super(spec, folder, `tree ${spec.dirMask} `, spec.fileMask)
    this.#spec = spec
    this.width = spec.width
    this.depth = spec.depth
    this.isFilled = spec.distribution === 'all'
    this.run = Math.max(1, spec.filesPerDir)
    this.count = this.foldersWithFiles(spec.depth) * spec.filesPerDir
  }

  get layout(): NameLayout {
    const { width, depth, run } = this
    const { fileMask, dirMask } = this.#spec
    const [, prefix = '', zero = '', digits = '', rest = ''] = /^(.*?)%(0?)(\d{0,2})d(.*)$/s.exec(fileMask) ?? []
    const nameAt = (at: number): string => `${fillMask(dirMask, [Math.floor(at / width) + 1, (at % width) + 1])}/`
    return {
      ...{ prefix, suffix: fillMask(rest, []), digits: Number(digits), padding: zero || ' ' },
      ...{ folders: this.foldersWithFiles(depth), perFolder: run, width, depth, topLevel: this.isFilled ? 1 : depth },
      folderNames: () => Array.from({ length: width * depth }, (_, at) => nameAt(at)),
    }
  }

  locate(number: number, into: ObjectPath): void {
    into.dir = this.#folder(Math.floor(number / this.run))
    into.name = fillMask(this.#spec.fileMask, [number])
  }

  /** Number of folders with files down to a level. */
  foldersWithFiles(levels: number): number {
    let folders = 0
    for (let level = this.isFilled ? 1 : this.depth; level <= levels; level++) folders += this.width ** level
    return folders
  }

  /** Path of a folder that holds files. */
  #folder(index: number): string {
    if (!this.isFilled) return this.folderAt(this.depth, index)
    let level = 1
    let within = index
    for (let size = this.width; within >= size; size *= this.width) {
      within -= size
      level++
    }
    return this.folderAt(level, within)
  }

  /** Path of a folder by its level and its position there, ending with a slash. */
  folderAt(level: number, position: number): string {
    let path = ''
    let within = position
    for (let at = level; at > 0; at--) {
      path = `${fillMask(this.#spec.dirMask, [at, (within % this.width) + 1])}/${path}`
      within = Math.floor(within / this.width)
    }
    return path
  }

  *folders(levels: number): Iterable<string> {
    for (let level = Math.min(levels, this.depth); level > 0; level--) {
      const count = this.width ** level
      for (let position = 0; position < count; position++) yield this.folderAt(level, position)
    }
  }
}

/**
 * Returns the mask with each placeholder such as `%d` or `%08d` replaced by the next of `values`, padded as by printf. A missing value
 * counts as 0.
 */
export function fillMask(mask: string, values: readonly number[]): string {
  let next = 0
  return mask.replace(/%(0?)(\d{0,2})d/g, (_all, zero: string, width: string) => {
    const digits = String(values[next++] ?? 0)
    return digits.padStart(Number(width || '0'), zero === '0' ? '0' : ' ')
  })
}

/** How the names of objects written by puts start. They identify the run and the agent, so that a cleanup finds its own objects. */
export interface PutNames {
  /** Starts the name of every object that this run puts, in all of its plans. */
  readonly runTag: string
  /** `runTag` and the agent: starts the names of one agent's objects. */
  readonly agentTag: string
}

/** Returns the tags that begin the names of the objects that this run and this agent put. */
export function putNames({ run }: Pick<StageContext, 'run'>, agent: string): PutNames {
  // 64 bits, so that another run's objects in the same folder can't be mistaken for ours.
  const runTag = `obj_${hashHex(run)}${hashHex(`${run}\n`)}_`
  return { runTag, agentTag: `${runTag}${hashHex(agent)}_` }
}

type Tagged = Pick<StageContext, 'run' | 'plan' | 'attempts' | 'sequence' | 'agent' | 'incarnation' | 'lateByMs'>

/** Returns the part of a put's name that identifies the plan and the stage. It follows the agent's tag. */
export function stageMark(context: Tagged): string {
  return `${planTagOf(context)}_${context.sequence}_`
}

/** Returns the start of the names of the objects that one writer puts in one stage of one plan. */
export function stageTag(context: Tagged): string {
  const number = writerNumber(context)
  return `${putNames(context, context.agent).agentTag}${stageMark(context)}${number === 0 ? '' : `r${number}_`}`
}

/** Returns the start of the names of the objects that one lane puts in one stage of one plan. A number follows. */
export function laneTag(context: Tagged, lane: number): string {
  return `${stageTag(context)}${lane}_`
}

/** Returns the path of a lane's put below its folder. `start`: the entry's prefix and the `laneTag`. */
export function putPath(
  start: string,
  number: number,
  op: Pick<WorkloadOp, 'prefixShards' | 'hasLaneFolders'>,
): string {
  return putFolder(start, number, op.prefixShards ?? 1, op.hasLaneFolders === true) + start + number
}

/** Returns the subfolder of that path: the lane's own folder, and then the shard. */
export function putFolder(start: string, number: number, shards: number, hasLaneFolders: boolean): string {
  return (hasLaneFolders ? `${start}d/` : '') + shardFolder(number, shards)
}

/** Returns the start of the names that a rename gives files for a moment. The numbers of the entry and of the item follow. */
export function renameTag(context: Tagged): string {
  return `${stageTag(context)}renamed_`
}

/** Whether a name with the tag of a run comes from a rename, and not from a put. */
export function isRenamed(name: string): boolean {
  return /_renamed_\d+_\d+$/.test(name)
}

/** Whether a path is directly in a folder that `folder: per_lane` has made, in any run. A folder with its slash counts too. */
export function isInLaneFolder(path: string): boolean {
  return /obj_[\da-fr_]+_d\/[^/]*$/.test(path)
}

/** What tells the subfolders in which the puts of a run are. */
export interface PutFolders {
  readonly runTag: string
  readonly shards: number
}

/**
 * Tells whether the last folder of `dir`, which ends with a slash, is one that puts create: one of the `shards`, such as `0a/`, or the
 * folder of a lane of this run.
 */
export function isPutFolder(dir: string, { runTag, shards }: PutFolders): boolean {
  const name = dir.slice(parentFolderOf(dir).length)
  return name === shardFolder(Number.parseInt(name, 16) || 0, shards) || (name.endsWith('_d/') && name.includes(runTag))
}

/** Returns the parent of a folder, with its slash: `a/` for `a/b/`. */
export function parentFolderOf(dir: string): string {
  return dir.slice(0, dir.lastIndexOf('/', dir.length - 2) + 1)
}

/** Removes the shard or the lane's folder from the path of a put of this run: `new/0a/obj_…` gives `new/obj_…`. */
export function withoutPutFolder(path: string, folders: PutFolders): string {
  const nameAt = path.lastIndexOf('/') + 1
  if (nameAt === 0 || !path.includes(folders.runTag, nameAt)) return path

  const dir = path.slice(0, nameAt)
  return isPutFolder(dir, folders) ? parentFolderOf(dir) + path.slice(nameAt) : path
}

export type PreparedSet = ObjectSet | TreeSpec

/** Returns the collection that computes the names and sizes of a set's objects. `folder`: see `agentFolder`. */
export function collectionOf(set: PreparedSet, folder = ''): Collection {
  return 'count' in set ? new FlatSet(set, folder) : new Tree(set, folder)
}

/** The sets and trees of a stage that have objects, in the order of `collectionsIn`. */
export function setsIn(work: Pick<PrepareWork, 'objects' | 'trees'> | ExecuteWork): PreparedSet[] {
  const sets = 'prepared' in work ? work.prepared : work.objects
  return [...sets, ...work.trees].filter(hasObjects)
}

export function hasObjects(set: PreparedSet): boolean {
  return ('count' in set ? set.count : set.filesPerDir) > 0
}

/**
 * Returns a `Collection` for each set and tree of a stage that has objects. In isolated mode they are in this agent's folder, and those of
 * the lost agents in `heirOf` follow. Lanes and engine refer to them by their position in this list.
 */
export function collectionsIn(
  work: Pick<PrepareWork, 'objects' | 'trees' | 'sharing'> | ExecuteWork,
  { agent, heirOf = [] }: Pick<StageContext, 'agent' | 'heirOf'>,
): Collection[] {
  const owners = work.sharing === 'isolated' ? [agent, ...heirOf] : [agent]
  return owners.flatMap((owner) => setsIn(work).map((set) => collectionOf(set, agentFolder(work.sharing, owner))))
}
