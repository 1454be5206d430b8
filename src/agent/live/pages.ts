/** The routes of the web server. Nodes and commands have the same, and feed them with the documents of the client protocol. */

import { setTimeout as sleep } from 'node:timers/promises'
import { renderPage, reportPage } from '../../report/mod.ts'
import type { AskedMesh } from '../control/ask-peers.ts'
import type { NodeDocument } from '../control/client-protocol.ts'
import type { AgentProgress } from '../control/feed.ts'
import { EventHub } from './hub.ts'
import { liveDocuments } from './live-report.ts'
import { MissedEditions } from './missed-editions.ts'
import { Metrics, type Scope, type Wanted } from './prometheus.ts'
import { type Answer, type HttpServer, plainTextAnswer, type Route } from './server.ts'
import type { Standpoint } from './standpoint.ts'
import { RunWatch, type ShownPlan } from './watch.ts'

export interface PagesOptions {
  readonly standpoint: Standpoint
  /** For asking agents about the past. Null if the plan is over. */
  readonly mesh: AskedMesh | null
  readonly runId: string
  readonly version: string
  /** Whose work /metrics contains, unless the request says it. */
  readonly agents: Scope
  /** Gets each scrape: `read` makes the answer. */
  readonly scrape?: (read: () => Promise<Answer>) => Promise<Answer>
  /** Called if a page couldn't be made. */
  readonly onDefect: (error: unknown) => void
}

/** A page that is reloaded is away for less than this. */
const RELOAD_MS = 2000
const TICK_MS = 250
/** Progress comes once a second from each agent. */
const NOW_MS = 1000
/** Waits until the next stage has started, so that making a report doesn't delay it. */
const REPORT_AFTER_MS = 300

/** Serves the routes of a node or a command on `server`: the live page and its events, the report, metrics, status and health check. */
export class Pages {
  readonly watch: RunWatch
  readonly metrics: Metrics
  readonly #hub: EventHub<'report' | 'now'>
  readonly #missed: MissedEditions | null
  readonly #clock: NodeJS.Timeout

  constructor(
    server: HttpServer,
    { standpoint, mesh, runId, version, agents, scrape = (read) => read(), onDefect }: PagesOptions,
  ) {
    const renew = (): void => this.#hub.changed('report', 'now')
    this.watch = new RunWatch(runId, () => setTimeout(renew, REPORT_AFTER_MS).unref())
    const live = { standpoint, watch: this.watch, runId, version }
    this.metrics = new Metrics(live)
    this.#missed = mesh && new MissedEditions(mesh, onDefect)
    this.#hub = new EventHub(liveDocuments(live, this.#missed), onDefect, TICK_MS)
    this.#clock = setInterval(() => this.#hub.changed('now'), NOW_MS).unref()

    const metrics: Route = ({ headers, url }) =>
      scrape(() => this.metrics.text(headers.accept ?? '', wantedBy(url ?? '', agents)).then(ok))
    const routes: [path: string, route: Route][] = [
      ['/', () => livePage(runId)],
      ['/report.html', () => savedReport(this.watch.shown)],
      ['/events', (request, response) => this.#hub.connect(request, response)],
      ['/healthz', () => json({ status: 'ok', run: runId, peer: standpoint.name() })],
      ['/status', () => statusPage(standpoint)],
      ['/metrics', metrics],
    ]
    server.open(new Map(routes), onDefect)
  }

  /** Updates the live page and the metrics with any document but progress. */
  take(document: NodeDocument): void {
    this.watch.take(document)
    this.metrics.take(document)
  }

  /**
   * Updates the live page and the metrics with an agent's progress. `name`: the peer's own, which counts unless the plan has given it one.
   */
  progress(peer: string, name: string | undefined, report: AgentProgress): void {
    this.watch.progress(peer, report)
    const agent = this.watch.plan?.nameOf(peer) ?? name
    if (agent !== undefined) this.metrics.progress(peer, agent, report)
  }

  /** Resolves once no live page has been open for a moment. */
  async unread(): Promise<void> {
    let readAt = this.#hub.clients > 0 ? performance.now() : Number.NEGATIVE_INFINITY
    while (performance.now() - readAt < RELOAD_MS) {
      await sleep(TICK_MS)
      if (this.#hub.clients > 0) readAt = performance.now()
    }
  }

  /** Sends the latest state to all open pages, then ends their streams. */
  close(): void {
    clearInterval(this.#clock)
    this.#hub.changed('report', 'now')
    this.#hub.close()
    this.#missed?.close()
  }
}

async function statusPage(standpoint: Standpoint): Promise<Answer> {
  const status = await standpoint.status()
  return status === null ? plainTextAnswer(503, 'No agent answers at the moment', { 'retry-after': '1' }) : json(status)
}

function wantedBy(url: string, usual: Scope): Wanted {
  const query = URL.parse(url, 'http://localhost')?.searchParams
  const agents = query?.get('agents')
  return {
    agents: agents === 'all' || agents === 'own' ? agents : usual,
    stages: query?.get('stages') === 'all' ? 'all' : 'recent',
  }
}

function livePage(runId: string): Answer {
  const title = `${runId} live`
  const text = 'This page needs JavaScript. /status has the same information as text.'
  const body = renderPage({ title, main: 'live', styles: ['live'], data: null, text, connect: "'self'" })
  // The page has its own policy for scripts, but a page can't set frame-ancestors.
  const headers = { 'content-security-policy': "frame-ancestors 'none'" }
  return { ...ok({ type: 'text/html; charset=utf-8', body }), headers }
}

function savedReport(plan: ShownPlan | null): Answer {
  if (plan === null) return plainTextAnswer(404, 'There is no plan yet')
  const body = reportPage(plan.folder())
  const headers = { 'content-disposition': 'attachment; filename="report.html"' }
  return { ...ok({ type: 'text/html; charset=utf-8', body }), headers }
}

function ok({ type, body }: { readonly type: string; readonly body: string }): Answer {
  return { status: 200, type, body }
}

function json(document: unknown): Answer {
  return ok({ type: 'application/json; charset=utf-8', body: `${JSON.stringify(document)}\n` })
}
