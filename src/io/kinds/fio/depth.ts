/** How many operations a fio job has had in flight. `iodepth` is only a ceiling. Pure. */

import { isOn, isReported, type JobSection, optionOf } from '../../../work/kinds/fio/job-file.ts'
import { numberIn } from '../../../work/kinds/fio/values.ts'
import type { FioDocument } from './output.ts'
import { isDirect } from './watch-job.ts'

/** Returns the queue depth that a fio job can really reach, over all its sections and threads. 0 if it is unknown. */
export function depthOf(sections: readonly JobSection[], { jobs }: FioDocument): number {
  const reported = sections.filter(isReported)
  const depth = sections.reduce((all, one) => {
    const found = isOn(one, 'latency_target') ? (jobs[reported.indexOf(one)]?.latency_depth ?? Number.NaN) : null
    return all + countOf(one, 'numjobs') * Math.min(found ?? Number.POSITIVE_INFINITY, mostInFlight(one))
  }, 0)
  return Number.isSafeInteger(depth) && depth > 0 ? depth : 0
}

/** For one thread. */
function mostInFlight(section: JobSection): number {
  const engine = optionOf(section, 'ioengine') ?? 'psync'
  const depth = countOf(section, 'iodepth')
  // With offload, other threads submit the requests, so they overlap with any engine.
  if (optionOf(section, 'io_submit_mode') === 'offload') return depth

  const blocks = /sync|mmap|splice|^file|^dir/.test(engine) || (/^(lib)?aio$/.test(engine) && !isDirect(section))
  if (blocks) return 1

  // The C library performs the requests on one file one after another.
  const names = optionOf(section, 'filename')?.split(/(?<!\\):/).length ?? 1
  return engine === 'posixaio' ? Math.min(depth, Math.max(names, countOf(section, 'nrfiles'))) : depth
}

function countOf(section: JobSection, name: string): number {
  return numberIn(optionOf(section, name) ?? '1') ?? Number.NaN
}
