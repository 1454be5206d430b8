/** The event log of a report: what happened, in order of time. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { withAdvice } from '../model/mod.ts'
import type { ResultFolder, RunSummary } from '../results/mod.ts'
import type { Moments } from './moments.ts'
import { warningsOf as joinedWarnings } from './notes.ts'
import { storageNotes } from './reached.ts'
import type { LeaderPeriod, ReportAgent, ReportEvent, ReportStage } from './types.ts'

/** Up to this many stages are named in a warning, else counted. */
const STAGES_NAMED_MAX = 4

export interface EventSources {
  readonly folder: ResultFolder
  readonly moments: Moments
  readonly stages: readonly ReportStage[]
  readonly agents: readonly ReportAgent[]
  readonly leaders: readonly LeaderPeriod[]
}

export function eventsOf({ folder, moments, stages, agents, leaders }: EventSources): ReportEvent[] {
  const { summary } = folder
  const leader = leaders[0]?.name ?? moments.clock.reference
  const start: ReportEvent = {
    at: 0,
    weight: 'plain',
    text: `Plan ${summary.plan} started on ${someOf(summary.agents)}. Leader: ${leader}`,
  }
  return [
    start,
    ...stages.map(endOfStage),
    ...agents.flatMap(({ name, marks }) =>
      marks.map((mark): ReportEvent => ({ at: mark.at, weight: 'bad', text: `${name}: ${mark.text}` })),
    ),
    ...leaders.flatMap((period, index) => changeOf(period, index)),
  ].sort((a, b) => a.at - b.at)
}

function endOfStage(stage: ReportStage): ReportEvent {
  const { sequence, name, leader, outcome, to: at, unilateral } = stage
  const what = `Stage ${sequence} (${name})`
  if (outcome === 'aborted')
    return { at, weight: 'bad', text: `${leader} aborted the plan during stage ${sequence} (${name})` }
  if (unilateral) return { at, weight: 'warning', text: `${what} finished on ${leader} alone, without a quorum` }
  const weight = outcome === 'complete' ? 'plain' : 'warning'
  return { at, weight, text: `${what} finished on ${stage.counted.length} of ${stage.members.length} agents` }
}

function changeOf(period: LeaderPeriod, index: number): ReportEvent[] {
  const { name, term, from, to, seen, lostReason } = period
  const events: ReportEvent[] = []
  if (index > 0) {
    const since = seen ? '' : ' at this time or earlier'
    events.push({ at: from, weight: 'warning', text: `${name} became leader (term ${term})${since}` })
  }
  if (to !== null && lostReason !== '') {
    events.push({ at: to, weight: 'warning', text: `Lost the leader, ${name}: ${lostReason}` })
  }
  return events
}

/** What a reader should know before trusting the numbers, most important first. */
export function warningsOf({ summary }: ResultFolder): string[] {
  const warnings: string[] = []
  if (summary.status !== 'completed' && summary.status !== 'running') {
    const why = summary.reason === '' ? '' : `: ${summary.reason}`
    warnings.push(`The plan didn't complete (${summary.status.replace('_', ' ')})${why}`)
  }
  if (summary.unilateral) {
    warnings.push('This agent lost the others and continued alone: from then on, results contain only its own work')
  }
  return [...warnings, ...stageWarnings(summary)]
}

/** Each cause once, with the stages that it is about. */
export function stageWarnings(summary: RunSummary): string[] {
  return joinedWarnings(summary).map((one) => `${stagesOf(one.stages, summary)}: ${withAdvice(one)}`)
}

/** What was read from the storage itself. */
export function reachedLines(summary: RunSummary, measured: ReadonlySet<number>): string[] {
  const notes = summary.stages
    .filter(({ sequence }) => measured.has(sequence))
    .flatMap((stage) => storageNotes(stage).map((text) => ({ name: stage.name, text })))
  return [...Map.groupBy(notes, ({ text }) => text)].map(
    ([text, own]) =>
      `${stagesOf(
        own.map(({ name }) => name),
        summary,
      )}: ${text}`,
  )
}

function stagesOf(names: readonly string[], { stages }: RunSummary): string {
  if (names.length > STAGES_NAMED_MAX) return `${names.length} of ${stages.length} stages`
  return `Stage${names.length > 1 ? 's' : ''} ${names.join(', ')}`
}
