/** A stored verdict is the record: every folder of a release opens with all that it has stored, also after it has lost a table. */

import { globSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { FORMAT, type RunSummary, type Verdict, verdictOf, worstOf } from '../../../src/criteria/mod.ts'
import { overviewOf } from '../../../src/report/mod.ts'
import { readStoredSummary } from '../../../src/results/folder/reader.ts'
import { readSummary, rebuildResults, reportsToJoin } from '../../../src/results/mod.ts'
import { tempFolder } from '../../io/helpers.ts'
import { type Difference, differences } from './differences.ts'
import { RELEASES, type Sample, samplesOf, unpack } from './samples.ts'
import { scenariosOf } from './scenarios.ts'

const released = fileURLToPath(new URL('..', import.meta.url))

const PACKED = new Map<string, Sample>(
  RELEASES.flatMap((release) =>
    Object.entries(samplesOf(release)).map(([name, sample]) => [`${release}/${name}`, sample]),
  ),
)
const FOLDERS = globSync('**/summary.json', { cwd: released }).map((file) => path.dirname(file))
const ALL = [...PACKED.keys(), ...FOLDERS.sort()]

/** The files that can be made again, without the summary. */
const TABLES = /^(perf_log(_all)?\.tsv|latency\.hlog|(latency_over_time|events)\.tsv|outline\.json)$|_results\.tsv$/

/** The samples to which today's rules give another verdict than their release did. */
const OTHER_VERDICT_TODAY: Readonly<Record<string, Verdict>> = {
  // Errors during a fault that the plan asks for are its result.
  'fee0bd6/failover': 'passed',
  'fee0bd6/pause': 'passed',
  // A load without a fixed rate on saturated CPUs doesn't show what the storage can do.
  'fee0bd6/profile': 'doubtful',
  // Nothing shows the work of the lost process, so the limit on pauses is unchecked.
  '3380ace/restart': 'not_met',
}

function filesIn(dir: string): Sample {
  const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((one) => one.isFile())
  const paths = files.map(({ parentPath, name }) => path.join(parentPath, name))
  return Object.fromEntries(paths.map((file) => [path.relative(dir, file), readFileSync(file, 'utf8')]))
}

function copyOf(name: string): { dir: string; files: Sample; stored: Partial<RunSummary> } {
  const files = PACKED.get(name) ?? filesIn(path.join(released, name))
  const dir = tempFolder()
  unpack(files, dir)
  return { dir, files, stored: JSON.parse(files['summary.json'] ?? '') }
}

function remove(dir: string, names: readonly string[]): void {
  for (const name of names) rmSync(path.join(dir, name))
}

/** Tells whether the migration may say this differently than the stored summary. No count, percentile or stored verdict is among these. */
function isMigration({ path, released, today }: Difference, { format = FORMAT }: Partial<RunSummary>): boolean {
  // An early outline has an empty field that no release has used.
  if (/^outline\.stages\[[^.]*\]\.description$/.test(path)) return released === ''
  // Warnings that explain the checks of formats 1 to 4 are added.
  if (format < 5 && /\.diagnostics\[[^.]*\]$/.test(path)) return released === undefined
  // Format 1 has no verdict, and called a stage complete although operations failed or an agent was absent.
  return format === 1 && path.endsWith('.outcome') && released === 'complete' && today === 'degraded'
}

function changesIn(summary: RunSummary, stored: Partial<RunSummary>): Difference[] {
  return differences(stored, JSON.parse(JSON.stringify(summary))).filter((one) => !isMigration(one, stored))
}

/** Showing a folder hides private texts, and so renames commands. All its numbers and outcomes stay. */
function outcomesOf({ outline: _, ...summary }: RunSummary): string {
  const isOutcome = (key: string): boolean => ['verdict', 'result', 'outcome', 'status'].includes(key)
  return JSON.stringify(summary, (key, value) => (typeof value === 'string' && !isOutcome(key) ? '' : value))
}

/** The count and the percentiles of each row of a table of results. */
function figuresInTable(text = ''): string[] {
  const [head = [], ...rows] = text.split('\n').map((line) => line.split('\t'))
  const isKept = (_: string, at: number): boolean => /^(operation|count|p\d\d_us)$/.test(head[at] ?? '')
  return rows.map((row) => row.filter(isKept).join(' '))
}

function countsOf({ stages = [] }: Partial<RunSummary>): unknown {
  return stages.map(({ name, ops }) => [name, ops.map(({ op, count, p50Us, p99Us }) => [op, count, p50Us, p99Us])])
}

it('each release has a sample of each of its features, and each format has a folder', () => {
  const wanted = RELEASES.flatMap((release) => scenariosOf(release).map(({ name }) => `${release}/${name}`))
  expect([...PACKED.keys()].sort()).toEqual(wanted.sort())

  const formatOf = (text = ''): number => JSON.parse(text).format
  const last = PACKED.get(`${RELEASES.at(-1)}/loads`)
  expect(formatOf(last?.['summary.json'])).toBeGreaterThanOrEqual(FORMAT - 1)
  const formats = FOLDERS.map((name) => formatOf(readFileSync(path.join(released, name, 'summary.json'), 'utf8')))
  expect(new Set(formats).size).toBe(FORMAT)
})

/** Tests each folder. The gate has every third one from `first` on, and the part `slow` the others. */
function itOfEach(title: string, first: number, test: (name: string) => Promise<void>): void {
  for (const [at, name] of ALL.entries())
    it(`${name} ${title}`, { tags: at % 3 === first ? [] : ['soak'] }, () => test(name))
}

itOfEach('opens as it was stored, also after it has lost tables', 0, async (name) => {
  const { dir, files, stored } = copyOf(name)

  const opened = await rebuildResults(dir)
  expect(opened.damaged).toBeUndefined()
  const migrated = await readStoredSummary(dir)
  expect(changesIn(migrated, stored)).toEqual([])
  expect(outcomesOf(opened)).toBe(outcomesOf(migrated))
  expect(opened.isJudgedLater).toBe(stored.verdict === undefined || undefined)
  // No check may claim a worse verdict than the run has.
  expect(worstOf([verdictOf(opened.checks), opened.verdict])).toBe(opened.verdict)
  expect(await readSummary(dir)).toEqual(opened)
  expect(filesIn(dir)).toEqual(files)

  const tables = Object.keys(files).filter((file) => TABLES.test(file))
  remove(dir, tables)
  expect(await rebuildResults(dir)).toEqual(opened)

  const restored = filesIn(dir)
  expect(tables.filter((file) => !(file in restored))).toEqual([])
  for (const [file, text] of Object.entries(files)) {
    if (file.endsWith('_results.tsv')) expect(figuresInTable(restored[file]), file).toEqual(figuresInTable(text))
    else if (!tables.includes(file) && file !== 'files.json') expect(restored[file], file).toBe(text)
  }

  if ('files.json' in files) remove(dir, ['files.json'])
  expect(await rebuildResults(dir)).toEqual(opened)
  expect(await readSummary(dir)).toEqual(opened)
})

itOfEach("without its summary is judged by today's rules, and says so", 1, async (name) => {
  const { dir, stored } = copyOf(name)
  const { verdict } = await readSummary(dir)
  remove(dir, ['summary.json'])

  const judged = await rebuildResults(dir)
  expect(countsOf(judged)).toEqual(countsOf(stored))
  expect(judged.verdict).toBe(OTHER_VERDICT_TODAY[name] ?? stored.verdict ?? verdict)
  // The format says how the run counted, which a comparison must know.
  expect(judged.format).toBe(stored.format)
  expect(JSON.stringify(judged).includes('WORK_ADDED')).toBe(JSON.stringify(stored).includes('WORK_ADDED'))
  const isOld = stored.format !== FORMAT
  expect(overviewOf(judged).facts.some((line) => line.includes("judged by today's rules"))).toBe(isOld)
  expect(await readSummary(dir)).toEqual(judged)
})

it.each(['d3d8a52/aborted', 'c35a97ac/aborted'])(
  'joining a copy of %s adds no work, and judges nothing',
  async (name) => {
    const { dir, files } = copyOf(name)
    const joined = await reportsToJoin(dir, [copyOf(name).dir])

    expect(joined).not.toEqual([])
    expect((await rebuildResults(dir, undefined, undefined, undefined, joined)).isJudgedLater).toBeUndefined()
    expect(filesIn(dir)).toEqual(files)
  },
)

it('a report that is copied into an old folder makes it be judged again', async () => {
  const { dir, files } = copyOf('formats/11/loads')
  const [name = ''] = Object.keys(files).filter((file) => file.endsWith('_report.json'))
  const report = { ...JSON.parse(files[name] ?? ''), process: 'another', undelivered: true }
  unpack({ [name.replace('_report', '.2_report')]: `${JSON.stringify(report)}\n` }, dir)

  expect(await rebuildResults(dir)).toMatchObject({ format: 11, isJudgedLater: true })
})

it('the reasons for the verdicts of the last release are shown as in lines.txt', async () => {
  const lines: string[] = []

  for (const name of ALL.filter((one) => one.startsWith(`${RELEASES.at(-1)}/`))) {
    const { verdict, checks, remarks } = overviewOf(await readSummary(copyOf(name).dir))
    lines.push(`${name}: ${verdict.word}`, ...checks.map(({ mark, text }) => `${mark} ${text}`), ...remarks, '')
  }
  await expect(lines.join('\n')).toMatchFileSnapshot('lines.txt')
})

it("failed operations of format 1 don't pass", async () => {
  expect((await readSummary(copyOf('13608b9/errors').dir)).verdict).toBe('doubtful')
})

it("an agent of format 4 is in time if its barrier didn't have to wait for it", async () => {
  const { dir, files } = copyOf('3380ace/restart')
  // Spaces keep the size that files.json knows.
  const decisions = (files['decisions.jsonl'] ?? '').replace(/,"(lostAt|backAt)":[\d.]+/g, ({ length }) =>
    ' '.repeat(length),
  )
  unpack({ 'decisions.jsonl': decisions }, dir)
  remove(dir, ['summary.json'])

  expect((await rebuildResults(dir)).away).toMatchObject([{ agent: 'agent-3', backIn: 2, isInTime: true }])
})
