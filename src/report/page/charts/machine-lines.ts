/** Turns one figure of the clients or the servers into the lines of a chart. Pure. */

import type { FigureSeries, MachineValues } from '../../timeline/machine-types.ts'
import type { ChartLine } from './chart.ts'
import { type FigureInStages, highestPoints, peakOf, shortName, whoStandsOut } from './highest-machine.ts'
import { valuesAtEdges } from './intervals.ts'

/** The colours of the lines, as numbers for `lineName`. */
const MEDIAN_COLOUR = 0
const HIGHEST_COLOUR = 1
/** Grey, since the first four belong to machines. */
const CORE_COLOUR = 6

/** Below this share, it doesn't matter which machine has the busiest core. */
const BUSY_CORE = 0.8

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
