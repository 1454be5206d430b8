/** The live page: shows each new report, and adds the progress of the running stage to it. */

import type { RunNow } from '../now.ts'
import type { ReportData } from '../types.ts'
import { reportPage } from './page.ts'
import { type Connection, nowSection } from './running-stage.ts'
import { forgetChoices, show } from './view.ts'

/** The server sends something at least every 10 s. After this silence the page connects again. */
const SILENCE_MAX_MS = 25_000
const RETRY_MS = 2000
/** After drawing, the page rests this many times as long. */
const REST_FACTOR = 2

const latest: { report: ReportData | null; now: RunNow | null } = { report: null, now: null }
let connection: Connection = 'connecting'
let isDrawingDue = false
let restUntil = 0

/** The latest report with the progress of the running stage. */
function withNow(data: ReportData, state: RunNow | null): ReportData {
  const plan = state?.plan ?? null
  if (plan === null || plan.plan !== data.plan || data.status !== 'running') return data
  const lanes = new Map(plan.lanes.map((lane) => [lane.name, lane]))
  const agents = data.agents.map((agent) => {
    const lane = lanes.get(agent.name)
    if (lane === undefined) return agent
    return { ...agent, spans: [...agent.spans, ...lane.spans], marks: [...agent.marks, ...lane.marks] }
  })
  const series = plan.series === null ? data.series : [...data.series, plan.series]
  const overview = { ...data.overview, events: plan.events ?? data.overview.events }
  // If both have a stage, the page draws the later one.
  const machines = plan.machines && {
    machines: { ...plan.machines, stages: [...(data.machines?.stages ?? []), ...plan.machines.stages] },
  }
  const seconds = Math.max(data.seconds, plan.seconds)
  return { ...data, overview, agents, series, ...machines, seconds, open: plan.open }
}

/** The report of many agents and stages may take long to draw. The page then skips updates, and still answers its reader. */
function showSoon(): void {
  if (isDrawingDue) return
  isDrawingDue = true
  setTimeout(() => {
    isDrawingDue = false
    const began = performance.now()
    show()
    restUntil = performance.now() + REST_FACTOR * (performance.now() - began)
  }, restUntil - performance.now())
}

function follow(): void {
  const source = new EventSource('events')
  let heard = Date.now()
  for (const kind of ['report', 'now'] as const) {
    source.addEventListener(kind, ({ data }) => {
      heard = Date.now()
      connection = 'live'
      const shown = latest.report?.id
      latest[kind] = JSON.parse(data)
      // A zoom, a chosen stage or a hidden line means nothing in another plan, and neither does the progress of the earlier one.
      if (shown !== undefined && latest.report?.id !== shown) {
        forgetChoices()
        latest.now = null
      }
      showSoon()
    })
  }
  const again = () => {
    clearInterval(watchdog)
    source.close()
    if (connection === 'live') connection = 'lost'
    show()
    setTimeout(follow, RETRY_MS)
  }
  source.addEventListener('error', again)
  const watchdog = setInterval(() => {
    if (Date.now() - heard > SILENCE_MAX_MS) again()
  }, 1000)
}

show(() => {
  const { report, now } = latest
  const data = report && withNow(report, now)
  return reportPage(data, nowSection(now, data, connection))
})
follow()
