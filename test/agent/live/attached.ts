/** The pages of a command that attaches to a made-up history just before its stage ends. */

import type { AskedMesh } from '../../../src/agent/control/ask-peers.ts'
import type { ClientRequest, NodeDocument } from '../../../src/agent/control/client-protocol.ts'
import type { Decision, StageReport } from '../../../src/barrier/mod.ts'
import type { PeerInfo } from '../../../src/mesh/mod.ts'
import type { PlanNow } from '../../../src/report/mod.ts'
import { outlineOfPlan } from '../../../src/results/folder/reader.ts'
import { decodeReport } from '../../../src/results/reports/stage-report.ts'
import { sumOf } from '../../../src/results/reports/stage-result.ts'
import type { History } from '../../results/histories.ts'
import { openPages } from './made-up-feed.ts'

export interface Attaching {
  /** The followed agent passes on the editions of this many agents. Default: of all. */
  readonly held?: number
  /** The editions that an agent passed on come from this history instead. The command has followed another agent since. */
  readonly earlier?: History
  /** They don't answer, and don't report. */
  readonly lost?: readonly string[]
  /** They report, but the command can't reach them or their witnesses. */
  readonly unreachable?: readonly string[]
}

export interface Attached {
  readonly url: string
  /** For each request, the name of the peer and the agent that it was asked about. */
  readonly asked: readonly (readonly [peer: string, about: string])[]
  /** Reads the page's events until one about the running stage is wanted, and returns it. */
  planNow(isWanted: (plan: PlanNow) => boolean): Promise<PlanNow>
}

export async function attachTo(
  history: History,
  { held, earlier, lost = [], unreachable = [] }: Attaching = {},
): Promise<Attached> {
  const { start, decisions } = history.run()
  const editions = reportsIn(decisions)
  const asked: [string, string][] = []
  const peers = start.members.map(
    ({ peer, name }) => ({ peerId: peer, name, role: 'agent', addrs: [] as string[] }) as unknown as PeerInfo,
  )

  const openClient = async (peerId: string) => {
    const { promise: request, resolve: send } = Promise.withResolvers<ClientRequest>()
    async function* answers(): AsyncGenerator<NodeDocument> {
      const wanted = await request
      if (wanted.type !== 'editions') return
      asked.push([peers.find((peer) => peer.peerId === peerId)?.name ?? '', wanted.name])
      if (!unreachable.includes(wanted.name))
        yield { type: 'editions', editions: editions.filter(({ name }) => name === wanted.name) }
    }
    return { send: async (one: ClientRequest) => send(one), documents: answers(), close: async () => {} }
  }
  const mesh = { peerId: 'command', peers: () => peers, openClient } as unknown as AskedMesh
  const { url, pages } = await openPages(history.names, { mesh, isAttached: true })
  const take = (document: NodeDocument): void => pages.take(document, peers[0] as PeerInfo)

  take({ type: 'decision', decision: start, unilateral: false, waitedMs: 0 })
  pages.outline(start.plan, await outlineOfPlan(start.spec.yaml, history.names))
  take({ type: 'editions', editions: (earlier ? reportsIn(earlier.run().decisions) : editions).slice(0, held) })
  for (const { peer, name, payload } of editions) {
    const { stats, seconds } = decodeReport(payload).result
    const { ops, bytes, errors } = sumOf(stats)
    const rates = { opsPerSecond: ops / seconds, bytesPerSecond: bytes / seconds, p99Ns: 0, done: null }
    if (!lost.includes(name))
      take({ type: 'progress', peer, sequence: 1, progress: { seconds, ops, bytes, errors, ...rates } })
  }
  const dead = start.members.flatMap(({ peer, name }) => (lost.includes(name) ? peer : []))
  take({
    type: 'digest',
    digest: { plan: start.plan, sequence: 1, digestSequence: 1, ready: [], failed: [], waiting: [], dead },
  })

  return { url, asked, planNow: (isWanted) => firstPlanNow(url, isWanted) }
}

function reportsIn(decisions: readonly Decision[]): StageReport[] {
  return decisions.flatMap((decision) => (decision.kind === 'start' ? [] : decision.reports))
}

async function firstPlanNow(url: string, isWanted: (plan: PlanNow) => boolean): Promise<PlanNow> {
  const { body } = await fetch(`${url}/events`)
  let rest = ''
  for await (const text of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    const events = (rest + text).split('\n\n')
    rest = events.pop() ?? ''
    for (const event of events.filter((one) => one.startsWith('event: now'))) {
      const { plan } = JSON.parse(event.slice(event.indexOf('{')))
      if (plan !== null && isWanted(plan)) return plan
    }
  }
  throw new Error('The page got no such state')
}
