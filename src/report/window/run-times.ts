/** Puts the iterations of a run and the ends of a window on one clock. Pure. */

import { lacksWork, type RunSummary, type StageSummary } from '../../criteria/mod.ts'
import type { DecisionLine } from '../../results/reports/plan-record.ts'
import { usageError } from '../../shared/errors.ts'
import { formatSeconds, withoutZeros } from '../../shared/format.ts'
import type { TimeWindow, WindowEnd } from '../../shared/time-window.ts'
import { momentsOf } from '../timeline/moments.ts'
import type { Gap, Span } from './types.ts'

/** Agents never start or end at the same instant, so a shorter time without one of them isn't a gap, ms. */
const GAP_MS_MIN = 500

/** An iteration that ran, from its first agent's start to its last agent's end. */
export interface TimedStage extends Span {
  readonly summary: StageSummary
  readonly isMeasured: boolean
  /** Add this to a time of its rows, which have the clock of the leader that started it. */
  readonly shiftMs: number
}

export interface RunTimes extends Span {
  readonly stages: readonly TimedStage[]
  /** From the start of the first measured stage to the end of the last. The whole run if it has measured nothing. */
  readonly measured: Span
}

type Agent = StageSummary['agents'][number]

/** Returns when each iteration ran, on the clock of the first leader, as the page does. Throws PacelineError USAGE if none has run. */
export function runTimesOf(summary: RunSummary, decisions: readonly DecisionLine[]): RunTimes {
  const stages = timedStagesOf(summary, decisions)
  if (stages.length === 0) throw usageError('--window: no stage of this run has results')

  const measured = stages.filter(({ isMeasured }) => isMeasured)
  return { ...spanOf(stages), stages, measured: spanOf(measured.length > 0 ? measured : stages) }
}

/** Returns the iterations that ran, with their times on the clock of the first leader. */
export function timedStagesOf(summary: RunSummary, decisions: readonly DecisionLine[]): TimedStage[] {
  const moments = momentsOf({ summary, decisions, observed: [] })
  const measuring = summary.outline.stages.flatMap(({ metrics, iterations }) => (metrics.length > 0 ? iterations : []))
  const sequences = new Set(measuring.map(({ sequence }) => sequence))

  return summary.stages.flatMap((stage): TimedStage[] => {
    const agents = withKnownClocks(stage.agents)
    const [first] = agents
    if (stage.skipped !== '') return []

    const own = { summary: stage, isMeasured: sequences.has(stage.sequence) }
    const timeOf = (seconds: number): number => Math.round(moments.origin + 1000 * seconds)
    if (first === undefined) {
      // No agent has reported, so only the barriers tell its time.
      const [from, until] = [timeOf(moments.startOf(stage.sequence)), timeOf(moments.endOf(stage.sequence))]
      return until > from ? [{ ...own, shiftMs: 0, from, until }] : []
    }

    const began = moments.origin + 1000 * (moments.workOf(stage.sequence, first.name)?.from ?? 0)
    const shiftMs = Math.round(began - first.startedAt - first.offsetMs)
    const from = Math.round(Math.min(...agents.map(({ startedAt, offsetMs }) => startedAt + offsetMs))) + shiftMs
    const until = Math.round(Math.max(...agents.map(({ endedAt, offsetMs }) => endedAt + offsetMs))) + shiftMs
    // If all agents were lost, the stage went on after their last figures.
    const end = Math.max(until, from + Math.round(1000 * stage.seconds))
    return [{ ...own, shiftMs, from, until: end }]
  })
}

/** A clock that wasn't compared may be hours off. */
export function withKnownClocks(agents: readonly Agent[]): readonly Agent[] {
  const compared = agents.filter(({ isOffsetUnknown }) => isOffsetUnknown !== true)
  return compared.length > 0 ? compared : agents
}

function spanOf(spans: readonly Span[]): Span {
  return { from: Math.min(...spans.map(({ from }) => from)), until: Math.max(...spans.map(({ until }) => until)) }
}

/** Returns for how many ms two spans overlap; 0 or less if they don't. */
export function overlapOf(a: Span, b: Span): number {
  return Math.min(a.until, b.until) - Math.max(a.from, b.from)
}

/**
 * Returns the times of a window, cut to those of the run. An end that is left out is that of the measured stages, so that `1h..` has no
 * cleanup. Throws PacelineError USAGE if the window is outside the run.
 */
export function spanOfWindow({ text, from, to }: TimeWindow, run: RunTimes): Span {
  const { measured } = run
  const timeOf = (end: WindowEnd | null): number | undefined =>
    end === null ? undefined : Math.round(end.ms + (end.kind === 'since' ? measured.from : 0))
  const [first, last] = [timeOf(from), timeOf(to)]

  const typed = {
    from: first ?? (last === undefined || last > measured.from ? measured.from : run.from),
    until: last ?? (first === undefined || first < measured.until ? measured.until : run.until),
  }
  if (overlapOf(typed, run) > 0) {
    return { from: Math.max(typed.from, run.from), until: Math.min(typed.until, run.until) }
  }

  const isReversed = first !== undefined && last !== undefined && first >= last
  const length = withoutZeros(formatSeconds((measured.until - measured.from) / 1000))
  const what = run.stages.some(({ isMeasured }) => isMeasured) ? 'measured' : 'worked'
  throw usageError(
    `--window ${text} ${isReversed ? 'must end after it begins' : 'is outside this run'}. The run ${what} for ${length}: ${spanText(measured)}`,
  )
}

/** Writes a span as `--window` takes it, in whole seconds unless it is short: "2027-01-09T02:00:00..2027-01-09T03:00:00 UTC". */
export function spanText({ from, until }: Span): string {
  const chars = until - from < 10_000 ? 23 : 19
  const textOf = (ms: number): string => new Date(ms).toISOString().slice(0, chars)
  return `${textOf(from)}..${textOf(until)} UTC`
}

/** Whose work the figures of some time contain. */
export interface Workers {
  readonly agents: readonly string[]
  readonly gaps: readonly Gap[]
}

/** Returns the agents that have figures for a part of an iteration, and the times within it for which an agent has none. */
export function workersIn(stage: TimedStage, part: Span): Workers {
  const { agents: reported, counted, partial, missing, absent, unseen = [] } = stage.summary
  const isPartial = new Set(partial)
  const isFigured = new Set([...counted, ...partial])
  const agents: string[] = []
  const gaps: Gap[] = []

  for (const agent of reported.filter(({ name }) => isFigured.has(name))) {
    const known = knownSpansOf(agent, stage)
    const hasWorked = agent.seconds > 0 || agent.ops.length > 0 || (agent.warmup?.ops ?? 0) > 0
    if (hasWorked && known.some((span) => overlapOf(span, part) > 0)) agents.push(agent.name)
    if (!isPartial.has(agent.name) && agent.processes === undefined) continue

    const unseenFrom = unseen.filter((one) => one.agent === agent.name && lacksWork(one)).map(({ fromMs }) => fromMs)
    for (const gap of gapsBetween(known, stage)) {
      const shown = { from: Math.max(gap.from, part.from), until: Math.min(gap.until, part.until) }
      if (shown.until - shown.from < Math.min(GAP_MS_MIN, part.until - part.from)) continue

      // Older folders don't say what nobody saw, so any gap may hide work there.
      const isUnknown =
        agent.processes === undefined ||
        unseenFrom.some((ms) => stage.from + ms >= gap.from - GAP_MS_MIN && stage.from + ms < gap.until)
      gaps.push({ agent: agent.name, ...shown, isUnknown })
    }
  }

  const { from, until } = part
  for (const agent of missing) gaps.push({ agent, from, until, isUnknown: true })
  for (const agent of absent.filter((name) => !isFigured.has(name))) gaps.push({ agent, from, until, isUnknown: false })
  return { agents, gaps }
}

/** The times that an agent's processes have reported. */
function knownSpansOf(agent: Agent, stage: TimedStage): Span[] {
  const { startedAt, endedAt, offsetMs, isOffsetUnknown, lateByMs = 0 } = agent
  const start = isOffsetUnknown === true ? stage.from : startedAt + offsetMs + stage.shiftMs
  const processes = agent.processes ?? [{ fromMs: lateByMs, untilMs: endedAt - startedAt }]
  return processes.map(({ fromMs, untilMs }) => ({
    from: Math.round(start + fromMs),
    until: Math.round(start + untilMs),
  }))
}

/** The parts of `whole` that none of these spans covers. */
function gapsBetween(spans: readonly Span[], whole: Span): Span[] {
  const gaps: Span[] = []
  let from = whole.from
  for (const span of spans.toSorted((a, b) => a.from - b.from)) {
    if (span.from > from) gaps.push({ from, until: span.from })
    from = Math.max(from, span.until)
  }
  return from < whole.until ? [...gaps, { from, until: whole.until }] : gaps
}
