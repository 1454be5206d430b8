/** The event log of a report: what happened, in order of time. Pure. */

import { someOf } from '../../barrier/mod.ts'
import type { RunSummary } from '../../results/mod.ts'
import { plural } from '../../shared/format.ts'
import type { LeaderPeriod, ReportData, ReportEvent, ReportStage } from '../types.ts'

/**
 * Returns the event log of a run in order of time: its start, the end of each stage, what happened to agents, and changes of the leader.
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
    ...stages.map(endOfStage),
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

function endOfStage(stage: ReportStage): ReportEvent {
  const { sequence, name, leader, outcome, to: at, unilateral } = stage
  const what = `Stage ${sequence} (${name})`
  if (outcome === 'aborted')
    return { at, weight: 'bad', text: `${leader} aborted the plan during stage ${sequence} (${name})` }
  if (unilateral) return { at, weight: 'warning', text: `${what} finished on ${leader} alone, without a quorum` }
  const weight = outcome === 'complete' ? 'plain' : 'warning'
  return { at, weight, text: `${what} finished on ${whoOf(stage)}` }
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

function whoOf({ counted, members }: ReportStage): string {
  const all = plural(members.length, 'agent')
  return counted.length === members.length ? all : `${counted.length} of ${all}`
}
