/** A result folder that isn't whole says so, names the file, doesn't blame the agents, and never passes. */

import { mkdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { runReport } from '../../../src/cli/commands/report.ts'
import { outlineIn } from '../../../src/results/folder/plan-outline.ts'
import { Journal, readInspected, readSummary, rebuildResults } from '../../../src/results/mod.ts'
import { tempFolder } from '../../io/helpers.ts'
import { openResults } from '../outlined.ts'
import { gets, planOf, sketchOf } from '../runs.ts'

afterEach(() => vi.restoreAllMocks())

const plan = planOf(
  ...['name: first', 'name: second, expect: { ops_above: 1 }'].map(
    (keys) => `${keys}, type: execute, barrier: { type: majority }`,
  ),
)
const { start, decisions } = sketchOf(plan, [gets(10), gets(20)], { agents: ['a', 'b'] })
const COMPLETED = { status: 'completed', ending: null, unilateral: false } as const
const REPORT = 'agents/b/02_second_report.json'

async function wholeFolder(): Promise<string> {
  const results = await openResults({ out: tempFolder(), runId: 'made-up', start })
  for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
  expect((await results.finish(COMPLETED)).verdict).toBe('passed')
  return results.dir
}

async function journalOf(count: number): Promise<Journal> {
  const outline = outlineIn(plan, start.members)
  const journal = await Journal.open({ out: tempFolder(), runId: 'made-up', start, outline })
  for (const decision of decisions.slice(0, count)) await journal.record(decision, false)
  return journal
}

const remove = (dir: string, ...names: readonly string[]) => Promise.all(names.map((name) => rm(path.join(dir, name))))

async function cut(file: string): Promise<void> {
  await truncate(file, (await stat(file)).size - 10)
}

/** No reader of lines can tell this from a whole file. */
async function dropLastLine(file: string): Promise<void> {
  await writeFile(file, (await readFile(file, 'utf8')).replace(/[^\n]*\n$/, ''))
}

async function report(dir: string, more: Partial<Parameters<typeof runReport>[0]> = {}) {
  const [stdout, stderr] = [process.stdout, process.stderr].map((one) => vi.spyOn(one, 'write').mockReturnValue(true))
  const exit = await runReport({
    dir,
    others: [],
    compare: [],
    window: [],
    baseline: null,
    csv: null,
    record: [],
    join: [],
    junit: null,
    failAbove: null,
    markdown: false,
    out: null,
    json: false,
    ...more,
  })
  const [out = '', err = ''] = [stdout, stderr].map((spy) => spy?.mock.calls.map(([text]) => text).join(''))
  vi.restoreAllMocks()
  return { exit, out, err }
}

it.each([
  { file: REPORT, problem: 'missing', harm: rm, gone: [] },
  { file: REPORT, problem: 'missing', harm: rm, gone: ['summary.json'] },
  { file: REPORT, problem: 'missing', harm: rm, gone: ['summary.json', 'files.json'] },
  { file: REPORT, problem: 'cut short', harm: cut, gone: ['files.json'] },
  {
    file: REPORT,
    problem: 'unreadable',
    harm: (file: string) => rm(file).then(() => mkdir(file)),
    gone: ['files.json'],
  },
  { file: 'decisions.jsonl', problem: 'cut short', harm: dropLastLine, gone: [] },
  { file: 'decisions.jsonl', problem: 'cut short', harm: dropLastLine, gone: ['summary.json', 'files.json'] },
  { file: 'plan.yaml', problem: 'damaged', harm: cut, gone: ['summary.json', 'files.json'] },
  { file: 'observed.jsonl', problem: 'missing', harm: rm, gone: [] },
])('$file is $problem, without $gone', async ({ file, problem, harm, gone }) => {
  const dir = await wholeFolder()
  await harm(path.join(dir, file))
  await remove(dir, ...gone)
  const { exit, out } = await report(dir, { json: true })
  const { verdict, damaged, checks } = JSON.parse(out)
  expect([exit, verdict, damaged[0]]).toEqual([1, 'unfinished', { file, problem }])
  const text = expect.stringContaining(`${file} is ${problem}`)
  expect(checks).toContainEqual(expect.objectContaining({ stage: null, name: 'complete', result: 'unchecked', text }))
  expect(out).not.toMatch(/RESULTS_LACKING|AGENT_|REPORT_UNREADABLE|NOT_RELEASED|"broken"/)
  expect(await readFile(path.join(dir, 'report.html'), 'utf8')).toContain(`${file} is ${problem}`)
})

it.each(['latency.hlog', 'perf_log.tsv', 'agents/a/01_first_results.tsv', 'summary.json', 'outline.json'])(
  '%s is named if it is cut short, and "paceline report" restores it',
  async (name) => {
    const dir = await wholeFolder()
    const file = path.join(dir, name)
    const before = await readFile(file, 'utf8')
    await dropLastLine(file)
    expect(await readInspected(dir)).toMatchObject({ verdict: 'unfinished', damaged: [{ file: name }] })
    expect(await report(dir)).toMatchObject({ exit: 0, err: expect.stringContaining(name) })
    expect(await readFile(file, 'utf8')).toBe(before)
  },
)

it.each([null, 0.1])('a comparison with the limit %s fails if a folder is not whole', async (failAbove) => {
  const [base, dir] = [await wholeFolder(), await wholeFolder()]
  const options = { compare: [base], failAbove, out: path.join(tempFolder(), 'compare.html') }
  expect((await report(dir, options)).exit).toBe(0)
  await remove(base, REPORT)
  expect(await report(dir, options)).toMatchObject({ exit: 1, out: expect.stringContaining(REPORT) })
  expect(await readFile(options.out, 'utf8')).toContain(REPORT)
})

it('the journal of a killed agent is unfinished without its plan and its outline', async () => {
  const { dir } = (await journalOf(2)).folder
  await remove(dir, 'plan.yaml', 'outline.json')
  const unfinished = { status: 'running', verdict: 'unfinished' }
  const damaged = [{ file: 'plan.yaml' }, { file: 'outline.json' }]
  expect(await rebuildResults(dir)).toMatchObject({ ...unfinished, damaged, stages: [{ counted: ['a', 'b'] }] })
  expect(await readSummary(dir)).toMatchObject(unfinished)
})

it.each([
  { problem: 'cut short', harm: dropLastLine },
  { problem: 'missing', harm: rm },
])('a journal that is $problem is named', async ({ problem, harm }) => {
  const { dir } = (await journalOf(3)).folder
  await harm(path.join(dir, 'journal.jsonl'))
  const { verdict, damaged, stages } = await rebuildResults(dir)
  expect([verdict, damaged?.[0]]).toEqual(['unfinished', { file: 'journal.jsonl', problem }])
  expect(stages.flatMap(({ missing }) => missing)).toEqual([])
})

it('a journal without any decision is refused, and named', async () => {
  const { dir } = (await journalOf(3)).folder
  await truncate(path.join(dir, 'journal.jsonl'), 20)
  const message = expect.stringContaining('journal.jsonl is cut short')
  await expect(rebuildResults(dir)).rejects.toMatchObject({ code: 'RESULTS_DAMAGED', message })
})

it('a journal that could never be written still has the results', async () => {
  const journal = await journalOf(0)
  const file = path.join(journal.folder.dir, 'journal.jsonl')
  await mkdir(file)
  for (const decision of decisions) await expect(journal.record(decision, false)).rejects.toThrow()
  await rm(file, { recursive: true })
  expect((await journal.summary()).stages.map(({ counted }) => counted.join())).toEqual(['a,b', 'a,b'])
})
