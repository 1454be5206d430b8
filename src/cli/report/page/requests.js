/** Tables that show where time goes: results by endpoint, and times to the first byte. */

import { h } from './dom.js'
import { count, latency, rate } from './format.js'
import { sortableTable } from './table.js'

/**
 * @import { ReportData, ReportStage } from '../types.ts'
 * @import { Column } from './table.js'
 * @typedef {'meanUs' | 'p50Us' | 'p90Us' | 'p99Us' | 'maxUs'} Time
 * @typedef {{ readonly stage: ReportStage } & { readonly [key in Time]?: number | undefined }} Row
 */

/** @type {Column<Row>} */
const STAGE = { title: 'Stage', value: ({ stage }) => `${stage.sequence} ${stage.name}` }

/** @type {readonly (readonly [string, Time])[]} */
const TITLES = [
  ['Mean', 'meanUs'],
  ['p50', 'p50Us'],
  ['p90', 'p90Us'],
  ['p99', 'p99Us'],
  ['Max', 'maxUs'],
]

/** @type {readonly Column<Row>[]} */
const TIMES = TITLES.map(([title, key]) => ({
  title,
  unit: 'us',
  value: (row) => row[key] ?? null,
  show: (row) => (row[key] === undefined ? '–' : latency(row[key])),
}))

/** @type {(amount: number, stage: ReportStage) => number} */
const perSecond = (amount, { seconds }) => (seconds > 0 ? amount / seconds : 0)

/** @type {readonly Column<Row & ReportStage['endpoints'][number]>[]} */
const ENDPOINTS = [
  STAGE,
  { title: 'Endpoint', value: ({ uri }) => uri },
  {
    title: 'Errors',
    value: ({ errors }) => errors,
    show: ({ errors }) => (errors > 0 ? h('strong', { class: 'bad' }, `! ${count(errors)}`) : '0'),
  },
  {
    title: 'IOPS',
    value: ({ ops, stage }) => perSecond(ops, stage),
    show: ({ ops, stage }) => rate(perSecond(ops, stage)),
  },
  {
    title: 'MiB/s',
    value: ({ bytes, stage }) => perSecond(bytes / 2 ** 20, stage),
    show: ({ bytes, stage }) => rate(perSecond(bytes / 2 ** 20, stage)),
  },
  ...TIMES,
]

/** @type {readonly Column<Row & ReportStage['firstByte'][number]>[]} */
const FIRST_BYTES = [STAGE, { title: 'Op', value: ({ op }) => op }, ...TIMES]

export function requestTables() {
  const byEndpoint = sortableTable('Results by endpoint', ENDPOINTS)
  const firstBytes = sortableTable('Time to first byte', FIRST_BYTES)
  const element = h('div')
  for (const table of [byEndpoint, firstBytes]) table.element.style.marginTop = '1rem'
  return {
    element,
    /** @param {ReportData} data */
    update({ stages }) {
      const measured = stages.filter(({ isMeasured }) => isMeasured)
      const endpoints = measured.flatMap((stage) => stage.endpoints.map((one) => ({ stage, ...one })))
      const ops = measured.flatMap((stage) => stage.firstByte.map((one) => ({ stage, ...one })))
      byEndpoint.update(endpoints)
      firstBytes.update(ops)
      const shown = [
        ...(endpoints.length > 0 ? [byEndpoint.element] : []),
        ...(ops.length > 0 ? [firstBytes.element] : []),
      ]
      // Replacing them at each update of a live page would take the focus away.
      if (shown.length !== element.children.length || shown[0] !== element.children[0])
        element.replaceChildren(...shown)
      element.hidden = shown.length === 0
    },
  }
}
