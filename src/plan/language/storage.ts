/** The objects and workloads of a plan. They become URIs once the place of an agent is known. */

import { isDeepStrictEqual } from 'node:util'
import { listSchemes, localPath, schemesWith, supports } from '../../shared/schemes.ts'
import { devicePath, isBlockDevice, isMissingHere } from '../../shared/system/paths.ts'
import { isRemote } from '../../shared/uri.ts'
import { NEIGHBOUR_LANES, NEIGHBOUR_NAME } from '../../work/lanes/neighbour.ts'
import { treeFiles } from '../../work/objects/amounts.ts'
import { markDevice } from '../../work/objects/raw-devices.ts'
import { OPERATIONS, type OpName } from '../../work/operations.ts'
import type { DataSpec, DeviceRegion, ObjectSet, SizeSpec, TreeSpec, WorkloadOp } from '../../work/types.ts'
import { noteOtherContents } from './content-notes.ts'
import { checkTenant, entryOptionsOf, noteCaveat, servicesIn } from './object-storage.ts'
import type { AgentPlace, Place } from './places.ts'
import { valueAt } from './plain-values.ts'
import {
  entryNameCharsMax,
  opsOfKey,
  storageOfOp,
  type WrittenObjects,
  type WrittenOp,
  type WrittenPrepare,
  type WrittenSizes,
} from './schema-storage.ts'
import type { Path } from './schema-walk.ts'
import type { PlanSource } from './source.ts'

export interface ObjectsTemplate {
  readonly baseUri: string | null
  /** `use_multi_endpoint`; null if omitted. */
  readonly spread: boolean | null
  /** Of the owner of its folder. Default: the entries that use the folder decide. */
  readonly credentials?: readonly string[] | undefined
  readonly set: Omit<ObjectSet, 'baseUris'>
}

export interface PrepareTemplate {
  readonly objects: readonly ObjectsTemplate[]
  readonly tree: (Omit<TreeSpec, 'baseUris'> & Pick<ObjectsTemplate, 'baseUri' | 'spread' | 'credentials'>) | null
  readonly prefixShards: number
  /** For its other settings. */
  readonly written: WrittenPrepare
}

export interface OpTemplate {
  readonly path: string
  readonly spread: boolean | null
  /** Names, or numbers from 1. */
  readonly agents?: readonly string[]
  /** Its own `offset` and `size`, within those of the plan. They only count on a raw device. */
  readonly region?: DeviceRegion
  /** Where the plan has its `skew`. */
  readonly skewAt?: Path
  /** The place of its own `io_rate` in the plan, if that is in bytes. */
  readonly byteRateAt?: Path
  /** A put without a size. Only a stage with `steps: { size }` can run it. */
  readonly needsSize?: true
  /** The plan writes its path as a URI, so no host may choose between direct and buffered I/O. */
  readonly hasOwnScheme?: true
  readonly op: Omit<WorkloadOp, 'uris' | 'pattern'>
}

const sizeDefault: SizeSpec = { kind: 'fixed', bytes: 1024 * 1024 }

/**
 * Converts a prepare section or stage into templates of its object sets, or of its folder tree if it has one. A template still lacks an
 * agent's URIs. Reports problems to `source`, below `path`.
 */
export function readPrepare(source: PlanSource, written: WrittenPrepare, path: Path): PrepareTemplate {
  const prefixShards = Math.max(1, written.key_prefix_shards)
  const objects = written.ensure_objects.map((entry, at) =>
    readObjects(source, entry, [...path, 'ensure_objects', at], prefixShards),
  )
  const tree = readTree(source, written, objects, path)
  return { objects: tree === null ? objects : [], tree, prefixShards, written }
}

/** With a folder tree, the plan's objects are its files, as in sai3-bench. */
function readTree(
  source: PlanSource,
  written: WrittenPrepare,
  objects: readonly ObjectsTemplate[],
  path: Path,
): PrepareTemplate['tree'] {
  const { directory_structure: spec, file_size, fill, dedup_factor, compress_factor } = written
  if (spec === undefined) return null
  const [first] = objects
  const files = treeFiles({ ...spec, filesPerDir: spec.files_per_dir })
  if (!Number.isSafeInteger(files))
    source.problem([...path, 'directory_structure'], 'has too many files: use a smaller width or depth')
  for (const [at, { set }] of objects.entries()) {
    if (set.count === 0 || set.count === files) continue
    const key = [...path, 'ensure_objects', at, 'count']
    source.problem(
      key,
      files === 0
        ? `is ${set.count}, but directory_structure has no files: set its files_per_dir, and write count: 0`
        : `must be 0 or ${files}, the number of files in directory_structure, not ${set.count}`,
    )
  }
  if (objects.length > 1) {
    source.refuse(
      [...path, 'ensure_objects', 1],
      'has no effect: the directory_structure is below the first base_uri only',
    )
  }
  const tree: PrepareTemplate['tree'] = {
    width: spec.width,
    depth: spec.depth,
    filesPerDir: spec.files_per_dir,
    distribution: spec.distribution,
    dirMask: spec.dir_mask,
    fileMask: spec.file_mask,
    size: file_size ?? first?.set.size ?? sizeDefault,
    data: {
      fill: fill ?? first?.set.data.fill ?? 'random',
      dedupFactor: dedup_factor ?? first?.set.data.dedupFactor ?? 1,
      compressFactor: compress_factor ?? first?.set.data.compressFactor ?? 1,
    },
    ...(fill === undefined && first?.set.isSparse === true ? { isSparse: true } : {}),
    ...(fill === undefined && first?.set.isReserved === true ? { isReserved: true } : {}),
    baseUri: first?.baseUri ?? null,
    spread: first?.spread ?? null,
    credentials: first?.credentials,
  }
  if ((dedup_factor ?? compress_factor ?? file_size) !== undefined)
    noteOtherContents(source, path, tree.size, tree.data)
  return tree
}

function readObjects(source: PlanSource, written: WrittenObjects, path: Path, prefixShards: number): ObjectsTemplate {
  if (written.credentials !== undefined) checkTenant(source, path, storageOf(source, written.base_uri ?? ''))
  if (written.fill === 'none' && isOnObjects(source, written.base_uri ?? '')) {
    source.problem([...path, 'fill'], ": none needs files: an object can't have a size without being written")
  }
  if (written.reserve !== undefined && written.fill !== 'none') {
    source.problem([...path, 'reserve'], ': needs fill: none, because filled files have their blocks already')
  }
  const size = sizeOf(source, written, path) ?? sizeDefault
  noteOtherContents(source, path, size, dataOf(written))
  return {
    baseUri: written.base_uri ?? null,
    credentials: written.credentials,
    spread: written.use_multi_endpoint ?? null,
    set: {
      count: written.count,
      size,
      data: dataOf(written),
      ...(written.fill === 'none' ? { isSparse: true } : {}),
      ...(written.reserve === true ? { isReserved: true } : {}),
      prefixShards,
    },
  }
}

/**
 * Converts workload entries into templates of operations, and reports problems to `source`, below `path`. A mkdir or rmdir that can't work
 * is left out, with a notice. `prefixShards`: the number of key prefixes over which puts are spread.
 */
export function readWorkload(
  source: PlanSource,
  written: readonly WrittenOp[],
  path: Path,
  prefixShards: number,
): OpTemplate[] {
  return written.flatMap((op, at) => readOp(source, op, [...path, at], prefixShards))
}

function hasMkdir(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  return ('op' in value && String(value.op).toLowerCase() === 'mkdir') || Object.values(value).some(hasMkdir)
}

function hasSizeSteps(value: unknown, key = ''): boolean {
  if (typeof value !== 'object' || value === null) return false
  return (key === 'steps' && 'size' in value) || Object.entries(value).some(([name, one]) => hasSizeSteps(one, name))
}

/** Whether a path of the plan is on object storage, as far as the plan shows that. */
function isOnObjects(source: PlanSource, path: string): boolean {
  if (!isRelative(path)) return isRemote(path)
  return servicesIn(source).length > 0 && !schemesWith('files').some((one) => source.mentions(one))
}

/** A URI itself, or the target of a relative path. Null if the plan has none. */
function storageOf({ value }: PlanSource, path: string): string | null {
  if (!isRelative(path)) return path
  return typeof value === 'object' && value !== null && 'target' in value ? String(value.target) : null
}

/** An entry without a name gets that of its tenant, so that each tenant has its own figures and limits: `alice`, or `alice+bob`. */
function readTenant(source: PlanSource, written: WrittenOp, path: Path): Pick<WorkloadOp, 'name' | 'credentials'> {
  const { credentials } = written
  if (credentials === undefined) return {}
  checkTenant(source, path, storageOf(source, written.path))

  const name = written.name ?? credentials.join('+')
  if (name.length > entryNameCharsMax)
    source.problem([...path, 'credentials'], 'is too long to name a row: give the entry a name')
  return { name, credentials }
}

/** A neighbour takes neither the stage's lanes nor its rate, because steps may change those. */
function readNeighbour(source: PlanSource, written: WrittenOp, path: Path): Partial<WorkloadOp> {
  if (!written.neighbour) return {}

  for (const key of ['name', 'lane_group'] as const) {
    if (written[key] === undefined) continue
    source.problem(
      [...path, key],
      `can't be combined with neighbour, which has its own lanes and the name "${NEIGHBOUR_NAME}"`,
    )
  }
  const { concurrency = NEIGHBOUR_LANES, io_rate: rate = { opsPerSecond: null, arrivals: 'fixed' } } = written
  return { isNeighbour: true, name: NEIGHBOUR_NAME, concurrency, rate }
}

function readOp(source: PlanSource, written: WrittenOp, path: Path, prefixShards: number): OpTemplate[] {
  const { op } = written
  // Plans from sai3-bench have these two on any storage.
  if ((op === 'mkdir' || op === 'rmdir') && isOnObjects(source, written.path)) {
    source.notice([...path, 'op'], `: ${op} is skipped: object storage has no folders`)
    return []
  }
  if (op === 'rmdir' && !hasMkdir(source.value)) {
    const advice = 'Add a mkdir, or remove this entry'
    source.refuse([...path, 'op'], `: rmdir removes the folders of a mkdir, but the plan has none. ${advice}`)
    return []
  }
  if (op === 'put' && written.sync === 'end') source.problem([...path, 'sync'], 'must be true or false for a put')
  if (written.folder === 'per_lane' && op === 'put' && prefixShards > 1) {
    source.problem([...path, 'folder'], "can't be combined with key_prefix_shards")
  }
  const hasRegion =
    op !== 'multi_delete' && OPERATIONS[op].isOnBlocks === true && (written.offset ?? written.size) !== undefined
  for (const [key, ops] of Object.entries(opsOfKey)) {
    if (key === 'size' && hasRegion && mayUseDevice(source, written.path)) continue
    if (ops.includes(op) || !source.has([...path, key])) continue
    source.refuse([...path, key], `has no effect on ${op}, only on ${ops.join(' and ')}${sizeAdvice(op, key)}`)
  }
  const options = entryOptionsOf(source, written, path, storageOf(source, written.path))
  if (storageOfOp(op) === 'objects' && servicesIn(source).length === 0) {
    source.problem([...path, 'op'], `: ${op} needs object storage: ${listSchemes('objects')}`)
  }
  if (op === 'put' && written.versions > 1) noteCaveat(source, [...path, 'versions'], 'rewrites')
  const { io_rate: rate, agents } = written
  const size = op === 'put' ? sizeOf(source, written, path) : null
  const lacksSize = op === 'put' && size === null
  const needsSize = lacksSize && hasSizeSteps(source.value)
  if (lacksSize && !needsSize) source.problem(path, 'is a put and needs object_size or size_spec')
  if (size !== null) noteOtherContents(source, path, size, dataOf(written))
  return [
    {
      path: written.path,
      ...(agents === undefined ? {} : { agents: agents.map(String) }),
      spread: written.use_multi_endpoint ?? null,
      ...(hasRegion ? { region: regionOf(source, written, path) } : {}),
      ...(written.skew === undefined ? {} : { skewAt: [...path, 'skew'] }),
      ...(needsSize && { needsSize }),
      ...(!isRelative(String(valueAt(source.value, [...path, 'path']) ?? '')) && { hasOwnScheme: true }),
      ...(rate?.throughput && { byteRateAt: [...path, 'io_rate'] }),
      op: {
        op: op === 'multi_delete' ? 'delete' : (op satisfies OpName),
        ...(op === 'multi_delete' ? { batch: written.batch_size } : {}),
        ...(op === 'put' && written.versions > 1 ? { versions: written.versions } : {}),
        ...(options === undefined ? {} : { options }),
        weight: written.weight,
        size,
        data: dataOf(written),
        concurrency: written.concurrency ?? null,
        rangeBytes: written.range_size ?? null,
        partBytes: op === 'put' || op === 'get' ? (written.part_size ?? null) : null,
        ...(written.sync === false ? {} : { syncs: written.sync }),
        ...(op !== 'multi_delete' && OPERATIONS[op].isOnBlocks
          ? { blockBytes: written.block_size, order: written.pattern }
          : {}),
        ...readCallSize(source, written, path),
        ...(written.skew === undefined ? {} : { skew: written.skew }),
        ...(written.op === 'read' && written.blocks === 'written' && { blocks: written.blocks }),
        ...(written.folder === 'per_lane' ? { hasLaneFolders: true } : {}),
        ...(written.name === undefined ? {} : { name: written.name }),
        ...(written.lane_group === undefined ? {} : { laneGroup: written.lane_group }),
        ...readTenant(source, written, path),
        ...(rate === undefined ? {} : { rate }),
        ...readNeighbour(source, written, path),
        prefixShards: op === 'put' ? prefixShards : 1,
      },
    },
  ]
}

/** The `block_size` of a put or a get, if the plan writes one. */
function readCallSize(source: PlanSource, written: WrittenOp, path: Path): Pick<WorkloadOp, 'callBytes'> {
  const { op } = written
  const key = [...path, 'block_size']
  if ((op !== 'put' && op !== 'get') || !source.has(key)) return {}

  if (isOnObjects(source, written.path)) {
    const advice = op === 'put' ? '; part_size sets the bytes of one request' : sizeAdvice(op, 'block_size')
    source.noEffect(key, `has no effect on a ${op} of object storage${advice}`)
    return {}
  }
  if (op === 'get' && written.range_size !== undefined) {
    source.refuse(key, 'has no effect: a range is read with one call')
    return {}
  }
  return { callBytes: written.block_size }
}

/** The key that sets the bytes of one request. */
const requestSizeKeys: Partial<Record<WrittenOp['op'], string>> = {
  read: 'block_size',
  write: 'block_size',
  get: 'range_size',
}

function sizeAdvice(op: WrittenOp['op'], key: string): string {
  const meant = requestSizeKeys[op]
  if (meant === undefined || !['size', 'object_size', 'block_size', 'range_size'].includes(key)) return ''

  return `; ${meant} sets the bytes of one ${op}, and prepare.ensure_objects the size of the objects`
}

function regionOf(source: PlanSource, { op, offset = 0, size }: WrittenOp, path: Path): DeviceRegion {
  if (size?.kind === 'fixed') return { offset, bytes: size.bytes }

  if (size !== undefined) {
    source.problem([...path, 'size'], `can't vary for a ${op}: for several sizes, write one entry for each block_size`)
  }
  return { offset, bytes: null }
}

function dataOf({ fill, dedup_factor, compress_factor }: WrittenOp | WrittenObjects): DataSpec {
  return { fill: fill === 'zero' ? 'zero' : 'random', dedupFactor: dedup_factor, compressFactor: compress_factor }
}

/** Reads any of the keys for sizes; null if there is none. */
function sizeOf(source: PlanSource, written: WrittenSizes, path: Path): SizeSpec | null {
  const spellings = (['size_spec', 'size_distribution', 'object_size', 'size', 'min_size', 'max_size'] as const).filter(
    (key) => written[key] !== undefined,
  )
  const [used] = spellings
  if (used === undefined) return null
  const isRange = used === 'min_size' || used === 'max_size'
  for (const key of isRange ? [] : spellings.slice(1)) {
    if (isDeepStrictEqual(written[key], written[used])) continue
    source.refuse([...path, key], `contradicts ${used}, which sets the size too. Remove one`)
  }
  const exact = written.size_spec ?? written.size_distribution ?? written.object_size ?? written.size
  if (exact !== undefined) return exact
  const min = written.min_size ?? written.max_size ?? 0
  const max = written.max_size ?? min
  if (min > max) source.problem([...path, 'min_size'], `is larger than max_size (${min} > ${max} bytes)`)
  return min === max ? { kind: 'fixed', bytes: min } : { kind: 'uniform', min, max }
}

/** Turns templates into object sets with the URIs at which one agent finds them. Leaves out sets without objects. */
export function expandObjects(templates: readonly ObjectsTemplate[], place: AgentPlace): ObjectSet[] {
  const some = templates.filter(({ set }) => set.count > 0)
  return some.map(({ baseUri, spread, set }) => ({ ...set, ...placed(baseUri, spread, place) }))
}

/**
 * Turns the template of a folder tree into a tree with the URIs at which one agent finds it. The list has that one tree, or none for null.
 */
export function expandTree(template: PrepareTemplate['tree'], place: AgentPlace): TreeSpec[] {
  if (template === null) return []
  const { baseUri, spread, credentials: _, ...tree } = template
  return [{ ...tree, ...placed(baseUri, spread, place) }]
}

function placed(
  baseUri: string | null,
  spread: boolean | null,
  place: AgentPlace,
): Pick<ObjectSet, 'baseUris' | 'sharers'> {
  const basesAt = (at: Place): string[] => basesOf(baseUri, spread, at)
  const sharers = place.members.sharersOf(place, `${spread} ${baseUri}`, basesAt)
  const baseUris = basesAt(place)
  return sharers === undefined ? { baseUris } : { baseUris, sharers }
}

/** Turns templates into operations with the URIs at which one agent performs them, one URI for each endpoint that they use. */
export function expandOps(templates: readonly OpTemplate[], place: Place): WorkloadOp[] {
  return templates.map(({ path, spread, op }) => {
    const { bases, rest } = locate(path, spread, place)
    return markDevice({ ...op, uris: bases.map((base) => base + rest), pattern: rest }, isBlockDevice)
  })
}

/**
 * Returns the URIs of an object set's folder on one agent: one for each endpoint if the folder is spread over them, else a single one.
 * `baseUri` may be a path below the target; null is the target itself. `spread`: the key `use_multi_endpoint`; null if omitted, and then a
 * folder is spread if it lies below an endpoint.
 */
export function basesOf(baseUri: string | null, spread: boolean | null, place: Place): string[] {
  const { bases, rest } = locate(baseUri ?? '', spread, place)
  return bases.map((base) => asFolder(base + rest))
}

/**
 * Where a path of the plan leads: `rest` below each of the `bases`. As in sai3-bench, a URI below one endpoint stands for the same
 * path below all of them, and other URIs stay as they are. `spread` false: one endpoint only.
 */
function locate(path: string, spread: boolean | null, place: Place): { bases: readonly string[]; rest: string } {
  const endpoints = (place.endpoints ?? []).map(asFolder)
  const used = endpoints.filter((_, at) => at === (place.only ?? at))
  const relative = isRelative(path) ? path.replace(/^\/+/, '') : null
  if (relative !== null && place.target === null) {
    return { bases: endpoints.length === 0 ? [nowhere] : used, rest: relative }
  }
  // A raw device is one file.
  if (relative === '' && place.target !== null && rawDeviceAt(place.target) !== null)
    return { bases: [place.target], rest: '' }
  const uri = relative === null ? path : asFolder(place.target ?? '') + relative
  const own = spread === false ? undefined : endpoints.find((endpoint) => isBelow(uri, endpoint))
  if (own !== undefined) {
    const below = uri.slice(own.length)
    const rest = relative ?? below
    return { bases: used.map((endpoint) => endpoint + below.slice(0, below.length - rest.length)), rest }
  }
  if (relative === null) return { bases: [''], rest: path }
  return { bases: spread === true && endpoints.length > 0 ? used : [asFolder(place.target ?? '')], rest: relative }
}

/**
 * Returns the path of the raw device that a direct:// URI names; otherwise null. With file:// or a slash at its end, a URI may be a folder
 * below /dev, which only its host knows.
 */
export function rawDeviceAt(uri: string | null | undefined): string | null {
  return uri != null && supports(uri, 'direct') && !uri.endsWith('/') ? devicePath(uri) : null
}

/** Tells whether a URI may be a device outside /dev that only other hosts have. */
export function mayBeForeignDevice(uri: string): boolean {
  if (!supports(uri, 'direct') || /[/*]$/.test(uri) || devicePath(uri) !== null) return false
  return isMissingHere(localPath(uri) ?? '')
}

/** Tells whether a workload's entry may work on a raw device. `own`: its path. Without one, it works on the target of each agent. */
function mayUseDevice(source: PlanSource, own: string): boolean {
  if (source.mentions('/dev/')) return true
  if (own !== '') return mayBeForeignDevice(own)

  const agents = [valueAt(source.value, ['distributed', 'agents'])].flat()
  const targets = [valueAt(source.value, ['target']), ...agents.map((agent) => valueAt(agent, ['target_override']))]
  return targets.some((target) => typeof target === 'string' && mayBeForeignDevice(target))
}

/** Tells whether `uri` is `folder` itself or lies inside it. */
export function isBelow(uri: string, folder: string): boolean {
  return asFolder(uri).startsWith(asFolder(folder))
}

/** For plans without a target. No storage accepts it, so the first stage fails, and its message shows the path. */
export const nowhere = './'

/** Returns the URI with a slash at its end. An empty text stays empty. */
export function asFolder(uri: string): string {
  return uri === '' || uri.endsWith('/') ? uri : `${uri}/`
}

/** Whether a path is relative to the target, not a URI. */
export function isRelative(path: string): boolean {
  return !/^[A-Za-z][A-Za-z0-9+.-]*:\/\//.test(path)
}
