/** The table of the slowest, the median and the fastest second of each measured row. */

import { formatRate, formatSeconds, withoutZeros } from '../../shared/format.ts'
import type { ReportData } from '../types.ts'
import { type Child, h, muted } from './dom.ts'
import { stageName } from './stages.ts'
import { cell, type Detail, detailsTable } from './table.ts'

type Range = ReportData['ranges'][number]

const RANKS = [
  ['slowest', 'Slowest'],
  ['median', 'Median'],
  ['fastest', 'Fastest'],
] as const

/** Draws the table. Nothing if no measured stage had two rows over time. */
export function rangesTable(data: ReportData): Child {
  const { ranges } = data
  if (ranges.length === 0) return null

  const nameOf = ({ sequence, name }: Range): string => [stageName(data, sequence), name].filter(Boolean).join(': ')
  const rates = RANKS.map(
    ([rank, word]): Detail<Range> => [`${word} IOPS`, (one) => cell(one.opsPerSecond[rank], formatRate)],
  )
  const throughputs = RANKS.map(
    ([rank, word]): Detail<Range> => [
      `${word} MiB/s`,
      ({ mibPerSecond }) => cell(mibPerSecond.fastest === 0 ? null : mibPerSecond[rank], formatRate),
    ],
  )
  const hasLongRows = ranges.some(({ rowSeconds }) => rowSeconds > 1)
  const length: Detail<Range> = [
    'Row length',
    (one) => cell(one.rowSeconds, (s) => withoutZeros(formatSeconds(s))),
    { unit: 's' },
  ]

  const title = 'The slowest, median and fastest second'
  return h(
    'div',
    { class: 'ranges' },
    detailsTable(title, ranges, [['Stage', nameOf], ...rates, ...throughputs, ...(hasLongRows ? [length] : [])]),
    hasLongRows && muted('These rows are longer than a second, so single seconds may have been slower or faster.'),
  )
}
