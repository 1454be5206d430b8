/**
 * Refuses a line that can't do what it says, and finds the nearest one that can. Each rule yields faults, and each fault has a cure: a
 * change of the line that removes it. The cures are applied one after another, until the line has no fault. Pure.
 */

import { barrierLimits } from '../../../barrier/mod.ts'
import type { Amount } from '../../../plan/kinds/kind.ts'
import { storageOfOp } from '../../../plan/language/schema-storage.ts'
import { usageError } from '../../../shared/errors.ts'
import { formatBytes, formatCount, plural } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import { localPath, supports } from '../../../shared/schemes.ts'
import { isRemote } from '../../../shared/uri.ts'
import { fileLanesLimit } from '../../../work/lanes/file-lanes-limit.ts'
import { listsNames, type OpName } from '../../../work/operations.ts'
import { bytesIn } from '../../arguments/block-sizes.ts'
import { flagName } from '../../arguments/flags.ts'
import { load } from '../../arguments/load-command.ts'
import { type LoadOp, type Phase, phaseText } from '../../arguments/load-values.ts'
import { usableText } from '../../launch/disk.ts'
import { ofBlockMix, ofBlocks, PAGE_BYTES } from './block-faults.ts'
import { LOAD_FLAGS, lineToDeleteData } from './data-set.ts'
import {
  changesNothing,
  combinationsOf,
  concurrenciesOf,
  type Fault,
  hasOnlyBlocks,
  isGiven,
  isOnBlocks,
  type LoadLine,
  lineText,
  listsOf,
  makes,
  movesData,
  opsIn,
  phaseOf,
  plainOp,
  readsData,
  removes,
  runsOnce,
  type Site,
  sizeSet,
  targetsOf,
  USUAL_DEPTH,
  valueIn,
  withoutFlags,
  withTargets,
  writesData,
} from './line.ts'
import { usualDurationOf } from './load-keys.ts'
import { lineOfNeighbour } from './neighbour.ts'
import { asFaultOfLine, ofNeighbourInLine } from './neighbour-faults.ts'
import { hasFileForEachJob } from './passes.ts'
import { stagesOfLine, storedBy, withDefaults } from './translate.ts'

/** What is known about a storage of this machine, for each target. */
export interface Room {
  /** The free space of a folder without its reserve (`keptBytes`), or the size of a device. `files`: the free inodes. */
  readonly bytes?: number | null
  readonly keptBytes?: number
  readonly files?: number | null
  readonly sectorBytes?: number
  /** The operations that its file system refuses. */
  readonly lacks?: readonly OpName[]
  /** The folder that --data names exists, so it may have the objects already. */
  readonly hasDataSet?: boolean
  /** The same for the target of `--beside`, and for its operations. `isShared`: it takes its space from a target of the main load. */
  readonly neighbour?: Room & { readonly isShared: boolean }
}

/** Yields the faults of a line. Only the first one is taken, so the code after a `yield` and all later rules may rely on that check. */
type Rule = (line: LoadLine, site: Site, room: Room) => Iterable<Fault>

const MIB = 2 ** 20
/** A cure may bring the next fault to light. */
const CURES_MAX = 40

const RULES: readonly Rule[] = [
  ofDataSet,
  ofSuperseded,
  ofNeighbourInLine,
  ofOperations,
  ofMount,
  ofExisting,
  ofEnds,
  ofJobs,
  ofLists,
  ofDepth,
  ofDevice,
  ofIdleFlags,
  ofBlockMix,
  ofBlocks,
  ofSupply,
  ofSpace,
  ofNeighbour,
]

/** Throws PacelineError USAGE if the line has a fault. The message says why, and offers the nearest line that would work, if any. */
export function checkLine(line: LoadLine, site: Site, room: Room = {}): void {
  const fault = faultOf(line, site, room)
  if (fault === null) return

  const cured = curedLine(line, site, room)
  if (cured === null) throw usageError(fault.why)

  const destroys = site.kind === 'device' && opsIn(...cured.phases).some(writesData)
  const devices = site.places.length > 1 ? 'devices' : 'device'
  const offer = `This line would work${destroys ? `, and destroy the data on the ${devices}` : ''}:`
  throw usageError([fault.why, offer, lineText(cured)].join('\n'))
}

/** Tells whether `checkLine` would accept the line. */
export function canRun(line: LoadLine, site: Site, room: Room): boolean {
  return faultOf(line, site, room) === null
}

/** Applies the cure of each fault in turn. Returns `given` itself if it has no fault, and null if the cures lead to no valid line. */
export function curedLine(given: LoadLine, site: Site, room: Room): LoadLine | null {
  let line = given
  for (let cures = 0; cures < CURES_MAX; cures++) {
    // A cure may turn the name of a folder into a bucket.
    const isNewBucket = site.kind !== 'objects' && isRemote(line.target)
    const fault = faultOf(line, isNewBucket ? { ...site, kind: 'objects', uris: [`${line.target}/`] } : site, room)
    if (fault === null) return line
    line = { ...line, ...fault.cure }
  }
  return null
}

function faultOf(line: LoadLine, site: Site, room: Room): Fault | null {
  for (const rule of line.deleteData ? [ofDataSet, ofSuperseded, ofDeletion] : RULES) {
    const [fault] = rule(line, site, room)
    if (fault !== undefined) return fault
  }
  return null
}

/** Returns the cure that replaces `op` by `other` in all phases. Without `other`, or in a mix that has it already, `op` is only removed. */
function replacing({ phases }: LoadLine, op: LoadOp, other?: LoadOp): Partial<LoadLine> {
  const changed = phases.map((phase) =>
    other === undefined || opsIn(phase).includes(other)
      ? phase.filter((entry) => entry.op !== op)
      : phase.map((entry) => (entry.op === op ? { ...entry, op: other } : entry)),
  )
  return { phases: changed.filter((phase) => phase.length > 0) }
}

function* ofDataSet(line: LoadLine, { kind }: Site): Iterable<Fault> {
  const { data, deleteData, phases, kubernetes, claim } = line
  if (data === null) return

  if (kind === 'device') {
    const why = 'A raw device has no folder for --data. With --existing, a line uses it as it is, and fills nothing'
    yield { why, cure: { data: null, deleteData: false, existing: !deleteData && phases.length > 0 } }
  }
  if (kind === 'files' && kubernetes && claim === null) {
    const why = '--data needs a volume that outlives the pods. Name one with --claim'
    yield { why, cure: { data: null, deleteData: false } }
  }
}

/** Refuses each flag that another flag of the line `supersedes`. */
function* ofSuperseded(line: LoadLine): Iterable<Fault> {
  const given = load.flags.filter((flag) => isGiven(flag, line))
  for (const { flag, why } of given.flatMap(({ supersedes = [] }) => supersedes)) {
    const pointless = given.find(({ key }) => key === flag)
    if (pointless !== undefined) yield { why, cure: withoutFlags([pointless]) }
  }
}

function* ofDeletion(line: LoadLine): Iterable<Fault> {
  const flag = LOAD_FLAGS.find((one) => isGiven(one, line))
  if (line.phases.length === 0 && flag === undefined) return

  const idle = flag === undefined ? 'phases' : `--${flag.name}`
  yield {
    why: `--delete-data deletes the whole set and measures nothing, so it takes no ${idle}`,
    cure: lineToDeleteData(line),
  }
}

const ON_DEVICES: Partial<Record<LoadOp, LoadOp>> = { get: 'read', put: 'write' }

function* ofOperations(line: LoadLine, { kind, uris: [uri = ''] }: Site): Iterable<Fault> {
  if (line.phases.length === 0) {
    const cure = { phases: [phaseOf(kind === 'objects' ? 'get' : 'randread')] }
    yield { why: 'load needs a phase after its target, such as get, put, randread or write', cure }
  }

  for (const op of opsIn(...line.phases)) {
    const needs = storageOfOp(op === 'multi_delete' ? op : plainOp(op))
    if (kind === 'device' && !isOnBlocks(op)) {
      const why = `A raw device has no files for ${op}. It takes read, write, randread and randwrite`
      yield { why, cure: replacing(line, op, ON_DEVICES[op]) }
    }
    if (kind === 'objects' && plainOp(op) === 'write') {
      yield {
        why: `${op} needs files, because an object can only be written as a whole. Use put`,
        cure: replacing(line, op, 'put'),
      }
    }
    if (kind === 'objects' && needs === 'files') {
      yield { why: `${op} needs a folder as target`, cure: replacing(line, op) }
    }
    if (kind === 'files' && needs === 'objects') {
      yield { why: `${op} needs object storage`, cure: replacing(line, op, removes(op) ? 'delete' : undefined) }
    }
    if (op === 'tag' && !supports(uri, 'tags')) yield { why: 'This service has no tags', cure: replacing(line, op) }
  }
}

/** Refuses the operations that the target's file system lacks. */
function* ofMount(line: LoadLine, _: Site, { lacks = [] }: Room): Iterable<Fault> {
  for (const op of opsIn(...line.phases).filter((one) => lacks.includes(plainOp(one)))) {
    if (writesData(op)) {
      const why = `${op} changes files that exist, but this mount takes a file only once and in order. Use put`
      yield { why, cure: replacing(line, op, 'put') }
    }
    yield {
      why: `This mount doesn't support ${op}`,
      cure: replacing(line, op, line.phases.length > 1 ? undefined : 'stat'),
    }
  }
}

function* ofExisting(line: LoadLine, { kind, uris }: Site): Iterable<Fault> {
  if (!line.existing) return

  const ops = opsIn(...line.phases)
  for (const op of ops.filter((one) => !changesNothing(one) && !isOnBlocks(one))) {
    yield {
      why: `--existing only takes reads, and writes of blocks, but ${op} would change the target`,
      cure: { existing: false },
    }
  }
  if (kind === 'device') {
    const why = '--verify needs a device that this line has filled, but --existing fills nothing'
    if (line.verify) yield { why, cure: { verify: false } }
    return
  }

  const write = ops.find(writesData)
  if (write !== undefined && line.allow.length === 0) {
    const why = `With --existing, ${write} overwrites the files that Paceline has kept there, so it needs --allow for the target`
    yield { why, cure: { allow: uris.map((uri) => localPath(uri) ?? uri) } }
  }
  if (line.size !== null) {
    yield { why: '--size has no effect: with --existing, the objects have their own sizes', cure: { size: null } }
  }
  if (line.count !== null) yield { why: '--count has no effect: --existing uses all objects', cure: { count: null } }
}

/** Refuses mixes and flags that don't fit a single pass. */
function* ofEnds(line: LoadLine): Iterable<Fault> {
  const { phases, once } = line
  for (const mix of phases.filter((phase) => phase.length > 1 && runsOnce(phase, line))) {
    const asPhases = { phases: phases.flatMap((phase) => (phase === mix ? opsIn(mix).map(phaseOf) : [phase])) }
    if (!once) yield { why: `${phaseText(mix)} only removes, so it runs once, and can't have weights`, cure: asPhases }

    // `put,get` without weights was probably meant as two phases.
    const hasWeights = mix.some(({ weight }) => weight !== 1)
    yield {
      why: `--once can't keep the shares of the mix ${phaseText(mix)}`,
      cure: hasWeights ? { once: false } : asPhases,
    }
  }

  if (!phases.every((phase) => runsOnce(phase, line))) return

  const what = once ? '--once' : 'a phase of deletes'
  for (const flag of load.flags.filter(({ needsTimedPhase }) => needsTimedPhase)) {
    // A time of 0 asks for nothing.
    if (!isGiven(flag, line) || valueIn(line, flag) === 0) continue

    yield {
      why: `--${flag.name} has no effect: ${what} uses each object or block only once`,
      cure: withoutFlags([flag]),
    }
  }
}

/** Refuses sweeps that are too large. */
function* ofLists(line: LoadLine, site: Site): Iterable<Fault> {
  const neighbour = line.beside && lineOfNeighbour(line, line.beside)
  const swept = [
    ...listsOf(line).map((flag) => `--${flagName(flag)}`),
    ...(neighbour === null ? [] : listsOf(neighbour)).map((flag) => `--${flagName(flag)} of --beside`),
  ]
  const shorter = withOneListLess(line)
  if (swept.length > 2) {
    yield { why: `Only two flags can have lists, but these have one: ${swept.join(', ')}`, cure: shorter }
  }

  // A plan also has a validation and a cleanup. The first comparison spares the translation of a huge line.
  const most = barrierLimits.stagesMax - 2
  // A phase runs alone, and beside each combination of the neighbour.
  const stagesOfPhase = neighbour === null ? 1 : 1 + combinationsOf(neighbour).length
  const measured = line.phases.length * stagesOfPhase * combinationsOf(line).length * (line.repeat ?? 1)
  const countPrepares = (): number => stagesOfLine(line, site).filter(({ isMeasured }) => !isMeasured).length
  if (measured > most || measured + countPrepares() > most) {
    const why = `The phases, lists and --repeat make ${formatCount(measured)} measurements. With their prepares, a run can have ${most}`
    yield { why, cure: line.repeat === null ? shorter : { repeat: null } }
  }
}

/** Cuts the last list down to its first value. If the line has no list, it takes one of its neighbour. */
function withOneListLess(line: LoadLine): Partial<LoadLine> {
  const { beside } = line
  const last = listsOf(line).at(-1)
  if (last === undefined && beside !== null) {
    return asFaultOfLine({ why: '', cure: withOneListLess(lineOfNeighbour(line, beside)) }, beside).cure
  }

  const flag = last ?? 'size'
  return { [flag]: line[flag]?.slice(0, 1) ?? null }
}

function* ofJobs(line: LoadLine, { kind }: Site): Iterable<Fault> {
  const { jobs, depth, concurrency, phases } = line
  const divisors = jobs ?? depth
  if (divisors === null) return

  const flag = jobs === null ? '--depth' : '--jobs'
  if (kind === 'objects' || !phases.some(hasOnlyBlocks)) {
    const why = `${flag} is for read, write, randread and randwrite on files and devices. Use --concurrency`
    yield { why, cure: { jobs: null, depth: null, concurrency: concurrenciesOf(line) } }
  }
  if (concurrency === null) return

  if (jobs !== null && depth !== null) {
    const products = concurrenciesOf({ ...line, concurrency: null }) ?? []
    if (new Set([...products, ...concurrency]).size > 1) {
      yield {
        why: 'Two of --jobs, --depth and --concurrency give the third. Leave one out',
        cure: { concurrency: null },
      }
    }
  }
  for (const total of concurrency) {
    const odd = divisors.find((divisor) => total % divisor !== 0)
    if (odd === undefined) continue

    const other = [...new Set(concurrency.map((one) => Math.ceil(one / odd)))]
    yield {
      why: `--concurrency is jobs times depth, but ${total} isn't a multiple of ${flag} ${odd}`,
      cure: { concurrency: null, jobs: jobs ?? other, depth: depth ?? other },
    }
  }
}

/** Refuses more operations in flight than an agent can have on files. */
function* ofDepth(line: LoadLine, { kind, places }: Site): Iterable<Fault> {
  const { target, phases, concurrency, jobs, depth } = line
  const { most, reason } = fileLanesLimit(phases.every(hasOnlyBlocks) && !target.startsWith('file:'))
  const ofTarget = Math.floor(most / places.length)
  if (kind === 'objects' || Math.max(...(concurrenciesOf(line) ?? [])) <= ofTarget) return

  const tooHigh = `${places.length > 1 ? ` times ${places.length} targets` : ''} is too high: ${reason}`
  const upTo = (values: readonly number[] | null, limit: number): number[] | null =>
    values && [...new Set(values.map((value) => Math.min(value, limit)))]
  if (concurrency !== null) yield { why: `--concurrency${tooHigh}`, cure: { concurrency: upTo(concurrency, ofTarget) } }

  const fewer = upTo(jobs, ofTarget)
  yield {
    why: `--jobs times --depth${tooHigh}`,
    cure: { jobs: fewer, depth: upTo(depth, Math.floor(ofTarget / Math.max(...(fewer ?? [1])))) },
  }
}

function* ofDevice(line: LoadLine, { kind }: Site, room: Room): Iterable<Fault> {
  const { target, allow, count, size, verify } = line
  if (kind !== 'device') return

  const targets = targetsOf(line)
  const ops = opsIn(...line.phases)
  const write = ops.find(writesData)
  if (target.startsWith('file://')) {
    yield {
      why: 'A raw device is only used with direct I/O',
      cure: withTargets(targets.map((one) => one.slice('file://'.length))),
    }
  }
  // An --allow may name a device by another path, which only its host can resolve. So this only counts them.
  const unnamed = targets.filter((one) => !allow.includes(one))
  if (write !== undefined && new Set(allow).size < targets.length) {
    const which = unnamed.length === 1 ? 'that device' : 'each of them'
    yield {
      why: `${write} destroys the data on ${unnamed.join(', ')}, so it needs --allow for ${which}`,
      cure: { allow: [...new Set(allow), ...unnamed] },
    }
  }
  if (count !== null && count > 1) {
    yield { why: '--count has no effect: a raw device is one file', cure: { count: null } }
  }
  if (verify && write === undefined) {
    yield {
      why: '--verify needs data that this line has written, but it only reads the device',
      cure: { verify: false },
    }
  }

  for (const flag of ['size', 'blockSize'] as const) {
    if (room.bytes == null || Math.max(...bytesIn(line[flag])) <= room.bytes) continue
    yield {
      why: `--${flagName(flag)} is larger than the ${formatBytes(room.bytes)} of ${targets.length > 1 ? 'the smallest device' : target}`,
      cure: { [flag]: null },
    }
  }

  // The blocks of a fill must divide the size, and a small size is also the default block.
  const mayFill = write !== undefined && ops.some(readsData) && !line.existing
  if (size?.some((bytes) => bytes % PAGE_BYTES !== 0 && (mayFill || bytes < MIB))) {
    const rounded = size.map((bytes) => Math.max(PAGE_BYTES, bytes - (bytes % (bytes < MIB ? PAGE_BYTES : MIB))))
    yield { why: 'On a raw device, this --size must be a multiple of 4KiB', cure: { size: [...new Set(rounded)] } }
  }
}

/** A flag without effect would let the line say something that doesn't happen. */
function* ofIdleFlags(line: LoadLine, site: Site): Iterable<Fault> {
  const { phases, sync, verify, size, count, blockSize, ioRate, endpoint } = line
  const { kind } = site
  const ops = opsIn(...phases)

  if (endpoint !== null && kind !== 'objects') {
    const cure = /^[a-z0-9][a-z0-9.-]{2,62}$/.test(line.target) ? { target: `s3://${line.target}` } : { endpoint: null }
    yield { why: '--endpoint needs a target such as s3://bucket', cure }
  }
  if (line.interfaces !== null && kind !== 'objects') {
    yield { why: '--interfaces needs object storage: a mount chooses its own connections', cure: { interfaces: null } }
  }
  if (sync && kind === 'objects') {
    yield { why: '--sync has no effect: object storage answers a put when the object is safe', cure: { sync: false } }
  }
  if (sync && !ops.some(writesData)) yield { why: '--sync has no effect: no phase writes', cure: { sync: false } }
  if (verify && !ops.some(readsData)) {
    const cure = { phases: [...phases, phaseOf(ops.some(isOnBlocks) ? 'read' : 'get')] }
    yield { why: '--verify checks reads, but no phase reads data', cure }
  }

  if (blockSize !== null && kind === 'objects' && !ops.some(isOnBlocks)) {
    const why =
      'On object storage, --block-size is for the ranges of read and randread. Objects have --size, and parts --set part_size=SIZE'
    yield { why, cure: { blockSize: null, size: size ?? [...new Set(bytesIn(blockSize))] } }
  }
  if (blockSize !== null && !ops.some(movesData)) {
    yield { why: '--block-size has no effect: no phase moves data', cure: { blockSize: null } }
  }

  const withoutBytes = phases.find((phase) => size?.includes(0) || !opsIn(phase).some(movesData))
  if (withoutBytes !== undefined && typeof ioRate?.[0] === 'string') {
    yield { why: `--io-rate is in bytes, but ${phaseText(withoutBytes)} moves none`, cure: { ioRate: null } }
  }
  if (kind === 'device' || line.existing) return

  const stages = stagesOfLine({ ...line, beside: null }, site)
  if (count !== null && storedBy(stages).objects === 0) {
    const needsTime = line.beside !== null || phases.some((phase) => phase.length > 1)
    const cure = needsTime ? { count: null } : { once: true }
    yield { why: `--count has no effect: without --once, ${ops[0]} creates as many as it can in its time`, cure }
  }
  if (size !== null && !ops.includes('put') && !stages.some(({ keys }) => 'ensure_objects' in keys)) {
    yield { why: '--size has no effect: folders have no size', cure: { size: null } }
  }
}

/** What each operation adds to the objects, and to the folders. */
const GROWTH: readonly Partial<Record<LoadOp, number>>[] = [
  { put: 1, delete: -1, multi_delete: -100 },
  { mkdir: 1, rmdir: -1 },
]

/** How many objects or folders one operation of a mix takes away, on average. */
function lossOf(phase: Phase): number {
  const losses = GROWTH.map((growth) => -sum(phase, ({ op, weight }) => weight * (growth[op] ?? 0)))
  return Math.max(0, ...losses) / sum(phase, ({ weight }) => weight)
}

/** Timed deletes and renames must not run out of objects. Without a fixed rate, only the user can know how many that takes. */
function* ofSupply(line: LoadLine, site: Site): Iterable<Fault> {
  const { count, ioRate, duration, warmup } = withDefaults(line, site)
  const rate = Math.max(0, ...(ioRate ?? []).filter((one) => typeof one === 'number'))
  const seconds = ((duration ?? usualDurationOf(line)) + (warmup ?? 0)) / 1000

  for (const phase of line.phases.filter((one) => !runsOnce(one, line))) {
    // Later phases use what this one creates.
    if (opsIn(phase).every(makes)) return

    const takers = opsIn(phase).filter((op): boolean => removes(op) || op === 'rename')
    if (takers.length === 0) continue

    if (lossOf(phase) > 0 && rate === 0 && line.count === null) {
      const why = `${phaseText(phase)} removes more than it creates, and would run out of objects. Give it a large --count, or an --io-rate`
      yield { why, cure: { ioRate: [100] } }
    }

    // Each lane renames objects of its own. Beside other operations, the takers get half of the objects.
    const lanes = takers.includes('rename') ? Math.max(...(concurrenciesOf(line) ?? [USUAL_DEPTH])) : 1
    const isHalved = opsIn(phase).some((op) => !takers.includes(op) && !makes(op) && !listsNames(op))
    const ofAgent = Math.max(takers.length * lanes, Math.ceil(rate * seconds * lossOf(phase)))

    const needed = (isHalved ? 2 : 1) * site.agents * ofAgent
    if (count !== null && count < needed) {
      const why = `${phaseText(phase)} needs at least ${plural(needed, 'object')}, but --count is ${formatCount(count)}`
      yield { why, cure: { count: Math.max(100, 2 * needed) } }
    }
  }
}

/** What the main load is sure to store in each target. The agents find out how much of a data set is there. */
function neededBy(line: LoadLine, site: Site, { hasDataSet }: Room): Amount {
  const stages = stagesOfLine(line, site)
  return storedBy(stages.filter((one) => !one.isOfNeighbour && !one.mayStoreLess && !(one.isKept && hasDataSet)))
}

/** The neighbour must be a line that could run by itself, in the space that the main load leaves. */
function* ofNeighbour(line: LoadLine, site: Site, room: Room): Iterable<Fault> {
  if (line.beside === null || site.neighbour === undefined) return

  const { bytes, files, isShared, ...known } = room.neighbour ?? {}
  const taken = isShared ? neededBy(line, site, room) : { bytes: 0, objects: 0 }
  const left = {
    ...known,
    bytes: bytes == null ? null : Math.max(0, bytes - taken.bytes),
    files: files == null ? null : Math.max(0, files - taken.objects),
  }

  const fault = faultOf(lineOfNeighbour(line, line.beside), site.neighbour, left)
  if (fault !== null) yield asFaultOfLine(fault, line.beside)
}

/** Refuses a line that needs more bytes or inodes than are free. The cures leave half of them free. */
function* ofSpace(line: LoadLine, site: Site, room: Room): Iterable<Fault> {
  const { size, count } = withDefaults(line, site)
  if (site.kind === 'device' || size === null || count === null) return

  const { objects, bytes } = neededBy(line, site, room)
  const isSizeSet = sizeSet(line) !== undefined
  const fewer = (share: number): Partial<LoadLine> => ({
    size: isSizeSet ? null : size,
    count: Math.max(1, Math.floor((share * count) / 2)),
  })

  if (room.bytes != null && bytes > room.bytes) {
    const share = room.bytes / bytes
    // The largest powers of two with which the line takes at most half of the room.
    const smaller = size.map((one) => 2 ** Math.max(0, Math.floor(Math.log2((share * one) / 2))))
    if (hasFileForEachJob(line, site) && !isSizeSet) {
      const why = `A file for each job needs ${formatBytes(bytes)}, but ${usableText(room.bytes, room.keptBytes)}`
      yield { why, cure: { size: [...new Set(smaller)] } }
    }

    const why = `--size and --count need ${formatBytes(bytes)}, but ${usableText(room.bytes, room.keptBytes)}`
    yield {
      why,
      cure: isSizeSet || share * count >= 2 * site.agents ? fewer(share) : { count, size: [...new Set(smaller)] },
    }
  }
  if (room.files != null && objects > room.files) {
    const why = `--count needs ${plural(objects, 'inode')}, but only ${formatCount(room.files)} are free`
    yield { why, cure: fewer(room.files / objects) }
  }
}
