/** The rows of `paceline load` one by one, as they are finished. The last table has them all again, in order. Pure. */

import { metricOf, type Outline, type RunSummary } from '../../criteria/mod.ts'
import { columnsOf, printable } from '../../shared/width.ts'
import { withNeighbourInWords } from '../study/load-words.ts'
import type { Loaded } from '../study/points.ts'
import { varyingParts } from '../study/varying.ts'
import { FIGURES, type PhaseRow, phaseRows } from './phases.ts'

/** In the order in which a narrow terminal leaves them out. */
const SPARE_FIGURES = ['p999', 'p50', 'mean', 'throughput', 'p99']

/**
 * Returns the lines that `paceline load` prints when an iteration has ended; `summary` has only that iteration. No later row is known yet,
 * so each line names its figures. A terminal of `width` gets one line that fits. A log, whose `width` is null, gets all operations, targets
 * and notes, because the last table may never come.
 */
export function finishedRowLines(summary: RunSummary, width: number | null): string[] {
  const sequence = summary.stages.at(-1)?.sequence
  const { repeat } =
    summary.outline.stages.flatMap(({ iterations }) => iterations).find((one) => one.sequence === sequence) ?? {}
  const run = repeat && repeat.word !== 'epoch' ? `, ${repeat.word} ${repeat.number}` : ''
  const rows = phaseRows(withoutSteadiness(summary), (phase) => plannedParts(summary.outline, phase))
  const [total] = rows
  if (total === undefined) return []

  const label = `done: ${`${total.name} ${total.load}`.trim()}${run}`
  if (width === null) {
    return rows.flatMap((row) => [
      lineOf(row === total ? label : row.name, row, FIGURES),
      ...row.notes.map(({ text }) => printable(`  ${text}`)),
    ])
  }

  const hasWarning = rows.some(({ notes }) => notes.some(({ tone }) => tone !== undefined))
  const without = (count: number): string => {
    const figures = FIGURES.filter((metric) => !SPARE_FIGURES.slice(0, count).includes(metric))
    return lineOf(label, total, figures) + (hasWarning ? ' (with a warning)' : '')
  }
  const fitting = SPARE_FIGURES.map((_, count) => without(count)).find((line) => columnsOf(line) <= width)
  return [fitting ?? without(SPARE_FIGURES.length)]
}

/** Whether the rate is steady depends on the earlier rounds, which this summary lacks. The last table says it. */
function withoutSteadiness(summary: RunSummary): RunSummary {
  const answers = summary.answers.map((answer) => ({
    ...answer,
    points: answer.points.map((point) => ({ ...point, steady: null })),
  }))
  return { ...summary, answers }
}

function lineOf(label: string, { figure }: PhaseRow, metrics: readonly string[]): string {
  const figures = metrics
    .filter((metric) => figure(metric) !== '-')
    .map((metric) => {
      if (metric === 'throughput') return figure(metric)
      return metric === 'ops' ? `${figure(metric)} ops/s` : `${metricOf(metric)?.title} ${figure(metric)}`
    })
  return printable(`${label}: ${figures.join(', ')}`)
}

function plannedParts({ stages }: Outline, phase: string): string[] {
  const iterations = stages.filter(({ name, sweep = name }) => sweep === phase).flatMap((stage) => stage.iterations)
  const planned = iterations.map(({ load, steps }): Loaded => {
    const values = Object.fromEntries(steps.map(({ setting, value }) => [setting, value]))
    const own = { ...withNeighbourInWords(load ?? {}), ...values }
    return { phase, load: own, inFlight: own, isLoadKnown: true, jobsFrom: 'lanes' }
  })
  return varyingParts([planned])
}
