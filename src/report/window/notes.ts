/** The sentences that say what the figures of a window contain, and what they lack. Pure. */

import type { RunSummary } from '../../criteria/mod.ts'
import { formatCount, formatSeconds, listed, withoutZeros } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { overlapOf, type RunTimes, spanText, type TimedStage } from './run-times.ts'
import type { Gap, Span, WindowPart } from './types.ts'

/** A smaller difference between the clocks of two leaders moves no window by a row, ms. */
const SHIFT_MS_MIN = 1000
/** Rows that lack more than this share of their iteration's operations are incomplete. */
const LACKING_SHARE_MAX = 0.001
/** The terminal counts further gaps. JSON has them all. */
const GAPS_MAX = 5

export interface PartFacts {
  readonly stage: TimedStage
  /** The part has the figures of its whole iteration. */
  readonly isWhole: boolean
  /** Of all rows of the iteration, with its warm-up. */
  readonly opsInRows: number
  /** Nearly all operations of the part have a latency. */
  readonly isTimed: boolean
}

/** Returns the notes on the figures of one iteration in a window. */
export function notesOnPart(part: Omit<WindowPart, 'notes'>, facts: PartFacts): string[] {
  const { stage, isWhole } = facts
  const notes: string[] = []

  if (part.isWidened) notes.push('The window was widened to whole rows.')
  notes.push(...notesOnGaps(part))
  if (part.window === null) notes.push('The results have no figures for this time.')
  else notes.push(...notesOnRows(facts))
  const rowSeconds = part.window?.range?.rowSeconds ?? 1
  if (rowSeconds > 1)
    notes.push(`The rows are ${lengthText(1000 * rowSeconds)} long, so single seconds may have been slower or faster.`)
  if (part.window?.p99AtMostUs !== undefined) {
    notes.push('An older version wrote these rows without histograms, so p50 and p99 are only upper limits.')
  }

  const unsure = stage.summary.agents.filter(({ isOffsetUnknown }) => isOffsetUnknown).map(({ name }) => name)
  if (unsure.length > 0 && stage.summary.agents.length > 1 && !isWhole) {
    notes.push(`The clock of ${listed(unsure)} wasn't compared, so its rows count from the start of the stage.`)
  }
  if (Math.abs(stage.shiftMs) >= SHIFT_MS_MIN) {
    const how = `${lengthText(Math.abs(stage.shiftMs))} ${stage.shiftMs > 0 ? 'behind' : 'ahead'}`
    notes.push(`These times are by the first leader's clock. The logs of this stage have another one, which is ${how}.`)
  }
  return notes
}

function notesOnRows({ stage, opsInRows, isTimed }: PartFacts): string[] {
  const notes: string[] = []
  const { ops, agents, missing } = stage.summary
  const figured = agents.filter(({ name }) => !missing.includes(name))
  const opsOfStage = sum(ops, ({ count }) => count) + sum(figured, ({ warmup }) => warmup?.ops ?? 0)

  if (opsInRows > 0 && opsInRows < (1 - LACKING_SHARE_MAX) * opsOfStage) {
    const lacking = `${formatCount(opsOfStage - opsInRows)} of its ${formatCount(opsOfStage)} operations`
    notes.push(`The rows of this stage lack ${lacking}, so the window's rate may be too low.`)
  }
  if (!isTimed) notes.push('Some rows of this time have no latencies, so those of the window are unknown.')
  if (ops.some(({ unanswered = 0 }) => unanswered > 0)) {
    notes.push("Operations without an answer are in the report's latencies, but not in these.")
  }
  return notes
}

/** Agents that lack in the same seconds share a sentence. */
function notesOnGaps({ gaps, from, until }: Pick<WindowPart, 'gaps' | 'from' | 'until'>): string[] {
  const whenOf = (gap: Gap): string => (gap.from <= from && gap.until >= until ? 'in this time' : `in ${spanText(gap)}`)
  const groups = Map.groupBy(
    gaps,
    (gap) => `${gap.isUnknown} ${Math.round(gap.from / 1000)} ${Math.round(gap.until / 1000)}`,
  )

  const notes = [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return []

    const names = listed([first, ...others].map(({ agent }) => agent))
    return first.isUnknown
      ? `The work of ${names} ${whenOf(first)} is unknown, so the figures lack it.`
      : `${names} ${others.length === 0 ? 'was' : 'were'} away ${whenOf(first)}.`
  })
  if (notes.length <= GAPS_MAX) return notes
  return [...notes.slice(0, GAPS_MAX - 1), `Agents have ${notes.length - GAPS_MAX + 1} more gaps. --json lists them.`]
}

/** Returns the notes on a window as a whole: the time in it that no figure contains. */
export function notesOnWindow(
  window: Span,
  parts: readonly WindowPart[],
  { stages, until: end }: RunTimes,
  { resumed = [], status }: RunSummary,
): string[] {
  const notes: string[] = []
  const waits = stages.flatMap((stage, at) => {
    const before = stages[at - 1]
    return before === undefined ? [] : { from: before.until, until: stage.from, before, stage }
  })

  for (const wait of waits.filter((one) => overlapOf(one, window) > 0)) {
    const [before, next] = [wait.before.summary, wait.stage.summary]
    if (resumed.some(({ sequence }) => sequence > before.sequence && sequence <= next.sequence)) {
      notes.push(`The run was interrupted in ${spanText(wait)}. That time has no rows, and durations include it.`)
    } else if (parts.length === 0) {
      notes.push(`The agents waited between the stages ${before.name} and ${next.name}: ${spanText(wait)}.`)
    }
  }
  if (parts.length === 0) notes.unshift('No stage had a load in this time.')

  const measured = stages.findLast(({ isMeasured }) => isMeasured)?.until ?? end
  if (status === 'running' && window.until >= measured) {
    notes.push("The run hadn't ended when this folder was written. A stage only has rows once it has ended.")
  }
  return notes
}

export function lengthText(ms: number): string {
  return withoutZeros(formatSeconds(ms / 1000))
}
