/**
 * A node's read-only web pages: / shows the run live, using /events; /metrics is for Prometheus, /status for scripts,
 * /healthz for health checks.
 *
 * ```ts
 * const server = await startHttp({ host: '127.0.0.1', port: 0, tokenFile: null })
 * const look = openPages(server, { mesh, runId, version, agents: 'own', status: () => status, onDefect: console.error })
 * look.progress(own)
 * await server.close()
 * ```
 */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Mesh } from '../../mesh/mod.ts'
import { renderPage, reportPage } from '../../report/mod.ts'
import type { PeerStatus } from '../control/client-protocol.ts'
import { type AgentProgress, agentProgressSchema } from '../control/feed.ts'
import { EventHub } from './hub.ts'
import { liveDocuments } from './live-report.ts'
import { Metrics, type Scope, type Wanted } from './prometheus.ts'
import { type Answer, type HttpServer, plain, type Route } from './server.ts'
import { RunWatch, type WatchedPlan } from './watch.ts'

export { families } from './families.ts'
export { type HttpOptions, type HttpServer, startHttp } from './server.ts'

export interface PagesOptions {
  readonly mesh: Mesh
  readonly runId: string
  readonly version: string
  /** Whose work /metrics contains, unless the request says it. */
  readonly agents: Scope
  readonly status: () => PeerStatus
  /** Called if a page couldn't be made. */
  readonly onDefect: (error: unknown) => void
}

export interface Pages extends Pick<RunWatch, 'outline' | 'undelivered'> {
  /** Progress of this node itself; the mesh's events have that of the others. */
  progress(progress: AgentProgress): void
  /** Resolves after `lingerMs`, and once no live page has been open for a moment. */
  unread(lingerMs: number): Promise<void>
  /** Sends the latest state to all open pages, then ends their streams. */
  close(): void
}

/** A page that is reloaded is away for less than this. */
const RELOAD_MS = 2000
/** Progress comes once a second from each agent. */
const TICK_MS = 500
const NOW_MS = 1000
/** Waits until the next stage has started, so that making a report doesn't delay it. */
const REPORT_AFTER_MS = 300

/** Call it right after creating the mesh, before the first event. */
export function openPages(server: HttpServer, { mesh, runId, version, agents, status, onDefect }: PagesOptions): Pages {
  const watch = new RunWatch(runId, mesh.name, (change) => {
    if (change === 'progress') hub.changed('now')
    else setTimeout(renew, REPORT_AFTER_MS).unref()
  })
  const metrics = new Metrics({ mesh, watch, runId, version })
  mesh.onEvent((event) => {
    watch.take(event)
    metrics.take(event)
    if (event.type !== 'agent_progress') return
    const parsed = agentProgressSchema.safeParse(event.data)
    if (!parsed.success) return
    watch.progress(event.from, parsed.data)
    metrics.progress(event.from, event.name, parsed.data)
  })
  const hub = new EventHub(liveDocuments({ mesh, watch, runId, version }), onDefect, TICK_MS)
  const renew = () => hub.changed('report', 'now')
  // The elapsed time changes even if nothing else does.
  const clock = setInterval(() => hub.changed('now'), NOW_MS).unref()
  const routes: [path: string, route: Route][] = [
    ['/', () => livePage(runId)],
    ['/report.html', () => savedReport(watch.plan)],
    ['/events', (request, response) => hub.connect(request, response)],
    ['/healthz', () => json({ status: 'ok', run: runId, peer: mesh.name })],
    ['/status', () => json(status())],
    ['/metrics', ({ headers, url }) => metrics.text(headers.accept ?? '', wantedBy(url ?? '', agents)).then(ok)],
  ]
  server.open(new Map(routes), onDefect)
  return {
    progress: (progress) => {
      watch.progress(mesh.peerId, progress)
      metrics.progress(mesh.peerId, mesh.name, progress)
    },
    outline: (plan, outline) => watch.outline(plan, outline),
    undelivered: (plan, reports) => watch.undelivered(plan, reports),
    unread: async (lingerMs) => {
      await sleep(lingerMs)
      let readAt = hub.clients > 0 ? performance.now() : Number.NEGATIVE_INFINITY
      while (performance.now() - readAt < RELOAD_MS) {
        await sleep(TICK_MS)
        if (hub.clients > 0) readAt = performance.now()
      }
    },
    close: () => {
      clearInterval(clock)
      renew()
      hub.close()
    },
  }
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

function savedReport(plan: WatchedPlan | null): Answer {
  if (plan === null) return plain(404, 'There is no plan yet')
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
