/**
 * Translates a line of `paceline load` into a plan. It fills in the defaults, lets `passes.ts` divide a sweep into passes (runs through all
 * phases), and lets `stages.ts` write their stages. The same line gives the same load on every storage of its kind. Pure.
 */

import type { Amount } from '../../../plan/kinds/kind.ts'
import { sum } from '../../../shared/numbers.ts'
import { durationText, sizeText } from '../../../shared/quantities.ts'
import { localPath } from '../../../shared/schemes.ts'
import { bytesIn } from '../../arguments/block-sizes.ts'
import type { LoadOp } from '../../arguments/load-values.ts'
import { rejoinFor } from '../../session/fault-flags.ts'
import { CLEANUP, type Keys, planText } from '../own-plan.ts'
import {
  isOnBlocks,
  type LoadLine,
  makes,
  movesData,
  opsIn,
  readsData,
  type Site,
  sizeSet,
  writesData,
} from './line.ts'
import { neighbourOf, stagesWithNeighbour } from './neighbour.ts'
import { filesOfJobs, hasFileForEachJob, passesOf } from './passes.ts'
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

/** Returns the measured stages of a line and their prepares, without the validation and the cleanup. */
export function stagesOfLine(line: LoadLine, site: Site): TranslatedStage[] {
  const whole = withDefaults(line, site)
  const neighbour = neighbourOf(line, site)
  const passes = passesOf(whole, site, line)
  const lanes = new SetupLanes(line, site)
  if (neighbour === null) return stagesOf(passes, site, lanes)

  const wholeNeighbour = { ...neighbour, line: withDefaults(neighbour.line, neighbour.site) }
  return stagesWithNeighbour(passes, site, lanes, wholeNeighbour)
}

/** Adds up what these stages store in each target. A stage without an upper bound, such as puts without `--once`, counts as 0. */
export function storedBy(stages: readonly TranslatedStage[]): Amount {
  return {
    objects: sum(stages, ({ stores }) => stores?.objects ?? 0),
    bytes: sum(stages, ({ stores }) => stores?.bytes ?? 0),
  }
}

/** Tells whether the line uses only the first USUAL_DEVICE_BYTES of a device. */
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

/** Tells whether the line creates data for a cleanup to delete: copies, or a new folder. It doesn't look at `--no-cleanup`. */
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

  // The number of objects decides how many lanes the cleanup gets. Puts and copies make it unknown.
  const isAmountKnown = !deleteData && !opsIn(...phases, beside?.phase ?? []).some((op) => makes(op) || op === 'copy')
  const objects = isAmountKnown ? storedBy(stages.filter(({ isKept }) => !isKept)).objects : Number.POSITIVE_INFINITY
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

/** Returns the line with the defaults of `--size` and `--count`, if it creates objects. */
export function withDefaults(line: LoadLine, site: Site): LoadLine {
  if (site.kind === 'device' || line.existing || line.deleteData) return line

  const sizeMin = Math.max(4096, ...bytesIn(line.blockSize))
  if (hasFileForEachJob(line, site)) {
    return { ...line, size: line.size ?? [Math.max(sizeMin, GIB)], count: filesOfJobs(line, site) }
  }

  const size = line.size ?? [fittingSize(line, site, sizeMin)]
  // With a count of one for each agent, `bytesOfAgent` is what each further object costs.
  const countThatFits = Math.floor(USUAL_BYTES_MAX / bytesOfAgent({ ...line, size, count: site.agents }, site))
  const countOfAgent = opsIn(...line.phases).every(isOnBlocks) ? 1 : Math.max(1, Math.min(USUAL_COUNT, countThatFits))
  return { ...line, size, count: line.count ?? countOfAgent * site.agents }
}

/** Halves the usual size until an agent stores little enough, but not below `sizeMin`. */
function fittingSize(line: LoadLine, site: Site, sizeMin: number): number {
  let size = Math.max(sizeMin, usualSize(line))
  if (sizeSet(line) !== undefined) return size

  const count = line.count ?? site.agents
  while (size >= 2 * sizeMin && bytesOfAgent({ ...line, size: [size], count }, site) > USUAL_BYTES_MAX) size /= 2
  return size
}

/** `line` must have a size and a count. */
function bytesOfAgent(line: LoadLine, site: Site): number {
  const stages = stagesOf(passesOf(line, site, line), site, new SetupLanes(line, site))
  return storedBy(stages).bytes / site.agents
}

function usualSize({ phases }: LoadLine): number {
  const ops = opsIn(...phases)
  if (ops.every(isOnBlocks)) return GIB
  return ops.some(movesData) || ops.includes('copy') ? MIB : 4096
}
