/** Which files a result folder of each format has. Pure. */

import type { RunSummary } from '../../../criteria/mod.ts'
import { PERF_LOG_HEAD } from '../../tables/perf-log.ts'
import { textOfCell } from '../../tables/tsv.ts'

export type OfFormat = Pick<RunSummary, 'format'>

interface Layout {
  /** It has outline.json. */
  readonly hasOutline: boolean
  /** It has perf_log_all.tsv. */
  readonly hasTotalLog: boolean
  /** Its only histograms over time are those of latency_over_time.tsv. */
  readonly hasBinsApart: boolean
  /** It has files.json once its plan has ended. */
  readonly hasFileList: boolean
}

export function layoutOf({ format }: OfFormat): Layout {
  return { hasOutline: format >= 3, hasTotalLog: format >= 3, hasBinsApart: format === 10, hasFileList: format >= 4 }
}

/** Returns what reads a name in a performance log with this first line. Format 1 doesn't quote names, unless its log was restored. */
export function nameReaderOf({ format }: OfFormat, head: string): (cell: string) => string {
  return format === 1 && `${head}\n` !== PERF_LOG_HEAD ? (cell) => cell : textOfCell
}
