/** Says which files and raw devices a fio job uses, as far as its text and this host show that. */

import path from 'node:path'
import { devicePath } from '../../../shared/system/paths.ts'
import { splitPaths, takesPrefix, WITHOUT_FILES } from '../../../work/kinds/fio/file-names.ts'
import { optionsWith, placesOf, writersIn } from '../../../work/kinds/fio/groups.ts'
import { type JobSection, readJobFile } from '../../../work/kinds/fio/job-file.ts'

/** Describes the files that a fio job writes to, one text for each section. Leaves out the sections that only write to devices. */
export function jobFileWrites(text: string, env: Readonly<Record<string, string>>): string[] {
  return placesOf(
    writersIn(text, env).filter((section) => !namesIn(section, env).every(isDevice)),
    env,
  )
}

/** Tells whether a fio job writes to files whose names get the agent's name as a prefix if several agents run it; see `getsPrefix`. */
export function jobGetsPrefix(text: string, env: Readonly<Record<string, string>>): boolean {
  return writersIn(text, env).some((section) => getsPrefix(section, env))
}

/**
 * Tells whether each of several agents puts its name before the `filename_format` of this fio section. That needs a `directory` and a
 * `filename_format` without `..`. False with `filename`, with `unique_filename=0`, and for a device.
 */
function getsPrefix(section: JobSection, env: Readonly<Record<string, string>>): boolean {
  return takesPrefix((name) => optionsWith(env)(section, name)) && !namesIn(section, env).some(isDevice)
}

/**
 * Returns the paths of the raw devices that a fio job writes to, as far as its text and this host show them. Each agent checks again on its
 * own host.
 */
export function jobDevices(text: string, env: Readonly<Record<string, string>>): string[] {
  return writersIn(text, env).flatMap((section) => namesIn(section, env).filter(isDevice))
}

/**
 * Returns where a fio job may leave files behind: a path, or a text such as "files in /mnt/x". fio also creates the files that it reads.
 * The result never names what is or may be a device.
 */
export function jobLeaves(text: string, env: Readonly<Record<string, string>>): string[] {
  const writtenIn = optionsWith(env)
  const written = writersIn(text, env).flatMap((section) => namesIn(section, env))
  const sections = readJobFile(text).filter((section) => !WITHOUT_FILES.has(writtenIn(section, 'ioengine') ?? ''))
  const files = sections.flatMap((section) =>
    getsPrefix(section, env)
      ? splitPaths(writtenIn(section, 'directory')).map((folder) => path.join(folder, '$name'))
      : namesIn(section, env).filter((file) => !isDevice(file)),
  )
  return files.map((file) => {
    // Only the agent knows what a relative name or a pattern leads to, and whether a file to read was there.
    const folder = path.dirname(file)
    if (!path.isAbsolute(file)) return `files in ${folder === '.' ? "fio's working folder" : folder}`
    return file.includes('$') || !written.includes(file) ? `files in ${folder}` : file
  })
}

/** Tells whether a path of a fio job is the full path of a raw device. */
const isDevice = (place: string): boolean => path.isAbsolute(place) && devicePath(`file://${place}`) !== null

/** Returns the paths of the files of a fio section, or their patterns if fio generates the names. */
function namesIn(section: JobSection, env: Readonly<Record<string, string>>): string[] {
  const writtenIn = optionsWith(env)
  const folders = splitPaths(writtenIn(section, 'directory') ?? writtenIn(section, 'opendir'))
  const names = splitPaths(writtenIn(section, 'filename'))
  const generated = writtenIn(section, 'filename_format') ?? `${section.heading}.$jobnum`
  if (names.length === 0 && isDevice(section.heading)) return [section.heading]
  return (folders.length === 0 ? [''] : folders).flatMap((folder) =>
    (names.length === 0 ? [generated] : names).map((name) => path.join(folder, name)),
  )
}
