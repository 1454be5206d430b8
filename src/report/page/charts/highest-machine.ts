/** Finds the machine that stands out in one figure of the clients or the servers. Pure. */

import type { FigureSeries } from '../../timeline/machine-types.ts'
import type { StageSeries } from '../../types.ts'
import type { Period } from '../clock.ts'
import { edgesOf } from './intervals.ts'

/** One figure in the stages of a chart. */
export interface FigureInStages {
  readonly stages: readonly StageSeries[]
  /** The time that the chart shows; null for all of it. */
  readonly zoom: Period | null
  seriesIn(stage: StageSeries): FigureSeries | undefined
}

/** A value of the machine that is the highest in its interval, and the median there. */
export interface HighestPoint {
  readonly at: number
  readonly seconds: number
  readonly name: string
  readonly value: number
  readonly median: number
}

/** A legend cuts longer names, because a server chooses those of its disks. The cursor and the table have them whole. */
const NAME_LETTERS_MAX = 32

/** Returns the highest value of each interval in the shown time that has one. */
export function highestPoints({ stages, zoom, seriesIn }: FigureInStages): HighestPoint[] {
  return stages.flatMap((stage) => {
    const series = seriesIn(stage)
    const edges = edgesOf(stage)
    return (series?.highest ?? []).flatMap((value, interval) => {
      const [at = 0, end = 0] = [edges[interval], edges[interval + 1]]
      const middle = (at + end) / 2
      if (value === null || (zoom !== null && (middle < zoom.from || middle > zoom.to))) return []

      const name = series?.names[series.highestName[interval] ?? -1] ?? ''
      return { at, seconds: end - at, name, value, median: series?.median[interval] ?? value }
    })
  })
}

/**
 * Names the machine that is the highest: "store3" if it always is, "mostly store3" if it makes most of the distance to the median, and else
 * the one with the peak. Distances are squared, so that a short large one counts for more than the usual scatter. Empty if all values are 0.
 */
export function whoStandsOut(points: readonly HighestPoint[]): string {
  const busy = points.filter(({ value }) => value > 0)
  const peak = peakOf(busy)
  if (peak === undefined) return ''
  if (busy.every(({ name }) => name === peak.name)) return shortName(peak.name)

  const distances = new Map<string, number>()
  let whole = 0
  for (const { name, value, median, seconds } of busy) {
    const distance = seconds * (value - median) ** 2
    distances.set(name, (distances.get(name) ?? 0) + distance)
    whole += distance
  }
  const [most] = [...distances].find(([, distance]) => distance > whole / 2) ?? []
  return most === undefined ? `peak on ${shortName(peak.name)}` : `mostly ${shortName(most)}`
}

export function peakOf(points: readonly HighestPoint[]): HighestPoint | undefined {
  return points.reduce<HighestPoint | undefined>(
    (peak, point) => (peak === undefined || point.value > peak.value ? point : peak),
    undefined,
  )
}

/** Returns a name that fits into a legend. */
export function shortName(name: string): string {
  const letters = [...name]
  return letters.length > NAME_LETTERS_MAX ? `${letters.slice(0, NAME_LETTERS_MAX - 1).join('')}…` : name
}
