/** An agent only appends to its journal. Everything else is made from that, and equals what a submitter writes. */

import { appendFile, mkdtemp, readdir, readFile, rm, utimes } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { Decision, StageReport } from '../../../src/barrier/mod.ts'
import { outlineIn } from '../../../src/results/folder/plan-outline.ts'
import { Journal, readResults, readSummary, rebuildResults } from '../../../src/results/mod.ts'
import { openResults } from '../outlined.ts'
import { gets, planOf, sketchOf } from '../runs.ts'

let out: string
beforeEach(async () => {
  out = await mkdtemp(path.join(tmpdir(), 'paceline-journal-'))
})
afterEach(async () => {
  vi.restoreAllMocks()
  await rm(out, { recursive: true })
})

const plan = planOf(
  ...['first', 'second', 'third'].map((name) => `name: ${name}, type: execute, barrier: { type: majority }`),
)
const made = sketchOf(plan, [gets(10), gets(20), gets(30)], { agents: ['a', 'b'] })
const reportsOf = (decision?: Decision): readonly StageReport[] =>
  decision?.kind === 'release' ? decision.reports : []
const [start, first, second, third] = made.decisions as [Decision, Decision, Decision, Decision]

/** b is too late for the first barrier, and the second decision has its report. */
const decisions = [
  start,
  { ...first, policy: 'best_effort', ready: ['peer-a'], reports: reportsOf(first).slice(0, 1) },
  { ...second, reports: [...reportsOf(first).slice(1), ...reportsOf(second)] },
] as Decision[]
const LOST = { status: 'quorum_lost', ending: { code: 'other', text: 'alone' }, unilateral: false } as const
const SEEN = { by: 'a', at: 1, event: 'leader.elected', name: 'a', term: 2, reason: '' } as const

async function journalWith(written: readonly Decision[]): Promise<Journal> {
  const journal = await Journal.open({
    out,
    runId: 'made-up',
    start: made.start,
    outline: outlineIn(made.start.spec.yaml, made.start.members),
  })
  journal.observe(SEEN)
  for (const decision of written) await journal.record(decision, false)
  return journal
}

async function filesOf(dir: string): Promise<Record<string, string>> {
  const entries = (await readdir(dir, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile())
  const files = entries.map(({ parentPath, name }) => path.join(parentPath, name))
  return Object.fromEntries(
    await Promise.all(files.map(async (file) => [path.relative(dir, file), await readFile(file, 'utf8')])),
  )
}

it('gives the same files as a folder that was written as the plan went', async () => {
  const results = await openResults({ out, runId: 'made-up', start: made.start })
  results.observe(SEEN)
  for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
  for (const report of reportsOf(third)) results.addUndelivered(report)
  const summary = await results.finish(LOST)
  const journal = await journalWith(decisions)
  await journal.end(LOST, reportsOf(third), 'a')
  expect(await readSummary(journal.folder.dir)).toEqual(summary)
  expect(await rebuildResults(journal.folder.dir)).toEqual(summary)
  expect(await filesOf(journal.folder.dir)).toEqual(await filesOf(results.dir))
})

it('keeps the report of a process that came back in the stage in which the plan ended', async () => {
  const stages = made.start.spec.stages.map((one) => ({ ...one, barrier: { ...one.barrier, rejoinMs: 60_000 } }))
  const init = { out, runId: 'made-up', start: { ...made.start, spec: { ...made.start.spec, stages } } }
  const reports = reportsOf(first).map((one) => ({ ...one, peer: `${one.peer}-again` }))
  const withStranger = [...reports, ...reports.map((one) => ({ ...one, name: 'stranger' }))]
  const results = await openResults(init)
  await results.recordDecision(init.start, { unilateral: false, waitedMs: 0 })
  for (const report of withStranger) results.addUndelivered(report)
  const journal = await Journal.open({ ...init, outline: outlineIn(plan, made.start.members) })
  await journal.record(init.start, false)
  await journal.end(LOST, withStranger, 'a')
  const summaries = [await results.finish(LOST), await journal.summary()]
  expect(summaries.map(({ stages }) => stages[0]?.counted.join())).toEqual(['a,b', 'a,b'])
})

it('decodes no report, and writes no table', async () => {
  const parse = vi.spyOn(JSON, 'parse')
  const { folder } = await journalWith(decisions)
  expect(parse).not.toHaveBeenCalled()
  expect((await readdir(folder.dir)).sort()).toEqual(['decisions.jsonl', 'journal.jsonl', 'outline.json', 'plan.yaml'])
})

it('has the finished stages of an agent that was killed in the middle of a line', async () => {
  const { dir } = (await journalWith(decisions)).folder
  await appendFile(path.join(dir, 'journal.jsonl'), '{"report":{"agent":"a","seq')
  await rm(path.join(dir, 'decisions.jsonl'))
  expect((await readResults(dir)).decisions).toHaveLength(3)
  const summary = await rebuildResults(dir)
  expect(summary).toMatchObject({ run: 'made-up', status: 'running', verdict: 'unfinished', notReached: ['third'] })
  expect(summary.stages.map(({ counted }) => counted.join())).toEqual(['a,b', 'a,b'])
})

it('shows what the journal has beyond a report, whatever the times of the files are', async () => {
  const journal = await journalWith([start, first])
  const { dir } = journal.folder
  const readCopy = async () => {
    await utimes(path.join(dir, 'journal.jsonl'), 1, 1)
    return await readSummary(dir)
  }
  await rebuildResults(dir)
  await journal.record(second, false)
  expect((await readCopy()).stages).toHaveLength(2)
  await rebuildResults(dir)
  await journal.end(LOST, [], 'a')
  expect((await readCopy()).status).toBe('quorum_lost')
})

it('goes on after somebody has made a report of the running plan', async () => {
  const journal = await journalWith([start, first])
  const { dir } = journal.folder
  expect((await rebuildResults(dir)).stages).toHaveLength(1)
  for (const decision of [second, third]) await journal.record(decision, false)
  await journal.end({ status: 'completed', ending: null, unilateral: false }, [], 'a')
  expect((await readSummary(dir)).verdict).toBe('passed')
  expect((await rebuildResults(dir)).stages).toHaveLength(3)
  expect((await readResults(dir)).decisions).toHaveLength(4)
})
