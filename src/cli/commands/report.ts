/** `paceline report`: rebuilds the report of a result folder and prints its tables, compares runs, or joins them into a record. */

import { readFile } from 'node:fs/promises'
import path from 'node:path'
import type { Options } from '../arguments/command-table.ts'
import { besideVerdict, type Damage, VERDICTS } from '../model/mod.ts'
import { planChanges } from '../plan/mod.ts'
import {
  compareMany,
  comparisonInMarkdown,
  comparisonInTerminal,
  type Digest,
  digestOf,
  isDiagnosed,
  judge,
  renderTable,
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
  reportsToJoin,
  tornEditionFiles,
} from '../results/mod.ts'
import { shortPath } from '../session/ending.ts'
import { PacelineError } from '../shared/errors.ts'
import { describeFailure } from '../shared/failure.ts'
import { printable } from '../shared/width.ts'
import { printJson } from '../terminal/json.ts'
import { withProgress } from '../terminal/progress.ts'
import { lookOf, verdictLine } from '../terminal/say.ts'
import { recordFolders } from './record.ts'

/** The exit code is about the folder, not about its run: 1 if a file isn't whole and can't be made again. */
export async function rebuildReport(command: Options<'report'>): Promise<number> {
  if (command.record.length > 0) return await recordFolders([...command.record, command.dir], command)
  if (command.compare.length > 0) return await compare([...command.compare, command.dir], command)
  const [dir = command.dir, ...others] = new Set([...command.join, command.dir])
  const summary = await rebuild(dir, others)
  if (command.json) printJson(summary)
  else {
    const look = lookOf(process.stdout)
    const page = shortPath(path.join(dir, 'report.html'))
    const last = isDiagnosed(summary)
      ? `report: ${printable(page)}`
      : verdictLine(summary.verdict, besideVerdict(summary, page), look.color)
    process.stdout.write(`${renderTable(summary, look)}\n\n${last}\n`)
  }
  return exitOfFolders([summary])
}

function exitOfFolders(summaries: readonly Pick<RunSummary, 'damaged'>[]): number {
  return summaries.some(({ damaged }) => damaged !== undefined) ? VERDICTS.unfinished.exit : 0
}

/** Writes into the result folder itself; no flag changes that. `others`: folders of the same run, which are only read. */
async function rebuild(dir: string, others: readonly string[]): Promise<RunSummary> {
  const joined = others.length === 0 ? [] : await reportsToJoin(dir, others)
  for (const folder of [dir, ...others]) await warnOfTornEditions(folder)

  try {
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
}

function warnOfDamage(dir: string, { damaged }: RunSummary): void {
  if (damaged !== undefined) process.stderr.write(`warning: in ${dir}, ${printable(describeDamage(damaged))}\n`)
}

interface Read {
  readonly dir: string
  readonly summary: RunSummary
  readonly digest: Digest
}

const byDate = (a: Digest, b: Digest): number => (a.run.startedAt ?? 0) - (b.run.startedAt ?? 0)

/**
 * Reads one folder after the other, and keeps only the oldest and the newest run whole. The order is that of the runs' dates.
 * Throws the error of a folder only if fewer than two can be read.
 */
async function readRuns(dirs: readonly string[]) {
  const digests: Digest[] = []
  const failures: { dir: string; error: unknown }[] = []
  let [first, last]: (Read | undefined)[] = []
  for (const dir of dirs) {
    try {
      const summary = await withProgress((progress) => readInspected(dir, progress))
      const digest = digestOf(summary, path.basename(path.resolve(dir)))
      warnOfDamage(dir, summary)
      digests.push(digest)
      if (first === undefined || byDate(digest, first.digest) < 0) first = { dir, summary, digest }
      if (last === undefined || byDate(digest, last.digest) >= 0) last = { dir, summary, digest }
    } catch (error) {
      if (!describeFailure(error).expected) throw error
      failures.push({ dir, error })
    }
  }
  if (first === undefined || last === undefined || digests.length < 2) throw failures[0]?.error
  const unread = failures.map(({ dir, error }) => `${dir} is left out: ${describeFailure(error).message}`)
  for (const text of unread) process.stderr.write(`warning: ${printable(text)}\n`)
  return { digests: digests.sort(byDate), first, last, unread }
}

async function compare(dirs: readonly string[], options: Options<'report'>): Promise<number> {
  const { digests, first, last, unread } = await readRuns(dirs)
  const planIn = ({ dir }: Read) => readFile(path.join(dir, 'plan.yaml'), 'utf8').catch(() => '')
  const comparison = compareMany(digests, first.summary, last.summary, {
    changes: planChanges(await planIn(first), await planIn(last)),
    logs: [await logIn(first), await logIn(last)],
    unread,
  })
  const file = path.resolve(options.out ?? 'compare.html')
  const judgement = options.failAbove === null ? null : judge(comparison, options.failAbove)
  await writeComparison(file, comparison, judgement)
  const judged = judgement === null ? 0 : VERDICTS[verdictOfJudgement(judgement)].exit
  const exit = judged || (unread.length > 0 ? VERDICTS.unfinished.exit : exitOfFolders(digests))
  if (options.json) printJson({ ...comparison, ...(judgement === null ? {} : { judgement }), exit })
  else if (options.markdown) process.stdout.write(`${comparisonInMarkdown(comparison, judgement)}\n`)
  else
    process.stdout.write(
      `${comparisonInTerminal(comparison, judgement, lookOf(process.stdout))}\n\ncomparison: ${file}\n`,
    )
  return exit
}

/** Without its log, a run can be compared all the same, but not judged. */
async function logIn({ dir, summary }: Read): Promise<PerfRow[]> {
  return await readPerf(dir, summary).catch((error) => {
    process.stderr.write(`warning: ${describeFailure(error).message}\n`)
    return []
  })
}
