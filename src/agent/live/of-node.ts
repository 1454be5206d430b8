/** The pages of `paceline node`, which has its news from the mesh. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Mesh, MeshEvent } from '../../mesh/mod.ts'
import { now } from '../../shared/system/clock.ts'
import type { NodeDocument, PeerStatus } from '../control/client-protocol.ts'
import { agentProgressSchema } from '../control/feed.ts'
import { observationOf } from '../control/observations.ts'
import type { Observer } from '../observer.ts'
import { Pages, type PagesOptions } from './pages.ts'
import type { HttpServer } from './server.ts'
import type { Standpoint } from './standpoint.ts'

export interface NodePagesOptions extends Omit<PagesOptions, 'standpoint' | 'scrape'> {
  readonly mesh: Mesh
  readonly status: () => PeerStatus
}

export interface NodePages
  extends Required<Pick<Observer, 'log' | 'progress' | 'outline' | 'editions' | 'undelivered'>> {
  /** Resolves after `lingerMs`, and once no live page has been open for a moment. */
  unread(lingerMs: number): Promise<void>
  close(): void
}

/** Only the node that took the plan hears the reason. */
const WITHDRAWN =
  'The agents gave up its start, and the command that submitted it says why. This node waits for the next plan.'

/**
 * Starts serving a node's live pages, metrics and status on `server`, and feeds them with the mesh's events. Call it right after creating
 * the mesh, before the first event.
 */
export function openNodePages(server: HttpServer, { mesh, status, ...options }: NodePagesOptions): NodePages {
  const pages = new Pages(server, { ...options, mesh, standpoint: standpointOf(mesh, status) })
  mesh.onEvent((event) => {
    if (event.type === 'rejected' || event.type === 'refused') pages.metrics.rejected(event.reason)
    if (event.type === 'plan_withdrawn') pages.watch.failToStart(WITHDRAWN)
    if (event.type === 'agent_progress') {
      const parsed = agentProgressSchema.safeParse(event.data)
      if (parsed.success) pages.progress(event.from, event.name, parsed.data)
      return
    }

    const observation = observationOf(event, mesh.name, now())
    if (observation !== null) pages.take({ type: 'observed', observation })
    const document = documentOf(event)
    if (document !== null) pages.take(document)
  })

  return {
    log(event) {
      // The log says where the results are. The next plan may begin while they are written.
      if (event.event === 'run.finished' && event.plan === pages.watch.plan?.view.plan)
        pages.watch.resultsDir = event.results || null
    },
    progress: (progress) => pages.progress(mesh.peerId, mesh.name, progress),
    outline: (plan, outline) => pages.watch.outline(plan, outline),
    editions: (plan, editions) => pages.watch.editions(plan, editions),
    undelivered: (plan, reports) => pages.watch.undelivered(plan, reports),
    unread: (lingerMs) => sleep(lingerMs).then(() => pages.unread()),
    close: () => pages.close(),
  }
}

/** What a command that follows this node would get. */
function documentOf(event: MeshEvent): NodeDocument | null {
  switch (event.type) {
    case 'decided':
      return { ...event, type: 'decision' }
    case 'plan_finished':
      return { ...event, type: 'finished' }
    case 'members_changed':
      return { type: 'members', sequence: event.change.sequence, members: event.change.members }
    case 'progress':
      return { type: 'digest', digest: event.digest }
    default:
      return null
  }
}

function standpointOf(mesh: Mesh, status: () => PeerStatus): Standpoint {
  return {
    name: () => mesh.name,
    peerId: mesh.peerId,
    source: () => mesh.name,
    peers: () => mesh.peers(),
    leader: () => leaderOf(mesh),
    isLeader: () => mesh.status().role === 'leader',
    isCutOff: () => false,
    newsSince: () => Number.NEGATIVE_INFINITY,
    state() {
      const { term, clock, plan } = mesh.status()
      return { term, clock, isInPlan: plan !== null }
    },
    status: async () => status(),
  }
}

/** Name of the leader; null while there is none. A peer that has gone isn't the leader, even if no other is elected yet. */
export function leaderOf(mesh: Pick<Mesh, 'peerId' | 'peers' | 'status'>): string | null {
  const { leader } = mesh.status()
  if (leader === null || leader.peer === mesh.peerId) return leader?.name ?? null
  const isThere = mesh.peers().some(({ peerId, connected }) => peerId === leader.peer && connected)
  return isThere ? leader.name : null
}
