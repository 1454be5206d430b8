/** Finds the data that a fio job would destroy although it doesn't own it. */

import { type Stats, statSync } from 'node:fs'
import path from 'node:path'
import { datalessEngine } from '../../../work/kinds/fio/engines.ts'
import { optionOf, writes } from '../../../work/kinds/fio/job-file.ts'
import { numberOf } from '../../../work/kinds/fio/values.ts'
import type { Loss } from '../../system/containment.ts'
import { creationTimeOf } from '../../system/creation-time.ts'
import { deletesFiles, isInside } from './folder.ts'
import { namesDevice, type PlacedJob } from './paths.ts'

/**
 * Yields the files and devices that a fio job would overwrite or delete although it doesn't own them. A job owns the files that fio names
 * itself. It also owns a file that is empty, or has exactly the name and size that the job gives it, because an earlier run of the job
 * leaves such a file. That guess is too bold in the user's current folder: `filename=disk.img` with `size=1g` may meet a real image there.
 * `own`: files known to be the plan's; this adds those that it finds.
 */
export function* lossesOfJob({ sections, folder, isCurrentFolder }: PlacedJob, own: Set<string>): Generator<Loss> {
  const loss = (place: string, what: string): Loss => {
    // With --allow, a job may only use what is named, and it may have more files in its folder.
    const needsFolder = isCurrentFolder && place.startsWith(`${folder}/`) && !namesDevice(place)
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
    const isNamedByFio =
      option('filename') === null && /\$(jobnum|filenum)/.test(option('filename_format') ?? '$jobnum')
    const needed = section.bytes === null ? null : section.bytes + (numberOf(section, 'offset') ?? 0)
    const isRelative = !path.isAbsolute(option('directory') ?? option('filename') ?? option('filename_format') ?? '')
    const seemsOwn = (file: string, stats: Stats): boolean => {
      if (isCurrentFolder && (isRelative || isInside(folder, file)) && !isNew(stats)) return false
      return stats.size === 0 || (does !== null && stats.size === needed)
    }

    for (const file of section.files) {
      const stats = statSync(file, { throwIfNoEntry: false })
      if (stats?.isDirectory() === true || file === '/dev/null') continue
      if (stats?.isFile() === false) {
        if (does !== null) yield loss(file, `This fio job ${does} the device ${file}`)
      } else if (stats === undefined || isNamedByFio || seemsOwn(file, stats)) {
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

/** It was created during this run, as by another agent of the same job. A file system that doesn't know says 0. */
function isNew(stats: Stats): boolean {
  const createdAt = creationTimeOf(stats)
  return createdAt > performance.timeOrigin && createdAt <= Date.now()
}
