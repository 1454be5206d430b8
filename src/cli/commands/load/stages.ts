/**
 * Turns the phases of a line into stages, with the prepares that they need. `load-keys.ts` has the keys that don't depend on the data.
 * Pure.
 *
 * A phase works on what the phases before it have left. In `put get delete get`, the first get reads the objects of the put, and the second
 * gets a prepare, because the delete has taken them. So each phase goes through three steps, in `addPhase`:
 * 1. `#preparesFor` chooses its objects and folders, and prepares those that are missing.
 * 2. `#measure` writes its stage.
 * 3. `#forgetRemoved` drops what it has deleted.
 */

import type { Amount } from '../../../plan/kinds/kind.ts'
import { sum } from '../../../shared/numbers.ts'
import { shortSizeText } from '../../../shared/quantities.ts'
import { localPath } from '../../../shared/schemes.ts'
import { meanBytes } from '../../../work/objects/amounts.ts'
import { listsNames } from '../../../work/operations.ts'
import { type LoadOp, type Phase, phaseText } from '../../arguments/load-values.ts'
import { deviceFill, type Keys } from '../own-plan.ts'
import { keptFolderOf } from './data-set.ts'
import {
  isOnBlocks,
  type LoadLine,
  listsOf,
  makes,
  opsIn,
  type Place,
  plainOp,
  readsData,
  removes,
  type Site,
  sizeSet,
  valueSet,
  wantsEmptyFiles,
  writesData,
} from './line.ts'
import { blocksOf, countOfAgent, loadKeysOf, type Pass, patternOf, valuesOf } from './load-keys.ts'
import type { SetupLanes } from './setup-lanes.ts'

const MIB = 2 ** 20

/** A stage of the plan, and what the checks and the announcement must know about it. */
export interface TranslatedStage {
  readonly keys: Keys & {
    readonly name: string
    readonly sweep?: string
    readonly workload?: readonly Keys[]
    readonly ensure_objects?: readonly Keys[]
  }
  /** The workload entries of the neighbour. In the plan they follow those of `keys`, but `--set` passes them over. */
  readonly neighbour?: readonly Keys[]
  /** It only creates the data of the neighbour. */
  readonly isOfNeighbour?: true
  /** Missing if it only creates data. */
  readonly isMeasured?: true
  /** What all agents store in it, in each target. Missing if that is nothing, or has no bound. */
  readonly stores?: Amount
  /** A time limit may keep it from storing all of that. */
  readonly mayStoreLess?: boolean
  /** The objects that it prepares or uses are in the data set. */
  readonly isKept?: boolean
  /** The folder of the objects that it puts or uses, and their size unless it has steps over that. */
  readonly uses?: { readonly folder: string; readonly size: number | undefined; readonly deletesAll: boolean }
}

/** The stages of one phase. */
export interface PhaseStages {
  readonly prepares: readonly TranslatedStage[]
  readonly measured: TranslatedStage
}

/** A folder of objects that later phases can use: put by a phase, prepared for this run, or kept in the data set. */
interface Stock {
  readonly folder: string
  readonly origin: 'put' | 'prepared' | 'kept'
}

/** For a device, and for existing objects. */
const NO_STOCK: Stock = { folder: '', origin: 'put' }

/** The prepared objects that later passes can use again. The key is their origin and their size: "kept 4096". */
export type Shelf = Map<string, Stock & { readonly count: number }>

/** Returns a measured stage for each phase of each pass, after the prepares that it needs. Later passes reuse prepared objects. */
export function stagesOf(passes: readonly Pass[], site: Site, lanes: SetupLanes): TranslatedStage[] {
  const shelf: Shelf = new Map()
  return passes.flatMap((pass) => {
    const writer = new StageWriter(pass, site, lanes, shelf)
    const phases = pass.line.phases.map((_, at) => writer.addPhase(at))
    return phases.flatMap(({ prepares, measured }) => [...prepares, measured])
  })
}

/** Translates the phases of one pass in their order, and remembers which data they leave. */
export class StageWriter {
  readonly #pass: Pass
  readonly #line: LoadLine
  readonly #site: Site
  readonly #setupLanes: SetupLanes
  readonly #shelf: Shelf
  /** How often each name of a stage or a folder was used. */
  readonly #names = new Map<string, number>()
  /** Null until a phase needs or puts objects, and after they are deleted. */
  #objects: Stock | null = null
  /** Where a mkdir has made folders that still exist. */
  #folders: string | null = null
  /** What the last phase that made anything has made. After folders, a stat or a rename means those, as in mdtest. */
  #madeLast: 'objects' | 'folders' = 'objects'

  constructor(pass: Pass, site: Site, lanes: SetupLanes, shelf: Shelf) {
    this.#pass = pass
    this.#line = pass.line
    this.#site = site
    this.#setupLanes = lanes
    this.#shelf = shelf
  }

  /** Returns the stages of the phase with this index. A phase may be added again, with `named` as the name and the sweep of its stage. */
  addPhase(at: number, named?: TranslatedStage['keys']): PhaseStages {
    const phase = this.#line.phases[at] ?? []
    const ops = opsIn(phase)

    const prepares = this.#preparesFor(ops, at)
    const word = phase.length > 1 ? 'mixed' : ops.join()
    const measured = this.#measure(phase, named ?? this.#named(word, phaseText(phase)))
    this.#forgetRemoved(ops)
    return { prepares, measured }
  }

  /** Chooses the folders of a phase, and returns the stages that create what it needs. */
  #preparesFor(ops: readonly LoadOp[], at: number): TranslatedStage[] {
    if (this.#line.existing) return []
    if (this.#site.kind === 'device') return at === 0 ? this.#fillDevice() : []

    // A phase that only creates needs nothing, and later phases use what it has made.
    if (ops.every(makes)) {
      this.#madeLast = ops.includes('put') ? 'objects' : 'folders'
      if (ops.includes('put')) this.#objects = { folder: this.#newFolder('data'), origin: 'put' }
      if (ops.includes('mkdir')) this.#folders = this.#newFolder('folders')
      return []
    }

    const onObjects = ops.filter((op) => !makes(op) && !this.#usesFolders(op))
    const removesOrRenames = onObjects.some((op) => removes(op) || op === 'rename')
    // A phase that removes or renames objects must leave the data set alone, so it gets prepared ones. Those of a put suit any phase.
    const origin = this.#line.data === null || removesOrRenames ? 'prepared' : 'kept'
    const hasObjects = this.#objects?.origin === origin || this.#objects?.origin === 'put'

    const ofObjects = onObjects.length > 0 && !hasObjects ? this.#prepareObjects(at, origin) : []
    const ofFolders = ops.includes('rmdir') && this.#folders === null ? [this.#prepareFolders()] : []
    return [...ofObjects, ...ofFolders]
  }

  /**
   * Forgets the objects and folders that the phase has deleted. In a mix with reads, deletes only take from one half of the objects. Later
   * phases then go on with the rest if a put has made them. Prepared objects are replaced, because a prepare must provide all of --count.
   */
  #forgetRemoved(ops: readonly LoadOp[]): void {
    const sparesHalf = ops.some((op) => !removes(op) && !makes(op) && !listsNames(op) && !this.#usesFolders(op))
    const staysInUse = sparesHalf && this.#objects?.origin === 'put'
    if (ops.map(plainOp).includes('delete') && !staysInUse) {
      for (const [key, { folder }] of this.#shelf) if (folder === this.#objects?.folder) this.#shelf.delete(key)
      this.#objects = null
    }

    if (ops.includes('rmdir')) {
      this.#folders = null
      this.#madeLast = 'objects'
    }
  }

  #usesFolders(op: LoadOp): boolean {
    return op === 'mkdir' || op === 'rmdir' || (this.#madeLast === 'folders' && (op === 'stat' || op === 'rename'))
  }

  /**
   * Chooses the phase's objects. Returns no stage if the shelf has exactly those, and otherwise a prepare that adds to a smaller stock or
   * makes a new one. Empty files are used up by their first write, so they never go on the shelf.
   */
  #prepareObjects(at: number, origin: 'prepared' | 'kept'): TranslatedStage[] {
    const { notShared, duration, size } = this.#line
    const { agents, places } = this.#site
    const isKept = origin === 'kept'
    const areEmpty = !isKept && this.#getsEmptyFiles(at)
    const count = notShared ? countOfAgent(this.#pass, this.#site) : (this.#line.count ?? 0)

    // A phase uses all objects in its folder, so a larger stock is of no use.
    const key = `${origin} ${size}`
    const shelved = areEmpty ? undefined : this.#shelf.get(key)
    const earlier = shelved !== undefined && shelved.count <= count ? shelved : undefined
    if (earlier?.count === count) {
      this.#objects = earlier
      return []
    }

    const folder = earlier?.folder ?? (isKept ? keptFolderOf(this.#line) : this.#newFolder('data'))
    const stock = { folder, origin, count }
    this.#objects = stock
    if (!areEmpty) this.#shelf.set(key, stock)

    const set = { count, ...this.#sizeKey(), ...(areEmpty && { fill: 'none' }) }
    const prepare = {
      keys: {
        ...this.#named('prepare'),
        type: 'prepare',
        ...(isKept && { keep: true }),
        ...this.#setupLanes.ofPrepare(count, this.#line),
        ...(places.length > 1 && { prepare_strategy: 'parallel' }),
        ensure_objects: places.map((place) => ({ base_uri: this.#baseOf(place, stock), ...set })),
      },
      stores: this.#amountOf((count - (earlier?.count ?? 0)) * (notShared ? agents : 1)),
      mayStoreLess: areEmpty && duration !== null && !wantsEmptyFiles(this.#line),
      isKept,
    }
    return [prepare]
  }

  /** A URI in a `base_uri` would make the plan's full paths relative to it. */
  #baseOf(place: Place, stock: Stock): string {
    const uri = pathIn(place, stock)
    return this.#site.hasFullPaths ? (localPath(uri) ?? uri) : uri
  }

  /**
   * Tells whether the phase begins with empty files. A write with --once does, unless a read could then meet a hole. Timed writes get full
   * files: otherwise their first seconds would allocate blocks, and the rest wouldn't. With `--set reserve`, they get empty ones too.
   */
  #getsEmptyFiles(at: number): boolean {
    const { phases, once, noCleanup } = this.#line
    const [phase = [], ...later] = phases.slice(at)
    if (!(once || wantsEmptyFiles(this.#line)) || !opsIn(phase).every(writesData)) return false

    const isRead = noCleanup || opsIn(...later).some(readsData)
    return !isRead || this.#writesAll(phase)
  }

  /** Tells whether the phase writes every block of its files or its device. */
  #writesAll(phase: Phase): boolean {
    const { once, duration, size, blockSize } = this.#line
    const [op] = opsIn(phase)
    if (!once || duration !== null || op === undefined || plainOp(op) !== 'write') return false

    // On a device, reads of the same blocks leave out the same end.
    if (this.#site.kind === 'device' && typeof blockSize?.[0] === 'number') return true

    const set = sizeSet(this.#line)
    if (set !== undefined && set.kind !== 'fixed') return false
    return blocksOf(op, this.#line, this.#site).every(({ bytes }) => (set?.bytes ?? size?.[0] ?? MIB) % bytes === 0)
  }

  /** Returns a stage that fills the device, if a read could otherwise meet blocks that the line hasn't written. */
  #fillDevice(): TranslatedStage[] {
    const { phases, size } = this.#line
    const firstRead = phases.findIndex((phase) => opsIn(phase).some(readsData))
    if (firstRead < 0 || !opsIn(...phases).some(writesData)) return []
    if (phases.slice(0, firstRead).some((phase) => this.#writesAll(phase))) return []

    // A pass only writes whole blocks, so the block must divide the size.
    let block = MIB
    while ((size?.[0] ?? MIB) % block !== 0) block /= 2

    const fill = deviceFill(shortSizeText(block), { epochs: 1 }, this.#sizeKey())
    const workload = this.#site.places.flatMap((place) =>
      fill.workload.map((entry) => ({ ...entry, ...deviceIn(place), ...laneGroupIn(place) })),
    )
    return [{ keys: { ...fill, ...this.#named('fill'), ...this.#setupLanes.ofFill(block), workload } }]
  }

  #prepareFolders(): TranslatedStage {
    const folder = this.#newFolder('folders')
    const workload = this.#site.places.map((place) => ({
      op: 'mkdir',
      path: place.own + folder,
      ...laneGroupIn(place),
    }))
    const count = countOfAgent(this.#pass, this.#site)

    this.#folders = folder
    return {
      keys: {
        ...this.#named('prepare'),
        type: 'hybrid',
        setup: true,
        expected_tasks: count * this.#site.places.length,
        ...this.#setupLanes.ofFolders(),
        workload,
      },
      stores: { objects: count * this.#site.agents, bytes: 0 },
    }
  }

  #measure(phase: Phase, named: TranslatedStage['keys']): TranslatedStage {
    const line = this.#line
    const ops = opsIn(phase)
    const stocks = ops.map((op) => this.#stockOf(op, ops))
    const workload = this.#site.places.flatMap((place) =>
      phase.flatMap(({ op, weight }, at) =>
        this.#entries(op, ops, place, stocks[at] ?? NO_STOCK, phase.length > 1 ? weight : null),
      ),
    )
    const used = stocks.find((stock) => stock === this.#objects)

    return {
      keys: { ...named, ...loadKeysOf(phase, this.#pass, this.#site), workload },
      isKept: used?.origin === 'kept',
      ...(used && { uses: { folder: used.folder, size: line.size?.[0], deletesAll: ops.every(removes) } }),
      isMeasured: true,
      ...(line.once &&
        ops.every(makes) && { stores: this.#amountOfSinglePasses(ops), mayStoreLess: line.duration !== null }),
    }
  }

  /** One entry, or one for each size of a mix. `weight`: that of the operation, or null if it is alone in its phase. */
  #entries(op: LoadOp, phaseOps: readonly LoadOp[], place: Place, stock: Stock, weight: number | null): Keys[] {
    const blocks = blocksOf(op, this.#line, this.#site)
    if (blocks.length < 2) {
      return [{ ...this.#entry(op, phaseOps, place, stock, blocks[0]?.bytes), ...(weight !== null && { weight }) }]
    }

    const factor = weight === null ? 1 : weight / sum(blocks, (block) => block.weight)
    return blocks.map((block) => ({
      ...this.#entry(op, phaseOps, place, stock, block.bytes),
      name: [place.name, op, shortSizeText(block.bytes)].filter((word) => word !== null).join(' '),
      weight: Number((factor * block.weight).toPrecision(6)),
    }))
  }

  #entry(op: LoadOp, phaseOps: readonly LoadOp[], place: Place, stock: Stock, blockBytes: number | undefined): Keys {
    const { sync } = this.#line
    const isOnDevice = this.#site.kind === 'device'
    // Results would have one row for read and randread.
    const needsName = phaseOps.some((other) => other !== op && plainOp(other) === plainOp(op))

    return {
      ...laneGroupIn(place),
      ...(needsName && { name: place.name === null ? op : `${place.name} ${op}` }),
      op: isOnBlocks(op) ? plainOp(op) : op,
      ...(isOnDevice ? deviceIn(place) : { path: pathIn(place, stock) + this.#wildcardsOf(op, place) }),
      ...((op === 'put' || isOnDevice) && this.#sizeKey()),
      ...(blockBytes !== undefined && { block_size: shortSizeText(blockBytes) }),
      ...(isOnBlocks(op) && { pattern: patternOf(op) }),
      // A put syncs at the end of its file anyway.
      ...(sync && writesData(op) && { sync: op === 'put' || sync }),
    }
  }

  /** Returns the objects or folders on which the operation works. */
  #stockOf(op: LoadOp, phaseOps: readonly LoadOp[]): Stock {
    if (this.#line.existing || this.#site.kind === 'device') return NO_STOCK

    // In a mix, new objects only join the others if deletes take them again.
    const remover = op === 'put' ? 'delete' : 'rmdir'
    const needsOwnFolder = makes(op) && !phaseOps.every(makes) && !phaseOps.map(plainOp).includes(remover)
    if (needsOwnFolder) return { folder: this.#newFolder('new'), origin: 'put' }

    return this.#usesFolders(op) ? { folder: this.#folders ?? '', origin: 'put' } : (this.#objects ?? NO_STOCK)
  }

  /** Returns what follows the folder in a path: `*` for its objects, `**` for all existing ones below it, or nothing for the folder. */
  #wildcardsOf(op: LoadOp, { own }: Place): string {
    if (!this.#line.existing) return makes(op) || listsNames(op) || op === 'rmdir' ? '' : '*'

    // In a plan with one target, --set does this itself.
    if (own === '') return listsNames(op) ? '/' : '**'
    return valueSet(this.#line, 'path') ?? (listsNames(op) ? '' : '**')
  }

  /** Returns the key `size`, or no key if the line has none, or steps set it. */
  #sizeKey(): Keys {
    const [size, ...others] = valuesOf('size', this.#line, this.#site)
    return size === undefined || others.length > 0 ? {} : { size }
  }

  /** Returns the amount of `count` objects of each size of the line. */
  #amountOf(count: number): Amount {
    const sizes = this.#line.size ?? []
    const size = sizeSet(this.#line)
    return { objects: count * sizes.length, bytes: count * (size === undefined ? sum(sizes) : meanBytes({ size })) }
  }

  /** Returns what a phase with --once creates: --count objects in each step and each repeat. */
  #amountOfSinglePasses(ops: readonly LoadOp[]): Amount {
    const others = listsOf(this.#line).filter((flag) => flag !== 'size')
    const times = others.reduce((product, flag) => product * (this.#line[flag]?.length ?? 1), this.#line.repeat ?? 1)

    const workers = this.#pass.working ?? this.#site.agents
    const { objects, bytes } = this.#amountOf(times * countOfAgent(this.#pass, this.#site) * workers)
    return { objects, bytes: ops.includes('put') ? bytes : 0 }
  }

  #newFolder(word: string): string {
    return `${this.#name(word)}/`
  }

  /**
   * Returns the name of a new stage, and that of its sweep if it differs. Stages are numbered for each `word`, and sweeps for each `what`.
   * So two different mixes are the stages "mixed" and "mixed2", but one sweep, as they are if each has its own line.
   */
  #named(word: string, what = word): TranslatedStage['keys'] {
    const name = this.#name(word)
    const sweep = this.#numbered(word, `sweep of ${what}`)
    return { name, ...(sweep !== name && { sweep }) }
  }

  #name(word: string): string {
    return this.#numbered(word, word) + this.#pass.suffix
  }

  /** "get", then "get2". With a dash, it would look like a step of the first one. */
  #numbered(word: string, counter: string): string {
    const number = (this.#names.get(counter) ?? 0) + 1
    this.#names.set(counter, number)
    return `${word}${number === 1 ? '' : number}`
  }
}

function pathIn({ own, kept }: Place, { folder, origin }: Stock): string {
  return (origin === 'kept' ? kept : own) + folder
}

/** The only device is the plan's target. */
function deviceIn({ name, own }: Place): Keys {
  return name === null ? {} : { path: own }
}

/** Gives each of several targets its own lanes and rows. Lane groups that are named like a path count as one load on several targets. */
function laneGroupIn({ name }: Place): Keys {
  return name === null ? {} : { name, lane_group: name.includes('/') ? name : `./${name}` }
}
