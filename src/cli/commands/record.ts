/** Writes and prints the acceptance record of `accept` and `report --record`. */

import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { z } from 'zod'
import { NO_OUTLINE } from '../../criteria/mod.ts'
import {
  type RecordedRun,
  recordInJunit,
  recordInTerminal,
  recordOf,
  recordPage,
  shownRecord,
} from '../../report/mod.ts'
import { PLAN, readInspected, SHOWN_PLAN, writeWhole } from '../../results/mod.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import type { Options } from '../arguments/command-table.ts'
import { shortPath } from '../session/short-path.ts'
import { printableJson, printJson } from '../terminal/json.ts'
import { lookOf, sayVerdict } from '../terminal/say.ts'

const text = z.string().nullable()
/** The part of record.json that says which plans `accept` was given. */
const plansSchema = z.object({
  exit: z.number(),
  rows: z.array(
    z.object({
      run: z.number(),
      requirement: z.string(),
      stage: text,
      check: text,
      limit: z.string(),
      why: z.string(),
    }),
  ),
  runs: z
    .array(z.object({ name: z.string(), target: z.string().optional(), folder: text, notes: z.array(z.string()) }))
    .min(1),
})

/**
 * Runs `paceline report --record`: joins the runs of these folders into one acceptance record, writes and prints it, and returns the exit
 * code. It only reads the folders. A folder that can't be read stays in the record, which then isn't accepted.
 */
export async function recordFolders(dirs: readonly string[], options: Options<'report'>): Promise<number> {
  const found = await Promise.all([...new Set(dirs.map((dir) => path.resolve(dir)))].map(runsIn))
  const runs: RecordedRun[] = []
  for (const one of new Set(found.flat())) runs.push(typeof one === 'string' ? await readRun(one) : one)
  return await tellRecord(runs, path.resolve(options.out ?? 'record.html'), options)
}

/** A folder of `accept` stands for the folders of its runs, and for its plans that never started. Any other stands for itself. */
async function runsIn(dir: string): Promise<(string | RecordedRun)[]> {
  try {
    const entries = await readdir(dir, { withFileTypes: true })
    if (entries.some(({ name }) => name === PLAN || name === SHOWN_PLAN)) return [dir]
    const { runs, rows, exit } = plansSchema.parse(JSON.parse(await readFile(path.join(dir, 'record.json'), 'utf8')))
    const listed = runs.map(({ name, target, folder, notes }, at) => {
      if (folder !== null) return path.join(dir, path.basename(folder))
      const notRun = rows.filter(({ run }) => run === at)
      // The notes don't repeat a reason that the rows have.
      const reason = notes.join('; ') || (notRun[0]?.why ?? '')
      return { name, target, folder, outline: NO_OUTLINE, summary: null, reason, exit, notRun }
    })
    // An old record.json must not hide newer runs beside it.
    return [...listed, ...entries.filter((one) => !one.isFile()).map(({ name }) => path.join(dir, name))]
  } catch {
    return [dir]
  }
}

async function readRun(folder: string): Promise<RecordedRun> {
  const about = { name: path.basename(folder), folder }
  try {
    const summary = await readInspected(folder)
    return { ...about, outline: summary.outline, summary, reason: '' }
  } catch (error) {
    const { expected, message } = describeFailure(error)
    if (!expected) throw error
    return { ...about, outline: NO_OUTLINE, summary: null, reason: message }
  }
}

/**
 * Prints the acceptance record of these runs, writes it to the HTML file `page`, and returns the exit code. It also writes JSON under the
 * same name with .json, and the file of `--junit`.
 */
export async function tellRecord(
  runs: readonly RecordedRun[],
  page: string,
  { junit, json }: Pick<Options<'report'>, 'junit' | 'json'>,
): Promise<number> {
  const record = recordOf(runs)
  const shown = shownRecord(record)
  if (!json) process.stdout.write(`\n${recordInTerminal(shown, lookOf(process.stdout))}\n\n`)
  await writeWhole(page, recordPage(shown))
  await writeWhole(`${page.replace(/\.html?$/, '')}.json`, printableJson(record))
  if (junit !== null) await writeWhole(junit, recordInJunit(record))
  if (json) printJson(record)
  const { exit, isAccepted } = record
  sayVerdict({
    verdict: isAccepted ? 'passed' : 'not_met',
    word: shown.verdict.word,
    detail: shortPath(page),
    exit,
    json,
  })
  return exit
}
