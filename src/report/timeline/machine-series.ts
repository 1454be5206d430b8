/** Puts the figures of the clients and the servers into the intervals of the load's charts, with their median and their highest. Pure. */

import type { MachineHistory, ReadingGap } from '../../results/machines/history.ts'
import { addMean, type JoinedRows, type MachineTracks } from '../../results/machines/tracks.ts'
import { compareNames } from '../../shared/names.ts'
import { firstIndexWhere, medianOf, sum } from '../../shared/numbers.ts'
import type { MachineFigure } from '../../work/machines/figures.ts'
import type { FigureSeries, MachinesOverTime, ServerGap, SideSeries } from './machine-types.ts'
import type { StageSeries } from './series-types.ts'

/** With more machines than this, a line for each would be unreadable in a small chart. */
const OWN_LINES_MAX = 4
/** An interval is a gap unless this share of it was read. It is over a half, so a missing reading that straddles two intervals shows. */
const READ_SHARE_MIN = 0.6
/** Gaps of several servers share a note if they have the same reason, and begin and end within this time. */
const SAME_GAP_MS = 3000

/** One or more neighbouring intervals of a stage, which get the same values. Times are Unix ms. */
interface Column {
  readonly from: number
  readonly until: number
  readonly intervals: number
}

/** One figure of one machine in the columns of all stages. A value is NaN if it is unknown. */
interface MachineLine {
  readonly name: string
  readonly values: Float32Array
  /** The disk or the interface of each value, if the figure is about one. */
  readonly devices: (string | undefined)[]
}

/**
 * Returns what the charts of the machines draw for `stages`, which are in order of time. Undefined if nothing is known about any machine.
 * `origin`: second 0 of the report, Unix ms.
 */
export function machinesOverTime(
  history: MachineHistory,
  stages: readonly StageSeries[],
  origin: number,
): MachinesOverTime | undefined {
  if (history.clients.names.length + history.servers.names.length === 0) return undefined

  const clients = sideSeriesOf(history.clients, stages, origin)
  const servers = sideSeriesOf(history.servers, stages, origin)
  return {
    counts: { clients: history.clients.names.length, servers: history.servers.names.length },
    stages: stages.map(({ sequence }, at) => ({ sequence, clients: clients[at] ?? {}, servers: servers[at] ?? {} })),
    gaps: gapsOf(history.gaps, origin),
    gapsLeftOut: history.gapsLeftOut,
    damagedLines: history.damagedLines,
  }
}

/** Returns the figures of these machines for each stage. */
function sideSeriesOf(tracks: MachineTracks, stages: readonly StageSeries[], origin: number): SideSeries[] {
  const names = tracks.names.sort(compareNames)
  // Finer columns than the tracks have would only take time.
  const intervals = Math.ceil(sum(stages, ({ total }) => total.opsPerSecond.length) / tracks.rowsMax)
  const ofStages = stages.map((stage) => columnsOf(stage, intervals, origin))
  const columns = ofStages.flat()

  const lines = names.flatMap((name) => [...linesOf(name, tracks.rowsOf(name), columns)])
  const figures = [...Map.groupBy(lines, ([figure]) => figure)].map(([figure, own]) => ({
    figure,
    lines: own.map(([, line]) => line),
  }))

  let next = 0
  return ofStages.map((own) => {
    const first = next
    next += own.length
    const all = figures.map(({ figure, lines }) => {
      return [figure, figureSeriesOf(lines, own, first, names.length <= OWN_LINES_MAX)] as const
    })
    return Object.fromEntries(all.filter(([, series]) => series.names.length > 0))
  })
}

/** Returns the columns of a stage, each with `intervals` of its intervals or with the rest. */
function columnsOf({ from, to, step, total }: StageSeries, intervals: number, origin: number): Column[] {
  const count = total.opsPerSecond.length
  const boundOf = (at: number): number => origin + 1000 * (at >= count ? to : from + at * step)
  return Array.from({ length: Math.ceil(count / intervals) }, (_, column) => {
    const at = column * intervals
    return { from: boundOf(at), until: boundOf(at + intervals), intervals: Math.min(intervals, count - at) }
  })
}

/** Returns the means of each figure of a machine. A column has none if too little of it was read. */
function linesOf(
  name: string,
  rows: Iterable<JoinedRows>,
  columns: readonly Column[],
): Map<MachineFigure, MachineLine> {
  const sums = columns.map(({ from, until }): JoinedRows => ({ from, until, readMs: 0, figures: new Map() }))
  for (const row of rows) {
    for (let at = firstIndexWhere(sums, ({ until }) => until > row.from); at < sums.length; at++) {
      const column = sums[at] as JoinedRows
      if (column.from >= row.until) break

      const share = (Math.min(column.until, row.until) - Math.max(column.from, row.from)) / (row.until - row.from)
      column.readMs += share * row.readMs
      for (const [figure, mean] of row.figures) addMean(column, figure, mean, share * mean.ms)
    }
  }

  const lines = new Map<MachineFigure, MachineLine>()
  for (const [at, { from, until, readMs, figures }] of sums.entries()) {
    if (readMs < READ_SHARE_MIN * (until - from)) continue
    for (const [figure, { value, device }] of figures) {
      const line = lines.getOrInsertComputed(figure, () => ({
        name,
        values: new Float32Array(sums.length).fill(Number.NaN),
        devices: [],
      }))
      line.values[at] = value
      if (device !== undefined) line.devices[at] = device
    }
  }
  return lines
}

/** Returns one figure in the `columns` of a stage, which begin at the position `first` of the lines. */
function figureSeriesOf(
  lines: readonly MachineLine[],
  columns: readonly Column[],
  first: number,
  hasOwnLines: boolean,
): FigureSeries {
  const names = new Map<string, number>()
  const summaries = columns.map((_, column) => {
    const at = first + column
    const valueIn = ({ values }: MachineLine): number => values[at] as number
    const known = lines.filter((line) => !Number.isNaN(valueIn(line)))
    if (known.length === 0) return undefined

    const highest = known.reduce((one, other) => (valueIn(other) > valueIn(one) ? other : one))
    const name = [highest.name, highest.devices[at]].filter(Boolean).join(' ')
    if (!names.has(name)) names.set(name, names.size)
    return { median: medianOf(known.map(valueIn)), highest: valueIn(highest), name: names.get(name) }
  })

  const inIntervals = (valueAt: (column: number) => number | undefined): (number | null)[] =>
    columns.flatMap(({ intervals }, at) => new Array<number | null>(intervals).fill(valueAt(at) ?? null))
  return {
    ...(hasOwnLines && {
      each: lines.map(({ name, values }) => ({ name, values: inIntervals((at) => short(values[first + at])) })),
    }),
    median: inIntervals((at) => short(summaries[at]?.median)),
    highest: inIntervals((at) => short(summaries[at]?.highest)),
    highestName: inIntervals((at) => summaries[at]?.name),
    names: [...names.keys()],
  }
}

/** The page shows three digits. */
function short(value = Number.NaN): number | undefined {
  return Number.isNaN(value) ? undefined : Number(value.toPrecision(3))
}

/** `gaps` are in order of time. If the command's own network fails, all servers have the same gap, which gets one note. */
function gapsOf(gaps: readonly ReadingGap[], origin: number): ServerGap[] {
  const groups: (ReadingGap & { readonly names: string[] })[] = []
  for (const gap of gaps) {
    const recent = groups.slice(firstIndexWhere(groups, ({ from }) => from >= gap.from - SAME_GAP_MS))
    const same = recent.find(
      ({ until, reason, names }) =>
        reason === gap.reason && Math.abs(until - gap.until) <= SAME_GAP_MS && !names.includes(gap.name),
    )
    if (same === undefined) groups.push({ ...gap, names: [gap.name] })
    else same.names.push(gap.name)
  }
  return groups.map(({ from, until, reason, names }) => ({
    from: (from - origin) / 1000,
    to: (until - origin) / 1000,
    names: names.sort(compareNames),
    reason,
  }))
}
