/** The different loads of a fio job, and their depths. Each section has threads of its own, and equal sections on several files are one load. Pure. */

import { isOn, isReported, type JobSection, optionOf } from '../../../work/kinds/fio/job-file.ts'
import { numberIn } from '../../../work/kinds/fio/values.ts'
import { distinctLoadNames } from '../../../work/lanes/stage-loads.ts'
import { OTHER_LOADS } from '../../../work/results/load-samples.ts'
import type { FioDocument, FioJobFigures } from './output.ts'
import { isDirect } from './watch-job.ts'

/** These options decide which requests a section sends, and how fast. */
const LOAD_OPTIONS = `
  rw rwmixread rwmixwrite percentage_random random_distribution bs bssplit bsrange read_iolog
  ioengine iodepth numjobs direct buffered sync fsync fdatasync rate rate_iops thinktime latency_target`
  .trim()
  .split(/\s+/)

export interface FioLoad {
  readonly name: string
  /** Operations in flight, over all its sections and threads. 0 if that is unknown. */
  readonly lanes: number
  readonly jobs: readonly FioJobFigures[]
}

/** Returns the loads of a job in the order of its file. Empty if it has only one, or if fio's output doesn't match its sections. */
export function loadsOf(sections: readonly JobSection[], document: FioDocument): FioLoad[] {
  const reported = sections.filter(isReported)
  if (reported.length !== document.jobs.length) return []

  const shapeOf = (section: JobSection): string => JSON.stringify(LOAD_OPTIONS.map((name) => optionOf(section, name)))
  const equal = [...Map.groupBy(reported, shapeOf).values()]
  if (equal.length < 2) return []

  const names = distinctLoadNames(equal.map(nameOf))
  return [...Map.groupBy(equal, (_, at) => names[at] ?? OTHER_LOADS)].map(([name, groups]) => {
    const own = groups.flat()
    const jobs = own.flatMap((section) => document.jobs[reported.indexOf(section)] ?? [])
    return { name, lanes: depthOf(own, { ...document, jobs }), jobs }
  })
}

/** "db", or "disk1+disk2". */
function nameOf(sections: readonly JobSection[]): string {
  return [...new Set(sections.map(({ name }) => name))].join('+')
}

/** Returns the queue depth that a fio job can really reach, over all its sections and threads: `iodepth` is only a ceiling. 0 if it is unknown. */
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
