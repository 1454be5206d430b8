/** The table and the charts of a trend. Pure. */

import { formatChange, formatDate, formatValue } from '../../../shared/format.ts'
import type { Cell, Chart, ComparedCharts, Table } from '../../shown.ts'
import { textColumns } from '../../tables.ts'
import { titleOf, withUnit } from '../sentence/words.ts'
import { latestOf, shareOf, toneOf } from '../trend.ts'
import type { ComparedRun, Series } from '../types.ts'

const DAY_MS = 86_400_000

/** Formats a relative change: "-15 % ▼". The arrow shows the direction, not whether that is good. A `change` of null rose from 0. */
export function changeText(change: number | null): string {
  if (change === null) return '▲'
  return Math.round(100 * change) === 0 ? '0 %' : `${formatChange(change)} ${change > 0 ? '▲' : '▼'}`
}

/** Every headline, and the other metrics if they changed. The changed ones come first. */
function worthShowing(series: readonly Series[]): Series[] {
  const rank = (one: Series): number => (latestOf(one) === undefined ? 1 : 0)
  return series.filter((one) => one.isHeadline || rank(one) === 0).sort((a, b) => rank(a) - rank(b))
}

/** The day of each run; with its time if there are several on one day. */
function datesOf(runs: readonly ComparedRun[]): string[] {
  const days = new Set(runs.map(({ startedAt }) => Math.floor((startedAt ?? 0) / DAY_MS)))
  return runs.map(({ startedAt }) =>
    startedAt === null ? '?' : formatDate(startedAt).slice(0, days.size < runs.length ? 16 : 10),
  )
}

function stageOf({ stage, step }: Series): string {
  return step === undefined ? stage : `${stage} at ${step}`
}

function figureOf(series: Series): string {
  return series.op === undefined ? titleOf(series) : `${series.op} ${titleOf(series)}`
}

/** Returns the table of the figures that have changed over the runs: their old and new level, and since when. */
export function trendTable(series: readonly Series[], runs: readonly ComparedRun[]): Table {
  const dates = datesOf(runs)
  const rows = series.flatMap((one) => {
    const change = latestOf(one)
    if (change === undefined) return []

    const cells: Cell[] = [
      { text: stageOf(one) },
      { text: figureOf(one) },
      { text: `${formatValue(change.from, one.unit)} → ${withUnit(change.to, one.unit)}` },
      { text: changeText(shareOf(change)), tone: toneOf(one.metric, change) },
      { text: dates[change.since] ?? '' },
    ]
    return { cells }
  })

  const fixed = (title: string) => ({ title, isText: true, isFixed: true })
  return {
    title: 'Changes over time',
    isExact: true,
    columns: [...textColumns('stage'), fixed('figure'), { title: 'level' }, { title: 'change' }, fixed('since')],
    rows,
  }
}

/** Returns a chart over the dates of the runs for each headline, and for each other figure that has changed. The changes are marked. */
export function trendCharts(
  series: readonly Series[],
  runs: readonly ComparedRun[],
  loads: ComparedCharts['loads'],
): Chart[] {
  const labels = datesOf(runs)
  return worthShowing(series).map((one) => {
    const starts = new Map(one.changes.map((change) => [change.since, change]))
    const points = one.values.flatMap((y, x) => {
      const change = starts.get(x)
      if (y === null) return []
      if (change === undefined) return { x, y, text: '', isStrong: false }
      const text = `${changeText(shareOf(change))} ${change.kind === 'newest' ? 'on' : 'since'} ${labels[x]}`
      return { x, y, text, isStrong: true, tone: toneOf(one.metric, change) }
    })
    return {
      title: `${stageOf(one)}: ${figureOf(one)}`,
      load: loads[one.stage] ?? '',
      x: { title: 'date of the run (UTC)', labels },
      y: { unit: one.unit },
      lines: [{ label: one.unit === 'ops/s' ? one.unit : titleOf(one), points }],
    }
  })
}
