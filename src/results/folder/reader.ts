/** Reads a result folder. Checks its files, which may be damaged, incomplete or malicious. */

import path from 'node:path'
import type { z } from 'zod'
import { type Outline, outlineSchema, type RunSummary, summarySchema } from '../../criteria/mod.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import type { MachineHistory } from '../machines/history.ts'
import { type DecisionLine, decisionLineSchema } from '../reports/plan-record.ts'
import type { Latency } from '../tables/latency-log.ts'
import type { PerfRow } from '../tables/perf-log.ts'
import type { StageTotal } from '../tables/total-log.ts'
import { ResultsError } from './errors.ts'
import { FILE_BYTES_MAX, linesIn, readText, sizeOf, throwDamaged } from './files/reading.ts'
import { withEnding } from './migrations/end-of-plan.ts'
import { withExpiry } from './migrations/expiry.ts'
import { withFailureClasses } from './migrations/failures.ts'
import { withMaker } from './migrations/outline.ts'
import type { Read } from './migrations/private-texts.ts'
import { migrateForShowing } from './migrations/shown.ts'
import { hasLostChecks, migrateSummary, refuseNewerFormat } from './migrations/summary.ts'
import { type Observation, observationSchema } from './observed.ts'
import { planFileIn } from './plan-files.ts'
import { type LogOptions, readHeatRows, readLatencies, readPerf, readTotals } from './read-logs.ts'
import { parseSummaryLines } from './summary-text.ts'

/** The results of a plan, as in its files. */
export interface ResultFolder {
  readonly summary: RunSummary
  readonly decisions: readonly DecisionLine[]
  readonly observed: readonly Observation[]
  /** The rows over time of each agent, and of all together. */
  readonly perf: readonly PerfRow[]
  readonly totals: readonly StageTotal[]
  readonly latencies: readonly Latency[]
  /** Only if the rows of `totals` have no histograms, but the folder has coarse ones for the heat map. */
  readonly heatRows?: readonly StageTotal[]
  /** What the clients and the servers did over time. Only a page needs it, so `readResults` leaves it out. */
  readonly machines?: MachineHistory
  /** The YAML of the plan, without its private texts. */
  readonly plan: string
}

/**
 * Reads a result folder into memory. All files except the summary may be missing: a plan that ended early has none. Large logs are
 * thinned out: see `read-logs.ts`. `inspected`: the summary from `rebuildResults`, which has read them already. If that names damaged
 * files, a file that can't be read counts as empty. Throws ResultsError.
 */
export async function readResults(
  dir: string,
  { inspected, ...options }: LogOptions & { readonly inspected?: RunSummary | undefined } = {},
): Promise<ResultFolder> {
  const remains = inspected?.damaged === undefined ? undefined : inspected
  const or = <T>(reading: Promise<T>, rest: T): Promise<T> => (remains ? reading.catch(() => rest) : reading)

  const read = await asShown(dir, {
    // `inspected` is shown already, so it no longer has the hash and the texts that must be found here.
    summary: await (remains ? or(readStoredSummary(dir), remains) : readStoredSummary(dir)),
    decisions: await or(readDecisions(dir), []),
    plan: await or(readText(planFileIn(dir), ''), ''),
  })
  const summary = inspected ?? read.summary
  return {
    ...read,
    summary: remains ?? read.summary,
    observed: await or(readObserved(dir), []),
    perf: await or(readPerf(dir, summary, options), []),
    totals: await or(readTotals(dir, summary, options), []),
    ...(await or(readHeatRows(dir, summary), {})),
    latencies: await or(readLatencies(dir, summary, options), []),
  }
}

/** The summary in a result folder, as it may be shown. Throws ResultsError if it isn't one, is damaged, or too new for this version. */
export async function readSummary(dir: string): Promise<RunSummary> {
  return await shownSummary(dir, await readStoredSummary(dir))
}

/** Returns a summary that was read or made from a result folder as it may be shown. */
export async function shownSummary(dir: string, summary: RunSummary): Promise<RunSummary> {
  return (await asShown(dir, { summary })).summary
}

/** Returns what was read from a result folder as it may be shown. Every reader calls it last, and once. A damaged folder may lack its plan. */
export async function asShown<Own extends Read>(dir: string, read: Own): Promise<Own> {
  return await migrateForShowing(read, read.plan ?? (await readText(planFileIn(dir), '').catch(() => '')))
}

/** Reads a result folder's decisions.jsonl. Empty if the file is missing. Throws ResultsError. */
export async function readDecisions(dir: string): Promise<DecisionLine[]> {
  return (await readLines(dir, 'decisions.jsonl', decisionLineSchema)).map(withEnding)
}

/**
 * Reads a result folder's observed.jsonl: what its peer saw of elections, and of peers that came and went. Empty if the file is missing.
 * Throws ResultsError.
 */
export async function readObserved(dir: string): Promise<Observation[]> {
  return await readLines(dir, 'observed.jsonl', observationSchema)
}

async function readLines<T>(dir: string, name: string, schema: z.ZodType<T>): Promise<T[]> {
  const documents: T[] = []
  for await (const lines of linesIn(dir, name)) {
    for (const line of lines) if (line !== '') documents.push(checkJson(dir, name, schema, line))
  }
  return documents
}

/** Reads summary.json in today's form, but with the private texts and the hash that an old folder has stored. Throws ResultsError. */
export async function readStoredSummary(dir: string): Promise<RunSummary> {
  const document = await readSummaryDocument(dir)
  refuseNewerFormat(dir, document)

  const summary = withEnding(checkDocument(dir, 'summary.json', summarySchema, withFailureClasses(document)))
  if (hasLostChecks(summary)) throwDamaged(dir, 'summary.json', 'it has no checks')
  return withExpiry(
    await migrateSummary({ ...summary, outline: withMaker(summary.outline) }, document, () =>
      readText(planFileIn(dir), ''),
    ),
  )
}

/** Parses summary.json, and checks nothing. 1,000 agents add about 4 MB with each iteration, and no string may have more than 512 MiB. */
export async function readSummaryDocument(dir: string): Promise<unknown> {
  const name = 'summary.json'
  if ((await sizeOf(dir, name)) <= FILE_BYTES_MAX)
    return parseJson(dir, name, await readText(path.join(dir, name), null))

  return await parseSummaryLines(linesIn(dir, name), FILE_BYTES_MAX).catch((error: unknown) => {
    if (error instanceof ResultsError) throw error
    return throwDamaged(dir, name, describeFailure(error).message)
  })
}

/** Reads a result folder's outline.json. If that is missing, the outline is made from the plan's YAML and the names of its members. */
export async function readOutline(dir: string, yaml: string, members: readonly string[]): Promise<Outline> {
  const text = await readText(path.join(dir, 'outline.json'), '')
  return text === ''
    ? await outlineOfPlan(yaml, members)
    : withMaker(checkJson(dir, 'outline.json', outlineSchema, text))
}

/** Loads the functions that need the parser of plans. A program that only reads results of today's format does without. */
export const loadParser = () => import('./plan-outline.ts')

/** Parses a plan, and returns its outline. It is only for a folder that has none, because it has to load the parser. */
export async function outlineOfPlan(yaml: string, members: readonly string[]): Promise<Outline> {
  const { outlineIn } = await loadParser()
  return outlineIn(
    yaml,
    members.map((name) => ({ name })),
  )
}

/**
 * Parses JSON from the file `name` in `dir`, checks it against `schema`, and returns it. Throws a ResultsError that calls the file damaged
 * if either fails.
 */
export function checkJson<T>(dir: string, name: string, schema: z.ZodType<T>, text: string): T {
  return checkDocument(dir, name, schema, parseJson(dir, name, text))
}

function parseJson(dir: string, name: string, text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    return throwDamaged(dir, name, describeFailure(error).message)
  }
}

function checkDocument<T>(dir: string, name: string, schema: z.ZodType<T>, document: unknown): T {
  const parsed = schema.safeParse(document)
  if (parsed.success) return parsed.data
  const [issue] = parsed.error.issues
  return throwDamaged(dir, name, `${issue?.path.join('.')}: ${issue?.message}`)
}
