/** What was expected of the stages, and what several runs of one show together. */

import type { ReportData } from '../types.ts'
import { fill, h, type Part } from './dom.ts'

export function answers(): Part<ReportData> {
  const element = h('div')
  return {
    element,
    update(data: ReportData) {
      const lines = linesOf(data)
      element.hidden = lines.length === 0
      fill(
        element,
        h(
          'ul',
          { class: 'notes plain' },
          lines.map(({ sign, text, isBad }) =>
            h('li', {}, h('span', { 'aria-hidden': 'true' }, sign), isBad ? h('strong', { class: 'bad' }, text) : text),
          ),
        ),
        ...data.findings.filter(({ table }) => table.length > 0).map(tableOf),
      )
    },
  }
}

function tableOf({ name, sequences, table: [heads = [], ...rows] }: ReportData['findings'][number]): HTMLElement {
  const head = h(
    'tr',
    {},
    heads.map((text) => h('th', { scope: 'col' }, text)),
  )
  const body = rows.map((row) =>
    h(
      'tr',
      {},
      row.map((text) => h('td', {}, text)),
    ),
  )
  const table = h('table', {}, h('caption', {}, name), h('thead', {}, head), h('tbody', {}, body))
  return h(
    'div',
    { class: 'scroll finding', tabindex: 0, role: 'region', 'aria-label': `${sequences[0]} ${name}` },
    table,
  )
}

/** Also for the results as text. */
export function linesOf({
  expected,
  repeats,
  findings,
}: Pick<ReportData, 'expected' | 'repeats' | 'findings'>): { sign: string; text: string; isBad: boolean }[] {
  return [
    ...findings.map(({ name, result, isBad }) => ({ sign: isBad ? '✕ ' : '', text: `${name}: ${result}`, isBad })),
    ...expected.map(({ stage, text, value, isMet }) => ({
      sign: isMet ? '✓ ' : '✕ ',
      text: `${stage}: ${text}: ${value}${isMet ? '' : ', not met'}`,
      isBad: !isMet,
    })),
    ...repeats.map(({ name, result, spreads }) => ({
      sign: '',
      text: `${[`${name}: ${result}`, ...spreads].join('. ')}`,
      isBad: false,
    })),
  ]
}
