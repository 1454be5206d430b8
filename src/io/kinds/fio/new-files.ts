/** Before a layout, an agent tells which files fio will create. So a later attempt, or another agent, can delete exactly those. */

import { existsSync, statSync } from 'node:fs'
import { hostname } from 'node:os'
import path from 'node:path'
import { isOfOneHost } from '../../../shared/file-systems.ts'
import { formatCount } from '../../../shared/format.ts'
import { IoError, orElse } from '../../../shared/io-errors.ts'
import { resolvePath } from '../../../shared/system/paths.ts'
import { type NewFiles, NOTE_CHARS_MAX, SERIES_FILES_MAX, type Series } from '../../../work/kinds/fio/data.ts'
import type { Containment } from '../../../work/types.ts'
import { mountOf } from '../../stores/mounts.ts'
import { checkAllowed, checkExecAllowed } from '../../system/containment.ts'
import { creationTimeOf } from '../../system/creation-time.ts'
import { isInside, nearestExisting } from './folder.ts'
import { FILES_MAX, namesDevice, type PlacedJob } from './paths.ts'

/** Returns the files of a job that don't exist yet. Throws IoError BAD_JOB if it would create more than Paceline can keep track of. */
export function missingFilesOf({ sections }: PlacedJob): string[] {
  const isMissing = (file: string): boolean => !namesDevice(file) && !existsSync(file)
  const tooLarge = sections.find(({ hasMoreFiles, files }) => hasMoreFiles && files.some(isMissing))
  if (tooLarge !== undefined) {
    const limit = `would create over ${formatCount(FILES_MAX)} files on one agent, so a cleanup couldn't find them all`
    throw new IoError('BAD_JOB', `fio job ${tooLarge.name} ${limit}. Divide them among several sections or agents`)
  }
  return [...new Set(sections.flatMap(({ files }) => files))].filter(isMissing)
}

/**
 * Describes the files that fio will create in a compact form, by folder and as numbered series, so that they can be deleted later. Throws
 * IoError BAD_JOB if that doesn't fit into one note. `missing`: absolute paths.
 */
export function describeNewFiles(missing: readonly string[]): NewFiles[] {
  const existing = new Map<string, string>()
  const byFolder = Map.groupBy(missing, (file) => existing.getOrInsertComputed(path.dirname(file), nearestExisting))
  const groups = [...byFolder].flatMap(([folder, files]) => {
    const identity = identityOf(folder)
    return identity === null
      ? []
      : { folder, identity, series: seriesOf(files.map((file) => path.relative(folder, file))) }
  })
  if (JSON.stringify(groups).length <= NOTE_CHARS_MAX) return groups

  const limit = "The names of fio's new files are too many to record, so a cleanup couldn't find them after a crash"
  throw new IoError('BAD_JOB', `${limit}. Divide the jobs among several agents`)
}

/**
 * Returns a record of `describeNewFiles` with `aheadMs`, if one of its files shows that the storage's clock differs. `madeSince`: when fio
 * began to create them; wall clock, ms.
 */
export function withStorageClock(group: NewFiles, madeSince: number): NewFiles {
  const time = orElse(() => statSync(filesIn(group).at(-1) ?? '').mtimeMs, madeSince)
  const aheadMs = Math.round(time - Math.min(Math.max(time, madeSince), Date.now()))
  return aheadMs === 0 ? group : { ...group, aheadMs }
}

/**
 * Returns a record of `describeNewFiles` with `newestAt` set to the creation time of its newest file, or without `newestAt` if a time is
 * unknown. fio creates a file again if a later job needs it larger. Returns the same object if `used` has none of its files, or if nothing
 * changes.
 */
export function withNewest(group: NewFiles, used: ReadonlySet<string>): NewFiles {
  const files = filesIn(group)
  if (!files.some((file) => used.has(file))) return group

  const { newestAt: known, ...undated } = group
  let newestAt = 0
  for (const file of files) {
    const createdAt = orElse(() => creationTimeOf(statSync(file)), 0)
    if (!(createdAt > 0)) return known === undefined ? group : undated
    newestAt = Math.max(newestAt, createdAt)
  }
  return newestAt === known ? group : { ...group, newestAt }
}

function seriesOf(names: readonly string[]): Series[] {
  const all: Series[] = []
  for (const name of names) {
    const last = all.at(-1)
    const open = last && (last.numbers === 0 ? seriesFrom(last.stem) : [last])
    const continued = open?.find((one) => one.numbers < SERIES_FILES_MAX && nameIn(one, one.numbers) === name)

    if (continued === undefined) all.push({ stem: name, from: 0, numbers: 0 })
    else all[all.length - 1] = { ...continued, numbers: continued.numbers + 1 }
  }
  return all
}

/** Returns the series that can begin with a name: one for each number in it. */
function seriesFrom(name: string): Series[] {
  return [...name.matchAll(/[1-9]\d{0,8}|0/g)].map(({ 0: digits, index }) => {
    const tail = name.slice(index + digits.length)
    return { stem: name.slice(0, index), from: Number(digits), numbers: 1, ...(tail !== '' && { tail }) }
  })
}

function nameIn({ stem, from, tail = '' }: Series, position: number): string {
  return `${stem}${from + position}${tail}`
}

/** Returns the absolute paths of all files in a group of `describeNewFiles`. */
export function filesIn({ folder, series }: NewFiles): string[] {
  const namesIn = (one: Series): string[] =>
    one.numbers === 0 ? [one.stem] : Array.from({ length: one.numbers }, (_, at) => nameIn(one, at))
  return series.flatMap(namesIn).map((name) => path.join(folder, name))
}

/**
 * Returns the paths of the files in a record of `describeNewFiles` that this agent is allowed to delete. Empty if the folder's path leads
 * to other storage than when it was recorded, because the files there are foreign.
 */
export function reachedFiles(group: NewFiles, containment: Containment): string[] {
  const { folder, identity } = group
  if (identityOf(folder) !== identity) return []

  const files = filesIn(group)

  // The same rules as for a job of its own. Each parent folder is checked only once.
  const allowed = ([parent, own]: [string, string[]]): string[] => {
    checkExecAllowed('fio', containment)
    if (containment.planPlaces === undefined) checkAllowed(`file://${parent}`, containment)
    return isInside(folder, parent) ? own : []
  }
  return [...Map.groupBy(files, (file) => path.dirname(file))].flatMap((one) => orElse(() => allowed(one), []))
}

/** Equal for one folder on all hosts that mount it from one source, also after a reboot. Null if it can't be read. */
function identityOf(folder: string): string | null {
  return orElse(() => {
    const stats = statSync(folder, { bigint: true })
    const { fileSystem = '', device = '' } = mountOf(resolvePath(folder)) ?? {}
    const owner = fileSystem === '' || isOfOneHost(fileSystem) ? hostname() : device
    return `${owner} ${fileSystem} ${stats.ino} ${creationTimeOf(stats)}`
  }, null)
}
