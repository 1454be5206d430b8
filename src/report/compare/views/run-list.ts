/** Lists the runs of a folder: date, label, load, answer and verdict. Pure. */

import { inCapitals, type RunSummary, VERDICTS } from '../../../criteria/mod.ts'
import { formatDate } from '../../../shared/format.ts'
import { columnsOf } from '../../../shared/width.ts'
import { overviewOf } from '../../overview.ts'
import type { Table } from '../../shown.ts'
import { textColumns } from '../../tables.ts'
import { type TableOptions, tableLines, textLines } from '../../terminal-text.ts'
import type { ComparedRun } from '../types.ts'

export interface ListedRun extends ComparedRun {
  /** One for each measured stage, as the run itself has shown it. */
  readonly answers: readonly ListedAnswer[]
}

interface ListedAnswer {
  readonly stage: string
  readonly load: string
  readonly answer: string
  /** How many loads a curve has. `load` is the one that gave `answer`. */
  readonly loads?: number
  /** The knee of that curve, if it is another load: "9,000 ops/s at concurrency 8". */
  readonly knee?: string
}

/** Returns the load and the headline figure of each measured stage of a run, as text for the list of runs. */
export function answersOfRun(summary: RunSummary): ListedRun['answers'] {
  const points = summary.answers.flatMap((answer) => answer.points)

  return overviewOf(summary).headlines.map(({ name, load, figure, knee }) => {
    const loads = points.filter(({ part, steps }) => part === name && steps.length > 0).length
    return {
      stage: name,
      load,
      answer: figure?.text ?? 'none',
      ...(loads > 1 && { loads }),
      ...(knee !== undefined && { knee }),
    }
  })
}

/**
 * Returns the terminal lines that list runs with their date, label, loads, answers, verdict and folder: a table, or a block for each run if
 * the table doesn't fit.
 */
export function runListLines(runs: readonly ListedRun[], look: TableOptions): string[] {
  const fits = (table: Table): boolean =>
    tableLines(table, {}).every((line) => columnsOf(line) <= (look.width || Number.POSITIVE_INFINITY))

  const whole = tableOf(runs)
  if (fits(whole)) return tableLines(whole, look)

  // Other commands need the name of the folder, and labels often differ only at their ends. So nothing is cut.
  return runs.flatMap((run) => [
    ...textLines(
      {
        text: [dateOf(run), run.label ?? 'no label', inCapitals(run.verdict)].join(' | '),
        tone: VERDICTS[run.verdict].tone,
      },
      look,
    ),
    ...run.answers.flatMap((one) => textLines({ text: `${loadCellOf(one)}: ${answerOf(one)}` }, look, '   ')),
    ...textLines({ text: run.folder ?? run.name }, look, '   '),
  ])
}

function dateOf({ startedAt }: ListedRun): string {
  return startedAt === null ? 'not started' : formatDate(startedAt)
}

function loadCellOf({ stage, load, loads }: ListedAnswer): string {
  return `${stage} ${load}`.trim() + (loads === undefined ? '' : ` (1 of ${loads} loads)`)
}

function answerOf({ answer, knee }: ListedAnswer): string {
  return knee === undefined ? answer : `${answer} (knee: ${knee})`
}

function tableOf(runs: readonly ListedRun[]): Table {
  const blank = { text: '' }

  const rows = runs.flatMap((run) => {
    const [first = [{ text: '-' }, { text: 'none' }], ...others] = run.answers.map((one) => [
      { text: loadCellOf(one) },
      { text: answerOf(one) },
    ])
    const verdict = { text: inCapitals(run.verdict), tone: VERDICTS[run.verdict].tone }

    return [
      {
        cells: [{ text: dateOf(run) }, { text: run.label ?? '-' }, ...first, verdict, { text: run.folder ?? run.name }],
      },
      ...others.map((cells) => ({ cells: [blank, blank, ...cells] })),
    ]
  })
  return {
    title: 'Runs',
    columns: [...textColumns('date', 'label', 'load'), { title: 'answer' }, ...textColumns('verdict', 'folder')],
    rows,
  }
}
