/** Draws one figure of all groups as bars from 0, each with its interval. */

import type { BarChart } from '../../shown.ts'
import { h, muted, percent } from '../dom.ts'
import { toned } from '../table.ts'
import { pictureButton } from './picture.ts'

/** An interval is cut off at this many times the longest bar, so that it doesn't shrink the bars. */
const INTERVAL_FACTOR_MAX = 1.4

/** Draws one figure of a comparison as a bar for each group, with its confidence interval and its difference from the baseline. */
export function barChart({ title, load, note, bars }: BarChart): HTMLElement {
  const longest = Math.max(1e-9, ...bars.map(({ value }) => value))
  const end = Math.min(
    INTERVAL_FACTOR_MAX * longest,
    Math.max(longest, ...bars.map(({ interval }) => interval?.high ?? 0)),
  )

  const rows = bars.map(({ label, value, interval, text, difference, isBest, isFailed }) => {
    const whisker =
      interval &&
      h('i', {
        class: interval.high > end ? 'whisker cut' : 'whisker',
        style: { left: percent(interval.low / end), right: percent(Math.max(0, 1 - interval.high / end)) },
      })

    return h(
      'li',
      { class: (isBest && 'best') || (isFailed && 'has-failed') },
      h('span', { class: 'group' }, label),
      h(
        'span',
        { class: 'bar-area', 'aria-hidden': 'true' },
        h('i', { class: 'amount', style: { width: percent(value / end) } }),
        whisker,
      ),
      h('b', {}, text),
      h('span', { class: 'against' }, toned(difference)),
    )
  })

  const head = h('div', { class: 'chart-head' }, h('h3', {}, title), pictureButton(title))
  return h(
    'div',
    { class: 'chart bars pictured' },
    head,
    h('p', { class: 'load' }, load),
    h('ol', {}, rows),
    muted(note),
  )
}
