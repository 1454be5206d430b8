/** Finds the data that a fio job would destroy although it doesn't own it. */

import { statSync } from 'node:fs'
import path from 'node:path'
import type { Loss } from '../../shared/containment.ts'
import type { PlacedJob } from './check-job.ts'
import { datalessEngine } from './engines.ts'
import { optionOf, writes } from './job-file.ts'
import { bytesIn } from './paths.ts'

/**
 * A job owns the files that fio names itself. It also owns a file that has exactly the name and size that the job gives it,
 * because an earlier run of the job leaves such a file. `own`: files known to be the plan's; this adds those that it finds.
 */
export function* lossesOfJob({ sections, folder }: PlacedJob, own: Set<string>): Generator<Loss> {
  const loss = (place: string, what: string): Loss => ({ uri: `file://${place}`, what })
  for (const section of sections) {
    const option = (name: string): string | null => optionOf(section, name)
    const log = option('read_iolog')
    if (log !== null) yield loss(path.resolve(folder, log), `The I/O log ${log} may write to any file or device`)
    const unlinks = section.options.some(({ name, value }) => /^unlink(_each_loop)?$/.test(name) && value !== '0')
    const engineDeletes = datalessEngine(option('ioengine'))?.does === 'delete'
    const does = writes(section) && !engineDeletes ? 'overwrites' : unlinks || engineDeletes ? 'deletes' : null
    if (does !== null && option('opendir') !== null) {
      for (const one of section.folders) yield loss(one, `This fio job ${does} the files in ${one}`)
    }
    const isNamedByFio =
      option('filename') === null && /\$(jobnum|filenum)/.test(option('filename_format') ?? '$jobnum')
    const needed = section.bytes === null ? null : section.bytes + (bytesIn(option('offset')) ?? 0)
    for (const file of section.files) {
      const stats = statSync(file, { throwIfNoEntry: false })
      if (stats?.isDirectory() === true || file === '/dev/null') continue
      if (stats?.isFile() === false) {
        if (does !== null) yield loss(file, `This fio job ${does} the device ${file}`)
      } else if (stats === undefined || stats.size === 0 || isNamedByFio || (does !== null && stats.size === needed)) {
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
