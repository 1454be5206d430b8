/** `paceline report`: rebuilds the report of a result folder and prints its tables, or compares two runs. */

import { readFile } from 'node:fs/promises'
import path from 'node:path'
import type { Options } from '../arguments/command-table.ts'
import { VERDICTS, verdictWords } from '../model/mod.ts'
import { planChanges } from '../plan/mod.ts'
import {
  type Comparison,
  compareRuns,
  comparisonInMarkdown,
  type Judgement,
  judge,
  judgementLines,
  renderComparison,
  renderTable,
  startOf,
  textLines,
  verdictOfJudgement,
  writeComparison,
  writeReport,
} from '../report/mod.ts'
import { type PerfRow, type RunSummary, readPerf, readSummary, rebuildResults } from '../results/mod.ts'
import { PacelineError } from '../shared/errors.ts'
import { describeFailure } from '../shared/failure.ts'
import { wantsColor } from '../shared/paint.ts'
import { printJson } from '../terminal/json.ts'

export async function rebuildReport(command: Options<'report'>): Promise<number> {
  if (command.compare.length > 0) return await compare([...command.compare, command.dir], command)
  const summary = await rebuild(command.dir)
  if (command.json) printJson(summary)
  else {
    const table = renderTable(summary, terminal())
    process.stdout.write(`${table}\n\nreport: ${path.resolve(command.dir, 'report.html')}\n`)
    const { plan, reason, verdict } = summary
    const text = `plan ${plan} ${verdictWords(summary)}${reason === '' ? '' : `: ${reason}`}`
    process.stdout.write(`${textLines({ text, tone: VERDICTS[verdict].tone }, terminal()).join('\n')}\n`)
  }
  return 0
}

/** Colours and wrapping are only for terminals. */
function terminal(): { color: boolean; width?: number } {
  const isTerminal = process.stdout.isTTY === true
  const color = wantsColor(isTerminal, process.env)
  return isTerminal ? { color, width: process.stdout.columns } : { color }
}

/** Writes into the result folder itself; no flag changes that. */
async function rebuild(dir: string): Promise<RunSummary> {
  try {
    const summary = await rebuildResults(dir, warnMissing)
    await writeReport(dir)
    return summary
  } catch (error) {
    if (!(error instanceof PacelineError) || error.code !== 'RESULTS_UNWRITABLE') throw error
    const why = describeFailure(error.cause).message
    throw new PacelineError(
      error.code,
      `Cannot write to ${dir} (${why}): copy the folder to a place where you can write, and name the copy`,
    )
  }
}

function warnMissing([first, ...others]: readonly string[]): void {
  const what = others.length === 0 ? `${first} is` : `${first} and ${others.length} other files are`
  const advice = 'copy the folder again to rebuild these results'
  process.stderr.write(`warning: ${what} missing: showing the results in summary.json as they are; ${advice}\n`)
}

/** The oldest run comes first, whatever the order of the arguments. */
async function compare(dirs: readonly string[], options: Options<'report'>): Promise<number> {
  const read = async (dir: string) => ({ dir, summary: await readSummary(dir) })
  const planIn = ({ dir }: { dir: string }) => readFile(path.join(dir, 'plan.yaml'), 'utf8').catch(() => '')
  const runs = await Promise.all(dirs.map(read))
  runs.sort((a, b) => (startOf(a.summary) ?? 0) - (startOf(b.summary) ?? 0))
  const [first, last] = [runs[0], runs.at(-1)]
  if (first === undefined || last === undefined) throw new Error('There are at least two runs')
  const comparison = compareRuns(first.summary, last.summary, {
    between: runs.slice(1, -1).map(({ summary }) => summary),
    changes: planChanges(await planIn(first), await planIn(last)),
    logs: [await logIn(first), await logIn(last)],
  })
  const file = path.resolve(options.out ?? 'compare.html')
  const judgement = options.failAbove === null ? null : judge(comparison, options.failAbove)
  await writeComparison(file, comparison, judgement)
  const exit = judgement === null ? 0 : VERDICTS[verdictOfJudgement(judgement)].exit
  if (options.json) printJson({ ...comparison, ...(judgement === null ? {} : { judgement }), exit })
  else process.stdout.write(`${comparisonText(comparison, judgement, options)}\n`)
  if (!options.json && !options.markdown) process.stdout.write(`\ncomparison: ${file}\n`)
  return exit
}

function comparisonText(comparison: Comparison, judgement: Judgement | null, { markdown }: Options<'report'>): string {
  if (markdown) return comparisonInMarkdown(comparison, judgement)
  const { color, width } = terminal()
  const verdict = judgement === null ? [] : ['', ...judgementLines(judgement, width)]
  return [renderComparison(comparison, color, width), ...verdict].join('\n')
}

/** Without its log, a run can be compared all the same, but not judged. */
async function logIn({ dir, summary }: { readonly dir: string; readonly summary: RunSummary }): Promise<PerfRow[]> {
  return await readPerf(dir, summary).catch((error) => {
    process.stderr.write(`warning: ${describeFailure(error).message}\n`)
    return []
  })
}
