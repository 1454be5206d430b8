/** A line chart over time: its axis has the wall clock, and it shows the time that the reader has zoomed to. */

import { formatMoment } from '../../../shared/format.ts'
import type { ReportData } from '../../types.ts'
import { axisTitle, dayAndTime, type Period, timeTicks } from '../clock.ts'
import { zoomOf, zoomTo } from '../zoom.ts'
import { type ChartSpec, lineChart } from './chart.ts'

/** `xs` are seconds after the origin of the run, and each value lasts until the next x. */
export type TimeSpec = Omit<ChartSpec, 'formatX' | 'titleX' | 'time' | 'ticks'>

/** Draws a chart over time. `label` must be unique on the page. */
export function timeChart(label: string, data: Pick<ReportData, 'origin' | 'series'>, whole: TimeSpec): HTMLElement {
  const { origin, series } = data
  const zoom = zoomOf(data)
  const spec = zoom === null ? whole : cutTo(whole, zoom)
  const shown = periodOf(spec)
  const all = { from: series[0]?.from ?? 0, to: series.at(-1)?.to ?? 0 }
  const step = Math.min(shown.to - shown.from, ...series.map((stage) => stage.step))

  return lineChart(label, {
    ...spec,
    formatX: (at) => `${dayAndTime(origin, at, step)} UTC, after ${formatMoment(at)}`,
    titleX: axisTitle(origin, shown),
    time: {
      ticks: (period, most) => timeTicks(origin, period, most),
      zoom: (period) => zoomTo(period && within(period, all)),
    },
  })
}

function periodOf({ xs }: TimeSpec): Period {
  return { from: xs[0] ?? 0, to: xs.at(-1) ?? 0 }
}

/** Returns the part of a period that lies in the run. Null if it covers the whole run, or nothing of it. */
function within(period: Period, all: Period): Period | null {
  const [from, to] = [Math.max(period.from, all.from), Math.min(period.to, all.to)]
  return from >= to || (from === all.from && to === all.to) ? null : { from, to }
}

/** Cuts a chart to a period, so that its y axis and its cursor only know the values in it. */
function cutTo(spec: TimeSpec, { from, to }: Period): TimeSpec {
  const { xs, lines, total, cells, setsScale } = spec
  // The point before the period has the value with which the period begins. It is -1 if the lines begin later.
  const before = xs.findLastIndex((x) => x <= from)
  const last = xs.findLastIndex((x) => x < to)
  const cut = <T>(values: readonly T[], outside: T): T[] => [
    values[before] ?? outside,
    ...values.slice(before + 1, last + 1),
    values[last] ?? outside,
  ]

  return {
    ...spec,
    xs: [from, ...xs.slice(before + 1, last + 1), to],
    lines: lines.map((line) => ({
      ...line,
      values: cut(line.values, null),
      ...(line.shown && { shown: cut(line.shown, null) }),
      ...(line.names && { names: cut(line.names, null) }),
    })),
    ...(total && { total: cut(total, null) }),
    ...(setsScale && { setsScale: cut(setsScale, false) }),
    ...(cells && { cells: { ...cells, columns: cut(cells.columns, null).with(-1, null) } }),
    shades: spec.shades?.filter((shade) => shade.from <= to && shade.to >= from) ?? [],
  }
}
