/** Turns the phases of a line into stages, with the prepares that they need. Pure. */

import type { Amount } from '../../../plan/kinds/kind.ts'
import { sum } from '../../../shared/numbers.ts'
import { durationText, parseByteRate, shortSizeText } from '../../../shared/quantities.ts'
import { localPath } from '../../../shared/schemes.ts'
import { meanBytes } from '../../../work/objects/amounts.ts'
import { listsNames } from '../../../work/operations.ts'
import { type BlockShare, blockSizeText, sizesFor } from '../../arguments/block-sizes.ts'
import type { ListFlag } from '../../arguments/load-command.ts'
import { type LoadOp, type Phase, phaseText } from '../../arguments/load-values.ts'
import { timeText } from '../../arguments/timed-command.ts'
import { deviceFill, type Keys } from '../own-plan.ts'
import { keptFolderOf } from './data-set.ts'
import {
  concurrenciesOf,
  directionOf,
  hasOnlyBlocks,
  hasSkew,
  isOnBlocks,
  isRandom,
  type LoadLine,
  listsOf,
  makes,
  opsIn,
  type Place,
  plainOp,
  readsData,
  removes,
  runsOnce,
  runsRounds,
  type Site,
  sizeSet,
  USUAL_DEPTH,
  valueSet,
  wantsEmptyFiles,
  writesData,
} from './line.ts'
import type { SetupLanes } from './setup-lanes.ts'

const MIB = 2 ** 20
const USUAL_BLOCK_BYTES = { random: 4096, sequential: MIB }
export const USUAL_DURATION_MS = 10_000
/** A fault needs time to pass. */
const AFTER_COMMAND_MS = 60_000

/** Returns how long a timed phase runs without `--duration`. */
export function usualDurationOf({ during }: LoadLine): number {
  return during.length === 0 ? USUAL_DURATION_MS : Math.max(...during.map(({ atMs }) => atMs)) + AFTER_COMMAND_MS
}

const STEP_KEYS: Readonly<Record<ListFlag, string>> = {
  size: 'size',
  blockSize: 'block_size',
  agents: 'agents',
  jobs: 'jobs',
  depth: 'depth',
  concurrency: 'concurrency',
  ioRate: 'io_rate',
}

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

/** One run through all phases. */
export interface Pass {
  /** It has a count and a size, unless it works on a device or on existing data. Its lists become steps. */
  readonly line: LoadLine
  /** Ends the names of its stages and folders: "-4KiB-x8". */
  readonly suffix: string
  /** Only this many of the agents work. Missing if all do, or if steps say it. */
  readonly working?: number
  /** Its files are for the most jobs or agents of a list, and each job of a smaller step must still use only one. */
  readonly hasSpareFiles: boolean
}

/** Objects that later phases can use. */
interface Stock {
  readonly folder: string
  readonly origin: 'put' | 'prepared' | 'kept'
}

/** For a device, and for existing objects. */
const NO_STOCK: Stock = { folder: '', origin: 'put' }

/** The prepared objects that all later passes can use, by their size and whether they are kept. */
export type Shelf = Map<string, Stock & { readonly count: number }>

/**
 * Returns the stages of a `paceline load` plan: for each pass (one run through all phases of the line), one measured stage per phase, after
 * the prepares that it needs. Later passes reuse prepared objects.
 */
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
  /** Those of the phase that is being added. */
  readonly #prepares: TranslatedStage[] = []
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
  /** The last phase that made anything made folders. So a stat or a rename means those, as in mdtest. */
  #isAboutFolders = false

  constructor(pass: Pass, site: Site, lanes: SetupLanes, shelf: Shelf) {
    this.#pass = pass
    this.#line = pass.line
    this.#site = site
    this.#setupLanes = lanes
    this.#shelf = shelf
  }

  /** A phase may be added again, with `named` as the name and the sweep of its stage. */
  addPhase(at: number, named?: TranslatedStage['keys']): PhaseStages {
    const phase = this.#line.phases[at] ?? []
    const ops = opsIn(phase)
    const isOnDevice = this.#site.kind === 'device'

    if (isOnDevice && at === 0 && !this.#line.existing) this.#fillDevice()
    if (!isOnDevice && !this.#line.existing) this.#provide(ops, at)
    const measured = this.#measure(
      phase,
      named ?? this.#named(phase.length > 1 ? 'mixed' : ops.join(), phaseText(phase)),
    )
    this.#forgetRemoved(ops)
    return { prepares: this.#prepares.splice(0), measured }
  }

  /** Chooses the folders of a phase, and creates what it needs. */
  #provide(ops: readonly LoadOp[], at: number): void {
    if (ops.every(makes)) {
      this.#isAboutFolders = !ops.includes('put')
      if (ops.includes('put')) this.#objects = { folder: this.#newFolder('data'), origin: 'put' }
      if (ops.includes('mkdir')) this.#folders = this.#newFolder('folders')
      return
    }

    const onObjects = ops.filter((op) => !makes(op) && !this.#usesFolders(op))
    const takesAway = onObjects.some((op) => removes(op) || op === 'rename')
    const origin = this.#line.data === null || takesAway ? 'prepared' : 'kept'
    if (onObjects.length > 0 && this.#objects?.origin !== origin && this.#objects?.origin !== 'put') {
      this.#objects = this.#prepared(at, origin)
    }
    if (this.#folders === null && ops.includes('rmdir')) this.#makeFolders()
  }

  /** Beside a get, deletes only take from one half. Later phases go on with the rest of a put, but a prepare must give them --count. */
  #forgetRemoved(ops: readonly LoadOp[]): void {
    const sparesHalf = ops.some((op) => !removes(op) && !makes(op) && !listsNames(op) && !this.#usesFolders(op))
    const staysInUse = sparesHalf && this.#objects?.origin === 'put'
    if (ops.map(plainOp).includes('delete') && !staysInUse) {
      for (const [key, { folder }] of this.#shelf) if (folder === this.#objects?.folder) this.#shelf.delete(key)
      this.#objects = null
    }

    if (ops.includes('rmdir')) {
      this.#folders = null
      this.#isAboutFolders = false
    }
  }

  #usesFolders(op: LoadOp): boolean {
    return op === 'mkdir' || op === 'rmdir' || (this.#isAboutFolders && (op === 'stat' || op === 'rename'))
  }

  /** Takes the objects from the shelf. It adds a prepare for those that are missing there. */
  #prepared(at: number, origin: 'prepared' | 'kept'): Stock {
    const { notShared, duration, size } = this.#line
    const { agents, places } = this.#site
    const isKept = origin === 'kept'
    const isSparse = !isKept && this.#writesNewFiles(at)
    const count = notShared ? this.#countOfAgent : (this.#line.count ?? 0)

    // A phase uses all objects in its folder, so a larger stock is of no use.
    const key = `${origin} ${size}`
    const shelved = isSparse ? undefined : this.#shelf.get(key)
    const earlier = shelved !== undefined && shelved.count <= count ? shelved : undefined
    if (earlier?.count === count) return earlier

    const folder = earlier?.folder ?? (isKept ? keptFolderOf(this.#line) : this.#newFolder('data'))
    const stock = { folder, origin, count }
    if (!isSparse) this.#shelf.set(key, stock)

    const set = { count, ...this.#size(), ...(isSparse && { fill: 'none' }) }
    this.#prepares.push({
      keys: {
        ...this.#named('prepare'),
        type: 'prepare',
        ...(isKept && { keep: true }),
        ...this.#setupLanes.ofPrepare(count, this.#line),
        ...(places.length > 1 && { prepare_strategy: 'parallel' }),
        ensure_objects: places.map((place) => ({ base_uri: this.#baseOf(place, stock), ...set })),
      },
      stores: this.#amountOf((count - (earlier?.count ?? 0)) * (notShared ? agents : 1)),
      mayStoreLess: isSparse && duration !== null && !wantsEmptyFiles(this.#line),
      isKept,
    })
    return stock
  }

  /** A URI in a `base_uri` would make the plan's full paths relative to it. */
  #baseOf(place: Place, stock: Stock): string {
    const uri = pathIn(place, stock)
    return this.#site.hasFullPaths ? (localPath(uri) ?? uri) : uri
  }

  /**
   * A write with --once gets empty files, unless a read could then meet a hole. Timed writes get full ones: otherwise their first
   * seconds would allocate blocks, and the rest wouldn't. With `--set reserve`, the line asks for that.
   */
  #writesNewFiles(at: number): boolean {
    const { phases, once, noCleanup } = this.#line
    const [phase = [], ...later] = phases.slice(at)
    if (!(once || wantsEmptyFiles(this.#line)) || !opsIn(phase).every(writesData)) return false

    const isRead = noCleanup || opsIn(...later).some(readsData)
    return !isRead || this.#writesAll(phase)
  }

  #writesAll(phase: Phase): boolean {
    const { once, duration, size, blockSize } = this.#line
    const [op] = opsIn(phase)
    if (!once || duration !== null || op === undefined || plainOp(op) !== 'write') return false

    // On a device, reads of the same blocks leave out the same end.
    if (this.#site.kind === 'device' && typeof blockSize?.[0] === 'number') return true

    const set = sizeSet(this.#line)
    if (set !== undefined && set.kind !== 'fixed') return false
    return this.#blocksOf(op).every(({ bytes }) => (set?.bytes ?? size?.[0] ?? MIB) % bytes === 0)
  }

  #fillDevice(): void {
    const { phases, size } = this.#line
    const firstRead = phases.findIndex((phase) => opsIn(phase).some(readsData))
    if (firstRead < 0 || !opsIn(...phases).some(writesData)) return
    if (phases.slice(0, firstRead).some((phase) => this.#writesAll(phase))) return

    // An epoch only writes whole blocks.
    let block = MIB
    while ((size?.[0] ?? MIB) % block !== 0) block /= 2

    const fill = deviceFill(shortSizeText(block), { epochs: 1 }, this.#size())
    const workload = this.#site.places.flatMap((place) =>
      fill.workload.map((entry) => ({ ...entry, ...deviceIn(place), ...lanesIn(place) })),
    )
    this.#prepares.push({ keys: { ...fill, ...this.#named('fill'), ...this.#setupLanes.ofFill(block), workload } })
  }

  #makeFolders(): void {
    const folder = this.#newFolder('folders')
    const workload = this.#site.places.map((place) => ({ op: 'mkdir', path: place.own + folder, ...lanesIn(place) }))
    const tasks = this.#tasks(this.#countOfAgent)

    this.#folders = folder
    this.#prepares.push({
      keys: {
        ...this.#named('prepare'),
        type: 'hybrid',
        setup: true,
        ...tasks,
        ...this.#setupLanes.ofFolders(),
        workload,
      },
      stores: { objects: this.#countOfAgent * this.#site.agents, bytes: 0 },
    })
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
    const overwritesFiles = line.existing && this.#site.kind === 'files' && ops.some(writesData)

    const lists = listsOf(line).filter(
      (flag) => flag !== 'blockSize' || ops.some((op) => this.#blocksOf(op).length > 0),
    )
    const { working } = this.#pass
    const steps = {
      ...Object.fromEntries(lists.map((flag) => [STEP_KEYS[flag], this.#valuesOf(flag)])),
      ...(working !== undefined && { agents: [working] }),
    }
    // As fio's `invalidate`, which is on by default.
    const dropsCache = this.#site.uris.some((uri) => uri.startsWith('file:')) && ops.some(readsData)

    return {
      keys: {
        ...named,
        ...this.#end(phase),
        ...Object.fromEntries(Object.entries(this.#lanes(phase)).filter(([key]) => !(key in steps))),
        ...this.#rate(),
        ...(Object.keys(steps).length > 0 && { steps }),
        ...(dropsCache && { cache: 'drop' }),
        ...(line.beforeEach !== null && { before: [{ command: 'sh', args: ['-c', line.beforeEach] }] }),
        ...(line.during.length > 0 && {
          during: line.during.map(({ atMs, text }) => ({ at: timeText(atMs), command: 'sh', args: ['-c', text] })),
        }),
        ...(overwritesFiles && { only_own_files: true }),
        workload,
      },
      isKept: used?.origin === 'kept',
      ...(used && { uses: { folder: used.folder, size: line.size?.[0], deletesAll: ops.every(removes) } }),
      isMeasured: true,
      ...(line.once && ops.every(makes) && { stores: this.#madeOnce(ops), mayStoreLess: line.duration !== null }),
    }
  }

  /** The keys for a phase's lanes and jobs, with the first value of each list. */
  #lanes(phase: Phase): Keys {
    const { jobs, depth, concurrency, once, beside } = this.#line
    const { kind, uris } = this.#site
    const usual = once && opsIn(phase).every(listsNames) ? 1 : USUAL_DEPTH
    const total = { concurrency: concurrenciesOf(this.#line)?.[0] ?? usual }
    // A stage with other operations can't have jobs, and the phase must be the same load alone and beside its neighbour.
    if (kind === 'objects' || ![phase, beside?.phase ?? []].every(hasOnlyBlocks)) return total

    const files = this.#pass.hasSpareFiles && { files_per_job: 1 }
    if (jobs !== null) {
      const needsDepth = concurrency === null && (jobs.length > 1 || (depth?.length ?? 0) > 1)
      return { jobs: jobs[0], ...(needsDepth ? { depth: depth?.[0] ?? 1 } : total), ...files }
    }
    if (depth !== null) return { depth: depth[0], ...(concurrency === null ? { jobs: 1, ...files } : total) }

    const keepsLanes = uris.some((uri) => uri.startsWith('file:')) || hasSkew(this.#line)
    return keepsLanes ? total : { ...total, jobs: files ? 1 : 'auto', ...files }
  }

  /** The type of a phase's stage, and the keys that end it. */
  #end(phase: Phase): Keys {
    const { duration, warmup, repeat } = this.#line
    const repeated = repeat !== null && repeat > 1 && { repeat }
    if (!runsOnce(phase, this.#line)) {
      // Rounds have a length of their own. Only the repeats after them take the duration.
      const ms = duration ?? (runsRounds(this.#line) && !repeated ? null : usualDurationOf(this.#line))
      const time = ms !== null && { duration: durationText(ms) }
      return { type: 'execute', ...time, ...(warmup && { warmup_period: durationText(warmup) }), ...repeated }
    }

    const ops = opsIn(phase)
    const limit = duration !== null && { max_duration: durationText(duration) }
    if (ops.every(makes)) {
      // --count is a number of objects, and each of their versions is an operation. The plan's check refuses a wrong value.
      const versions = Math.max(1, Math.floor(Number(valueSet(this.#line, 'versions'))) || 1)
      return { type: 'hybrid', ...this.#tasks(this.#countOfAgent * versions), ...limit, ...repeated }
    }
    // One listing goes through all objects.
    if (ops.every(listsNames)) return { type: 'hybrid', ...this.#tasks(1), ...limit, ...repeated }
    return { type: 'execute', epochs: repeat ?? 1, ...limit }
  }

  /** The targets divide the tasks of a stage, and its rate. */
  #tasks(ofTarget: number): Keys {
    return { expected_tasks: ofTarget * this.#site.places.length }
  }

  #rate(): Keys {
    const [rate, ...others] = this.#valuesOf('ioRate')
    if (rate === undefined || others.length > 0) return {}

    if (typeof rate === 'string') return { io_rate: { throughput: rate } }
    return { io_rate: { iops: rate, distribution: 'fixed' } }
  }

  /** One entry, or one for each size of a mix. `weight`: that of the operation, or null if it is alone in its phase. */
  #entries(op: LoadOp, beside: readonly LoadOp[], place: Place, stock: Stock, weight: number | null): Keys[] {
    const blocks = this.#blocksOf(op)
    if (blocks.length < 2) {
      return [{ ...this.#entry(op, beside, place, stock, blocks[0]?.bytes), ...(weight !== null && { weight }) }]
    }

    const factor = weight === null ? 1 : weight / sum(blocks, (block) => block.weight)
    return blocks.map((block) => ({
      ...this.#entry(op, beside, place, stock, block.bytes),
      name: [place.name, op, shortSizeText(block.bytes)].filter((word) => word !== null).join(' '),
      weight: Number((factor * block.weight).toPrecision(6)),
    }))
  }

  /** `beside`: all operations of its phase. */
  #entry(op: LoadOp, beside: readonly LoadOp[], place: Place, stock: Stock, blockBytes: number | undefined): Keys {
    const { sync } = this.#line
    const isOnDevice = this.#site.kind === 'device'
    // Results would have one row for read and randread.
    const needsName = beside.some((other) => other !== op && plainOp(other) === plainOp(op))

    return {
      ...lanesIn(place),
      ...(needsName && { name: place.name === null ? op : `${place.name} ${op}` }),
      op: isOnBlocks(op) ? plainOp(op) : op,
      ...(isOnDevice ? deviceIn(place) : { path: pathIn(place, stock) + this.#wildcardsOf(op, place) }),
      ...((op === 'put' || isOnDevice) && this.#size()),
      ...(blockBytes !== undefined && { block_size: shortSizeText(blockBytes) }),
      ...(isOnBlocks(op) && { pattern: patternOf(op) }),
      // A put syncs at the end of its file anyway.
      ...(sync && writesData(op) && { sync: op === 'put' || sync }),
    }
  }

  #stockOf(op: LoadOp, beside: readonly LoadOp[]): Stock {
    if (this.#line.existing || this.#site.kind === 'device') return NO_STOCK

    // In a mix, new objects only join the others if deletes take them again.
    const remover = op === 'put' ? 'delete' : 'rmdir'
    if (makes(op) && !beside.every(makes) && !beside.map(plainOp).includes(remover))
      return { folder: this.#newFolder('new'), origin: 'put' }

    return this.#usesFolders(op) ? { folder: this.#folders ?? '', origin: 'put' } : (this.#objects ?? NO_STOCK)
  }

  /** Follows the folder in the path of an entry. */
  #wildcardsOf(op: LoadOp, { own }: Place): string {
    if (!this.#line.existing) return makes(op) || listsNames(op) || op === 'rmdir' ? '' : '*'

    // In a plan with one target, --set does this itself.
    if (own === '') return listsNames(op) ? '/' : '**'
    return valueSet(this.#line, 'path') ?? (listsNames(op) ? '' : '**')
  }

  /** The sizes of the operation's blocks, or of the system calls of a put or a get. Empty if it has neither. */
  #blocksOf(op: LoadOp): readonly BlockShare[] {
    const { blockSize, size } = this.#line
    const given = blockSize?.[0] === undefined ? [] : sizesFor(blockSize[0], directionOf(op))
    if (!isOnBlocks(op)) return (op === 'put' || op === 'get') && this.#site.kind === 'files' ? given : []

    const usual = Math.min(USUAL_BLOCK_BYTES[patternOf(op)], ...(size ?? []))
    return given.length > 0 ? given : [{ bytes: usual, weight: 1 }]
  }

  /** Nothing if steps set it. */
  #size(): Keys {
    const [size, ...others] = this.#valuesOf('size')
    return size === undefined || others.length > 0 ? {} : { size }
  }

  #valuesOf(flag: ListFlag): readonly (string | number)[] {
    if (flag === 'ioRate') return this.#line.ioRate?.map((rate) => multiplied(rate, this.#site.places.length)) ?? []
    return (flag === 'size' || flag === 'blockSize' ? this.#line[flag]?.map(blockSizeText) : this.#line[flag]) ?? []
  }

  get #countOfAgent(): number {
    return Math.ceil((this.#line.count ?? 0) / this.#workers)
  }

  get #workers(): number {
    return this.#pass.working ?? this.#site.agents
  }

  /** Each size has this many objects. */
  #amountOf(count: number): Amount {
    const sizes = this.#line.size ?? []
    const size = sizeSet(this.#line)
    return { objects: count * sizes.length, bytes: count * (size === undefined ? sum(sizes) : meanBytes({ size })) }
  }

  /** Each step and each run creates --count. */
  #madeOnce(ops: readonly LoadOp[]): Amount {
    const others = listsOf(this.#line).filter((flag) => flag !== 'size')
    const times = others.reduce((product, flag) => product * this.#valuesOf(flag).length, this.#line.repeat ?? 1)

    const { objects, bytes } = this.#amountOf(times * this.#countOfAgent * this.#workers)
    return { objects, bytes: ops.includes('put') ? bytes : 0 }
  }

  #newFolder(word: string): string {
    return `${this.#name(word)}/`
  }

  /**
   * The name of a stage, and that of its sweep if it's another. `what` tells the loads of one word apart: different mixes are one
   * sweep, as they are if each has its own line.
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
function lanesIn({ name }: Place): Keys {
  return name === null ? {} : { name, lane_group: name.includes('/') ? name : `./${name}` }
}

function multiplied(rate: number | string, factor: number): number | string {
  if (typeof rate === 'number') return rate * factor

  const { amount = 0, unit = '' } = parseByteRate(rate) ?? {}
  return `${Number((amount * factor).toPrecision(15))}${unit}`
}

function patternOf(op: LoadOp): 'random' | 'sequential' {
  return isRandom(op) ? 'random' : 'sequential'
}
