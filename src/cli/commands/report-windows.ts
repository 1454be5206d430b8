/** `paceline report --window`: prints the figures of parts of a run. It only reads the result folder. */

import { readdir } from 'node:fs/promises'
import path from 'node:path'
import type { Damage, RunSummary } from '../../criteria/mod.ts'
import { withMachinesInWindows } from '../../report/machines/read.ts'
import type { Windows } from '../../report/window/types.ts'
import { windowsInCsv, windowsInTerminal } from '../../report/window/views.ts'
import { WindowReader } from '../../report/window/windows.ts'
import { ResultsError } from '../../results/folder/errors.ts'
import { FILE_LIST, readFileList } from '../../results/folder/file-list.ts'
import { sizeOf } from '../../results/folder/files/reading.ts'
import { JOURNAL } from '../../results/folder/journal.ts'
import { layoutOf } from '../../results/folder/migrations/layout.ts'
import { readSummary } from '../../results/folder/reader.ts'
import { totalRowsIn } from '../../results/folder/stage-rows.ts'
import { describeDamage, hasResultFiles, readDecisions, writeWhole } from '../../results/mod.ts'
import { usageError } from '../../shared/errors.ts'
import { listed } from '../../shared/format.ts'
import type { Progress } from '../../shared/progress.ts'
import type { TimeWindow } from '../../shared/time-window.ts'
import { printable, shellWord } from '../../shared/width.ts'
import type { Options } from '../arguments/command-table.ts'
import { printJson } from '../terminal/json.ts'
import { withProgress } from '../terminal/progress.ts'
import { lookOf } from '../terminal/say.ts'
import { runFoldersIn } from './read-runs.ts'

/** Runs `paceline report --window`, and returns the exit code 0: it judges nothing. Throws if the folder or a window is wrong. */
export async function reportWindows({ dir: given, window, csv, json }: Options<'report'>): Promise<number> {
  const dir = await onlyRunIn(given)
  const windows = await withProgress((progress) => readWindows(dir, window, progress))

  const file = csv === null ? null : path.resolve(csv)
  if (file !== null) await writeWhole(file, windowsInCsv(windows))

  if (json) printJson({ ...windows, exit: 0 })
  else {
    const written = file === null ? '' : `\nwindows: ${printable(file)}\n`
    process.stdout.write(`${windowsInTerminal(windows, lookOf(process.stdout))}\n${written}`)
  }
  return 0
}

/** A folder that `--out` named may stand for the one run in it. */
async function onlyRunIn(dir: string): Promise<string> {
  const [first = dir, ...others] = await runFoldersIn(dir)
  if (others.length === 0) return first

  const names = listed([first, ...others].map((one) => path.basename(one)))
  throw usageError(`--window needs one run, but ${dir} has several. Name one of its folders: ${names}`)
}

/**
 * Reads the figures of these windows from a result folder, in one pass over its rows. Throws ResultsError for a folder that isn't whole,
 * and PacelineError USAGE for a window outside the run.
 */
export async function readWindows(dir: string, windows: readonly TimeWindow[], progress?: Progress): Promise<Windows> {
  const names = await readdir(dir).catch((): string[] => [])
  const advice = `"paceline report ${shellWord(dir)}"`
  if (names.includes(JOURNAL)) {
    const why = "is an agent's folder whose results are still packed, and --window writes nothing"
    throw new ResultsError('RESULTS_MISSING', `${dir} ${why}. First run ${advice}`)
  }

  try {
    const summary = await readSummary(dir)
    const decisions = await readDecisions(dir)
    const reader = new WindowReader(summary, decisions, windows)
    await checkLogs(dir, names, summary)

    for await (const rows of totalRowsIn(dir, summary, (share) => progress?.('Reading the log', share))) {
      for (const row of rows) reader.add(row)
    }
    return await withMachinesInWindows(dir, { summary, decisions }, reader.windows())
  } catch (error) {
    if (!(error instanceof ResultsError) || error.code === 'RESULTS_NEWER' || !hasResultFiles(names)) throw error

    const why = error.code === 'RESULTS_DAMAGED' ? error.message : `${dir} lacks a file, or one can't be read`
    throw new ResultsError(error.code, `${why}. ${advice} restores what it can`, { cause: error })
  }
}

/** A log that was cut short would look like a storage that stood still. The full check of a folder would read all rows once more. */
async function checkLogs(dir: string, names: readonly string[], summary: RunSummary): Promise<void> {
  // A writer that is killed leaves incomplete logs. The notes of a window say what its rows lack.
  if (summary.status === 'running') return

  const { files } = names.includes(FILE_LIST) ? await readFileList(dir) : { files: {} as Record<string, number> }
  const file = layoutOf(summary).hasTotalLog ? 'perf_log_all.tsv' : 'perf_log.tsv'
  const isCutShort = (await sizeOf(dir, file)) < (files[file] ?? 0)
  if (names.includes(file) && !isCutShort) return

  const damage: Damage = { file, problem: names.includes(file) ? 'cut short' : 'missing' }
  throw new ResultsError('RESULTS_DAMAGED', `In ${dir}, ${describeDamage([damage])}`)
}
