/**
 * The results as the last screen of `run`, `submit` and `load` has them: one table, and what the user may have to act on. The page and
 * `paceline report` have the rest. Pure.
 */

import { type RunSummary, readingIn, rowOf, tellingReading } from '../criteria/mod.ts'
import { takenOutIn } from '../results/mod.ts'
import { formatMeasured } from '../shared/format.ts'
import { countsInTotals } from '../work/operations.ts'
import { resumedLines } from './attempts.ts'
import type { ChartedPart } from './charts.ts'
import { isOnlyKill } from './events.ts'
import { figureIn } from './headlines.ts'
import { renderPhases } from './load/phases.ts'
import { overviewOf, storageLines } from './overview.ts'
import type { Headline, Overview, ShownMachines } from './shown.ts'
import { partsOf } from './shown-answers.ts'
import { FIRST_BYTE_TITLE } from './tables.ts'
import { renderOverview, type TableOptions } from './terminal-text.ts'

export interface LastScreen {
  readonly machines?: ShownMachines | undefined
  /** The command words the planned faults itself. */
  readonly tellsKills: boolean
  /** The code of a cause that the command's last lines tell, so that its check needs no line. */
  readonly toldCause?: string | undefined
}

/** Returns the results for the last screen. The lines about how the plan ended aren't part of them. */
export function renderLastScreen(whole: RunSummary, screen: LastScreen, look: TableOptions): string {
  const { toldCause } = screen
  const summary = screen.tellsKills ? withoutKills(whole) : whole
  const overview = overviewOf(summary, false, screen.machines)
  const parts = partsOf(summary)

  // A target on the wrong file system is a mistake that only the user can see.
  const namesStorage = overview.headlines.length > 0 && summary.status === 'completed' && !screen.tellsKills
  const lean: Overview = {
    ...overview,
    headlines: overview.headlines.flatMap((line) => withOperations(line, parts)),
    checks: overview.checks.filter(({ isEnd, code }) => !isEnd && (toldCause === undefined || code !== toldCause)),
    incomplete: [],
    setUp: [],
    tables: overview.tables.filter(({ title }) => title !== FIRST_BYTE_TITLE),
    facts: [...resumedLines(summary), ...(namesStorage ? storageLines(summary) : [])],
  }
  if (summary.line !== undefined) return renderPhases(summary, lean, look)

  // A plan that measures nothing, such as a cleanup, only has the table of its stages.
  return renderOverview(lean, look, overview.headlines.length > 0)
}

/** Gives a mix a row for each of its operations. The notes of the stage follow the last one. */
function withOperations(line: Headline, parts: readonly ChartedPart[]): Headline[] {
  const part = parts.find(({ name }) => name === line.name)
  if (part === undefined || line.load + line.p99 === '') return [line]

  const { metrics, results } = part.chosen
  const ops = [...new Set(results.flatMap((one) => one.ops.map(({ op }) => op)))].filter(countsInTotals)
  const rows = ops.flatMap((op): Headline[] => {
    const read = (metric = '') => readingIn(metrics, metric, op)
    const [figure, rate, p99] = [read(part.headline?.name), read('ops'), read('p99')]
    if (figure === undefined || p99 === undefined) return []

    return [
      {
        name: `  ${op}`,
        load: '',
        figure: figureIn({ ...figure, op: null }, results),
        rate: line.rate === '' || rate === undefined ? '' : figureIn({ ...rate, op: null }, results).text,
        p99: tellingReading(part.chosen, 'p99', op) === undefined ? '' : formatMeasured(p99.value, p99.unit),
        ...(line.isStated && { isStated: true }),
        tone: line.tone,
        notes: [],
      },
    ]
  })
  const last = rows.at(-1)
  if (last === undefined || rows.length < 2) return [line]

  return [
    { ...line, notes: [] },
    ...rows.slice(0, -1),
    { ...last, answers: line.answers ?? line.name, notes: line.notes },
  ]
}

/** Leaves out the events, the losses and the timely returns that planned faults have caused. A check that they have broken stays. */
function withoutKills(summary: RunSummary): RunSummary {
  const killed = new Set(summary.stages.flatMap(takenOutIn))
  const wasKilledIn = (sequence: number, agent: string): boolean =>
    summary.stages.some((stage) => stage.sequence === sequence && takenOutIn(stage).includes(agent))
  const hasOtherLoss = summary.stages.some(({ sequence, excluded }) =>
    excluded.some(({ name }) => killed.has(name) && !wasKilledIn(sequence, name)),
  )
  if (hasOtherLoss) return summary

  const stages = summary.stages.map((stage) => ({
    ...stage,
    causes: stage.causes.filter(
      ({ code, agents }) =>
        rowOf(code)?.tells !== 'absence' || agents.length === 0 || !agents.every((agent) => killed.has(agent)),
    ),
  }))
  const away = summary.away?.filter(
    ({ agent, lostIn, backIn, isInTime }) => !wasKilledIn(lostIn, agent) || (backIn !== null && !isInTime),
  )
  const events = summary.events?.filter((event) => !isOnlyKill(event))
  return { ...summary, stages, ...(away && { away }), ...(events && { events }) }
}
