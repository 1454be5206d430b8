/** Finds the data that a fio job would destroy although it doesn't own it. */

import { type Stats, statSync } from 'node:fs'
import path from 'node:path'
import { datalessEngine } from '../../../work/kinds/fio/engines.ts'
import { type JobSection, optionOf, writes } from '../../../work/kinds/fio/job-file.ts'
import { numberOf } from '../../../work/kinds/fio/values.ts'
import type { Loss } from '../../system/containment.ts'
import { deletesFiles } from './folder.ts'
import { namesDevice, type PlacedJob } from './paths.ts'

/** Tells whether fio makes up the names of a section's files. */
export function isNamedByFio(section: JobSection): boolean {
  const format = optionOf(section, 'filename_format') ?? '$jobnum'
  return optionOf(section, 'filename') === null && /\$(jobnum|filenum)/.test(format)
}

/**
 * Yields the files and devices that a fio job would overwrite or delete although it doesn't own them. A job owns the files that fio names
 * itself, and those that a run has recorded. An equal name and size prove nothing: `filename=disk.img` with `size=1g` may meet a real image.
 * `own`: files known to be the plan's; this adds those that it finds.
 */
export function* lossesOfJob(
  { sections, folder }: PlacedJob,
  own: Set<string>,
  isRecorded: (file: string, stats: Stats) => boolean,
): Generator<Loss> {
  const loss = (place: string, what: string): Loss => {
    // With --allow, a job may only use what is named, and it may have more files in its folder.
    const needsFolder = place.startsWith(`${folder}/`) && !namesDevice(place)
    return { uri: `file://${place}`, what, ...(needsFolder && { needs: `file://${folder}` }) }
  }
  for (const section of sections) {
    const option = (name: string): string | null => optionOf(section, name)
    const log = option('read_iolog')
    if (log !== null) yield loss(path.resolve(folder, log), `The I/O log ${log} may write to any file or device`)
    const engineDeletes = datalessEngine(option('ioengine'))?.does === 'delete'
    const does = writes(section) && !engineDeletes ? 'overwrites' : deletesFiles(section) ? 'deletes' : null
    if (does !== null && option('opendir') !== null) {
      for (const one of section.folders) yield loss(one, `This fio job ${does} the files in ${one}`)
    }
    const needed = section.bytes === null ? null : section.bytes + (numberOf(section, 'offset') ?? 0)

    for (const file of section.files) {
      const stats = statSync(file, { throwIfNoEntry: false })
      if (stats?.isDirectory() === true || file === '/dev/null') continue
      if (stats?.isFile() === false) {
        if (does !== null) yield loss(file, `This fio job ${does} the device ${file}`)
      } else if (stats === undefined || isNamedByFio(section) || isRecorded(file, stats)) {
        own.add(file)
      } else if (!own.has(file) && (does !== null || stats.size < (needed ?? 0))) {
        // Before it reads a file that is too small, fio deletes it and writes a new one.
        yield loss(
          file,
          `This fio job ${does ?? 'needs a larger file, so it replaces'} ${file}, which it didn't create`,
        )
      }
    }
  }
}
