/** Reads a result folder. Checks its files, which may be damaged, incomplete or malicious. */

import { createReadStream } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import { setImmediate } from 'node:timers/promises'
import type { z } from 'zod'
import { type Outline, outlineSchema, type RunSummary, summarySchema } from '../../criteria/mod.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import type { MachineHistory } from '../machines/history.ts'
import { type DecisionLine, decisionLineSchema } from '../reports/plan-record.ts'
import { isLatencyLogNote, type Latency, parseLatencyLine } from '../tables/latency-log.ts'
import {
  addLatencyRow,
  columnSeconds,
  LATENCY_ROWS,
  LATENCY_ROWS_HEAD,
  type LatencyRow,
  parseLatencyRow,
} from '../tables/latency-rows.ts'
import { isPerfLogHead, type PerfRow, perfRowReader } from '../tables/perf-log.ts'
import { ResultsError } from './errors.ts'
import { withEnding } from './migrations/end-of-plan.ts'
import { withExpiry } from './migrations/expiry.ts'
import { withFailureClasses } from './migrations/failures.ts'
import { nameReaderOf, type OfFormat } from './migrations/layout.ts'
import type { Read } from './migrations/private-texts.ts'
import { migrateForShowing } from './migrations/shown.ts'
import { hasLostChecks, migrateSummary, refuseNewerFormat } from './migrations/summary.ts'
import { type Observation, observationSchema } from './observed.ts'
import { planFileIn } from './plan-files.ts'
import { parseSummaryLines } from './summary-text.ts'

/** Of files that are kept in memory. */
const FILE_BYTES_MAX = 256 * 1024 * 1024
const CHUNK_BYTES = 1024 * 1024
const LINE_CHARS_MAX = 16 * CHUNK_BYTES

/** The results of a plan, as in its files. */
export interface ResultFolder {
  readonly summary: RunSummary
  readonly decisions: readonly DecisionLine[]
  readonly observed: readonly Observation[]
  readonly perf: readonly PerfRow[]
  readonly latencies: readonly Latency[]
  /** The latencies of all agents over time, joined into few enough rows for a page. None up to format 9. */
  readonly latencyRows?: readonly LatencyRow[]
  /** What the clients and the servers did over time. Only a page needs it, so `readResults` leaves it out. */
  readonly machines?: MachineHistory
  /** The YAML of the plan, without its private texts. */
  readonly plan: string
}

/**
 * Reads a whole result folder into memory. All files except the summary may be missing: a plan that ended early has none. Throws
 * ResultsError.
 */
export async function readResults(dir: string): Promise<ResultFolder> {
  const rest = await readRest(dir)
  for (const name of ['perf_log.tsv', 'latency.hlog']) await checkSize(path.join(dir, name))
  return {
    ...rest,
    perf: await collectBatches(perfRowsIn(dir, rest.summary)),
    latencies: await collectBatches(latenciesIn(dir)),
  }
}

/** Reads a result folder except for perf_log.tsv and latency.hlog, which may be too large for memory. */
export async function readRest(dir: string): Promise<Omit<ResultFolder, 'perf' | 'latencies'>> {
  const summary = await readStoredSummary(dir)
  const read = await asShown(dir, {
    summary,
    decisions: await readDecisions(dir),
    plan: await readText(planFileIn(dir), ''),
  })
  return { ...read, latencyRows: await readLatencyRows(dir, summary), observed: await readObserved(dir) }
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

/** Collects all batches of an async iterable into one array. */
export async function collectBatches<T>(parts: AsyncIterable<readonly T[]>): Promise<T[]> {
  const lists: (readonly T[])[] = []
  for await (const part of parts) lists.push(part)
  return lists.flat()
}

type OnShare = (share: number) => void

/** The rows of perf_log.tsv or perf_log_all.tsv, some at a time. */
export async function* perfRowsIn(
  dir: string,
  run: OfFormat,
  onShare?: OnShare,
  name = 'perf_log.tsv',
): AsyncGenerator<PerfRow[]> {
  const readerFor = (head: string): ReturnType<typeof perfRowReader> => {
    if (!isPerfLogHead(head)) throwDamaged(dir, name, 'it is not a performance log')
    return perfRowReader(head, nameReaderOf(run, head))
  }
  let read: ReturnType<typeof perfRowReader> | undefined
  for await (const lines of linesIn(dir, name, onShare)) {
    read ??= readerFor(lines.shift() ?? '')
    yield lines.map((line) => read?.(line) ?? throwDamaged(dir, name, 'a row is not complete'))
  }
}

/** Reads latency_over_time.tsv, and joins its rows into few enough for a page. Empty if the file is missing. Throws ResultsError. */
export async function readLatencyRows(dir: string, { stages }: RunSummary): Promise<LatencyRow[]> {
  const seconds = columnSeconds(stages)
  const rows: LatencyRow[] = []
  let isHead = true
  for await (const lines of linesIn(dir, LATENCY_ROWS)) {
    if (isHead && `${lines.shift()}\n` !== LATENCY_ROWS_HEAD) throwDamaged(dir, LATENCY_ROWS, 'it has other columns')
    isHead = false
    for (const line of lines) {
      addLatencyRow(rows, parseLatencyRow(line) ?? throwDamaged(dir, LATENCY_ROWS, 'a row is not complete'), seconds)
    }
  }
  return rows
}

/** The histograms of latency.hlog, some at a time. */
export async function* latenciesIn(dir: string): AsyncGenerator<Latency[]> {
  const name = 'latency.hlog'
  for await (const lines of linesIn(dir, name)) {
    const entries = lines.filter((line) => !isLatencyLogNote(line))
    yield entries.map((line) => parseLatencyLine(line) ?? throwDamaged(dir, name, 'it is not a histogram log'))
  }
}

/**
 * Yields the lines of a file, about 1 MiB at a time, without an incomplete last line. A missing file has none. `onShare` gets the share
 * that has been read, 0..1. Throws ResultsError.
 */
export async function* linesIn(
  dir: string,
  name: string,
  onShare?: OnShare,
  lineCharsMax: number = LINE_CHARS_MAX,
): AsyncGenerator<string[]> {
  const file = path.join(dir, name)
  const size = await sizeOf(file)
  let rest = ''
  try {
    const stream = createReadStream(file, { highWaterMark: CHUNK_BYTES, encoding: 'utf8' })
    for await (const chunk of stream) {
      onShare?.(stream.bytesRead / size)
      const lines = `${rest}${chunk}`.split('\n')
      rest = lines.pop() ?? ''
      if (rest.length > lineCharsMax) throwDamaged(dir, name, 'a line is too long')
      if (lines.length > 0) yield lines
      // Chunks of a cached file come without a pause.
      await setImmediate()
    }
  } catch (error) {
    if (describeFailure(error).code !== 'ENOENT') throw unreadableError(file, error)
  }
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
  return withExpiry(await migrateSummary(summary, document, () => readText(planFileIn(dir), '')))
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
  return text === '' ? await outlineOfPlan(yaml, members) : checkJson(dir, 'outline.json', outlineSchema, text)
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
 * Reads a result file as text. `absent`: returned if the file is missing; null if that is an error. Throws ResultsError, also for a file
 * that is too large.
 */
export async function readText(file: string, absent: string | null): Promise<string> {
  await checkSize(file)
  try {
    return await readFile(file, 'utf8')
  } catch (error) {
    if (absent !== null && describeFailure(error).code === 'ENOENT') return absent
    throw unreadableError(file, error)
  }
}

/** Returns the size in bytes of the file with these path segments; 0 if the system doesn't tell. Reading the file then says why. */
export async function sizeOf(...file: string[]): Promise<number> {
  return (await stat(path.join(...file)).catch(() => null))?.size ?? 0
}

async function checkSize(file: string): Promise<void> {
  if ((await sizeOf(file)) <= FILE_BYTES_MAX) return
  throw new ResultsError('RESULTS_DAMAGED', `${file} is too large to be a Paceline result file`)
}

/**
 * Returns the error for a file that can't be read, which says that its folder isn't a result folder. A ResultsError is returned as it is.
 */
export function unreadableError(file: string, error: unknown): ResultsError {
  if (error instanceof ResultsError) return error
  return new ResultsError(
    'RESULTS_MISSING',
    `${path.dirname(file)} is not a Paceline result folder (${describeFailure(error).message}): name the folder of one run, <out>/<run-id>-<plan>-<time>`,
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

/** Throws a ResultsError which says that the file `name` in `dir` is damaged, and why. */
export function throwDamaged(dir: string, name: string, why: string): never {
  throw new ResultsError('RESULTS_DAMAGED', `${path.join(dir, name)} is damaged: ${why}`)
}
