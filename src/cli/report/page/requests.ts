/** Tables that show where time goes: results by endpoint, and times to the first byte. */

import { formatCount, formatMicroseconds, formatRate } from '../../shared/format.ts'
import type { ReportData, ReportStage } from '../types.ts'
import { h, type Part } from './dom.ts'
import { type Column, sortableTable } from './table.ts'

type Time = 'meanUs' | 'p50Us' | 'p90Us' | 'p99Us' | 'maxUs'
type Row = { readonly stage: ReportStage } & { readonly [key in Time]?: number | undefined }

const STAGE: Column<Row> = { title: 'Stage', value: ({ stage }) => `${stage.sequence} ${stage.name}` }

const TITLES: readonly (readonly [string, Time])[] = [
  ['Mean', 'meanUs'],
  ['p50', 'p50Us'],
  ['p90', 'p90Us'],
  ['p99', 'p99Us'],
  ['Max', 'maxUs'],
]

const TIMES: readonly Column<Row>[] = TITLES.map(([title, key]) => ({
  title,
  unit: 'us',
  value: (row) => row[key] ?? null,
  show: (row) => (row[key] === undefined ? '–' : formatMicroseconds(row[key])),
}))

const perSecond: (amount: number, stage: ReportStage) => number = (amount, { seconds }) =>
  seconds > 0 ? amount / seconds : 0

const ENDPOINTS: readonly Column<Row & ReportStage['endpoints'][number]>[] = [
  STAGE,
  { title: 'Endpoint', value: ({ uri }) => uri },
  {
    title: 'Errors',
    value: ({ errors }) => errors,
    show: ({ errors }) => (errors > 0 ? h('strong', { class: 'bad' }, `! ${formatCount(errors)}`) : '0'),
  },
  {
    title: 'IOPS',
    value: ({ ops, stage }) => perSecond(ops, stage),
    show: ({ ops, stage }) => formatRate(perSecond(ops, stage)),
  },
  {
    title: 'MiB/s',
    value: ({ bytes, stage }) => perSecond(bytes / 2 ** 20, stage),
    show: ({ bytes, stage }) => formatRate(perSecond(bytes / 2 ** 20, stage)),
  },
  ...TIMES,
]

const FIRST_BYTES: readonly Column<Row & ReportStage['firstByte'][number]>[] = [
  STAGE,
  { title: 'Op', value: ({ op }) => op },
  ...TIMES,
]

export function requestTables(): Part<ReportData> {
  const byEndpoint = sortableTable('Results by endpoint', ENDPOINTS)
  const firstBytes = sortableTable('Time to first byte', FIRST_BYTES)
  const element = h('div')
  for (const table of [byEndpoint, firstBytes]) table.element.style.marginTop = '1rem'
  return {
    element,
    update({ stages }: ReportData) {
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
