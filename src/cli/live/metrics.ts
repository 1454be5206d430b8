/** The metrics of this node for Prometheus. */

import prom from 'prom-client'
import { BIN_BOUNDS_NS } from '../../io/mod.ts'
import { type Mesh, type MeshEvent, runtimeName } from '../../mesh/mod.ts'
import type { AgentProgress } from '../control/feed.ts'
import type { AgentState } from '../control/progress.ts'
import type { Figures, RunSummary } from '../results/mod.ts'
import { type FamilyKey, families } from './families.ts'
import { leaderOf } from './live.ts'
import { Tally } from './tally.ts'
import type { RunWatch, Watched } from './watch.ts'
import { AGENTS_MAX, type StageLatency, WorkTally } from './work.ts'

/** No whole numbers, because the two text formats write those differently. */
const WAIT_BOUNDS_SECONDS = [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 12.5, 62.5, 312.5]
/** Maximum number of rows about finished stages; the oldest are dropped. */
const STAGE_ROWS_MAX = 10_000
/** Stages with a histogram in the usual answer. The ones before the running stage stay, so that a scrape sees their end. */
const RECENT_STAGES = 3
/** Finished stages with results in the usual answer: all of a short plan. */
const FINISHED_STAGES = 5

export interface MetricsOptions {
  readonly mesh: Mesh
  readonly watch: RunWatch
  readonly runId: string
  readonly version: string
}

type Labels = Readonly<Record<string, string | number>>
/** Whose work is in the answer: this node's, or that of all agents as far as this node knows it. */
export type Scope = 'own' | 'all'

export interface Wanted {
  readonly agents: Scope
  readonly stages: 'recent' | 'all'
}

interface Sample {
  readonly metricName: string
  readonly labels: Labels
  readonly value: number
}

/** States of agents once the plan has ended. */
const AFTER_END = {
  working: 'finished',
  ready: 'finished',
  failed: 'failed',
  dead: 'dead',
  excluded: 'excluded',
} as const satisfies Readonly<Record<AgentState, string>>

export interface MetricsText {
  readonly type: string
  readonly body: string
}

export class Metrics {
  readonly #options: MetricsOptions
  readonly #registry = new prom.Registry<prom.OpenMetricsContentType>()
  readonly #tally = new Tally()
  readonly #work = new WorkTally()
  readonly #sets = new Map<FamilyKey, (labels: Labels, value: number) => void>()
  readonly #waits: prom.Histogram
  /** Families whose samples come from our own histograms: the library only takes single observations. */
  readonly #samples: Record<'latency' | 'stageLatency', Sample[]> = { latency: [], stageLatency: [] }
  /** The plan that `#work` counts, and the one before it, whose progress may arrive late. */
  #uid = ''
  #uidBefore = ''
  #isScraped = false

  constructor(options: MetricsOptions) {
    this.#options = options
    this.#registry.setContentType(prom.Registry.OPENMETRICS_CONTENT_TYPE)
    const registers = [this.#registry]
    for (const key of familyKeys()) {
      const { name, help, type, labels } = families[key]
      const config = { name, help, labelNames: [...labels], registers }
      if (type === 'gauge') {
        const gauge = new prom.Gauge(config)
        this.#sets.set(key, (of, value) => gauge.set(of, value))
      } else if (type === 'counter') {
        const counter = new prom.Counter(config)
        this.#sets.set(key, (of, value) => counter.inc(of, value))
      }
    }
    const { waits } = families
    this.#waits = new prom.Histogram({ name: waits.name, help: waits.help, buckets: WAIT_BOUNDS_SECONDS, registers })
    for (const key of ['latency', 'stageLatency'] as const) {
      const { name, help, type } = families[key]
      const metric = new (type === 'summary' ? prom.Summary : prom.Histogram)({ name, help, registers })
      const get = async () => ({ name, help, type, values: this.#samples[key] })
      Object.assign(metric, { get, getForPromString: get })
    }
  }

  take(event: MeshEvent): void {
    this.#tally.take(event)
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
    if (watched?.plan.uid !== this.#uid) return
    for (const { sequence, agents } of watched.results().stages) {
      for (const agent of agents) this.#work.result(sequence, agent)
    }
  }

  /**
   * OpenMetrics for clients that request it, such as Prometheus, else the older text format, which writes `_total` in the
   * names of counters too.
   */
  async text(accept: string, wanted: Wanted): Promise<MetricsText> {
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
    this.#samples.latency = []
    this.#samples.stageLatency = []
    for (const key of familyKeys()) {
      if (key !== 'waits') this.#registry.getSingleMetric(families[key].name)?.reset()
    }
    const { watch, mesh, runId: run, version } = this.#options
    this.#set('info', 1, { run, peer: mesh.name, peer_id: mesh.peerId, version, runtime: runtimeName() })
    this.#fillMesh()
    this.#fillTally()
    this.#fillProcess()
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
    if (watched === null) return
    this.#fillPlan(watched, scope)
    const summary = watched.results().summary(watched.end())
    this.#fillStages(
      stages === 'all' ? summary : { ...summary, stages: summary.stages.slice(-FINISHED_STAGES) },
      isChosen,
    )
    this.#fillAnswers(summary)
    if (watched.plan.uid !== this.#uid) return
    this.#fillLatencies(watched, this.#work.latencies(isChosen, stages === 'all' ? Infinity : RECENT_STAGES, now))
  }

  #fillLatencies({ view }: Watched, latencies: readonly StageLatency[]): void {
    for (const { sequence, op, totalNs, below } of latencies) {
      const labels = { plan: view.plan, sequence, stage: view.stages[sequence - 1]?.name ?? '', op }
      for (const [bin, count] of below.entries()) {
        const ns = BIN_BOUNDS_NS[bin]
        this.#add('latency', '_bucket', count, { ...labels, le: ns === undefined ? '+Inf' : ns / 1e9 })
      }
      this.#add('latency', '_sum', totalNs / 1e9, labels)
      this.#add('latency', '_count', below.at(-1) ?? 0, labels)
    }
  }

  #fillMesh(): void {
    const { mesh } = this.#options
    const { role, term, plan, clock } = mesh.status()
    const leader = leaderOf(mesh)
    const peers = Map.groupBy(mesh.peers(), (peer) => `${peer.role} ${peer.connected}`)
    for (const group of peers.values()) {
      const [first] = group
      if (first !== undefined)
        this.#set('peers', group.length, { role: first.role, connected: String(first.connected) })
    }
    this.#set('isLeader', role === 'leader' ? 1 : 0)
    if (leader !== null) this.#set('leader', 1, { leader })
    this.#set('term', term)
    this.#set('planRunning', plan === null ? 0 : 1)
    if (clock === null) return
    this.#set('clockOffset', clock.offsetMs / 1000)
    this.#set('roundTrip', clock.roundTripMs / 1000)
  }

  #fillTally(): void {
    const { barriers, plans, rejected, leadersElected, leadersLost } = this.#tally
    for (const [outcome, count] of Object.entries(barriers)) this.#set('barriers', count, { outcome })
    for (const [status, count] of Object.entries(plans)) this.#set('plans', count, { status })
    for (const [reason, count] of rejected) this.#set('rejected', count, { reason })
    this.#set('leadersElected', leadersElected)
    this.#set('leadersLost', leadersLost)
  }

  #fillProcess(): void {
    const { user, system } = process.cpuUsage()
    this.#set('cpu', (user + system) / 1e6)
    this.#set('memory', process.memoryUsage.rss())
    this.#set('started', performance.timeOrigin / 1000)
  }

  #fillPlan(watched: Watched, scope: Scope): void {
    const { view } = watched
    const { mesh } = this.#options
    this.#set('plan', view.plan)
    this.#set('planSequence', Math.min(view.sequence, view.stages.length))
    this.#set('planStages', view.stages.length)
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
        for (const [quantile, us] of quantilesOf(figures))
          this.#add('stageLatency', '', us / 1e6, { ...ofOp, quantile })
        this.#add('stageLatency', '_sum', (figures.meanUs * figures.count) / 1e6, ofOp)
        this.#add('stageLatency', '_count', figures.count, ofOp)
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

  #add(key: 'latency' | 'stageLatency', suffix: string, value: number, labels: Labels): void {
    this.#samples[key].push({ metricName: families[key].name + suffix, labels, value })
  }

  #set(key: FamilyKey, value: number, labels: Labels = {}): void {
    this.#sets.get(key)?.(labels, value)
  }
}

function familyKeys(): FamilyKey[] {
  return Object.keys(families).filter((key): key is FamilyKey => key in families)
}

function quantilesOf({ p50Us, p90Us, p95Us, p99Us, p999Us, maxUs }: Figures): [quantile: string, us: number][] {
  return [
    ['0.5', p50Us],
    ['0.9', p90Us],
    ['0.95', p95Us],
    ['0.99', p99Us],
    ['0.999', p999Us],
    ['1.0', maxUs],
  ]
}
