/** What each load of a stage has done in one row over time, and its text. Entries with lanes of their own are different loads. Pure. */

import { GROUPS, type OpGroup } from '../operations.ts'
import { type FineHistogram, histogramInText, histogramText, sumOfHistograms } from './fine-histogram.ts'
import { sumOfWork, type Work } from './work-sum.ts'

/** This many loads of a stage have their own series. All further ones share one more, named OTHER_LOADS. */
export const LOADS_MAX = 8
export const OTHER_LOADS = 'other loads'
export const LOAD_NAME_CHARS_MAX = 64

/** The operations of one kind that one load has done. */
export interface LoadSample {
  /** The same on all agents, and unique in its stage. It may contain the user's text. Empty if the stage has only one load. */
  readonly name: string
  /** Missing if it isn't known, as up to format 11. */
  readonly kind?: OpGroup | undefined
  readonly ops: number
  readonly bytes: number
  readonly errors: number
  /** Both are 0 without latencies. */
  readonly meanNs: number
  readonly maxNs: number
  /** Missing without latencies. */
  readonly histogram?: FineHistogram | undefined
}

export function loadSampleOf(name: string, kind: OpGroup | undefined, work: Work): LoadSample {
  const { ops, bytes, errors, meanNs = 0, maxNs = 0, histogram } = work
  return { name, kind, ops, bytes, errors, meanNs: Math.round(meanNs), maxNs, histogram }
}

/** Returns the loads that have a name, each with all its kinds together. */
export function namedLoads(loads: readonly LoadSample[]): LoadSample[] {
  const byName = Map.groupBy(loads, ({ name }) => name)
  byName.delete('')
  return [...byName].map(([name, own]) => loadSampleOf(name, undefined, sumOfWork(own)))
}

/** Returns the latencies of these loads together. */
export function histogramOfLoads(loads: readonly LoadSample[]): FineHistogram | undefined {
  return sumOfHistograms(loads.map(({ histogram }) => histogram))
}

/** The latencies of a row. With `loads`, `histogram` is their sum. */
export interface RowLatencies {
  readonly histogram?: FineHistogram | undefined
  readonly loads?: readonly LoadSample[] | undefined
}

/**
 * Encodes the latencies of a row as the two cells `histogram` and `loads`, of which at most one is filled, so that no latency is written
 * twice.
 */
export function latencyCellsOf({ histogram, loads }: RowLatencies): [histogram: string, loads: string] {
  return loads === undefined ? [histogramText(histogram), ''] : ['', loadsText(loads)]
}

/** Semicolons separate the loads. Each has ops, bytes, errors, mean and maximum, its histogram, its name and its kind, separated by spaces. */
export function loadsText(loads: readonly LoadSample[]): string {
  const textOf = ({ name, kind, ops, bytes, errors, meanNs, maxNs, histogram }: LoadSample): string => {
    const text = `${ops} ${bytes} ${errors} ${meanNs} ${maxNs} ${histogramText(histogram)} ${encodeURIComponent(name)}`
    return kind === undefined ? text : `${text} ${kind}`
  }
  return loads.map(textOf).join(';')
}

/** Decodes the cells of `latencyCellsOf`. Null if they are damaged. */
export function latenciesInCells(histogramCell: string, loadsCell: string): RowLatencies | null {
  if (loadsCell === '') {
    const histogram = histogramInText(histogramCell)
    return histogram === null ? null : { histogram }
  }

  const loads = loadsCell.split(';', LOADS_READ_MAX + 1).map(loadInText)
  if (loads.length > LOADS_READ_MAX || !loads.every((load) => load !== null)) return null
  return { histogram: histogramOfLoads(loads), loads }
}

/** A later release may keep more loads apart. */
export const LOADS_READ_MAX = 64

function loadInText(text: string): LoadSample | null {
  const words = text.split(' ', 8)
  const amounts = words.slice(0, 5).map((word) => Number(word || Number.NaN))
  const histogram = histogramInText(words[5] ?? '')
  const name = nameInText(words[6])
  if (name === null || histogram === null || !amounts.every((one) => one >= 0 && Number.isFinite(one))) return null

  const [ops = 0, bytes = 0, errors = 0, meanNs = 0, maxNs = 0] = amounts
  return { name, kind: GROUPS.find((kind) => kind === words[7]), ops, bytes, errors, meanNs, maxNs, histogram }
}

/** Null if it is missing or damaged. */
function nameInText(text: string | undefined): string | null {
  try {
    const name = text === undefined ? null : decodeURIComponent(text)
    return name !== null && name.length <= LOAD_NAME_CHARS_MAX ? name : null
  } catch {
    return null
  }
}
