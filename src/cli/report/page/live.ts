/** The live page: shows each new report, and adds the progress of the running stage to it. */

import type { RunNow } from '../now.ts'
import type { ReportData } from '../types.ts'
import { nowSection } from './now.ts'
import { createPage } from './page.ts'

/** The server sends something at least every 10 s. After this silence the page connects again. */
const SILENCE_MAX_MS = 25_000
const RETRY_MS = 2000

const page = createPage(document.body)
const now = nowSection()
const main = document.querySelector('main')
main?.firstElementChild?.after(now.element)
const sections = [...(main?.children ?? [])].filter((element) => element !== now.element)
show(sections, false)

let report: ReportData | null = null
let latest: RunNow | null = null

function show(elements: readonly Element[], shown: boolean): void {
  for (const element of elements) element.toggleAttribute('hidden', !shown)
}

function render(): void {
  if (latest !== null) now.update(latest, report)
  if (report === null) return
  show(sections, true)
  page.render(withNow(report, latest))
}

/** The latest report with the progress of the running stage. */
function withNow(data: ReportData, state: RunNow | null): ReportData {
  const plan = state?.plan ?? null
  if (plan === null || plan.plan !== data.plan || data.status !== 'running') return data
  const agents = data.agents.map((agent) => {
    const lane = plan.lanes.find(({ name }) => name === agent.name)
    if (lane === undefined) return agent
    return { ...agent, spans: [...agent.spans, ...lane.spans], marks: [...agent.marks, ...lane.marks] }
  })
  const series = plan.series === null ? data.series : [...data.series, plan.series]
  return { ...data, agents, series, seconds: Math.max(data.seconds, plan.seconds), open: plan.open }
}

function follow(): void {
  const source = new EventSource('events')
  let heard = Date.now()
  const listener = (take: (document: unknown) => void) => (event: Event) => {
    heard = Date.now()
    now.connected(true)
    if (event instanceof MessageEvent) take(JSON.parse(event.data))
    render()
  }
  source.addEventListener(
    'report',
    listener((document) => {
      report = document as ReportData
    }),
  )
  source.addEventListener(
    'now',
    listener((document) => {
      latest = document as RunNow
    }),
  )
  const again = () => {
    clearInterval(watchdog)
    source.close()
    now.connected(false)
    setTimeout(follow, RETRY_MS)
  }
  source.addEventListener('error', again)
  const watchdog = setInterval(() => {
    if (Date.now() - heard > SILENCE_MAX_MS) again()
  }, 1000)
}

follow()
