/** Turns one figure of the clients or the servers into the lines of a chart, and finds the machine that stands out. Pure. */

import type { FigureSeries, MachineValues } from '../../timeline/machine-types.ts'
import type { StageSeries } from '../../types.ts'
import type { Period } from '../clock.ts'
import type { ChartLine } from './chart.ts'
import { edgesOf, valuesAtEdges } from './intervals.ts'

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

/** The colours of the lines, as numbers for `lineName`. */
const MEDIAN_COLOUR = 0
const HIGHEST_COLOUR = 1
/** Grey, since the first four belong to machines. */
const CORE_COLOUR = 6

/** Below this share, it doesn't matter which machine has the busiest core. */
const BUSY_CORE = 0.8

/** A legend cuts longer names, because a server chooses those of its disks. The cursor and the table have them whole. */
const NAME_LETTERS_MAX = 32

/** Returns a line for each of a few machines, or else the median and the highest. `machines`: their names, which choose the colours. */
export function machineLines(figure: FigureInStages, machines: readonly string[]): ChartLine[] {
  const { stages, seriesIn } = figure
  const all = stages.flatMap((stage) => seriesIn(stage) ?? [])
  if (all.some(({ each }) => each === undefined)) {
    const median = valuesAtEdges(stages, (stage) => seriesIn(stage)?.median)
    // Later lines are drawn over earlier ones.
    return [
      highestLine(figure, 'highest', HIGHEST_COLOUR, whoStandsOut(highestPoints(figure))),
      { label: 'median', index: MEDIAN_COLOUR, values: median },
    ]
  }

  const highest = highestLine(figure, '', 0)
  const peak = peakOf(highestPoints(figure))
  return machines.flatMap((machine, index) => {
    const valuesIn = (series?: FigureSeries): MachineValues | undefined =>
      series?.each?.find(({ name }) => name === machine)?.values
    if (!all.some(valuesIn)) return []

    const values = valuesAtEdges(stages, (stage) => valuesIn(seriesIn(stage)))
    // The disk or interface is only known for the highest machine.
    const isOwn = (name?: string | null): name is string => name?.startsWith(`${machine} `) === true
    const names = values.map((_, at) => (isOwn(highest.names?.[at]) ? highest.names[at] : null))
    const hasSeveral = new Set(names.filter(isOwn)).size > 1
    const device = hasSeveral && isOwn(peak?.name) ? `, peak on ${shortName(peak.name.slice(machine.length + 1))}` : ''
    return { label: shortName(machine) + device, index, values, names }
  })
}

/** Returns the line of the busiest core. Its label only names a machine if that core is busy, and the line of the CPU names another. */
export function coreLine(core: FigureInStages, cpu: FigureInStages): ChartLine {
  const points = highestPoints(core)
  const who = whoStandsOut(points)
  const isBusy = (peakOf(points)?.value ?? 0) >= BUSY_CORE
  return highestLine(core, 'busiest core', CORE_COLOUR, isBusy && who !== whoStandsOut(highestPoints(cpu)) ? who : '')
}

/** Returns the line of the highest value in each interval. Its label is `word`, followed by `who`. */
function highestLine(figure: FigureInStages, word: string, index: number, who = ''): ChartLine {
  const { stages, seriesIn } = figure
  const names = valuesAtEdges(stages, (stage) => {
    const series = seriesIn(stage)
    return series?.highestName.map((at) => series.names[at ?? -1] ?? null)
  })
  return {
    label: who === '' ? word : `${word}: ${who}`,
    index,
    values: valuesAtEdges(stages, (stage) => seriesIn(stage)?.highest),
    names: names.map((name) => name && `${word}: ${name}`.replace(/^: /, '')),
  }
}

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

function shortName(name: string): string {
  const letters = [...name]
  return letters.length > NAME_LETTERS_MAX ? `${letters.slice(0, NAME_LETTERS_MAX - 1).join('')}…` : name
}
