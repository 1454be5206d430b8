/** Before a layout, an agent tells which files fio will create. So a later attempt, or another agent, can delete exactly those. */

import { statSync } from 'node:fs'
import { hostname } from 'node:os'
import path from 'node:path'
import { isOfOneHost } from '../../../shared/file-systems.ts'
import { orElse } from '../../../shared/io-errors.ts'
import { resolvePath } from '../../../shared/system/paths.ts'
import { type NewFiles, NOTE_CHARS_MAX, SERIES_FILES_MAX, type Series } from '../../../work/kinds/fio/data.ts'
import type { Containment } from '../../../work/types.ts'
import { mountOf } from '../../stores/mounts.ts'
import { checkAllowed, checkExecAllowed } from '../../system/containment.ts'
import { creationTimeOf } from '../../system/creation-time.ts'
import { isInside, nearestExisting } from './folder.ts'

/**
 * Describes the files that fio will create in a compact form, by folder and as numbered series, so that they can be deleted later. Files
 * beyond the size of one note are left out. `missing`: absolute paths.
 */
export function describeNewFiles(missing: readonly string[]): NewFiles[] {
  const groups: NewFiles[] = []
  let room = NOTE_CHARS_MAX
  const fits = (part: object): boolean => {
    room -= JSON.stringify(part).length
    return room >= 0
  }

  for (const [parent, files] of Map.groupBy(missing, (file) => path.dirname(file))) {
    const folder = nearestExisting(parent)
    const identity = identityOf(folder)
    if (identity === null) continue
    if (!fits({ folder, identity })) break

    groups.push({ folder, identity, series: seriesOf(files.map((file) => path.relative(folder, file))).filter(fits) })
  }
  return groups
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
    const [, stem = name, digits] = /^(.*?)(0|[1-9]\d{0,8})$/.exec(name) ?? []
    const last = all.at(-1)
    const isOpen = last?.stem === stem && last.numbers > 0 && last.numbers < SERIES_FILES_MAX

    if (isOpen && last.from + last.numbers === Number(digits)) last.numbers += 1
    else all.push({ stem, from: Number(digits ?? 0), numbers: digits === undefined ? 0 : 1 })
  }
  return all
}

/** Returns the absolute paths of all files in a group of `describeNewFiles`. */
export function filesIn({ folder, series }: NewFiles): string[] {
  const namesIn = ({ stem, from, numbers }: Series): string[] =>
    numbers === 0 ? [stem] : Array.from({ length: numbers }, (_, at) => `${stem}${from + at}`)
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

  // The same rules as for a job of its own. The files of a group have one parent, so that is checked only once.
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
