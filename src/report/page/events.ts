/** The table of a run's events. A click on one zooms the charts to it. */

import type { EventMark } from '../shown.ts'
import type { ReportData } from '../types.ts'
import { type Child, h } from './dom.ts'
import { actionTable } from './table.ts'
import { zoomTo } from './zoom.ts'

/** The charts show at least this many intervals before and after an event, so that the reader sees what was usual. */
const INTERVALS_BESIDE = 3

/** Draws the events in the order of time, in a box that scrolls. Nothing if there are none. */
export function eventsPart(data: ReportData): Child {
  const { count, table, marks } = data.overview.events
  if (count === 0) return null

  const onRow = (row: number): void => {
    const event = marks[row]
    if (event !== undefined) zoomToEvent(event, data)
  }
  return h('div', { id: 'events' }, actionTable(table, 'Zoom the charts to this event', onRow))
}

function zoomToEvent({ at, ms, sequence }: EventMark, { origin, series }: ReportData): void {
  const stage = series.find((one) => one.sequence === sequence)
  const from = (at - origin) / 1000
  const to = from + ms / 1000
  const beside = Math.max((to - from) / 2, INTERVALS_BESIDE * (stage?.step ?? 1))

  // The stages next to it have another load, which would take over the scale.
  zoomTo({
    from: Math.max(from - beside, Math.min(from, stage?.from ?? 0)),
    to: Math.min(to + beside, Math.max(to, stage?.to ?? to + beside)),
  })
  // With servers, the load's charts are the first of the machines' picture.
  document.querySelector('.run-charts, .machines .panel')?.scrollIntoView({ block: 'nearest' })
}
