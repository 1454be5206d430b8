/** What each load of a stage has done in one row over time. Entries with lanes of their own are different loads. Pure. */

import { type FineHistogram, histogramInText, histogramText, sumOfHistograms } from './fine-histogram.ts'

/** This many loads of a stage have their own series. All further ones share one more, named OTHER_LOADS. */
export const LOADS_MAX = 8
export const OTHER_LOADS = 'other loads'
export const LOAD_NAME_CHARS_MAX = 64

export interface LoadSample {
  /** The same on all agents, and unique in its stage. It may contain the user's text. */
  readonly name: string
  readonly ops: number
  readonly bytes: number
  readonly errors: number
  /** Both are 0 without latencies. */
  readonly meanNs: number
  readonly maxNs: number
  /** Missing without latencies. */
  readonly histogram?: FineHistogram | undefined
}

type Loads = readonly LoadSample[] | undefined

/** Adds up the loads of several rows by their names. Undefined if no row has any. */
export function sumOfLoads(rows: readonly Loads[]): LoadSample[] | undefined {
  if (rows.every((loads) => loads === undefined)) return undefined

  const all = rows.flatMap((loads) => loads ?? [])
  return [...Map.groupBy(all, ({ name }) => name)].map(([name, parts]) => {
    const sum = { ops: 0, bytes: 0, errors: 0, ns: 0, maxNs: 0 }
    for (const { ops, bytes, errors, meanNs, maxNs } of parts) {
      sum.ops += ops
      sum.bytes += bytes
      sum.errors += errors
      sum.ns += ops * meanNs
      sum.maxNs = Math.max(sum.maxNs, maxNs)
    }
    const { ops, bytes, errors, ns, maxNs } = sum
    const meanNs = ops === 0 ? 0 : Math.round(ns / ops)
    return { name, ops, bytes, errors, meanNs, maxNs, histogram: histogramOfLoads(parts) }
  })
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
 * twice. Semicolons separate the loads. Each has ops, bytes, errors, mean and maximum, its histogram and its name, separated by spaces.
 */
export function latencyCellsOf({ histogram, loads }: RowLatencies): [histogram: string, loads: string] {
  if (loads === undefined) return [histogramText(histogram), '']

  const textOf = ({ name, ops, bytes, errors, meanNs, maxNs, histogram }: LoadSample): string =>
    `${ops} ${bytes} ${errors} ${meanNs} ${maxNs} ${histogramText(histogram)} ${encodeURIComponent(name)}`
  return ['', loads.map(textOf).join(';')]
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
  const words = text.split(' ', 7)
  const amounts = words.slice(0, 5).map((word) => Number(word || Number.NaN))
  const histogram = histogramInText(words[5] ?? '')
  const name = nameInText(words[6] ?? '')
  if (name === '' || histogram === null || !amounts.every((one) => one >= 0 && Number.isFinite(one))) return null

  const [ops = 0, bytes = 0, errors = 0, meanNs = 0, maxNs = 0] = amounts
  return { name, ops, bytes, errors, meanNs, maxNs, histogram }
}

/** Empty if it is damaged. */
function nameInText(text: string): string {
  try {
    const name = decodeURIComponent(text)
    return name.length > LOAD_NAME_CHARS_MAX ? '' : name
  } catch {
    return ''
  }
}
