/**
 * Translates a line of `paceline load` into a plan. It fills in the defaults, divides a sweep into passes (runs through all phases), and
 * lets `stages.ts` write their stages. The same line gives the same load on every storage of its kind. Pure.
 */

import type { Amount } from '../../../plan/kinds/kind.ts'
import { sum } from '../../../shared/numbers.ts'
import { durationText, sizeText } from '../../../shared/quantities.ts'
import { localPath } from '../../../shared/schemes.ts'
import { listsNames } from '../../../work/operations.ts'
import { bytesIn } from '../../arguments/block-sizes.ts'
import type { ListFlag } from '../../arguments/load-command.ts'
import type { LoadOp, Phase } from '../../arguments/load-values.ts'
import { rejoinFor } from '../../session/fault-flags.ts'
import { CLEANUP, type Keys, planText } from '../own-plan.ts'
import {
  combinationsOf,
  hasOnlyBlocks,
  isOnBlocks,
  type LoadLine,
  listsOf,
  makes,
  movesData,
  opsIn,
  plainOp,
  readsData,
  removes,
  type Site,
  sizeSet,
  suffixOf,
  wantsEmptyFiles,
  wordsOfCombination,
  writesData,
} from './line.ts'
import type { Pass } from './load-keys.ts'
import { neighbourOf, stagesWithNeighbour } from './neighbour.ts'
import { SetupLanes } from './setup-lanes.ts'
import { stagesOf, type TranslatedStage } from './stages.ts'

const MIB = 2 ** 20
const GIB = 2 ** 30
/** For each agent. */
const USUAL_COUNT = 1000
/** The defaults of --size and --count shrink until each agent stores at most this much. */
const USUAL_BYTES_MAX = 2 * GIB
/** Without --size, a line that reads and writes uses this much of a device, because it may have to fill that first. */
export const USUAL_DEVICE_BYTES = GIB

/**
 * Returns the measured stages of a line and their prepares, with the defaults of `--size` and `--count`. The validation and the cleanup
 * aren't among them.
 */
export function stagesOfLine(line: LoadLine, site: Site): TranslatedStage[] {
  const whole = withDefaults(line, site)
  const neighbour = neighbourOf(line, site)
  const passes = passesOf(whole, site, line)
  const lanes = new SetupLanes(line, site)
  if (neighbour === null) return stagesOf(passes, site, lanes)

  const wholeNeighbour = { ...neighbour, line: withDefaults(neighbour.line, neighbour.site) }
  return stagesWithNeighbour(passes, site, lanes, wholeNeighbour)
}

/** Tells whether the line creates one file for each job, as it does in a folder with `--jobs` and without `--count`. */
export function hasFileForEachJob({ jobs, count, existing }: LoadLine, { kind }: Site): boolean {
  return jobs !== null && count === null && kind === 'files' && !existing
}

/**
 * Adds up the objects and bytes that these stages store in each target. A stage without an upper bound, such as puts without `--once`,
 * counts as 0.
 */
export function storedBy(stages: readonly TranslatedStage[]): Amount {
  return {
    objects: sum(stages, ({ stores }) => stores?.objects ?? 0),
    bytes: sum(stages, ({ stores }) => stores?.bytes ?? 0),
  }
}

/**
 * Tells whether the line uses only the first USUAL_DEVICE_BYTES of a device: it reads and writes, and has neither `--size` nor
 * `--existing`.
 */
export function usesStartOfDevice({ phases, size, existing }: LoadLine, { kind }: Site): boolean {
  const ops = opsIn(...phases)
  return kind === 'device' && size === null && !existing && ops.some(readsData) && ops.some(writesData)
}

/** Returns the YAML of a line's plan: a validation, these stages, and a cleanup if the line needs one. `--set` isn't applied yet. */
export function planOfLine(line: LoadLine, site: Site, stages: readonly TranslatedStage[]): string {
  const { verify, interval, notShared, interfaces } = line
  const { kind, uris, places } = site

  const keys = {
    ...(places.length === 1 && !site.hasFullPaths && { target: uris[0] }),
    ...(places.length === 1 && uris.length > 1 && { multi_endpoint: { endpoints: uris } }),
    ...(usesStartOfDevice(line, site) && { max_size: sizeText(USUAL_DEVICE_BYTES) }),
    ...(interfaces !== null && { interfaces }),
    ...(verify && { verify }),
    ...(interval !== null && { perf_log: { interval: durationText(interval) } }),
    ...(line.kill.length > 0 && { barrier: barrierForKills(line) }),
    ...(kind === 'objects' && { error_handling: { measure_throttling: true } }),
    ...(notShared && { distributed: { shared_filesystem: false } }),
  }
  return planText('load', keys, [...stages.map(keysOf), ...cleanupOf(line, site, stages)])
}

function keysOf({ keys, neighbour }: TranslatedStage): Keys {
  return neighbour === undefined ? keys : { ...keys, workload: [...(keys.workload ?? []), ...neighbour] }
}

/** The default barrier would abort the run at the first kill. */
function barrierForKills({ backAfter }: LoadLine): Keys {
  return { type: 'majority', ...(backAfter !== null && { rejoin: durationText(rejoinFor(backAfter)) }) }
}

/**
 * Tells whether the line creates data for a cleanup to delete: copies, or a new folder. False on a device and with `--existing`. It doesn't
 * look at `--no-cleanup`.
 */
export function hasTemporaryData(
  { phases, existing, beside }: LoadLine,
  { kind }: Site,
  stages: readonly TranslatedStage[],
): boolean {
  if (kind === 'device' || existing) return false
  return beside !== null || opsIn(...phases).includes('copy') || makesFolder(stages)
}

/** Tells whether these stages need a new folder for the run: one of them works outside the `--data` set, or has a put or a mkdir. */
export function makesFolder(stages: readonly TranslatedStage[]): boolean {
  return stages.some(({ keys, isKept }) => !isKept || keys.workload?.some(({ op }) => makes(op as LoadOp)))
}

function cleanupOf(line: LoadLine, site: Site, stages: readonly TranslatedStage[]): Keys[] {
  const { phases, data, deleteData, beside } = line
  if (!deleteData && !hasTemporaryData(line, site, stages)) return []

  const isCounted = !deleteData && !opsIn(...phases, beside?.phase ?? []).some((op) => makes(op) || op === 'copy')
  const objects = isCounted ? storedBy(stages.filter(({ isKept }) => !isKept)).objects : Number.POSITIVE_INFINITY
  // `true` removes the plan's target. With a data set, that is the user's folder, which must stay.
  const folders = foldersOf(site)
  const isTargetOwn = folders.length === 1 && !site.hasFullPaths
  const toRemove = isTargetOwn ? true : folders
  return [
    {
      ...CLEANUP,
      remove_folders: data === null ? toRemove : false,
      ...new SetupLanes(line, site).ofCleanup(objects),
      ...(deleteData && { data_sets: site.places.map(({ kept }) => kept) }),
    },
  ]
}

/** The line's own folders: one in each target, also in that of the neighbour. All gateways lead to the same folder. */
function foldersOf({ places, uris, neighbour }: Site): string[] {
  const all = [...uris.slice(0, places.length), ...(neighbour?.uris.slice(0, 1) ?? [])]
  return [...new Map(all.map((uri) => [localPath(uri) ?? uri, uri])).values()]
}

/**
 * Returns the line with the defaults of `--size` and `--count` filled in. A line on a device, with `--existing` or with `--delete-data` is
 * returned as it is.
 */
export function withDefaults(line: LoadLine, site: Site): LoadLine {
  if (site.kind === 'device' || line.existing || line.deleteData) return line

  const least = Math.max(4096, ...bytesIn(line.blockSize))
  if (hasFileForEachJob(line, site)) {
    return { ...line, size: line.size ?? [Math.max(least, GIB)], count: filesOfJobs(line, site) }
  }

  const size = line.size ?? [fittingSize(line, site, least)]
  const fitting = Math.floor(USUAL_BYTES_MAX / bytesOfAgent({ ...line, size, count: site.agents }, site))
  const countOfAgent = opsIn(...line.phases).every(isOnBlocks) ? 1 : Math.max(1, Math.min(USUAL_COUNT, fitting))
  return { ...line, size, count: line.count ?? countOfAgent * site.agents }
}

/** Halves the usual size until an agent stores little enough, but not below `least`. */
function fittingSize(line: LoadLine, site: Site, least: number): number {
  let size = Math.max(least, usualSize(line))
  if (sizeSet(line) !== undefined) return size

  const count = line.count ?? site.agents
  while (size >= 2 * least && bytesOfAgent({ ...line, size: [size], count }, site) > USUAL_BYTES_MAX) size /= 2
  return size
}

/** `line` must have a size and a count. */
function bytesOfAgent(line: LoadLine, site: Site): number {
  const stages = stagesOf(passesOf(line, site, line), site, new SetupLanes(line, site))
  return storedBy(stages).bytes / site.agents
}

function filesOfJobs({ jobs }: LoadLine, { agents }: Site): number {
  return Math.max(...(jobs ?? [1])) * agents
}

function usualSize({ phases }: LoadLine): number {
  const ops = opsIn(...phases)
  if (ops.every(isOnBlocks)) return GIB
  return ops.some(movesData) || ops.includes('copy') ? MIB : 4096
}

/**
 * Returns one pass if `steps` and `repeat` can express the line. Otherwise one for each combination, and perhaps for each run.
 * `typed`: the line before it got its defaults.
 */
function passesOf(line: LoadLine, site: Site, typed: LoadLine): Pass[] {
  const isRepeatable = keepsItsData(line, site)

  // With a file for each job, the rows of a sweep need different numbers of files. Smaller rows may leave some of them unused.
  const variesFiles = countsFilesByList(typed, site)
  const usesAllFiles = !line.phases.every(hasOnlyBlocks) || (line.once && opsIn(...line.phases).some(writesData))
  const sharesFiles = line.set.some((word) => /\b(skew|interleaved|blocks)\b/.test(word))
  const hasSpareFiles = variesFiles && !usesAllFiles && !sharesFiles

  const fitsOnePass = isRepeatable && !(variesFiles && usesAllFiles) && canBeSteps(line)
  if (fitsOnePass) return [{ line, suffix: '', hasSpareFiles }]

  const isCountOfJobs = variesFiles && !hasSpareFiles
  const isCountOfAgents = !variesFiles && typed.count === null && line.data === null && (line.once || !isRepeatable)
  const countOf = (one: LoadLine, working: number): number | null => {
    if (isCountOfJobs) return filesOfJobs(one, { ...site, agents: working })
    return one.count !== null && isCountOfAgents ? (one.count / site.agents) * working : one.count
  }

  const combinations = isCountOfJobs && line.data !== null ? fewestFilesFirst(line, site) : combinationsOf(line)
  const runs = isRepeatable ? 1 : (line.repeat ?? 1)
  return combinations.flatMap((one) => {
    const [working = site.agents] = one.agents ?? []
    const words = wordsOfCombination(one, listsOf(line))
    return Array.from(
      { length: runs },
      (_, before): Pass => ({
        line: { ...one, ...(!isRepeatable && { repeat: null }), count: countOf(one, working) },
        suffix: suffixOf(runs > 1 ? [...words, `run${before + 1}`] : words),
        ...(working < site.agents && { working }),
        hasSpareFiles,
      }),
    )
  })
}

/** Tells whether the line's lists can become the steps of its stages. */
function canBeSteps(line: LoadLine): boolean {
  const lists = listsOf(line)

  // A stage with steps is only judged at its knee, but the limits of a line are meant for each row.
  if (lists.length > 0 && line.set.some((word) => /^expect[.=]/.test(word))) return false
  // Data that stays needs a folder for each size, so that later lines can read one of them.
  if (lists.includes('size') && (line.data !== null || line.noCleanup)) return false
  // Steps over the size would also give the neighbour their objects.
  if (lists.includes('size') && line.beside !== null) return false

  return lists.every((flag) => line.phases.every((phase) => takesSteps(phase, flag, line)))
}

/** Whether the line has a file for each job or agent by default, and a list of those. */
function countsFilesByList(typed: LoadLine, site: Site): boolean {
  const lists = listsOf(typed)
  if (hasFileForEachJob(typed, site)) return lists.includes('jobs') || lists.includes('agents')

  const hasFileForEachAgent = hasFileForEachJob({ ...typed, jobs: [1] }, site) && typed.phases.every(hasOnlyBlocks)
  return hasFileForEachAgent && lists.includes('agents')
}

/** A data set only grows. So if each combination must use all files that the line has prepared, the fewest files come first. */
function fewestFilesFirst(line: LoadLine, site: Site): LoadLine[] {
  const filesOf = (one: LoadLine): number => filesOfJobs(one, { ...site, agents: one.agents?.[0] ?? site.agents })
  const ofSizes = Map.groupBy(combinationsOf(line), ({ size }) => size?.[0]).values()
  return [...ofSizes].flatMap((same) => same.sort((a, b) => filesOf(a) - filesOf(b)))
}

/** Whether each phase can run again and again, and each time finds the data that it found first. */
function keepsItsData(line: LoadLine, { kind }: Site): boolean {
  const { phases, once, data, existing, beside } = line
  const ops = opsIn(...phases)
  const feedsLaterPhase = phases.slice(0, -1).some((phase) => opsIn(phase).every(makes))
  const beginsEmpty = once || wantsEmptyFiles(line)
  const fillsFiles = beginsEmpty && kind === 'files' && data === null && !existing && ops.map(plainOp).includes('write')
  return !opsIn(...phases, beside?.phase ?? []).some(removes) && !feedsLaterPhase && !fillsFiles
}

function takesSteps(phase: Phase, flag: ListFlag, { once }: LoadLine): boolean {
  // --count is for all agents together, so each agent's share depends on their number.
  if (flag === 'agents') return !(once && opsIn(phase).every(makes))
  if (flag === 'jobs' || flag === 'depth') return hasOnlyBlocks(phase)
  return flag !== 'size' || takesStepsOverSize(phase)
}

/** Such steps only give their own objects to gets and copies, and to the entries beside those. */
function takesStepsOverSize(phase: Phase): boolean {
  const ops = opsIn(phase)
  if (ops.some((op) => isOnBlocks(op) || listsNames(op))) return false
  return ops.includes('get') || ops.includes('copy') || ops.every((op) => op === 'put')
}
