/** `paceline report`: rebuilds the report of a result folder and prints its tables, or compares two runs. */

import { readFile } from 'node:fs/promises'
import path from 'node:path'
import type { Options } from '../arguments/command-table.ts'
import { type Damage, VERDICTS } from '../model/mod.ts'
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
  verdictOfJudgement,
  writeComparison,
  writeReport,
} from '../report/mod.ts'
import {
  describeDamage,
  type PerfRow,
  type RunSummary,
  readInspected,
  readPerf,
  rebuildResults,
} from '../results/mod.ts'
import { shortPath } from '../session/ending.ts'
import { PacelineError } from '../shared/errors.ts'
import { describeFailure } from '../shared/failure.ts'
import { printable } from '../shared/width.ts'
import { printJson } from '../terminal/json.ts'
import { lookOf, verdictLine } from '../terminal/say.ts'

/** The exit code is about the folder, not about its run: 1 if a file isn't whole and can't be made again. */
export async function rebuildReport(command: Options<'report'>): Promise<number> {
  if (command.compare.length > 0) return await compare([...command.compare, command.dir], command)
  const summary = await rebuild(command.dir)
  if (command.json) printJson(summary)
  else {
    const look = lookOf(process.stdout)
    const last = verdictLine(summary.verdict, shortPath(path.join(command.dir, 'report.html')), look.color)
    process.stdout.write(`${renderTable(summary, look)}\n\n${last}\n`)
  }
  return exitOfFolders([summary])
}

function exitOfFolders(summaries: readonly RunSummary[]): number {
  return summaries.some(({ damaged }) => damaged !== undefined) ? VERDICTS.unfinished.exit : 0
}

/** Writes into the result folder itself; no flag changes that. */
async function rebuild(dir: string): Promise<RunSummary> {
  try {
    const summary = await rebuildResults(dir, undefined, tellRestored)
    warnOfDamage(dir, summary)
    await writeReport(dir, summary)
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

function tellRestored(files: readonly Damage[]): void {
  process.stderr.write(`warning: ${printable(describeDamage(files))}: restored from the other files\n`)
}

function warnOfDamage(dir: string, { damaged }: RunSummary): void {
  if (damaged !== undefined) process.stderr.write(`warning: in ${dir}, ${printable(describeDamage(damaged))}\n`)
}

/** The oldest run comes first, whatever the order of the arguments. */
async function compare(dirs: readonly string[], options: Options<'report'>): Promise<number> {
  const read = async (dir: string) => ({ dir, summary: await readInspected(dir) })
  const planIn = ({ dir }: { dir: string }) => readFile(path.join(dir, 'plan.yaml'), 'utf8').catch(() => '')
  const runs = await Promise.all(dirs.map(read))
  runs.sort((a, b) => (startOf(a.summary) ?? 0) - (startOf(b.summary) ?? 0))
  for (const { dir, summary } of runs) warnOfDamage(dir, summary)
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
  const judged = judgement === null ? 0 : VERDICTS[verdictOfJudgement(judgement)].exit
  const exit = judged || exitOfFolders(runs.map(({ summary }) => summary))
  if (options.json) printJson({ ...comparison, ...(judgement === null ? {} : { judgement }), exit })
  else process.stdout.write(`${comparisonText(comparison, judgement, options)}\n`)
  if (!options.json && !options.markdown) process.stdout.write(`\ncomparison: ${file}\n`)
  return exit
}

function comparisonText(comparison: Comparison, judgement: Judgement | null, { markdown }: Options<'report'>): string {
  if (markdown) return comparisonInMarkdown(comparison, judgement)
  const { color, width } = lookOf(process.stdout)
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
