/** The report page: its sections, and links to them. */

import type { ReportData } from '../types.ts'
import { agentsSection } from './agents.ts'
import { topBar } from './charts/bar.ts'
import { distributionSection } from './charts/distribution.ts'
import { overTimeSection } from './charts/over-time.ts'
import { type Child, h } from './dom.ts'
import { headSection, warningsSection } from './head.ts'
import { hostsSection } from './hosts.ts'
import { planSection } from './plan.ts'
import { iterationsSection } from './results.ts'
import { stagesSection } from './stages.ts'
import { themeButton } from './theme.ts'
import { timelineSection } from './timeline.ts'

const LINKS = [
  ['results', 'Results'],
  ['hosts', 'By agent'],
  ['timeline', 'Timeline'],
  ['over-time', 'Over time'],
  ['distribution', 'Latency'],
  ['agents', 'Agents'],
  ['plan', 'Plan'],
] as const

/** `now`: the section of the live page. `data` is null there before the first plan. */
export function reportPage(data: ReportData | null, now: Child = null): Child {
  if (data === null) return [topBar(), h('main', {}, null, now)]
  const { overview } = data
  document.title = `${overview.title}: ${overview.verdict.text}`
  document.documentElement.dataset.name = overview.title
  // Before the charts, which need the colours of its theme.
  const theme = themeButton()
  const results = [headSection(data), now, stagesSection(data), warningsSection(data), iterationsSection(overview)]
  const details = [hostsSection, timelineSection, overTimeSection, distributionSection, agentsSection, planSection]
  const main = h(
    'main',
    {},
    results,
    details.map((section) => section(data)),
  )
  const links = LINKS.map(([id, text]) => main.querySelector(`#${id}`) && h('li', {}, h('a', { href: `#${id}` }, text)))
  return [topBar(h('nav', { 'aria-label': 'Sections' }, h('ul', {}, links)), theme), main]
}
