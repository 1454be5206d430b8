/** The event log of a report: what happened, in order of time. Pure. */

import { someOf } from '../../barrier/mod.ts'
import type { RunSummary } from '../../results/mod.ts'
import type { LeaderPeriod, ReportData, ReportEvent, ReportStage } from '../types.ts'

/**
 * Returns the event log of a run in order of time: its start, the decision of each barrier, what happened to agents, and changes of the leader.
 */
export function eventsOf(
  summary: RunSummary,
  { stages, agents, leaders }: Pick<ReportData, 'stages' | 'agents' | 'leaders'>,
): ReportEvent[] {
  const leader = leaders[0]?.name ?? stages[0]?.leader ?? ''
  const start: ReportEvent = {
    at: 0,
    weight: 'plain',
    text: `Plan ${summary.plan} started on ${someOf(summary.agents)}. Leader: ${leader}`,
  }
  return [
    start,
    ...stages.flatMap(decisionOf),
    ...agents.flatMap(delaysOf),
    ...agents.flatMap(({ name, marks }) =>
      marks.map(
        (mark): ReportEvent => ({
          at: mark.at,
          weight: mark.kind === 'back' || mark.kind === 'killed' ? 'plain' : 'bad',
          text: `${name}: ${mark.text}`,
        }),
      ),
    ),
    ...leaders.flatMap((period, index) => changeOf(period, index, endsWithKill(period, leaders[index + 1], agents))),
  ].sort((a, b) => a.at - b.at)
}

function decisionOf({ sequence, name, leader, outcome, to: at, unilateral, release }: ReportStage): ReportEvent[] {
  if (release !== null)
    return [{ at, weight: outcome === 'complete' && !unilateral ? 'plain' : 'warning', text: release }]
  // A stage without a leader has no decision.
  return leader === ''
    ? []
    : [{ at, weight: 'bad', text: `${leader} aborted the plan during stage ${sequence} (${name})` }]
}

function delaysOf({ name, spans }: ReportData['agents'][number]): ReportEvent[] {
  const delays = spans.filter(({ kind }) => kind === 'delayed')
  return delays.map(({ from, text }) => ({ at: from, weight: 'plain', text: `${name}: ${text}` }))
}

function endsWithKill(
  { name, from }: LeaderPeriod,
  next: LeaderPeriod | undefined,
  agents: ReportData['agents'],
): boolean {
  const { marks = [] } = agents.find((agent) => agent.name === name) ?? {}
  return marks.some(({ kind, at }) => kind === 'killed' && at >= from && at <= (next?.from ?? at))
}

/** `wasKilled`: the line about the kill says why the leader was lost. */
function changeOf(period: LeaderPeriod, index: number, wasKilled: boolean): ReportEvent[] {
  const { name, term, from, to, seen, lostReason } = period
  const events: ReportEvent[] = []
  if (index > 0) {
    const since = seen ? '' : ' at this time or earlier'
    events.push({ at: from, weight: 'warning', text: `${name} became leader (term ${term})${since}` })
  }
  if (to !== null && lostReason !== '' && !wasKilled) {
    events.push({ at: to, weight: 'warning', text: `Lost the leader, ${name}: ${lostReason}` })
  }
  return events
}
