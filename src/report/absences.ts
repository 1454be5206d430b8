/** Says when agents were away, and which iterations lack their work. Pure. */

import { type Absence, lacksWork, type RunSummary } from '../criteria/mod.ts'
import { KILLED } from '../shared/deeds.ts'
import { formatSeconds, formatTimeOfDay, listed, plural } from '../shared/format.ts'
import type { Row, ShownCheck, Table } from './shown.ts'
import { textColumns } from './tables.ts'

/** More returns than this share one line. The table has them all. */
const LINES_MAX = 8

const IN_TIME = { names: [], result: 'held', verdict: 'passed', mark: '✓', tone: 'good' } as const
const TOO_LATE = { names: [], result: 'broken', verdict: 'passed', mark: '!', tone: 'warning' } as const

/**
 * Returns the lines, shown among the checks, about agents that were away and came back. An agent that never came back has a warning
 * already.
 */
export function shownReturns(run: RunSummary): ShownCheck[] {
  const returns = (run.away ?? []).filter(({ backIn }) => backIn !== null)
  return [...Map.groupBy(returns, howBack)].flatMap(([how, own]) => {
    const isInTime = own.every((one) => one.isInTime)
    const texts = own.map((one) => {
      const lacking = one.lacking.length === 0 ? '' : `. ${whatLacks(one, run)} ${lackingText([one], run)}`
      const since = `from ${formatTimeOfDay(one.from)} UTC`
      const wasKilled = run.stages.some(
        ({ sequence, killed }) => sequence === one.lostIn && killed?.includes(one.agent),
      )
      return `${one.agent} was ${wasKilled ? `${KILLED}, was ` : ''}away for ${formatSeconds(secondsOf(one))} ${since}, and ${how}${lacking}`
    })
    const agents = plural(new Set(own.map(({ agent }) => agent)).size, 'agent')
    const longest = formatSeconds(Math.max(...own.map(secondsOf)))
    const all = `${agents} ${how}, after up to ${longest}. They missed time in ${lackingText(own, run)}`
    return (texts.length > LINES_MAX ? [all] : texts).map((text) => ({ ...(isInTime ? IN_TIME : TOO_LATE), text }))
  })
}

function howBack({ isInTime, isResumed }: Absence): string {
  if (isResumed) return 'came back when the run was resumed'
  return isInTime ? 'came back within rejoin' : 'came back later than rejoin allows'
}

/** Returns the table of agents that were away: from when to when, whether they came back in time, and which iterations lack their work. */
export function absencesTable(run: RunSummary): Table {
  const rows = (run.away ?? []).map((one): Row => {
    const { agent, from, until, isInTime } = one
    const late = one.isResumed ? 'on resuming' : 'too late'
    const back = until === null ? ['-', '-', 'no'] : [formatTimeOfDay(until), formatSeconds(secondsOf(one)), late]
    const texts = [
      agent,
      formatTimeOfDay(from),
      ...(isInTime ? back.with(2, 'in time') : back),
      lackingText([one], run),
    ]
    return { cells: texts.map((text) => ({ text })) }
  })
  const columns = textColumns('agent', 'from (UTC)', 'until', 'away for', 'came back', 'missed time in')
  return { title: 'Agents that were away', isExact: true, columns, rows }
}

function whatLacks({ agent, lacking }: Absence, { stages }: RunSummary): string {
  const inPart = stages.filter(({ sequence, partial }) => lacking.includes(sequence) && partial.includes(agent))
  if (inPart.length === 0) return 'Its work is not in'

  const isKnown = inPart.every(({ unseen }) => unseen?.every((one) => one.agent !== agent || !lacksWork(one)))
  return isKnown ? 'What it had measured counts in' : 'Some of its work may be missing in'
}

function secondsOf({ from, until }: Absence): number {
  return Math.max(0, (until ?? from) - from) / 1000
}

function lackingText(absences: readonly Absence[], { stages }: RunSummary): string {
  const lacking = new Set(absences.flatMap((one) => one.lacking))
  return listed(stages.filter(({ sequence }) => lacking.has(sequence)).map(({ name }) => name)) || 'no iteration'
}
