/** Reads many result folders into the table of measurements. It only reads, one folder at a time. */

import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { comparedKeysOf } from '../../plan/compared/keys.ts'
import {
  answersOfRun,
  identityOf,
  type ListedRun,
  type MeasuredRun,
  measuredRun,
  onePerRun,
  planSettingsOf,
  type RunIdentity,
  readMeasuredRows,
  whyUntried,
} from '../../report/mod.ts'
import {
  damageError,
  hasResultFiles,
  PLAN,
  planAsItRan,
  planFileIn,
  readDecisions,
  readInspected,
  readPerf,
  readTotals,
} from '../../results/mod.ts'
import { plural } from '../../shared/format.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { printable } from '../../shared/width.ts'
import { withProgress } from '../terminal/progress.ts'

export interface ReadRun extends MeasuredRun, Pick<ListedRun, 'answers'> {
  /** Its result folder. */
  readonly dir: string
  readonly identity: RunIdentity
  /** When its agents began, or else when its start was agreed: UTC, ms. */
  readonly time: number
}

/** A run as one folder shows it. Its `settings` still lack the keys of its plan, which depend on the plans of the other runs. */
interface Folder extends ReadRun {
  readonly runId: string
  readonly yaml: string
  /** Why the run never got to a measured stage; null if it did. */
  readonly whyUntried: string | null
}

export interface ReadRuns {
  /** In order of time, each run once. */
  readonly runs: readonly ReadRun[]
  /** A sentence for each folder that can't be read. */
  readonly unread: readonly string[]
  /** With `onlyTried`: a sentence for each folder that is left out, because its run didn't try to measure. */
  readonly untried: readonly string[]
}

/** As in "nightly-1-20270115T080000Z". */
const NAME_OF_RESULTS = /-\d+-\d{8}T\d{6}Z(-\d+)?$/

/** Returns the result folders directly inside `parent`. Empty if it is a result folder itself, or can't be read: opening it says why. */
export async function runFoldersIn(parent: string): Promise<string[]> {
  const names = await readdir(parent).catch(() => [])
  if (hasResultFiles(names)) return []

  // A folder that has lost its files must still be named.
  const folders: string[] = []
  for (const dir of names.sort().map((name) => path.join(parent, name))) {
    if (NAME_OF_RESULTS.test(dir) || hasResultFiles(await readdir(dir).catch(() => []))) folders.push(dir)
  }
  return folders
}

/**
 * Reads the runs in result folders, or in their parents, and returns each run once, the oldest first. It warns on stderr of each folder
 * that it leaves out, and throws a folder's error only if none can be read, or if fewer than `foldersMin` are result folders.
 * `onlyTried`: also leaves out the runs that never got to a measured stage (see `whyUntried`), unless that is all of them.
 */
export async function readRuns(
  given: readonly string[],
  foldersMin: number,
  { onlyTried = false } = {},
): Promise<ReadRuns> {
  const folders: Folder[] = []
  const failures: { dir: string; error: unknown }[] = []

  for (const place of given) {
    const inside = await runFoldersIn(place)
    for (const dir of inside.length > 0 ? inside : [place]) {
      try {
        folders.push(await readRun(dir))
      } catch (error) {
        if (!describeFailure(error).expected) throw error
        failures.push({ dir, error })
      }
    }
  }

  const damaged = failures.filter(({ error }) => describeFailure(error).code === 'RESULTS_DAMAGED')
  // With too few result folders, the first failure is thrown, and only the others are warnings.
  const hasTooFew = folders.length === 0 || folders.length + damaged.length < foldersMin
  const fatal = hasTooFew ? failures.shift() : undefined
  const unread = failures.map(({ dir, error }) => `${dir} is left out: ${describeFailure(error).message}`)
  for (const text of unread) process.stderr.write(`warning: ${printable(text)}\n`)
  if (fatal !== undefined) throw fatal.error

  const runs = onePerRun(folders).sort((a, b) => a.time - b.time)
  if (runs.length < folders.length) {
    process.stderr.write(
      `note: these ${folders.length} folders have ${plural(runs.length, 'run')}, and each run counts once\n`,
    )
  }

  // If no run has measured, their setup stages are all that there is to compare.
  const skipsUntried = onlyTried && runs.some((run) => run.whyUntried === null)
  const kept = runs.filter((run) => !skipsUntried || run.whyUntried === null)
  const leftOut = runs.filter((run) => skipsUntried && run.whyUntried !== null)
  const untried = leftOut.map((run) => `${run.dir} is left out: ${run.whyUntried}`)
  for (const text of untried) process.stderr.write(`note: ${printable(text)}\n`)
  return { runs: withPlanKeys(kept), unread, untried }
}

function withPlanKeys(runs: readonly Folder[]): ReadRun[] {
  const keys = comparedKeysOf(runs)
  return runs.map((run, at) => ({
    ...run,
    settings: { ...run.settings, plan: planSettingsOf(run.runId, keys[at] ?? null) },
  }))
}

async function readRun(dir: string): Promise<Folder> {
  const summary = await withProgress((progress) => readInspected(dir, progress))
  if (summary.damaged !== undefined) throw damageError(dir, summary.damaged)

  const decisions = await readDecisions(dir)
  const [start] = decisions
  // Only the whole plan tells whether private texts differ. The comparison says so if this user can't read it.
  const yaml = await readFile(path.join(dir, PLAN), 'utf8').catch(() => readFile(planFileIn(dir), 'utf8'))
  const totals = await readTotals(dir, summary)
  const perf = await readPerf(dir, summary)
  const machines = await readMeasuredRows(dir, { summary, decisions, perf })
  const run = measuredRun(summary, { folder: path.basename(path.resolve(dir)), totals, machines, perf })

  return {
    ...run,
    dir,
    runId: summary.run,
    yaml: await planAsItRan(yaml, summary),
    whyUntried: whyUntried(summary),
    answers: answersOfRun(summary),
    identity: identityOf(summary, start, totals.length > 0),
    time: run.about.startedAt ?? start?.startAt ?? 0,
  }
}
