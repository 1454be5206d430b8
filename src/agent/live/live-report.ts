/** Makes the documents that the live page receives. */

import type { RunSummary } from '../../criteria/mod.ts'
import {
  isUnheard,
  type LaneNow,
  machinesOverTime,
  type OpenAgent,
  type PlanNow,
  type ReportData,
  type RunNow,
  reportOf,
  type Span,
  type StageSeries,
  shownEvents,
  type Trouble,
} from '../../report/mod.ts'
import { KILLED } from '../../shared/deeds.ts'
import { areTooFew } from '../../shared/few-operations.ts'
import { compareNames } from '../../shared/names.ts'
import { sum } from '../../shared/numbers.ts'
import { now as clock } from '../../shared/system/clock.ts'
import { type FineHistogram, percentileOf } from '../../work/results/fine-histogram.ts'
import type { AgentView } from '../control/progress.ts'
import { doneShare, reliableP99Ns, timeShare, totalsOf } from '../control/totals.ts'
import type { Documents } from './hub.ts'
import { ALL } from './live-samples.ts'
import type { MissedEditions } from './missed-editions.ts'
import type { Standpoint } from './standpoint.ts'
import { type Source, troublesOf } from './trouble.ts'
import type { RunWatch, WatchedPlan } from './watch.ts'

export interface LiveOptions {
  readonly standpoint: Standpoint
  readonly watch: RunWatch
  readonly runId: string
  readonly version: string
}

/**
 * Returns the functions that make the two documents of the live page: `report` has the results so far, and `now` the state of the peers and
 * the running stage. `report` is null before the first plan. `now` is null while it doesn't match the latest report.
 * `missed` fetches the past; null if there is nobody to ask.
 */
export function liveDocuments(
  { standpoint, watch, runId: run, version }: LiveOptions,
  missed: MissedEditions | null,
): Documents<'report' | 'now'> {
  // Kept until its data change, because merging all histograms takes time.
  let report: ReportData | null = null
  let reportedRevision = 0
  return {
    report() {
      if (watch.shown !== null && reportedRevision !== watch.revision)
        report = reportOf(watch.shown.folder(), { madeBy: version, isLive: true })
      reportedRevision = watch.revision
      return report
    },
    now(): RunNow | null {
      if (watch.shown !== null && reportedRevision !== watch.revision) return null
      const peers = standpoint
        .peers()
        .filter(({ role }) => role === 'agent')
        .map(({ name, runtime, version, connected }) => ({ name, runtime, version, connected }))
        .sort((a, b) => compareNames(a.name, b.name))
      const running = watch.shown === watch.plan ? watch.plan : null
      if (running?.view.end === null) {
        running.stage.readFrom(running.editions)
        missed?.fetch(running)
      }
      const source = { name: standpoint.source(), newsSince: standpoint.newsSince() }
      const plan = running && report && planNow(running, report, clock(), source)
      const { term } = standpoint.state()
      const results = watch.resultsDir === null ? {} : { results: watch.resultsDir }
      const failure = watch.startFailure === null ? {} : { startFailure: watch.startFailure }
      return { run, node: source.name, version, peers, leader: standpoint.leader(), term, plan, ...results, ...failure }
    },
  }
}

/** Returns what the live page shows about the running stage: totals, the agents' states, and the charts. Null if no stage runs. */
export function planNow(
  watched: Pick<WatchedPlan, 'view' | 'changedAt' | 'stage' | 'summary' | 'machines'>,
  report: Pick<ReportData, 'plan' | 'stages' | 'origin' | 'series'>,
  now: number,
  source: Source,
): PlanNow | null {
  const { view, changedAt, stage: live } = watched
  const { sequence, agents, openedAt } = view
  const stage = view.stages[sequence - 1]
  if (view.end !== null || stage === undefined) return null

  // `openedAt` and `loadAt` are when the stage and its load began, by the own clock. A listing or an arming may lie between them.
  const loadAt = view.loadAt ?? openedAt
  // All times of the page are seconds since the report's origin. The stage begins at `from`: where an edition says, which matters after
  // `--attach`, but not before the end of the last stage.
  const preparingMs = loadAt - openedAt
  const fromByEdition = live.startedAt === null ? 0 : (live.startedAt - preparingMs - report.origin) / 1000
  const from = Math.max(fromByEdition, report.stages.at(-1)?.to ?? 0)
  const secondsAt = (at: number) => from + Math.max(0, at - openedAt) / 1000
  const whole = { sequence, from, to: secondsAt(now), text: stage.name }

  const { silence, pause, underWay, bytesPerSecond, p99NsMax, bytes: _, failures: __, ...totals } = totalsOf(view, now)
  const killed = live.happenings.killed().union(goneByKill(watched.summary()))
  const { slow, byName: troubles, blindness } = troublesOf(view, stage, live.samples, now, killed, source)
  const byTime = timeShare(view, now)
  const awaited = agents.filter((agent) => isAwaited(agent, troubles.get(agent.name))).map(({ name }) => name)
  // The samples also know the work of processes that were lost before anybody listened.
  const sampled = live.samples.counts()
  const latencies = live.samples.lastLatencies(awaited)

  const { series, machines, events, trends, missing } = live.course({
    planned: stage,
    agents,
    awaited,
    from: secondsAt(loadAt),
    startAt: report.origin + 1000 * secondsAt(loadAt),
    seconds: (now - loadAt) / 1000,
    // The last readings of the stage before may have come after its report was made.
    machinesIn: (own) =>
      machinesOverTime(watched.machines, [...report.series.slice(-1), ...(own ? [own] : [])], report.origin),
  })
  const { events: earlier = [], eventsLeftOut: leftOut = 0 } = watched.summary()
  const stageNames = new Map(view.stages.map(({ name }, at) => [at + 1, name]))

  return {
    plan: report.plan,
    seconds: whole.to,
    notice: [blindness || silence || pause, ...underWay].filter((part) => part !== '').join(', '),
    totals: {
      ...totals,
      ops: Math.max(totals.ops, sampled.ops),
      errors: Math.max(totals.errors, sampled.errors),
      mibPerSecond: bytesPerSecond / 2 ** 20,
      p99Us: p99NsMax / 1000,
    },
    ...(latencies && { latency: { p50Us: percentileUs(latencies, 50), p99Us: percentileUs(latencies, 99) } }),
    slow,
    open: {
      sequence,
      ...stage,
      from,
      agents: agents.map((agent) => openAgent(agent, byTime, troubles.get(agent.name))),
    },
    lanes: agents.map((agent) => timelineRowOf(agent, whole, secondsAt(changedAt.get(agent.peer) ?? openedAt), killed)),
    series,
    total: series && totalOf(series),
    ...(machines && { machines }),
    ...(missing.size > 0 && {
      averagedUntil: secondsAt(loadAt) + Math.max(...missing.values()),
      averagedAgents: missing.size,
    }),
    events: shownEvents([...earlier, ...events], { leftOut, agents: agents.length, stageNames }),
    trends,
  }
}

/** Null if the histogram has too few operations for that percentile. */
function percentileUs(latencies: FineHistogram, percent: number): number | null {
  return areTooFew(`p${percent}`, [{ count: sum(latencies.counts) }]) ? null : percentileOf(latencies, percent) / 1000
}

/** Returns the agents that `--kill` has ended at an earlier barrier, and that haven't come back. */
function goneByKill({ stages }: RunSummary): Set<string> {
  const gone = new Set<string>()
  for (const { killed = [], returned = [] } of stages) {
    for (const name of killed) gone.add(name)
    for (const name of returned) gone.delete(name)
  }
  return gone
}

/** Returns the series with only the line of all agents together. */
function totalOf({ total: { histograms: _, ...line }, ...series }: StageSeries): StageSeries {
  return { ...series, agents: [{ ...line, name: ALL }], total: line }
}

/** Tells whether an agent's next report will add to the total, so that the lines must wait for it. */
function isAwaited({ state, progress }: AgentView, trouble: Trouble | undefined): boolean {
  return state === 'working' && !isUnheard(trouble) && progress?.seconds !== 0 && progress?.isOver !== true
}

/** Returns an agent's row in the timeline. `whole`: the stage up to now. `stopped`: when the agent stopped running, if it has. */
function timelineRowOf(
  { name, state }: AgentView,
  whole: Omit<Span, 'kind'>,
  stopped: number,
  killed: ReadonlySet<string>,
): LaneNow {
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
  if (state !== 'dead') return { name, spans: spans[state], marks: [] }

  return killed.has(name)
    ? { name, spans: [span('work', 'done', before)], marks: [{ kind: 'killed', at: stopped, text: KILLED }] }
    : { name, spans: spans.dead, marks: [{ kind: 'lost', at: stopped, text: 'lost' }] }
}

/** Returns an agent's row in the table of the running stage. `byTime`: share of the stage's duration that has passed. */
function openAgent(agent: AgentView, byTime: number | null, trouble: Trouble | undefined): OpenAgent {
  const { name, state, progress } = agent
  if (progress === null) return { name, state, progress: null, ...(trouble && { trouble }) }
  const { ops, errors, opsPerSecond, bytesPerSecond, failure = '' } = progress
  const rates = { opsPerSecond, mibPerSecond: bytesPerSecond / 2 ** 20, p99Us: reliableP99Ns(progress) / 1000 }
  return {
    name,
    state,
    progress: { ops, errors, ...rates, done: doneShare(agent, byTime), failure },
    ...(trouble && { trouble }),
  }
}
