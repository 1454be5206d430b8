/** The rows of `paceline load` one by one, as they are finished. The last table has them all again, in order. Pure. */

import { metricOf, type Outline, type RunSummary } from '../../model/mod.ts'
import { printable } from '../../shared/width.ts'
import type { Loaded } from '../study/points.ts'
import { varyingParts } from '../study/varying.ts'
import { FIGURES, phaseRows } from './phases.ts'

/** `summary` has only the iteration that has just ended. No later row is known yet, so each line names its figures. */
export function finishedRowLines(summary: RunSummary): string[] {
  const sequence = summary.stages.at(-1)?.sequence
  const { repeat } =
    summary.outline.stages.flatMap(({ iterations }) => iterations).find((one) => one.sequence === sequence) ?? {}
  const run = repeat && repeat.word !== 'epoch' ? `, ${repeat.word} ${repeat.number}` : ''
  const rows = phaseRows(summary, (phase) => plannedParts(summary.outline, phase))

  return rows.flatMap(({ name, load, notes, figure }, at) => {
    const figures = FIGURES.filter((metric) => figure(metric) !== '-').map((metric) => {
      if (metric === 'throughput') return figure(metric)
      return metric === 'ops' ? `${figure(metric)} IOPS` : `${metricOf(metric)?.title} ${figure(metric)}`
    })
    const label = at === 0 ? `done: ${`${name} ${load}`.trim()}${run}` : name
    return [`${label}: ${figures.join(', ')}`, ...notes.map(({ text }) => `  ${text}`)].map(printable)
  })
}

function plannedParts({ stages }: Outline, phase: string): string[] {
  const iterations = stages.filter(({ name, sweep = name }) => sweep === phase).flatMap((stage) => stage.iterations)
  const planned = iterations.map(({ load, steps }): Loaded => {
    const values = Object.fromEntries(steps.map(({ setting, value }) => [setting, value]))
    return { phase, load: { ...load, ...values }, isLoadKnown: true, jobsFrom: 'lanes' }
  })
  return varyingParts([planned])
}
