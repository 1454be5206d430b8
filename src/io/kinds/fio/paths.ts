/** Finds the files of a fio job on this host, by the names that fio gives them. */

import { lstatSync } from 'node:fs'
import path from 'node:path'
import { devicePath, resolvePath } from '../../../shared/system/paths.ts'
import { splitPaths, WITHOUT_FILES } from '../../../work/kinds/fio/file-names.ts'
import { type JobSection, optionOf } from '../../../work/kinds/fio/job-file.ts'
import { numberIn, numberOf } from '../../../work/kinds/fio/values.ts'
import { deviceNumberAt } from '../../stores/device/device.ts'

export interface SectionFiles {
  /** Folders that the section names. fio doesn't create them. */
  readonly folders: readonly string[]
  readonly files: readonly string[]
  /** It has more than `FILES_MAX`, and `files` lacks the others. */
  readonly hasMoreFiles?: boolean
  /** Size of each file, in bytes; null if only fio can tell (a share of the device, or a range). */
  readonly bytes: number | null
}

export interface PlacedJob {
  readonly text: string
  /** With the values of variables. */
  readonly sections: readonly (JobSection & SectionFiles)[]
  /** The threads of the job's earlier groups. */
  readonly threadsBefore?: number
  readonly env: Readonly<Record<string, string>>
  /** fio's working folder. */
  readonly folder: string
  /** It is the user's current folder, which may hold anything, and no place that was set aside for tests. */
  readonly isCurrentFolder: boolean
  /** For the logs in the results that get a copy: the path that the job names. */
  readonly namedLogs?: ReadonlyMap<string, string>
}

export const DEFAULT_FORMAT = '$jobname.$jobnum.$filenum'

/** Maximum number of files per section to look for. A section that would create more is refused. */
export const FILES_MAX = 100_000

/**
 * Works out the folders and files that a section of a fio job uses, and the size of each file. `folder`: fio's working folder, where
 * relative paths begin.
 */
export function filesOf(section: JobSection, folder: string): SectionFiles {
  const written = (name: string): string | null => optionOf(section, name)
  if (WITHOUT_FILES.has(written('ioengine') ?? '')) return { folders: [], files: [], bytes: null }
  const directories = splitPaths(written('directory'))
  const opened = splitPaths(written('opendir'))
  const folders = [...directories, ...opened].map((one) => path.resolve(folder, one))
  const fileIn = (name: string, job: number): string => pathOf(folder, directories[job % directories.length], name)
  const names = splitPaths(written('filename'))
  const count = numberOf(section, 'nrfiles') ?? 1
  const filesize = numberOf(section, 'filesize')
  const size = numberOf(section, 'size')
  const sizeOfEach = (files: number): number | null => filesize ?? (size === null ? null : Math.ceil(size / files))
  if (names.length > 0) {
    return { folders, files: names.map((name) => fileIn(name, 0)), bytes: sizeOfEach(names.length) }
  }
  if (opened.length > 0 || written('read_iolog') !== null) return { folders, files: [], bytes: null }
  const jobs = jobsOf(section)
  if (count === 1 && isDevice(pathOf(folder, undefined, section.heading))) {
    return { folders, files: [fileIn(section.heading, 0)], bytes: null }
  }
  const format = written('filename_format') ?? DEFAULT_FORMAT
  const named = Math.min(count, Math.floor(FILES_MAX / jobs))
  const files = Array.from({ length: jobs * named }, (_, at) => {
    const job = Math.floor(at / named)
    const values = { jobname: section.heading, jobnum: String(job), filenum: String(at % named), clientuid: '' }
    const name = Object.entries(values).reduce(
      (text, [key, value]) => text.replace(new RegExp(`\\$${key}`, 'gi'), () => value),
      format,
    )
    return fileIn(name, job)
  })
  return { folders, files: [...new Set(files)], hasMoreFiles: named < count, bytes: sizeOfEach(count) }
}

/** The full path of a file. fio puts `directory` before every name, even if that begins with a slash. */
export function pathOf(folder: string, directory: string | undefined, name: string): string {
  const named = directory === undefined ? name : `${directory}/${name}`
  const whole = named.startsWith('/') ? named : `${folder}/${named}`
  // After a link, `..` leads to the parent of the link's target.
  return path.resolve(whole.replace(/^.*\/\.\.(?=\/)/, (start) => resolvePath(start)))
}

/** Whether a path is a block device, or stands for a missing one in /dev. */
export function namesDevice(file: string): boolean {
  return file.startsWith('/dev/') ? devicePath(`file://${file}`) !== null : deviceNumberAt(file) !== null
}

/** Number of threads of a section. */
export function jobsOf(section: JobSection): number {
  return jobsIn(optionOf(section, 'numjobs'))
}

/** Returns the number of threads that a value of `numjobs` gives: 1 if it is missing or can't be read. */
export function jobsIn(numjobs: string | null): number {
  return Math.max(1, numberIn(numjobs) ?? 1)
}

/** A section called like a device, or like anything else that isn't a regular file, uses that. */
function isDevice(file: string): boolean {
  return lstatSync(file, { throwIfNoEntry: false })?.isFile() === false
}
