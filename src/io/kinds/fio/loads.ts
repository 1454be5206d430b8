/** The different loads of a fio job. Each section has threads of its own, and equal sections on several files are one load. Pure. */

import { isReported, type JobSection, optionOf } from '../../../work/kinds/fio/job-file.ts'
import { distinctLoadNames } from '../../../work/lanes/stage-loads.ts'
import { OTHER_LOADS } from '../../../work/results/load-samples.ts'
import { depthOf } from './depth.ts'
import type { FioDocument, FioJobFigures } from './output.ts'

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
