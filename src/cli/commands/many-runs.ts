/** What `paceline report` does with many runs: it compares them, lists them, and writes their measurements as CSV. */

import path from 'node:path'
import { VERDICTS } from '../../criteria/mod.ts'
import {
  compareMany,
  comparisonInMarkdown,
  comparisonInTerminal,
  type MeasuredRun,
  measurementsInCsv,
  runListLines,
  writeComparison,
} from '../../report/mod.ts'
import { writeWhole } from '../../results/mod.ts'
import { printable, shellWord } from '../../shared/width.ts'
import type { Options } from '../arguments/command-table.ts'
import { printJson } from '../terminal/json.ts'
import { lookOf } from '../terminal/say.ts'
import { readRuns } from './read-runs.ts'

/**
 * Runs `paceline report --compare`: compares the runs in these result folders, writes the page, and prints the comparison. Returns the exit
 * code, which isn't 0 if `--fail-above` fails or a folder can't be read.
 */
export async function compareFolders(dirs: readonly string[], options: Options<'report'>): Promise<number> {
  const { runs, unread, untried } = await readRuns(dirs, 2, { onlyTried: true })
  const comparison = compareMany(runs, { baseline: options.baseline, failAbove: options.failAbove, unread, untried })

  const file = path.resolve(options.out ?? 'compare.html')
  await writeComparison(file, comparison, new Map(runs.map(({ about, dir }) => [about, dir])))
  const written = [`comparison: ${printable(file)}`, ...(await writeCsv(runs, options))]

  if (options.json) printJson({ ...comparison, drawn: undefined })
  else if (options.markdown) printLines([comparisonInMarkdown(comparison)])
  else printLines([comparisonInTerminal(comparison, lookOf(process.stdout)), '', ...written])
  return comparison.exit
}

/**
 * Prints a list of the runs in these result folders or their parents, and writes their measurements for `--csv`. Returns the exit code,
 * which isn't 0 if a folder can't be read.
 */
export async function listFolders(dirs: readonly string[], options: Options<'report'>): Promise<number> {
  const { runs, unread } = await readRuns(dirs, 1)
  const listed = runs.map(({ about, answers }) => ({ ...about, answers }))
  const last = await writeCsv(runs, options)
  if (runs.length > 1 && options.csv === null) {
    last.push(`To compare them: paceline report --compare ${shellWord(options.dir.replace(/(.)\/+$/, '$1'))}`)
  }

  const exit = unread.length > 0 ? VERDICTS.unfinished.exit : 0
  if (options.json) printJson({ runs: listed, warnings: unread, exit })
  else printLines([...runListLines(listed, lookOf(process.stdout)), ...last.flatMap((line) => ['', line])])
  return exit
}

/** Returns the line that names the file, if there is one. */
async function writeCsv(runs: readonly MeasuredRun[], { csv }: Options<'report'>): Promise<string[]> {
  if (csv === null) return []

  await writeWhole(path.resolve(csv), measurementsInCsv(runs))
  return [`measurements: ${printable(path.resolve(csv))}`]
}

function printLines(lines: readonly string[]): void {
  process.stdout.write(`${lines.join('\n')}\n`)
}
