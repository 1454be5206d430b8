/** Chooses fio's working folder, where the relative paths of a job begin, and checks that the job can write there. */

import { closeSync, existsSync, mkdtempSync, openSync, rmdirSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describeReason, IoError } from '../../../shared/io-errors.ts'
import { datalessEngine } from '../../../work/kinds/fio/engines.ts'
import { isOn, type JobSection, logsOf, optionOf, writes } from '../../../work/kinds/fio/job-file.ts'
import type { Containment } from '../../../work/types.ts'
import { namesDevice, type SectionFiles } from './paths.ts'

/** Returns the path of the first allowed place that is a folder, or may become one. */
export function allowedFolder({ allow }: Containment): string | undefined {
  const roots = allow.flatMap((uri) => (uri.startsWith('file://') ? [uri.slice('file://'.length)] : []))
  return roots.find((one) => statSync(one, { throwIfNoEntry: false })?.isDirectory() ?? !namesDevice(one))
}

/**
 * Returns the folder in which fio runs. A folder that `--allow` names comes first, then the folder in which the user has started the run,
 * then the node's default.
 */
export function workingFolder(containment: Containment): string {
  const { currentFolder, isDefault } = containment
  if (isDefault === true && currentFolder !== undefined) return currentFolder

  return allowedFolder(containment) ?? currentFolder ?? tmpdir()
}

/** Returns the sentence that tells the user fio's working folder, without a full stop. */
export function describeFolder(folder: string): string {
  return `fio's working folder is ${folder}`
}

/** Tells whether the path `place` is `folder` or lies below it. */
export function isInside(folder: string, place: string): boolean {
  return `${place}/`.startsWith(path.join(folder, '/'))
}

/** Tells whether a section of a fio job deletes its files, by its engine or by an `unlink` option. */
export function deletesFiles(section: JobSection): boolean {
  const engine = datalessEngine(optionOf(section, 'ioengine'))
  return engine?.does === 'delete' || isOn(section, 'unlink') || isOn(section, 'unlink_each_loop')
}

/**
 * Throws IoError NOT_WRITABLE if the job must write in `folder` or below it, and can't. A job that only reads existing files passes.
 * It really tries, because permission bits know nothing of a server that maps root to another user.
 */
export function checkWritable(sections: readonly (JobSection & SectionFiles)[], folder: string): void {
  const changedFolders = new Set<string>()
  const changedFiles = new Set<string>()
  for (const section of sections) {
    for (const log of logsOf(section).values()) changedFolders.add(path.dirname(path.resolve(folder, log)))
    for (const file of section.files.filter((one) => isInside(folder, one) && !namesDevice(one))) {
      const stats = statSync(file, { throwIfNoEntry: false })
      if (stats?.isFile() === false) continue

      if (stats === undefined || deletesFiles(section)) changedFolders.add(path.dirname(file))
      else if (writes(section)) changedFiles.add(file)
      // Before it reads a file that is too small, fio deletes it and writes a new one.
      else if (stats.size < (section.bytes ?? 0)) changedFolders.add(path.dirname(file))
    }
  }

  for (const one of new Set([...changedFolders].map(nearestExisting))) {
    if (isInside(folder, one)) attempt(one, () => rmdirSync(mkdtempSync(path.join(one, '.paceline-probe-'))))
  }
  for (const file of changedFiles) attempt(file, () => closeSync(openSync(file, 'r+')))
}

/** Returns the folder if it exists, or else its nearest parent that does. */
export function nearestExisting(folder: string): string {
  return existsSync(folder) || folder === '/' ? folder : nearestExisting(path.dirname(folder))
}

function attempt(place: string, write: () => void): void {
  try {
    write()
  } catch (error) {
    const advice = 'Change to a folder on the storage under test in which you may write, or name one with --allow'
    const text = `The fio job must write to ${place}, but cannot (${describeReason(error)}). ${advice}`
    throw new IoError('NOT_WRITABLE', text, { cause: error })
  }
}
