/** The section "Machines": the load, and below it what the clients and the servers did, as one picture with one time axis. */

import {
  formatMicroseconds,
  formatSeconds,
  formatShare,
  formatShort,
  formatThroughput,
  listed,
  plural,
} from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import type { MachineFigure } from '../../work/machines/figures.ts'
import type { ShownMachines } from '../shown.ts'
import type { MachinesOverTime, ServerGap, Side } from '../timeline/machine-types.ts'
import type { ReportData, StageSeries } from '../types.ts'
import type { Shade } from './charts/chart-marks.ts'
import { type FigureInStages, highestPoints, peakOf } from './charts/highest-machine.ts'
import { coreLine, machineLines } from './charts/machine-lines.ts'
import { pictureButton } from './charts/picture.ts'
import { runSpecs } from './charts/run-charts.ts'
import { frameOf, isMeasured } from './charts/series-lines.ts'
import { type TimeSpec, timeChart } from './charts/time-chart.ts'
import { dayAndTime, describePeriod, type Period } from './clock.ts'
import { type Child, h, list } from './dom.ts'
import { cell, compare, detailsTable, resultsTable } from './table.ts'
import { folded, paperWidth } from './view.ts'
import { zoomOf } from './zoom.ts'

interface FigureRow {
  readonly title: string
  readonly format: (value: number) => string
  /** The axis reaches at least this value, so that a small share looks small. */
  readonly top?: number
  /** If it stays below this value, a few words below the picture take the place of its chart. */
  readonly quietBelow?: number
}

/** A machine without any load moves about this much. */
const QUIET_MIB_PER_SECOND = 100 / 1024
/** Below this, a link's chart is a flat line on its axis. */
const QUIET_LINK_SHARE = 0.05

/** In the order of the charts. */
const FIGURES: Readonly<Record<MachineFigure, FigureRow>> = {
  cpu: { title: 'CPU', format: formatShare, top: 1 },
  core: { title: 'busiest core', format: formatShare },
  link: { title: 'link', format: formatShare, top: 1, quietBelow: QUIET_LINK_SHARE },
  network: { title: 'network traffic', format: formatThroughput, quietBelow: QUIET_MIB_PER_SECOND },
  retransmits: { title: 'TCP retransmits', format: formatShare, top: 0.01, quietBelow: 0.001 },
  diskRead: { title: 'disk reads', format: formatThroughput, quietBelow: QUIET_MIB_PER_SECOND },
  diskWritten: { title: 'disk writes', format: formatThroughput, quietBelow: QUIET_MIB_PER_SECOND },
  nfsRoundTrip: { title: 'NFS round trip', format: formatMicroseconds },
  diskTime: { title: 'disk latency', format: formatMicroseconds },
}
const SIDES: Readonly<Record<Side, string>> = { clients: 'Clients', servers: 'Servers' }

/** One figure of one side. */
interface Panel extends FigureInStages, FigureRow {
  readonly side: Side
  readonly figure: MachineFigure
}

const TITLE = 'The load and the machines'
/** The heights of all plots together, and the limits for one, CSS pixels. With its titles, the picture then has about a slide's shape. */
const PLOTS_HEIGHT = 380
const PLOT_HEIGHT = { least: 76, most: 120 }
/** From this width of the window on, the picture has two columns. machines.css has the same number. */
const TWO_COLUMNS_WIDTH = 860
/** The picture has this many notes about servers, and the table below it has the others too. */
const GAPS_SHOWN = 3
const NAMES_IN_TABLE = 20

/** Tells whether the picture takes the place of the load's own charts. A reader who has named servers wants to see them first. */
export function leadsWithMachines({ machines, series }: ReportData): boolean {
  return series.length > 0 && (machines?.counts.servers ?? 0) > 0
}

/** Draws the section. Nothing if the run has no counters of machines, like those of older releases. */
export function machinesSection(data: ReportData): Child {
  const content = [picturePart(data), data.overview.machines && measuredPart(data.overview.machines)]
  return content.some(Boolean) && h('section', { id: 'machines', 'aria-label': 'Machines' }, content)
}

/** Draws the picture, and its numbers as tables. */
function picturePart(data: ReportData): Child {
  const { machines } = data
  const zoom = zoomOf(data)
  // The reader may have zoomed to an event of a prepare.
  const measured = data.series.filter((stage) => isMeasured(stage, data) || zoom !== null)
  const stages = measured.length > 0 ? measured : data.series
  if (machines === undefined || stages.length === 0) return null

  const panels = panelsOf(machines, stages, zoom)
  if (panels.length === 0 && !leadsWithMachines(data)) return null

  const period = zoom ?? { from: stages[0]?.from ?? 0, to: stages.at(-1)?.to ?? 0 }
  const gaps = machines.gaps.filter(({ from, to }) => from <= period.to && to >= period.from)
  const about = [frameOf(stages, data).load, countsOf(machines), describePeriod(data.origin, period)]
  // The notes of the measured rows say this too.
  const scope = data.overview.machines === undefined ? [scopeOf(machines)] : []
  return [
    h(
      'div',
      { class: 'chart pictured machines' },
      h('div', { class: 'chart-head' }, h('h2', {}, TITLE), pictureButton(TITLE)),
      h('p', { class: 'load' }, about.filter(Boolean).join(' · ')),
      h('div', { class: 'panels' }, charts(data, { machines, stages, panels, gaps })),
      list('server-gaps', gapLines(gaps, data.origin)),
      h('p', { class: 'caption' }, [...captionOf(machines, panels), ...scope].join(' ')),
    ),
    folded('machines', 'Show as table', () => [figuresTable(panels, data.origin), gapsTable(machines, data.origin)]),
  ]
}

/** Draws what the machines did for each measured row. */
function measuredPart({ table, sentences, notes }: ShownMachines): Child {
  return h(
    'div',
    { class: 'measured-machines' },
    resultsTable(table),
    list('notes', sentences),
    h('p', { class: 'caption' }, notes.join(' ')),
  )
}

/** Returns a panel for each figure and side that has a value in these stages. */
function panelsOf(machines: MachinesOverTime, stages: readonly StageSeries[], zoom: Period | null): Panel[] {
  const bySequence = new Map(machines.stages.map((stage) => [stage.sequence, stage]))
  return (Object.keys(FIGURES) as MachineFigure[]).flatMap((figure) =>
    (Object.keys(SIDES) as Side[]).flatMap((side) => {
      const seriesIn: Panel['seriesIn'] = ({ sequence }) => bySequence.get(sequence)?.[side][figure]
      return stages.some(seriesIn) ? { ...FIGURES[figure], side, figure, stages, zoom, seriesIn } : []
    }),
  )
}

/** It looks at the whole run, so that the charts stay in their places when the reader zooms. */
function isQuiet(panel: Panel): boolean {
  return peakInRun(panel) < (panel.quietBelow ?? 0)
}

function peakInRun(panel: Panel): number {
  return peakOf(highestPoints({ ...panel, zoom: null }))?.value ?? 0
}

interface Picture {
  readonly machines: MachinesOverTime
  readonly stages: readonly StageSeries[]
  readonly panels: readonly Panel[]
  readonly gaps: readonly ServerGap[]
}

function charts(data: ReportData, { machines, stages, panels, gaps }: Picture): Child {
  const { rate, latency } = runSpecs(data, stages)
  // Only the charts of the load have the names of the stages, and explain the shades of its events.
  const frame = { xs: rate.xs, landmarks: rate.landmarks?.map((one) => ({ ...one, text: '' })) ?? [] }
  const shades = gaps.map((gap): Shade => ({ kind: 'unread', from: gap.from, to: gap.to, event: noteOn(gap) }))

  // Figures that both sides have come first, so that the clients stay on the left and the servers on the right.
  const drawn = panels.filter((panel) => panel.figure !== 'core' && !isQuiet(panel))
  const ofMachines = [...Map.groupBy(drawn, ({ figure }) => (figure === 'network' ? 'link' : figure)).values()]
    .sort((a, b) => (a.length % 2) - (b.length % 2))
    .flat()
    .map((panel): TimeSpec => {
      const { side, figure, title, format, top } = panel
      const core = panels.find((one) => figure === 'cpu' && one.figure === 'core' && one.side === side)
      const isAlone = machines.counts[side] === 1
      // As in the chart of the load, so that the reader can compare their marks.
      const isThroughput = format === formatThroughput
      const cores = core === undefined ? [] : [coreLine(core, panel)]
      return {
        ...frame,
        title: `${SIDES[side]}: ${title}${isThroughput ? ' (MiB/s)' : ''}`,
        lines: [
          ...cores.map((line) => (isAlone ? { ...line, label: FIGURES.core.title } : line)),
          ...machineLines(panel, namesOf(machines, side)),
        ],
        formatY: format,
        formatTick: (value) => (value === 0 ? '0' : (isThroughput ? formatShort : format)(value)),
        ...(top !== undefined && { top }),
        ...(side === 'servers' && { shades }),
      }
    })

  const ofLoad = [rate, latency].map((spec): TimeSpec => ({ ...spec, title: `Load: ${spec.title}` }))
  const all = [...ofLoad, ...ofMachines]
  const columns = (paperWidth() ?? innerWidth) < TWO_COLUMNS_WIDTH ? 1 : 2
  const height = Math.max(PLOT_HEIGHT.least, Math.min(PLOT_HEIGHT.most, PLOTS_HEIGHT / Math.ceil(all.length / 2)))
  // If the last row has one chart, the row above it ends the other column.
  const firstWithTimes = columns === 1 ? 0 : all.length - 2 - (all.length % 2)
  return all.map((spec, at) => {
    // The last row is often off the screen, so the load has times of its own.
    const panel = { picture: TITLE, hasTimes: at < ofLoad.length || at >= firstWithTimes }
    return timeChart(spec.title, data, { ...spec, height: Math.round(height), panel })
  })
}

/** Returns the machines of a side that have their own lines, in order. */
function namesOf(machines: MachinesOverTime, side: Side): string[] {
  const figures = machines.stages.flatMap((stage) => Object.values(stage[side]))
  return [...new Set(figures.flatMap(({ each = [] }) => each.map(({ name }) => name)))].sort(compare)
}

/** "3 clients and 1 server" */
function countsOf(machines: MachinesOverTime): string {
  const counts = (Object.keys(SIDES) as Side[]).flatMap((side) => {
    const count = machines.counts[side]
    return count === 0 ? [] : plural(count, side.slice(0, -1))
  })
  return counts.join(' and ')
}

function noteOn({ from, to, names, reason }: ServerGap): string {
  return `no readings of ${listed(names)} for ${formatSeconds(to - from)}: ${reason}`
}

function gapLines(gaps: readonly ServerGap[], origin: number): Child[] {
  const lines = gaps
    .slice(0, GAPS_SHOWN)
    .map((gap) => [h('i', { class: 'shade unread' }), `${dayAndTime(origin, gap.from)} UTC: ${noteOn(gap)}`])
  return gaps.length > GAPS_SHOWN ? [...lines, `and ${plural(gaps.length - GAPS_SHOWN, 'more note')}`] : lines
}

/** Returns the sentences below the picture: what has no chart, and what the charts mean. */
function captionOf({ counts, damagedLines }: MachinesOverTime, panels: readonly Panel[]): string[] {
  const drawn = new Set(panels.filter((panel) => !isQuiet(panel)).map(({ figure }) => figure))
  const quiet = [...Map.groupBy(panels.filter(isQuiet), ({ figure }) => figure)].map(([figure, own]) => {
    const { title, format, quietBelow = 0 } = FIGURES[figure]
    const whose = own.map(({ side }) => `${side}'`).join(' and ')
    return `the ${whose} ${title} (${own.some((panel) => peakInRun(panel) > 0) ? `under ${format(quietBelow)}` : 'none'})`
  })
  const unread = (Object.keys(SIDES) as Side[]).filter(
    (side) => counts[side] > 0 && !panels.some((one) => one.side === side),
  )
  const hasDisksOfSeveral = panels.some(
    (panel) => ['diskRead', 'diskWritten'].includes(panel.figure) && !isQuiet(panel) && counts[panel.side] > 1,
  )
  return [
    ...unread.map((side) => `The ${side} have no readings in this time.`),
    damagedLines > 0 && `The charts lack ${plural(damagedLines, 'damaged line')} of servers.jsonl.`,
    quiet.length > 0 && `Too small to draw: ${quiet.join(', ')}.`,
    drawn.has('link') && 'Link is the share of its speed, in the busier direction.',
    drawn.has('network') &&
      "Network traffic is that of the busiest interface, in its busier direction. Its speed isn't known.",
    hasDisksOfSeveral && 'Disk throughput is that of one machine.',
    drawn.has('diskTime') && "Disk latency is the mean time of an operation on a machine's slowest disk.",
  ].filter((sentence) => sentence !== false)
}

function scopeOf({ counts }: MachinesOverTime): string {
  return `The counters include other programs' work${counts.servers > 0 ? ', and only the servers that were named' : ''}.`
}

function figuresTable(panels: readonly Panel[], origin: number): Child {
  const rows = panels.flatMap((panel) => {
    const points = highestPoints(panel)
    const peak = peakOf(points)
    const meanOf = (key: 'median' | 'value'): number =>
      sum(points, (point) => point.seconds * point[key]) / sum(points, ({ seconds }) => seconds)
    return peak === undefined ? [] : { ...panel, peak, median: meanOf('median'), highest: meanOf('value') }
  })
  return detailsTable('The machines over time', rows, [
    ['Figure', ({ side, title }) => `${SIDES[side]}: ${title}`],
    ['Median machine, mean', ({ median, format }) => format(median)],
    ['Highest machine, mean', ({ highest, format }) => format(highest)],
    ['Peak', ({ peak, format }) => format(peak.value)],
    ['Peak on', ({ peak }) => (peak.value > 0 ? peak.name : '')],
    ['Peak at (UTC)', ({ peak }) => (peak.value > 0 ? dayAndTime(origin, peak.at) : '')],
  ])
}

function gapsTable({ gaps, gapsLeftOut }: MachinesOverTime, origin: number): Child {
  const title = `Notes about the servers${gapsLeftOut === 0 ? '' : `, without ${plural(gapsLeftOut, 'shorter one')}`}`
  return detailsTable(title, gaps, [
    ['Time (UTC)', ({ from }) => dayAndTime(origin, from)],
    ['Length', ({ from, to }) => cell(to - from, formatSeconds), { unit: 's' }],
    ['Servers', ({ names }) => listed(names, NAMES_IN_TABLE)],
    ['Reason', ({ reason }) => reason],
  ])
}
