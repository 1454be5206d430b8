/**
 * The metrics of a node or a command for Prometheus. Documents and progress only raise counters. Each scrape then fills all samples anew,
 * from those counters and from the watched plan, and the library formats them.
 */

import prom from '@prometheus-io/client'
import { z } from 'zod'
import { runtimeName } from '../../mesh/mod.ts'
import type { DecisionLine, ResultFolder, RunSummary } from '../../results/mod.ts'
import { now as clock } from '../../shared/system/clock.ts'
import { BIN_BOUNDS_NS } from '../../work/results/latency-bins.ts'
import type { NodeDocument } from '../control/client-protocol.ts'
import type { AgentProgress } from '../control/feed.ts'
import type { AgentState } from '../control/progress.ts'
import { silentAfterMs } from '../control/totals.ts'
import { type FamilyKey, families } from './families.ts'
import type { LiveOptions } from './live-report.ts'
import type { ShownPlan } from './watch.ts'
import { AGENTS_MAX, type StageLatency, savedWorkSchema, WorkTally } from './work.ts'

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

/** The counters that a later command can't get from the agents. `elected` and `lost` are terms. */
const savedSchema = z.object({
  uid: z.string(),
  work: savedWorkSchema,
  elected: z.array(z.number()),
  lost: z.array(z.number()),
})

/** Keeps the counters of a node or a command, and writes the text of /metrics for Prometheus. */
export class Metrics {
  readonly #options: LiveOptions
  readonly #registry = new prom.Registry<prom.OpenMetricsContentType>()
  readonly #work = new WorkTally()
  readonly #waits: prom.Histogram
  /** Counters since the node started, or for a command since its plan did. */
  readonly #barriers = { released: 0, unilateral: 0, aborted: 0 }
  readonly #plans = { completed: 0, aborted: 0, quorum_lost: 0, excluded: 0 }
  /** By their terms, because several agents may tell of one. */
  readonly #electedTerms = new Set<number>()
  readonly #lostTerms = new Set<number>()
  readonly #rejected = new Map<string, number>()
  /** Samples of the current scrape: by family, then by name and labels. The library only formats them. */
  readonly #samples = new Map<string, Map<string, object>>()
  /** The plan that `#work` counts, and the one before it, whose progress may arrive late. */
  #uid = ''
  #uidBefore = ''
  /** Of that plan: the last sequence whose barrier is counted, and whether its end is. */
  #countedSequence = -1
  #isEndCounted = false
  /** True from the first scrape on. Without a scraper, results aren't decoded for the counters. */
  #isScraped = false

  constructor(options: LiveOptions) {
    this.#options = options
    this.#registry.setContentType(prom.Registry.OPENMETRICS_CONTENT_TYPE)
    // The library keeps the histogram of waits itself. For each other family, it gets an object that only returns our samples.
    const { waits, ...others } = families
    for (const [key, family] of Object.entries(others)) {
      const get = async () => ({ ...family, values: [...(this.#samples.get(key)?.values() ?? [])] })
      this.#registry.registerMetric({ ...family, get } as unknown as prom.Metric)
    }
    const { name, help } = waits
    this.#waits = new prom.Histogram({ name, help, buckets: WAIT_BOUNDS_SECONDS, registers: [this.#registry] })
  }

  take(document: NodeDocument): void {
    if (document.type === 'observed') {
      const { event, term } = document.observation
      if (event === 'leader.elected' && term !== null) this.#electedTerms.add(term)
      if (event === 'leader.lost' && term !== null) this.#lostTerms.add(term)
    }
    if (document.type === 'decision') {
      const { decision, unilateral, waitedMs } = document
      if (decision.kind === 'start') this.#beginPlan(decision.plan.uid)
      this.#countBarrier({ ...decision, term: decision.ballot.term, waitedMs }, unilateral)
    }
    if (document.type === 'finished') {
      this.#plans[document.status] += 1
      this.#isEndCounted = true
      // The next plan may start before the next scrape.
      if (this.#isScraped) setImmediate(() => this.#countResults())
    }
  }

  #countBarrier(line: Pick<DecisionLine, 'kind' | 'sequence' | 'term' | 'waitedMs'>, unilateral: boolean): void {
    this.#countedSequence = line.sequence
    this.#electedTerms.add(line.term)
    this.#barriers[line.kind === 'abort' ? 'aborted' : unilateral ? 'unilateral' : 'released'] += 1
    if (line.kind === 'release') this.#waits.observe((line.waitedMs ?? 0) / 1000)
  }

  rejected(reason: string): void {
    const count = this.#rejected.get(reason) ?? 0
    if (count > 0 || this.#rejected.size < REASONS_MAX) this.#rejected.set(reason, count + 1)
  }

  progress(peer: string, agent: string, progress: AgentProgress): void {
    // A node that takes no part in a plan learns of it only by its progress.
    if (progress.uid !== this.#uid && !this.#options.standpoint.state().isInPlan) this.#beginPlan(progress.uid)
    if (progress.uid === this.#uid) this.#work.progress(agent, progress, performance.now(), peer)
  }

  /** Returns the counters that a command must keep for one that attaches later. Null before the first plan. */
  saved(): z.infer<typeof savedSchema> | null {
    if (this.#uid === '') return null
    return { uid: this.#uid, work: this.#work.saved(), elected: [...this.#electedTerms], lost: [...this.#lostTerms] }
  }

  /** Takes over the counters that `saved` has returned for this plan, and ignores anything else. Call it at the start of the plan. */
  restore(earlier: unknown): void {
    const saved = savedSchema.safeParse(earlier).data
    if (saved?.uid !== this.#uid) return

    this.#work.restore(saved.work)
    for (const term of saved.elected) this.#electedTerms.add(term)
    for (const term of saved.lost) this.#lostTerms.add(term)
  }

  /** Counts what the results have, and a command hasn't heard. That may be the whole plan: then `earlier` is restored first. */
  conclude(folder: ResultFolder, earlier: unknown): void {
    if (this.#uid === '') {
      this.#beginPlan(this.#options.watch.shown?.uid ?? '')
      this.restore(earlier)
    }
    this.#countResults()
    this.#work.folder(folder)

    const unheard = folder.decisions.filter(({ sequence }) => sequence > this.#countedSequence)
    for (const line of unheard) this.#countBarrier(line, line.unilateral === true)
    const { status } = folder.summary
    if (!this.#isEndCounted && status !== 'running') this.#plans[status] += 1
  }

  /** Begins to count another plan. */
  #beginPlan(uid: string): void {
    if (uid === this.#uid || uid === this.#uidBefore) return
    this.#uidBefore = this.#uid
    this.#uid = uid
    this.#isEndCounted = false
    this.#work.beginPlan()
  }

  /** Raises the agents' counters to their results in the finished stages. */
  #countResults(): void {
    const watched = this.#options.watch.plan
    if (watched?.uid !== this.#uid) return
    for (const { sequence, agents } of watched.results().stages) {
      for (const agent of agents) this.#work.result(sequence, agent)
    }
  }

  /** Returns OpenMetrics for clients that request it, such as Prometheus, and else the older text format. */
  async text(accept: string, wanted: Wanted): Promise<{ type: string; body: string }> {
    this.#isScraped = true
    this.#countResults()
    this.#fill(wanted)
    const body = await this.#registry.metrics()
    if (accept.includes('application/openmetrics-text')) return { type: prom.Registry.OPENMETRICS_CONTENT_TYPE, body }
    return { type: prom.Registry.PROMETHEUS_CONTENT_TYPE, body: withTotalInCounterNames(body) }
  }

  /** Makes all samples of one scrape. */
  #fill({ agents: scope, stages }: Wanted): void {
    this.#samples.clear()
    const { watch, standpoint, runId: run, version } = this.#options
    this.#set('info', 1, { run, peer: standpoint.name(), peer_id: standpoint.peerId, version, runtime: runtimeName() })
    this.#fillMesh()
    this.#fillCounters()
    const own = watch.plan?.nameOf(standpoint.peerId) ?? standpoint.name()
    const isChosen = (agent: string) => scope === 'all' || agent === own
    // Counters that stand still would look like an outage of the storage. Without them, Prometheus shows a gap.
    const isLoadKnown = !standpoint.isCutOff()
    const now = performance.now()
    if (isLoadKnown) this.#fillWork(isChosen, now)

    const watched = watch.shown
    const { plan = 0, sequence = 0, stages: planned = [] } = watched?.view ?? {}
    this.#set('plan', plan)
    this.#set('planSequence', Math.min(sequence, planned.length))
    this.#set('planStages', planned.length)
    if (watched === null) return
    this.#fillAgents(watched, isChosen, isLoadKnown)
    const summary = watched.summary()
    const finished = stages === 'all' ? summary.stages : summary.stages.slice(-FINISHED_STAGES)
    this.#fillStages({ ...summary, stages: finished }, isChosen)
    this.#fillAnswers(summary)
    if (watched.uid !== this.#uid || !isLoadKnown) return
    this.#fillLatencies(watched, this.#work.latencies(isChosen, stages === 'all' ? Infinity : RECENT_STAGES, now))
  }

  #fillWork(isChosen: (agent: string) => boolean, now: number): void {
    for (const [agent, [ops = 0, bytes = 0, errors = 0]] of this.#work.totals(now)) {
      if (!isChosen(agent)) continue
      this.#set('agentOps', ops, { agent })
      this.#set('agentBytes', bytes, { agent })
      this.#set('agentErrors', errors, { agent })
    }
  }

  #fillLatencies({ view }: ShownPlan, latencies: readonly StageLatency[]): void {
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
    const { standpoint } = this.#options
    const { term, isInPlan, clock: measured } = standpoint.state()
    const leader = standpoint.leader()
    for (const group of Map.groupBy(standpoint.peers(), (peer) => `${peer.role} ${peer.connected}`).values()) {
      const [peer] = group
      if (peer !== undefined) this.#set('peers', group.length, { role: peer.role, connected: `${peer.connected}` })
    }
    this.#set('isLeader', standpoint.isLeader() ? 1 : 0)
    if (leader !== null) this.#set('leader', 1, { leader })
    this.#set('term', term)
    this.#set('planRunning', isInPlan ? 1 : 0)
    if (measured === null) return
    this.#set('clockOffset', measured.offsetMs / 1000)
    this.#set('roundTrip', measured.roundTripMs / 1000)
  }

  #fillCounters(): void {
    for (const [outcome, count] of Object.entries(this.#barriers)) this.#set('barriers', count, { outcome })
    for (const [status, count] of Object.entries(this.#plans)) this.#set('plans', count, { status })
    for (const [reason, count] of this.#rejected) this.#set('rejected', count, { reason })
    this.#set('leadersElected', this.#electedTerms.size)
    this.#set('leadersLost', this.#lostTerms.size)
    const { user, system } = process.cpuUsage()
    this.#set('cpu', (user + system) / 1e6)
    this.#set('memory', process.memoryUsage.rss())
    this.#set('started', performance.timeOrigin / 1000)
  }

  #fillAgents({ view }: ShownPlan, isChosen: (agent: string) => boolean, isLoadKnown: boolean): void {
    const isLeader = this.#options.standpoint.isLeader()
    const now = clock()
    for (const one of view.agents.slice(0, AGENTS_MAX)) {
      const { name: agent, progress } = one
      const state = view.end === null ? one.state : AFTER_END[one.state]
      // A lost agent can't report itself, so the leader does.
      if (isChosen(agent) || (isLeader && state === 'dead')) this.#set('agentState', 1, { agent, state })
      if (!isChosen(agent) || !isLoadKnown || progress === null || view.end !== null) continue

      const isWorking = state === 'working'
      const done = state === 'ready' ? 1 : progress.done
      if (done !== null) this.#set('agentDone', done, { agent })

      // The rate is unknown if the report is old, or if the agent is only cut off and may still load the storage.
      const isReportOld = isWorking && now - (one.heardAt ?? now) >= silentAfterMs(view.agents)
      const mayBeCutOff = state === 'dead' && !one.hasEnded
      if (isReportOld || mayBeCutOff) continue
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
    const samples = this.#samples.getOrInsertComputed(key, () => new Map())
    samples.set(suffix + JSON.stringify(labels), { metricName: families[key].name + suffix, labels, value })
  }
}

/** For the older format: turns `# HELP ops ...` and `# TYPE ops counter` into `# HELP ops_total ...` and `# TYPE ops_total counter`. */
function withTotalInCounterNames(text: string): string {
  return text.replace(/^# HELP (\S+) (.*)\n# TYPE \1 counter$/gm, '# HELP $1_total $2\n# TYPE $1_total counter')
}
