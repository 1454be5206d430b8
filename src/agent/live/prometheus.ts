/** The metrics of this node for Prometheus. */

import prom from 'prom-client'
import { BIN_BOUNDS_NS } from '../../io/mod.ts'
import { type MeshEvent, runtimeName } from '../../mesh/mod.ts'
import type { RunSummary } from '../../results/mod.ts'
import type { AgentProgress } from '../control/feed.ts'
import type { AgentState } from '../control/progress.ts'
import { type FamilyKey, families } from './families.ts'
import { type LiveOptions, leaderOf } from './live-report.ts'
import type { WatchedPlan } from './watch.ts'
import { AGENTS_MAX, type StageLatency, WorkTally } from './work.ts'

/** No whole numbers, because the two text formats write those differently. */
const WAIT_BOUNDS_SECONDS = [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 12.5, 62.5, 312.5]
/** Maximum number of rows about finished stages; the oldest are dropped. */
const STAGE_ROWS_MAX = 10_000
/** Stages with a histogram in the usual answer. The ones before the running stage stay, so that a scrape sees their end. */
const RECENT_STAGES = 3
/** Finished stages with results in the usual answer: all of a short plan. */
const FINISHED_STAGES = 5
/** Limit on label values; further reasons for rejecting a message aren't counted. */
const REASONS_MAX = 64

type Labels = Readonly<Record<string, string | number>>
/** Whose work is in the answer: this node's, or that of all agents as far as this node knows it. */
export type Scope = 'own' | 'all'

export interface Wanted {
  readonly agents: Scope
  readonly stages: 'recent' | 'all'
}

const QUANTILES = Object.entries({
  0.5: 'p50Us',
  0.9: 'p90Us',
  0.95: 'p95Us',
  0.99: 'p99Us',
  0.999: 'p999Us',
  '1.0': 'maxUs',
} as const)

/** States of agents once the plan has ended. */
const AFTER_END = {
  working: 'finished',
  ready: 'finished',
  failed: 'failed',
  dead: 'dead',
  excluded: 'excluded',
} as const satisfies Readonly<Record<AgentState, string>>

export class Metrics {
  readonly #options: LiveOptions
  readonly #registry = new prom.Registry<prom.OpenMetricsContentType>()
  readonly #work = new WorkTally()
  readonly #waits: prom.Histogram
  /** Counters since the node started. */
  readonly #barriers = { released: 0, unilateral: 0, aborted: 0 }
  readonly #plans = { completed: 0, aborted: 0, quorum_lost: 0, excluded: 0 }
  readonly #leaders = { leader_elected: 0, leader_lost: 0 }
  readonly #rejected = new Map<string, number>()
  /** Samples of the current scrape: by family, then by name and labels. The library only formats them. */
  readonly #samples = new Map<string, Map<string, object>>()
  /** The plan that `#work` counts, and the one before it, whose progress may arrive late. */
  #uid = ''
  #uidBefore = ''
  #isScraped = false

  constructor(options: LiveOptions) {
    this.#options = options
    this.#registry.setContentType(prom.Registry.OPENMETRICS_CONTENT_TYPE)
    const { waits, ...others } = families
    for (const [key, family] of Object.entries(others)) {
      const get = async () => ({ ...family, values: [...(this.#samples.get(key)?.values() ?? [])] })
      this.#registry.registerMetric({ ...family, get } as unknown as prom.Metric)
    }
    const { name, help } = waits
    this.#waits = new prom.Histogram({ name, help, buckets: WAIT_BOUNDS_SECONDS, registers: [this.#registry] })
  }

  take(event: MeshEvent): void {
    if (event.type === 'leader_elected' || event.type === 'leader_lost') this.#leaders[event.type] += 1
    if (event.type === 'rejected' || event.type === 'refused') {
      const count = this.#rejected.get(event.reason) ?? 0
      if (count > 0 || this.#rejected.size < REASONS_MAX) this.#rejected.set(event.reason, count + 1)
    }
    if (event.type === 'plan_finished') this.#plans[event.status] += 1
    if (event.type === 'decided')
      this.#barriers[event.decision.kind === 'abort' ? 'aborted' : event.unilateral ? 'unilateral' : 'released'] += 1
    if (event.type === 'decided' && event.decision.kind === 'release') this.#waits.observe(event.waitedMs / 1000)
    if (event.type === 'decided' && event.decision.kind === 'start') this.#follow(event.decision.plan.uid)
    // The next plan may start before the next scrape.
    if (event.type === 'plan_finished' && this.#isScraped) setImmediate(() => this.#countResults())
  }

  progress(peer: string, name: string, progress: AgentProgress): void {
    // A node that takes no part in a plan learns of it only by its progress.
    if (progress.uid !== this.#uid && this.#options.mesh.status().plan === null) this.#follow(progress.uid)
    if (progress.uid === this.#uid) this.#work.progress(this.#nameOf(peer) ?? name, progress, performance.now())
  }

  /** A plan gives different names to peers that have the same one. */
  #nameOf(peer: string): string | undefined {
    return this.#options.watch.plan?.view.agents.find((agent) => agent.peer === peer)?.name
  }

  #follow(uid: string): void {
    if (uid === this.#uid || uid === this.#uidBefore) return
    this.#uidBefore = this.#uid
    this.#uid = uid
    this.#work.beginPlan()
  }

  #countResults(): void {
    const watched = this.#options.watch.plan
    if (watched?.uid !== this.#uid) return
    for (const { sequence, agents } of watched.results().stages) {
      for (const agent of agents) this.#work.result(sequence, agent)
    }
  }

  /**
   * OpenMetrics for clients that request it, such as Prometheus, else the older text format, which writes `_total` in the
   * names of counters too.
   */
  async text(accept: string, wanted: Wanted): Promise<{ type: string; body: string }> {
    this.#isScraped = true
    this.#countResults()
    this.#fill(wanted)
    const body = await this.#registry.metrics()
    if (accept.includes('application/openmetrics-text')) return { type: prom.Registry.OPENMETRICS_CONTENT_TYPE, body }
    const plain = body.replace(
      /^# HELP (\S+) (.*)\n# TYPE \1 counter$/gm,
      '# HELP $1_total $2\n# TYPE $1_total counter',
    )
    return { type: prom.Registry.PROMETHEUS_CONTENT_TYPE, body: plain }
  }

  #fill({ agents: scope, stages }: Wanted): void {
    this.#samples.clear()
    const { watch, mesh, runId: run, version } = this.#options
    this.#set('info', 1, { run, peer: mesh.name, peer_id: mesh.peerId, version, runtime: runtimeName() })
    this.#fillMesh()
    this.#fillCounters()
    const own = this.#nameOf(mesh.peerId) ?? mesh.name
    const isChosen = (agent: string) => scope === 'all' || agent === own
    const now = performance.now()
    for (const [agent, [ops = 0, bytes = 0, errors = 0]] of this.#work.totals(now)) {
      if (!isChosen(agent)) continue
      this.#set('agentOps', ops, { agent })
      this.#set('agentBytes', bytes, { agent })
      this.#set('agentErrors', errors, { agent })
    }
    const watched = watch.plan
    const { plan = 0, sequence = 0, stages: planned = [] } = watched?.view ?? {}
    this.#set('plan', plan)
    this.#set('planSequence', Math.min(sequence, planned.length))
    this.#set('planStages', planned.length)
    if (watched === null) return
    this.#fillAgents(watched, scope)
    const summary = watched.summary()
    this.#fillStages(
      stages === 'all' ? summary : { ...summary, stages: summary.stages.slice(-FINISHED_STAGES) },
      isChosen,
    )
    this.#fillAnswers(summary)
    if (watched.uid !== this.#uid) return
    this.#fillLatencies(watched, this.#work.latencies(isChosen, stages === 'all' ? Infinity : RECENT_STAGES, now))
  }

  #fillLatencies({ view }: WatchedPlan, latencies: readonly StageLatency[]): void {
    for (const { sequence, op, totalNs, below } of latencies) {
      const labels = { plan: view.plan, sequence, stage: view.stages[sequence - 1]?.name ?? '', op }
      for (const [bin, count] of below.entries()) {
        const ns = BIN_BOUNDS_NS[bin]
        this.#set('latency', count, { ...labels, le: ns === undefined ? '+Inf' : ns / 1e9 }, '_bucket')
      }
      this.#set('latency', totalNs / 1e9, labels, '_sum')
      this.#set('latency', below.at(-1) ?? 0, labels, '_count')
    }
  }

  #fillMesh(): void {
    const { mesh } = this.#options
    const { role, term, plan, clock } = mesh.status()
    const leader = leaderOf(mesh)
    for (const group of Map.groupBy(mesh.peers(), (peer) => `${peer.role} ${peer.connected}`).values()) {
      for (const peer of group.slice(0, 1))
        this.#set('peers', group.length, { role: peer.role, connected: `${peer.connected}` })
    }
    this.#set('isLeader', role === 'leader' ? 1 : 0)
    if (leader !== null) this.#set('leader', 1, { leader })
    this.#set('term', term)
    this.#set('planRunning', plan === null ? 0 : 1)
    if (clock === null) return
    this.#set('clockOffset', clock.offsetMs / 1000)
    this.#set('roundTrip', clock.roundTripMs / 1000)
  }

  #fillCounters(): void {
    for (const [outcome, count] of Object.entries(this.#barriers)) this.#set('barriers', count, { outcome })
    for (const [status, count] of Object.entries(this.#plans)) this.#set('plans', count, { status })
    for (const [reason, count] of this.#rejected) this.#set('rejected', count, { reason })
    this.#set('leadersElected', this.#leaders.leader_elected)
    this.#set('leadersLost', this.#leaders.leader_lost)
    const { user, system } = process.cpuUsage()
    this.#set('cpu', (user + system) / 1e6)
    this.#set('memory', process.memoryUsage.rss())
    this.#set('started', performance.timeOrigin / 1000)
  }

  #fillAgents({ view }: WatchedPlan, scope: Scope): void {
    const { mesh } = this.#options
    const lost = new Set(mesh.peers().flatMap(({ peerId, connected }) => (connected ? [] : [peerId])))
    const isLeader = leaderOf(mesh) === mesh.name
    for (const one of view.agents.slice(0, AGENTS_MAX)) {
      const { name: agent, peer, progress } = one
      const state = lost.has(peer) ? 'dead' : view.end === null ? one.state : AFTER_END[one.state]
      const isOwn = scope === 'all' || peer === mesh.peerId
      // A lost agent can't report itself.
      if (isOwn || (isLeader && state === 'dead')) this.#set('agentState', 1, { agent, state })
      if (!isOwn || progress === null || view.end !== null) continue
      const isWorking = state === 'working'
      const done = state === 'ready' ? 1 : progress.done
      if (done !== null) this.#set('agentDone', done, { agent })
      this.#set('agentOpsRate', isWorking ? progress.opsPerSecond : 0, { agent })
      this.#set('agentBytesRate', isWorking ? progress.bytesPerSecond : 0, { agent })
      if (isWorking) this.#set('agentP99', progress.p99Ns / 1e9, { agent })
    }
  }

  #fillStages({ plan, stages }: RunSummary, isChosen: (agent: string) => boolean): void {
    const rows = stages.flatMap(({ sequence, name: stage, agents }) =>
      agents
        .filter(({ name }) => isChosen(name))
        .map(({ name: agent, ops, seconds }) => ({ labels: { plan, sequence, stage, agent }, ops, seconds })),
    )
    for (const { labels, ops, seconds } of rows.slice(-STAGE_ROWS_MAX)) {
      this.#set('stageSeconds', seconds, labels)
      for (const figures of ops) {
        const ofOp = { ...labels, op: figures.op }
        this.#set('stageBytes', figures.bytes, ofOp)
        this.#set('stageErrors', figures.errors, ofOp)
        for (const [quantile, key] of QUANTILES) this.#set('stageLatency', figures[key] / 1e6, { ...ofOp, quantile })
        this.#set('stageLatency', (figures.meanUs * figures.count) / 1e6, ofOp, '_sum')
        this.#set('stageLatency', figures.count, ofOp, '_count')
      }
    }
  }

  #fillAnswers({ plan, verdict, answers }: RunSummary): void {
    this.#set('verdict', 1, { plan, verdict })
    const rows = answers.flatMap(({ name: stage, metrics }) => metrics.map((reading) => ({ stage, ...reading })))
    for (const { stage, name: metric, op, unit, value } of rows.slice(-STAGE_ROWS_MAX)) {
      this.#set('answer', value, { plan, stage, metric, op: op ?? 'all', unit })
    }
  }

  /** `suffix`: for the parts of histograms and summaries. */
  #set(key: FamilyKey, value: number, labels: Labels = {}, suffix = ''): void {
    const samples = this.#samples.get(key) ?? new Map<string, object>()
    samples.set(suffix + JSON.stringify(labels), { metricName: families[key].name + suffix, labels, value })
    this.#samples.set(key, samples)
  }
}
