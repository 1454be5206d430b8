/** Which files the sections of a fio job use, and how often. */

import { isOn, optionOf } from '../../../work/kinds/fio/job-file.ts'
import { msIn, numberOf } from '../../../work/kinds/fio/values.ts'
import { transferOf } from '../../../work/operations.ts'
import { hashHex } from '../../../work/random.ts'
import type { Touch } from '../../../work/touches.ts'
import type { OpStats, StageResult } from '../../../work/types.ts'
import { sizesOf } from '../../engine/arming/touch-watch.ts'
import { ownCacheWarning } from '../../engine/meters/own-caches.ts'
import { commonStart, samplesBelow } from '../../engine/meters/touches/groups.ts'
import { CachePlaces, withTouches } from '../../engine/meters/touches/places.ts'
import { jobsOf, type PlacedJob } from './paths.ts'
import { isDirect } from './watch-job.ts'

type Section = PlacedJob['sections'][number]

/**
 * Returns a function that adds a fio job's touches to its result: which files each section used and how often, which says what a cache may
 * have answered. `isDropped`: the files were dropped from the cache before. Call it when the job waits at the gate, so that its files
 * exist.
 */
export async function watchSections(
  { sections }: PlacedJob,
  isDropped: boolean,
): Promise<(result: StageResult) => StageResult> {
  const caches = new CachePlaces()
  const watches: ((row: OpStats) => Touch[])[] = []
  for (const section of sections) watches.push(await watchSection(section, caches, isDropped))

  return (result) => {
    const touches = result.stats.flatMap((row) => {
      const named = watches.filter((_, at) => sections[at]?.name === row.job)
      return (named.length > 0 ? named : watches).flatMap((watch) => watch(row))
    })
    return withTouches(result, touches)
  }
}

async function watchSection(
  section: Section,
  caches: CachePlaces,
  isDropped: boolean,
): Promise<(row: OpStats) => Touch[]> {
  const { files, folders } = section
  const scheme = isDirect(section) ? 'direct' : 'file'
  const byFolder = Map.groupBy(files, (file) => folders.find((folder) => file.startsWith(`${folder}/`)))
  const starts = files.length > 0 ? [...byFolder.values()].map(commonStart) : folders.map((folder) => `${folder}/`)
  const places = starts.flatMap((start) => caches.of('read', `${scheme}://${start}`) ?? [])

  const bytes = await bytesOfFiles(section)
  const list = hashHex(files.join())
  // fio drops the files that it has laid out, unless the job or the file system prevents that.
  const keepsLayout = optionOf(section, 'invalidate') === '0' || ownCacheWarning(starts)?.code === 'CACHE_NOT_DROPPED'
  const isWarm = bytes === 0 || mayRepeatAtOnce(section) || (keepsLayout && !isDropped)
  const rampSeconds = (msIn(optionOf(section, 'ramp_time') ?? '0') ?? 0) / 1000

  return (row) => {
    const movesData = transferOf(row.op) !== undefined
    const passes = bytes > 0 && movesData ? row.bytes / bytes : 1
    // fio has looked at each file before the start.
    const isKnown = isWarm || !movesData

    return places.map((place) => ({
      ...place,
      op: row.op,
      entry: section.name,
      list,
      pieces: {},
      order: isKnown ? 'sequential' : orderOf(section),
      files: Math.max(1, files.length) / places.length,
      count: row.count / places.length,
      bytes: row.bytes / places.length,
      passes,
      warmPasses: isKnown ? 1 : (passes * rampSeconds) / (row.seconds || 1),
      skipsCache: movesData && place.skipsCache,
      isDropped,
      ...(!keepsLayout && { dropsItself: true as const }),
    }))
  }
}

/** What all threads of a section may use. 0 if only fio can tell. */
async function bytesOfFiles(section: Section): Promise<number> {
  const { files, bytes } = section
  const given = (name: string): number | null => numberOf(section, name)
  const threads = jobsOf(section)

  if (bytes !== null) {
    const ofEach = Math.min(bytes, given('size') ?? bytes)
    const beyond = sharesFiles(section) ? (threads - 1) * Math.min(ofEach, given('offset_increment') ?? 0) : 0
    return files.length * (ofEach + beyond)
  }
  if (isDirect(section) || ['size', 'offset'].some((name) => optionOf(section, name) !== null)) return 0

  const sizes = await sizesOf(samplesBelow(files.length).map((at) => `file://${files[at]}`))
  return sizes.length === 0 ? 0 : files.length * Math.min(...sizes)
}

function sharesFiles(section: Section): boolean {
  const format = optionOf(section, 'filename_format') ?? '$jobnum'
  return jobsOf(section) > 1 && (optionOf(section, 'filename') !== null || !/\$jobnum/i.test(format))
}

function orderOf(section: Section): Touch['order'] {
  if (!optionOf(section, 'rw')?.startsWith('rand')) return 'sequential'

  const hasCommonBlocks = sharesFiles(section) && !isOn(section, 'offset_increment')
  return isOn(section, 'norandommap') || hasCommonBlocks ? 'random' : 'shuffled'
}

/** Options with which even a short load uses blocks again. */
function mayRepeatAtOnce(section: Section): boolean {
  const isSkewed = ['random_distribution', 'file_service_type'].some((name) =>
    /^(zipf|pareto|normal|gauss|zoned)/.test(optionOf(section, name) ?? ''),
  )
  const areThreadsInStep =
    sharesFiles(section) && orderOf(section) === 'sequential' && !isOn(section, 'offset_increment')
  return isSkewed || areThreadsInStep || isOn(section, 'pre_read') || optionOf(section, 'read_iolog') !== null
}
