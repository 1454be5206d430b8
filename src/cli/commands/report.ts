/** `paceline report`: rebuilds the report of a result folder and prints its tables or windows, lists or compares runs, or joins them. */

import path from 'node:path'
import { besideVerdict, type Damage, VERDICTS } from '../../criteria/mod.ts'
import {
  findingsInJson,
  isDiagnosed,
  overviewOf,
  readShownMachines,
  renderOverview,
  renderPhases,
  writeReport,
} from '../../report/mod.ts'
import { copyKeptSamples } from '../../results/folder/kept-samples.ts'
import { describeDamage, type RunSummary, rebuildResults, reportsToJoin, tornEditionFiles } from '../../results/mod.ts'
import { PacelineError, usageError } from '../../shared/errors.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { printable } from '../../shared/width.ts'
import type { Options } from '../arguments/command-table.ts'
import { shortPath } from '../session/short-path.ts'
import { printJson } from '../terminal/json.ts'
import { withProgress } from '../terminal/progress.ts'
import { lookOf, say, verdictLine } from '../terminal/say.ts'
import { compareFolders, listFolders } from './many-runs.ts'
import { runFoldersIn } from './read-runs.ts'
import { recordFolders } from './record.ts'
import { reportWindows } from './report-windows.ts'

/**
 * Runs `paceline report`: rebuilds a result folder's report and prints its tables, or lists, compares or records several runs. Returns the
 * exit code. That of a rebuild is about the folder, not about its run: 1 if a file isn't whole and can't be made again.
 */
export async function runReport(command: Options<'report'>, words: readonly string[] = []): Promise<number> {
  if (command.window.length > 0) return await reportWindows(command)

  const given = [command.dir, ...command.others]
  if (command.record.length > 0) return await recordFolders([...command.record, ...given], command)
  if (command.compare.length > 0) return await compareFolders(await comparedIn(command, words), command)

  const isParent = command.join.length === 0 && (await runFoldersIn(command.dir)).length > 0
  if (isParent || command.csv !== null) return await listFolders(given, command)

  const [dir = command.dir, ...others] = new Set([...command.join, ...given])
  const summary = await rebuild(dir, others)
  if (others.length > 0) say(`Joined the results of ${others.length + 1} folders in ${printable(dir)}`)
  const machines = await readShownMachines(dir, summary)
  if (command.json) printJson({ ...summary, findings: findingsInJson(summary, machines?.evidence) })
  else {
    const look = lookOf(process.stdout)
    const page = shortPath(path.join(dir, 'report.html'))
    const last = isDiagnosed(summary)
      ? `report: ${printable(page)}`
      : verdictLine(summary.verdict, besideVerdict(summary, page), look.color)
    const { line } = summary
    const overview = overviewOf(summary, false, machines)
    const table =
      line === undefined ? [renderOverview(overview, look)] : [printable(line), renderPhases(summary, overview, look)]
    process.stdout.write(`${[...table, last].join('\n\n')}\n`)
  }
  return summary.damaged === undefined ? 0 : VERDICTS.unfinished.exit
}

/** Without an operand, `dir` repeats the flag's folder. Only the typed words tell that from a folder that is named twice. */
async function comparedIn({ compare, dir, others }: Options<'report'>, words: readonly string[]): Promise<string[]> {
  const mentions = words.filter((word) => word === dir || word === `--compare=${dir}`)
  const isAlone = compare.length === 1 && compare[0] === dir && mentions.length === 1
  if (!isAlone) return [...compare, dir, ...others]
  if ((await runFoldersIn(dir)).length > 1) return [dir]

  throw usageError(
    `--compare needs two or more runs, but ${dir} has fewer. Name their folders, or the folder that has them`,
  )
}

/** Writes into the result folder itself; no flag changes that. `others`: folders of the same run, which are only read. */
async function rebuild(dir: string, others: readonly string[]): Promise<RunSummary> {
  const joined = others.length === 0 ? [] : await reportsToJoin(dir, others)
  for (const folder of [dir, ...others]) await warnOfTornEditions(folder)

  try {
    for (const other of others) await copyKeptSamples(other, dir)
    let restored: readonly Damage[] = []
    const onRestored = (files: readonly Damage[]): void => {
      restored = files
    }
    const summary = await withProgress((progress) => rebuildResults(dir, undefined, onRestored, progress, joined))
    if (restored.length > 0) tellRestored(restored)
    warnOfDamage(dir, summary)
    await withProgress((progress) => writeReport(dir, summary, progress))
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

/** A crash leaves such files, so the folder doesn't count as damaged. */
async function warnOfTornEditions(dir: string): Promise<void> {
  for (const name of await tornEditionFiles(dir))
    process.stderr.write(
      `warning: ${printable(path.join(dir, name))} has a torn line, so the newest work may be missing\n`,
    )
}

function tellRestored(files: readonly Damage[]): void {
  process.stderr.write(`warning: ${printable(describeDamage(files))}: restored from the other files\n`)
  if (files.some(({ file }) => file === 'summary.json')) {
    process.stderr.write("note: the stored verdict is lost, so the run was judged by today's rules\n")
  }
}

function warnOfDamage(dir: string, { damaged }: RunSummary): void {
  if (damaged !== undefined) process.stderr.write(`warning: in ${dir}, ${printable(describeDamage(damaged))}\n`)
}
