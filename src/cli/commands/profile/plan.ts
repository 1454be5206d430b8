/**
 * Writes the plan of `paceline profile` for a folder, a bucket or a raw device. `stages.ts` has chosen the stages and their times. This
 * file gives them their workloads, and divides the space among them. Pure.
 *
 * - A filling stage puts objects until its time or its share of the space is used up. Later stages read or overwrite those.
 * - A setup stage does the same without being a result, if `--only` has left out the filling stage whose data is needed.
 * - A peak raises its queue depth step by step, to find the highest rate.
 */

import { objectsMax } from '../../../plan/language/schema-storage.ts'
import { usageError } from '../../../shared/errors.ts'
import { listed } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import { durationText, sizeText } from '../../../shared/quantities.ts'
import { schemeOf } from '../../../shared/schemes.ts'
import { isRemote } from '../../../shared/uri.ts'
import { CLEANUP, deviceFill, type Keys, planText } from '../own-plan.ts'
import {
  chosenStages,
  depthsOf,
  durationsOf,
  isPeak,
  onlyReads,
  type ProfileLoad,
  type StageName,
  TIME_SHARES,
  USUAL_LANES,
  WRITE_WARMUP_SHARE,
} from './stages.ts'

export interface ProfileSettings extends ProfileLoad {
  /** The new folder, as a URI. */
  readonly target: string
  /** Most that one agent stores. */
  readonly bytes: number
  /** Most files that one agent creates; null: no limit. */
  readonly files: number | null
}

export interface DeviceSettings extends ProfileLoad {
  readonly target: string
  /** How much of the device is used; null: all. */
  readonly bytes: number | null
  readonly writes: boolean
}

export interface ProfilePlan {
  readonly text: string
  /** What the user must know before the start. */
  readonly notes: readonly string[]
}

const KIB = 2 ** 10
const MIB = 2 ** 20
const SECTOR_BYTES = 512
/** Few enough to stay open during random I/O. */
const LARGE_FILES_MAX = 256
/**
 * Limits the size of a large file by the seconds of its stage, because the last files are finished after that time. At 48 MiB/s, the stage
 * takes twice as long at worst. With a lower limit, 6 GiB/s would give more than LARGE_FILES_MAX files.
 */
const LARGE_BYTES_PER_SECOND = 24 * MIB
/** Few enough to be deleted within seconds. A stage of `--only` has no such limit. */
const SMALL_FILES_MAX = 20_000
/** No time limit ends a prepare, so it creates only this many objects. */
const PREPARED_MAX = 32
/** More puts than one lane does in a step. */
const PUTS_OF_ONE_NAME = 1_000_000
/** A comparison estimates the noise from five rows of the log, so a plan with shorter steps logs more often. */
const LOGGED_MS_MIN = 5000

type Durations = ReadonlyMap<StageName, number>

/** Objects that a stage puts until its time or its share of the space is used up. */
interface Filling {
  readonly path: string
  readonly size: number
  /** Its part of the space, from 0 to 1. */
  readonly share: number
  readonly sync?: true
  /** The bytes of each system call. */
  readonly blockSize?: number | null | undefined
}

/**
 * Returns the YAML of a profile of a folder or a bucket, with notes for the user. Throws PacelineError if the flags don't fit together.
 * The first stage writes until its time or its space is used up, and the next ones use what it wrote. So the plan fits storage of any
 * speed, and no read hits a part of a file that was never written.
 */
export function planOfProfile(settings: ProfileSettings): ProfilePlan {
  const { target, timeMs } = settings
  if (target.startsWith('direct:')) checkSectors(settings)

  const chosen = chosenStages(settings)
  const durations = durationsOf(chosen, settings, (names) => {
    const setups = setupsFor(names, settings).length
    return timeMs * (1 - TIME_SHARES.overhead - setups * TIME_SHARES.filling)
  })
  const notes = notesOnTime(chosen, durations, settings)
  if (durations.has('peak-write') && schemeOf(target) === 'az') {
    notes.push(
      'peak-write replaces its objects many times. Soft delete keeps all of them, on top of --size. --only can leave that stage out',
    )
  }

  const stages = [
    ...(isRemote(target) ? stagesOnObjects(durations, settings) : stagesInFolder(durations, settings)),
    CLEANUP,
  ]
  return { text: profileText({ target }, stages, durations), notes }
}

/**
 * Returns the YAML of a profile of a raw device, with notes for the user. If the plan may write, its reads use only the blocks that a
 * sequential write has reached. Throws PacelineError if the flags don't fit together.
 */
export function planOfDevice(settings: DeviceSettings): ProfilePlan {
  const { target, timeMs, bytes, writes, only } = settings
  checkSectors(settings)
  if (only?.includes('small-files')) throw usageError('A raw device has no small-files. Remove it from --only')

  const writing = writes ? undefined : only?.find((name) => !onlyReads(name))
  if (writing !== undefined) {
    throw usageError(`${writing} destroys the data on the device. To permit that, name the device with --allow`)
  }

  const chosen = chosenStages(settings).filter((name) => name !== 'small-files' && (writes || onlyReads(name)))
  const needsFill = writes && chosen.some(onlyReads) && !chosen.includes('sequential-write')
  const fillMs = needsFill ? Math.round(TIME_SHARES.filling * timeMs) : 0
  const durations = durationsOf(chosen, settings, () => timeMs - fillMs)
  const notes = notesOnTime(chosen, durations, settings)

  const fill = deviceFill(sizeText(Math.max(MIB, settings.blockSize ?? 0)), { duration: durationText(fillMs) })
  const measured = [...durations].map(([name, ms]) => ({
    ...timedStage(name, ms, settings),
    // Without a job, each lane would be a stream of its own, and a disk would seek between them.
    ...(name.startsWith('sequential-') && { jobs: 1 }),
    workload: [{ ...blockOp(name, settings), ...(writes && onlyReads(name) && { blocks: 'written' }) }],
  }))
  const stages = needsFill ? [fill, ...measured] : measured

  return { text: profileText({ target, ...(bytes !== null && { size: sizeText(bytes) }) }, stages, durations), notes }
}

function stagesInFolder(durations: Durations, settings: ProfileSettings): Keys[] {
  const { target, blockSize } = settings
  const isBuffered = target.startsWith('file:')
  const names = [...durations.keys()]
  const largeShare = names.includes('small-files') ? 7 / 8 : 1
  const smallShare = names.length > 1 ? 1 / 8 : 1

  const large: Filling = { path: 'large/', size: largeFileSize(settings), share: largeShare, sync: true }
  const small: Filling = {
    path: 'small/',
    size: blockSize ?? 4 * KIB,
    share: smallShare,
    ...(isBuffered && { sync: true }),
  }
  const setups = setupsFor(names, settings).map((name) => setupStage(name, large, settings))

  const measured = [...durations].map(([name, ms]): Keys => {
    const stage = timedStage(name, ms, settings)
    if (name === 'small-files') return fillingStage(stage, small, settings)
    if (name === 'sequential-write') return fillingStage(stage, { ...large, blockSize }, settings)

    return {
      ...stage,
      ...(!isBuffered && hasJobs(name) && { jobs: 'auto' }),
      ...(isBuffered && onlyReads(name) && { cache: 'drop' }),
      // Each lane stays within its own blocks. If 256 lanes each opened all files, a short step would measure these opens.
      ...(name === 'peak-iops' && { shift: 0 }),
      workload: [{ ...blockOp(name, settings), path: 'large/*', ...syncOf(name, isBuffered) }],
    }
  })
  return [...setups, ...measured]
}

/** Jobs keep to their own files, so their writes don't wait for each other. Peaks of reads need none, and can then share a few threads. */
function hasJobs(name: StageName): boolean {
  return !isPeak(name) || !onlyReads(name)
}

/** Returns the `sync` key of a stage in a folder, or no key. */
function syncOf(name: StageName, isBuffered: boolean): Keys {
  if (onlyReads(name)) return {}
  // Large writes soon return to a block, and the page cache would join these writes before a sync at the end.
  if (isBuffered) return { sync: name === 'random-write' ? 'end' : true }

  // A disk's cache may hold all that a short step writes, and the next step would have to wait for it.
  return name === 'peak-write' ? { sync: 'end' } : {}
}

function blockOp(name: StageName, { blockSize }: ProfileLoad): Keys {
  return {
    op: onlyReads(name) ? 'read' : 'write',
    block_size: sizeText(blockSize ?? (hasLargeBlocks(name) ? MIB : 4 * KIB)),
    ...(hasLargeBlocks(name) && { pattern: 'sequential' }),
    ...(name === 'sync' && { sync: true }),
  }
}

function hasLargeBlocks(name: StageName): boolean {
  return name.startsWith('sequential-') || name === 'peak-read' || name === 'peak-write'
}

function stagesOnObjects(durations: Durations, settings: ProfileSettings): Keys[] {
  const names = [...durations.keys()]
  const unmeasured = setupsFor(names, settings)
  const fillings = fillingsOf([...unmeasured, ...names], settings)
  const setups = [...fillings].flatMap(([name, own]) =>
    unmeasured.includes(name) ? [setupStage(name, own, settings)] : [],
  )

  const measured = [...durations].flatMap(([name, ms]): Keys[] => {
    const stage = timedStage(name, ms, settings)
    const own = fillings.get(name)
    if (own !== undefined) return [fillingStage(stage, own, settings)]

    if (name === 'peak-write') {
      // It is the last stage, and gets the space of all others.
      const emptying = fillings.size > 0 ? [{ name: 'make-room', type: 'cleanup' }] : []
      return [...emptying, ...peakOfPuts(stage, settings)]
    }

    const isRanged = name === 'peak-read' && settings.blockSize == null && largeSize(settings) > MIB
    const path = hasLargeBlocks(name) ? 'large/*' : 'random/*'
    return [{ ...stage, workload: [{ op: 'get', path, ...(isRanged && { range_size: '1MiB' }) }] }]
  })
  return [...setups, ...measured]
}

/** Returns what each of these stages puts into a bucket. Their shares are scaled, so that together they get the whole space. */
function fillingsOf(names: readonly StageName[], settings: ProfileSettings): Map<StageName, Filling> {
  const all: [StageName, Filling][] = [
    ['sequential-write', { path: 'large/', size: largeSize(settings), share: 3 / 4 }],
    ['random-write', { path: 'random/', size: 16 * KIB, share: 1 / 8 }],
    // Object storage answers a put when the object is safe.
    ['sync', { path: 'sync/', size: 4 * KIB, share: 1 / 16 }],
    ['small-files', { path: 'small/', size: 4 * KIB, share: 1 / 16 }],
  ]
  const used = all.filter(([name]) => names.includes(name))
  const shares = sum(used, ([, { share }]) => share)

  return new Map(
    used.map(([name, { path, size, share }]) => [
      name,
      { path, size: settings.blockSize ?? size, share: share / shares },
    ]),
  )
}

/** Tells whether `peak-write` puts the same names again and again. Google allows one write per second to a name, which would be the peak. */
function replacesObjects(target: string): boolean {
  return isRemote(target) && schemeOf(target) !== 'gs'
}

/**
 * Returns `peak-write` for a bucket, perhaps after a prepare. Its steps must fit into the space, so it takes the first way that is
 * possible:
 * 1. Each lane replaces an object of its own.
 * 2. The lanes replace the objects of a small prepared tree.
 * 3. If objects can't be replaced, each step puts new ones into its share of the space.
 */
function peakOfPuts(stage: Keys, settings: ProfileSettings): Keys[] {
  const depths = depthsOf('peak-write', settings)
  const objects = { path: 'peak/', size: settings.blockSize ?? MIB, share: 1 }
  if (!replacesObjects(settings.target))
    return [fillingStage(stage, { ...objects, share: 1 / depths.length }, settings)]

  const put = { op: 'put', path: objects.path, size: sizeText(objects.size) }
  const fitting = countOf(objects, settings)
  // A bucket with versions keeps what is replaced. There, `versioned_tasks` ends each step when it has used its share of the `free` objects.
  const bounded = (free: number): Keys => ({
    ...stage,
    type: 'hybrid',
    versioned_tasks: Math.max(1, Math.floor(free / depths.length)),
  })
  // Some servers lock a name during a put, so each lane of each step has its own if the space allows that.
  if (fitting >= sum(depths)) return [{ ...bounded(fitting), workload: [{ ...put, versions: PUTS_OF_ONE_NAME }] }]

  // Puts into a prepared tree replace its objects.
  const prepared = Math.min(Math.ceil(fitting / 2), PREPARED_MAX)
  const tree = {
    name: 'create-peak',
    type: 'prepare',
    ensure_objects: [{ base_uri: put.path, count: 0, size: put.size }],
    directory_structure: { width: 1, depth: 1, files_per_dir: prepared },
  }
  return [tree, { ...bounded(fitting - prepared), workload: [put] }]
}

/** Returns the filling stages that `names` lack, although they need their data. Each becomes a setup stage. */
function setupsFor(names: readonly StageName[], { target }: ProfileSettings): StageName[] {
  if (isRemote(target)) {
    const makers = names.filter(onlyReads).map((name) => (hasLargeBlocks(name) ? 'sequential-write' : 'random-write'))
    return [...new Set(makers)].filter((name) => !names.includes(name))
  }

  return names.includes('sequential-write') || names.every((name) => name === 'small-files') ? [] : ['sequential-write']
}

/** Creates the data of the stage `maker`, without being a result. */
function setupStage(maker: StageName, objects: Filling, settings: ProfileSettings): Keys {
  const stage = {
    name: `create-${objects.path.replace('/', '')}`,
    setup: true,
    duration: durationText(Math.round(TIME_SHARES.filling * settings.timeMs)),
    concurrency: USUAL_LANES[objects.size < MIB ? maker : 'sequential-write'],
  }
  return fillingStage(stage, objects, settings)
}

/** A stage without its workload. */
function timedStage(name: StageName, ms: number, load: ProfileSettings | DeviceSettings): Keys {
  // If each put needs new space, a warm-up could use all of it.
  const warmsUp = name === 'peak-write' && (!isRemote(load.target) || replacesObjects(load.target))
  const warmupMs = warmsUp ? Math.round(WRITE_WARMUP_SHARE * ms) : 0
  const stage = {
    name,
    type: 'execute',
    duration: durationText(Math.round(ms) - warmupMs),
    ...(warmsUp && { warmup_period: durationText(warmupMs) }),
  }
  if (!isPeak(name)) return { ...stage, concurrency: load.concurrency ?? USUAL_LANES[name] }

  // Once the curve is flat, a deeper queue would only take longer to drain.
  return { ...stage, steps: { concurrency: depthsOf(name, load) }, stop_when: { gain_below: '15%' }, answer: 'peak' }
}

/** Returns the stage with a workload that puts these objects. */
function fillingStage(stage: Keys, objects: Filling, settings: ProfileSettings): Keys {
  const { path, size, sync, blockSize } = objects
  const workload = [
    {
      op: 'put',
      path,
      size: sizeText(size),
      ...(blockSize && { block_size: sizeText(blockSize) }),
      ...(sync && { sync }),
    },
  ]
  return { ...stage, type: 'hybrid', expected_tasks: countOf(objects, settings), workload }
}

/** How many of these objects one agent may create. */
function countOf({ size, share }: Filling, { target, bytes, files, only }: ProfileSettings): number {
  // A small file takes a whole block of its file system.
  const fitting = (share * bytes) / (isRemote(target) ? size : Math.max(size, 4 * KIB))
  if (fitting < 1) {
    const needed = sizeText(MIB * Math.ceil(size / share / MIB))
    throw usageError(
      `This --block-size doesn't fit into the space. Use a smaller one, or a --size of ${needed} or more`,
    )
  }

  const countMax = size < MIB && only == null ? SMALL_FILES_MAX : objectsMax
  const halfOfInodes = (files ?? Number.POSITIVE_INFINITY) / 2
  return Math.max(1, Math.floor(Math.min(fitting, countMax, halfOfInodes)))
}

/** Returns the size of a large file or object, in whole MiB: 16 MiB with 4 GiB of space, and 1800 MiB with 2 TiB and a stage of 75 s. */
function largeSize({ bytes, timeMs }: ProfileSettings): number {
  const bySpace = bytes / LARGE_FILES_MAX
  const byTime = (LARGE_BYTES_PER_SECOND * TIME_SHARES.filling * timeMs) / 1000
  // It is at least 16 MiB, unless the space would then hold fewer than 16 files.
  const wanted = Math.max(16 * MIB, Math.min(bySpace, byTime))
  const fitting = Math.min(bytes / 16, wanted)
  return MIB * Math.max(1, Math.floor(fitting / MIB))
}

/** A file holds at least one whole block. */
function largeFileSize(settings: ProfileSettings): number {
  return Math.max(largeSize(settings), settings.blockSize ?? 0)
}

function checkSectors(load: ProfileLoad): void {
  const usesBlocks = chosenStages(load).some((name) => name !== 'small-files')
  if (usesBlocks && (load.blockSize ?? 0) % SECTOR_BYTES !== 0) {
    throw usageError(`Direct I/O needs a --block-size that is a multiple of ${SECTOR_BYTES} bytes, such as 8KiB`)
  }
}

/** Throws if the time is too short for a stage that `--only` names. */
function notesOnTime(chosen: readonly StageName[], durations: Durations, { only }: ProfileLoad): string[] {
  const leftOut = chosen.filter((name) => !durations.has(name))
  if (leftOut.length === 0) return []

  const reason = `--time is too short for ${listed(leftOut)}`
  if (durations.size === 0 || leftOut.some((name) => only?.includes(name)))
    throw usageError(`${reason}. Use a longer one, such as 30s`)
  return [`the peaks are left out, because ${reason}. Use a longer one, such as 30s`]
}

function profileText(keys: Keys, stages: readonly Keys[], durations: Durations): string {
  const hasShortSteps = [...durations].some(([name, ms]) => isPeak(name) && ms < LOGGED_MS_MIN)
  return planText('profile', { ...keys, ...(hasShortSteps && { perf_log: { interval: '400ms' } }) }, stages)
}
