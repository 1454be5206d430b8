/** Makes the documents that the live page receives. */

import { now as clock, type Mesh } from '../../mesh/mod.ts'
import { reportOf } from '../../report/deprecated.ts'
import {
  type LaneNow,
  type OpenAgent,
  type PlanNow,
  type ReportData,
  type RunNow,
  type Span,
  slowAgentsNow,
} from '../../report/mod.ts'
import { compareNames } from '../../shared/names.ts'
import { type AgentView, doneShare, timeShare, totalsOf } from '../control/progress.ts'
import type { Documents } from './hub.ts'
import type { RunWatch, WatchedPlan } from './watch.ts'

export interface LiveOptions {
  readonly mesh: Mesh
  readonly watch: RunWatch
  readonly runId: string
  readonly version: string
}

/** Name of the leader; null while there is none. A peer that has gone isn't the leader, even if no other is elected yet. */
export function leaderOf(mesh: Pick<Mesh, 'peerId' | 'peers' | 'status'>): string | null {
  const { leader } = mesh.status()
  if (leader === null || leader.peer === mesh.peerId) return leader?.name ?? null
  const isThere = mesh.peers().some(({ peerId, connected }) => peerId === leader.peer && connected)
  return isThere ? leader.name : null
}

/** `report` is null before the first plan. `now` is null while it doesn't match the latest report. */
export function liveDocuments({ mesh, watch, runId: run, version }: LiveOptions): Documents<'report' | 'now'> {
  // Kept until its data change, because merging all histograms takes time.
  let report: ReportData | null = null
  let revision = 0
  return {
    report() {
      if (watch.plan !== null && revision !== watch.revision)
        report = reportOf(watch.plan.folder(), { madeBy: version, isLive: true })
      revision = watch.revision
      return report
    },
    now(): RunNow | null {
      if (watch.plan !== null && revision !== watch.revision) return null
      const peers = mesh
        .peers()
        .filter(({ role }) => role === 'agent')
        .map(({ name, runtime, version, connected }) => ({ name, runtime, version, connected }))
        .sort((a, b) => compareNames(a.name, b.name))
      const plan = watch.plan && report && planNow(watch.plan, report, clock())
      return { run, node: mesh.name, version, peers, leader: leaderOf(mesh), term: mesh.status().term, plan }
    },
  }
}

export function planNow(
  { view, changedAt, samples }: Pick<WatchedPlan, 'view' | 'changedAt' | 'samples'>,
  report: Pick<ReportData, 'plan' | 'stages'>,
  now: number,
): PlanNow | null {
  const { sequence, agents, openedAt } = view
  const stage = view.stages[sequence - 1]
  if (view.end !== null || stage === undefined) return null
  const from = report.stages.at(-1)?.to ?? 0
  const seconds = (at: number) => from + Math.max(0, at - openedAt) / 1000
  const whole = { sequence, from, to: seconds(now), text: stage.name }
  const { silence, pause, underWay, bytesPerSecond, p99NsMax, bytes: _, failures: __, ...totals } = totalsOf(view, now)
  return {
    plan: report.plan,
    seconds: whole.to,
    notice: [silence || pause, ...underWay].filter((part) => part !== '').join(', '),
    totals: { ...totals, mibPerSecond: bytesPerSecond / 2 ** 20, p99Us: p99NsMax / 1000 },
    slow: slowAgentsNow(agents, stage),
    open: { sequence, ...stage, from, agents: agents.map((agent) => openAgent(agent, timeShare(view, now))) },
    lanes: agents.map((agent) => laneOf(agent, whole, seconds(changedAt.get(agent.peer) ?? openedAt))),
    series: samples.series(sequence, from),
  }
}

/** `whole`: the stage up to now. `stopped`: when the agent stopped running, if it has. */
function laneOf({ name, state }: AgentView, whole: Omit<Span, 'kind'>, stopped: number): LaneNow {
  const span = (kind: Span['kind'], text: string, times = {}): Span => ({
    ...whole,
    ...times,
    kind,
    text: `${whole.text}: ${text}`,
  })
  const [before, after] = [{ to: stopped }, { from: stopped }]
  const spans = {
    working: [span('open', 'running')],
    ready: [span('work', state, before), span('wait', 'waiting for the others', after)],
    failed: [span('failed', state, before), span('wait', 'failed, waiting for the others', after)],
    dead: [span('silent', state, before)],
    excluded: [],
  }
  return { name, spans: spans[state], marks: state === 'dead' ? [{ kind: 'lost', at: stopped, text: 'lost' }] : [] }
}

/** `byTime`: share of the stage's duration that has passed. */
function openAgent(agent: AgentView, byTime: number | null): OpenAgent {
  const { name, state, progress } = agent
  if (progress === null) return { name, state, progress: null }
  const { ops, errors, opsPerSecond, bytesPerSecond, p99Ns, failure = '' } = progress
  const rates = { opsPerSecond, mibPerSecond: bytesPerSecond / 2 ** 20, p99Us: p99Ns / 1000 }
  return { name, state, progress: { ops, errors, ...rates, done: doneShare(agent, byTime), failure } }
}
