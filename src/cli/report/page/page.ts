/** The report page: creates its sections once, and updates them with each new report. */

import type { ReportData } from '../types.ts'
import { agentsSection } from './agents.ts'
import { topBar } from './bar.ts'
import { distributionSection } from './distribution.ts'
import { h, unfold } from './dom.ts'
import { headSection, warningsSection } from './head.ts'
import { hostsSection } from './hosts.ts'
import { overTimeSection } from './over-time.ts'
import { planSection } from './plan.ts'
import { iterationsSection } from './results.ts'
import { stagesSection } from './stages.ts'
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

/**
 * Creates the page in `root`. `render` can be called again with newer data, and keeps what the reader has selected.
 */
export function createPage(root: HTMLElement): { render(data: ReportData): void } {
  const head = headSection()
  const sections = [
    head,
    stagesSection(),
    warningsSection(),
    iterationsSection(),
    hostsSection(),
    timelineSection(),
    overTimeSection(),
    distributionSection(),
    agentsSection(),
    planSection(),
  ]
  const links = LINKS.map(([id, text]) => h('li', {}, h('a', { href: `#${id}` }, text)))
  root.append(
    topBar(h('nav', { 'aria-label': 'Sections' }, h('ul', {}, links))),
    h('main', {}, ...sections.map(({ element }) => element)),
  )
  openForPrint(root)
  return {
    render(data) {
      document.title = `${data.overview.title}: ${data.overview.verdict.text}`
      document.documentElement.dataset.name = data.overview.title
      for (const section of sections) section.update(data)
      for (const [at, [id]] of LINKS.entries())
        links[at]?.toggleAttribute('hidden', document.getElementById(id)?.hidden === true)
    },
  }
}

/** Unfolds everything while printing. */
function openForPrint(root: HTMLElement): void {
  let opened: HTMLDetailsElement[] = []
  matchMedia('print').addEventListener('change', ({ matches }) => {
    if (matches) opened = [...root.querySelectorAll('details')].filter(({ open }) => !open)
    for (const details of opened) details.open = matches
    if (matches) unfold(root)
  })
}
