/**
 * Result folders and key files of all formats open in every release. The samples in test/released/formats never change. Format 1: the
 * quickstart, and a run under `majority` in which agent-3 was killed while it read. Format 2: failed operations, a fio job
 * with two sections, and a command that reports results. Format 3: two runs that miss their expectation, and a checkpoint.
 * Format 4: limits, failed operations and a failover test; a failover with a pause; promises; a curve with a limit.
 * Format 5: a fault that heals, with its disturbances, its window and the causes of its checks.
 * Format 6: an agent that is restarted, and one that is lost. Format 7: reads after deletes.
 * Format 8: a label, and the settings of a mount. Format 9: jobs. Format 10: a silence and a kill.
 * Format 11: two loads over time, and an event. Format 12: checked puts, and a private command.
 * Format 13: puts that are counted after a command, and its private output.
 * Each plan.yaml has the command that made it.
 */

import { execFile } from 'node:child_process'
import { cpSync, rmSync } from 'node:fs'
import { chmod, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { deflateSync, inflateSync } from 'node:zlib'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type RunSummary, readSummary, renderTable } from '../../../src/cli/mod.ts'
import { readSecret } from '../../../src/cli/session/mesh-options.ts'
import { type Comparison, compareMany, measuredRun, reportOf } from '../../../src/report/mod.ts'
import { readResults, rebuildResults } from '../../../src/results/mod.ts'
import { conclude } from '../../../src/results/verdict/conclude.ts'
import { compareRuns } from '../../report/compare/two-runs.ts'
import { sameInOtherWords } from '../reworded.ts'

const samples = fileURLToPath(new URL('../../released/formats/', import.meta.url))
const main = fileURLToPath(new URL('../../../bin/paceline.js', import.meta.url))

let folder: string
beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'paceline-formats-'))
  cpSync(samples, folder, { recursive: true })
})
afterEach(() => rmSync(folder, { recursive: true }))

async function paceline(...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [main, ...args], { cwd: folder })
  return stdout
}

/** What no release may show differently: whose work the results contain, and every number. */
function figuresOf({ run, plan, status, agents, stages }: RunSummary) {
  const figures = stages.map(({ name, members, counted, missing, excluded, seconds, ops, agents: each }) => {
    const byAgent = each.map((agent) => ({ name: agent.name, seconds: agent.seconds, ops: agent.ops }))
    return { name, members, counted, missing, excluded, seconds, ops, byAgent }
  })
  return { run, plan, status, agents, figures }
}

async function original(name: string): Promise<RunSummary> {
  return JSON.parse(await readFile(path.join(samples, name, 'summary.json'), 'utf8'))
}

/** Adds a key to every object, also in the packed result of a report. */
function withLaterKeys(json: string): string {
  const extended = JSON.parse(json, (key, value) => {
    if (key !== 'result') return value?.constructor === Object ? { ...value, later: [1] } : value
    return deflateSync(withLaterKeys(inflateSync(Buffer.from(value, 'base64')).toString())).toString('base64')
  })
  return JSON.stringify(extended)
}

const TWO = ['agent-1', 'agent-2']
const THREE = [...TWO, 'agent-3']
const USUAL = ['preflight', 'prepare', 'read', 'mixed', 'cleanup']
const WITH_FIO = ['check', 'fill', 'mixed', 'fio-layout', 'fio', 'command', 'clean']
const WITH_RUNS = ['fill', 'mixed-run-1', 'mixed-run-2', 'save-1', 'save-read-1', 'clean']

describe.each([
  { name: '1/quickstart', with: 'read', gets: 57_994, errors: 0, agents: THREE, rows: 28, stages: USUAL },
  { name: '1/majority', with: 'read', gets: 50_792, errors: 0, agents: TWO, rows: 18, stages: USUAL },
  { name: '2/mixed', with: 'mixed', gets: 115_131, errors: 1172, agents: TWO, rows: 16, stages: WITH_FIO },
  { name: '3/answers', with: 'mixed-run-1', gets: 375, errors: 25, agents: TWO, rows: 16, stages: WITH_RUNS },
])('the sample $name', ({ name, with: measured, gets, errors, agents, rows, stages }) => {
  it('has the same results in "paceline report"', async () => {
    const summary: RunSummary = JSON.parse(await paceline('report', name, '--json'))
    expect(figuresOf(summary)).toEqual(figuresOf(await original(name)))
    const stage = summary.stages.find((one) => one.name === measured)
    expect(stage?.counted).toEqual(agents)
    expect(stage?.ops[0]).toMatchObject({ op: 'get', count: gets, errors })
    expect(await readFile(path.join(folder, name, 'report.html'), 'utf8')).toContain(`${summary.run} plan 1`)
  })

  it('has the same results if only decisions, reports and the plan are left', async () => {
    const dir = path.join(folder, name)
    const files = (await readdir(dir, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile())
    for (const { name: file, parentPath } of files) {
      if (!/_report\.json$|^decisions|^plan/.test(file)) await rm(path.join(parentPath, file))
    }
    const { figures } = figuresOf(JSON.parse(await paceline('report', name, '--json')))
    expect(figures).toEqual(figuresOf(await original(name)).figures)
  })

  it('has the same results with keys that this version does not know', async () => {
    const dir = path.join(folder, name)
    const before = await readResults(dir)
    for (const file of await readdir(dir, { recursive: true })) {
      if (!/\.jsonl?$/.test(file)) continue
      const text = await readFile(path.join(dir, file), 'utf8')
      const extended = file.endsWith('.json') ? withLaterKeys(text) : text.replace(/.+/g, withLaterKeys)
      await writeFile(path.join(dir, file), extended)
    }
    expect(await readResults(dir)).toEqual(before)
    await rm(path.join(dir, 'summary.json'))
    expect(figuresOf(await rebuildResults(dir)).figures).toEqual(figuresOf(before.summary).figures)
  })

  it('can be read with the exports of the package', async () => {
    const dir = path.join(folder, name)
    expect(figuresOf(await readSummary(dir))).toEqual(figuresOf(await original(name)))
    const results = await readResults(dir)
    expect(results.decisions).toHaveLength(stages.length + 1)
    expect(results.perf).toHaveLength(rows)
    const ofGets = results.perf.filter(({ stage }) => stage === measured).reduce((sum, { get }) => sum + get.ops, 0)
    expect(ofGets).toBe(gets)
    expect(reportOf(results, { madeBy: 'a test' }).stages.map((stage) => stage.name)).toEqual(stages)
    expect(renderTable(results.summary)).toContain(` ${gets.toLocaleString('en-US')} `)
  })
})

it('"paceline report --compare" compares the samples', async () => {
  const { table }: Comparison = JSON.parse(
    await paceline('report', '--compare', '1/quickstart', '1/majority', '--json'),
  )
  const reads = table.rows.filter(({ stage }) => stage === 'read')
  expect(Object.fromEntries(reads.map(({ metric, cells }) => [metric, cells.map((cell) => cell?.value)]))).toEqual({
    ops: [expect.closeTo(11_551, 0), expect.closeTo(12_574, 0)],
    throughput: [expect.closeTo(722, 0), expect.closeTo(196, 0)],
    p99: [expect.closeTo(34, 0), expect.closeTo(28, 0)],
  })
})

it.each([
  ['1/quickstart', 'doubtful', ['read execute ops', 'mixed execute ops']],
  ['1/majority', 'doubtful', ['read execute ops', 'mixed execute ops']],
  ['2/mixed', 'doubtful', ['mixed execute ops', 'fio fio ops', 'command custom ops']],
  ['3/answers', 'not_met', ['mixed execute ops', 'save checkpoint checkpoint']],
])('the sample %s has the verdict %s, and an answer for each measured stage', async (name, verdict, answers) => {
  const summary = await readSummary(path.join(folder, name))
  expect(summary.verdict).toBe(verdict)
  expect(summary.answers.map(({ name, type, metrics }) => `${name} ${type} ${metrics[0]?.name}`)).toEqual(answers)
  for (const { notes = [], diagnostics } of summary.stages)
    expect(diagnostics.length).toBeGreaterThanOrEqual(notes.length)
})

const OF_FORMAT_4 = ['4/checks', '4/failover', '4/consistency', '4/curve']
const LATER = ['5/fault', '6/lost', '7/deletes', '8/label', '9/jobs', '10/chaos', '11/loads', '12/puts', '13/counted']
const WITH_CHECKS = [...OF_FORMAT_4, ...LATER]
const ALL = ['1/quickstart', '1/majority', '2/mixed', '3/answers', ...WITH_CHECKS]

it.each(ALL)('the checks of the sample %s get causes, and no sentence decides anything', async (name) => {
  const summary = await readSummary(path.join(folder, name))
  // Today's rules weigh this one otherwise, so it keeps only its stored text.
  const unexplained = summary.checks.filter(({ causes }) => causes.length === 0).map((check) => check.name)
  expect(unexplained).toEqual(name === '4/checks' ? ['client_had_room'] : [])
  expect(sameInOtherWords(() => conclude(structuredClone(summary))).verdict).toBe(summary.verdict)
})

it.each(WITH_CHECKS)('the sample %s keeps its figures, its answers and its verdict', async (name) => {
  const [summary, stored] = [await readSummary(path.join(folder, name)), await original(name)]
  expect(figuresOf(summary)).toEqual(figuresOf(stored))
  const valuesOf = ({ answers }: RunSummary) => answers.map(({ metrics }) => new Set(metrics))
  expect(valuesOf(summary)).toEqual(valuesOf(stored))
  expect(summary.verdict).toBe(stored.verdict)
})

it.each(ALL)('the sample %s is whole, and keeps its format and its summary.json', async (name) => {
  const summary = await rebuildResults(path.join(folder, name))
  expect([summary.format, summary.damaged]).toEqual([Number.parseInt(name, 10), undefined])
  expect(JSON.parse(await readFile(path.join(folder, name, 'summary.json'), 'utf8'))).toEqual(await original(name))
})

it('the sample of format 8 keeps its label and its settings when it is rebuilt', async () => {
  await rm(path.join(folder, '8/label/summary.json'))
  expect(await rebuildResults(path.join(folder, '8/label'))).toMatchObject({
    format: 8,
    label: 'no atime',
    storage: [{ settings: { mountOptions: 'rw,noatime', readAhead: expect.stringMatching(/^\d+KiB$/) } }],
  })
})

it('the sample of format 9 keeps its jobs when it is rebuilt', async () => {
  await rm(path.join(folder, '9/jobs/summary.json'))
  const { format, stages } = await rebuildResults(path.join(folder, '9/jobs'))
  expect({ format, ...stages[1]?.agents[0] }).toMatchObject({ format: 9, jobs: 2, lanes: 8 })
})

it('the sample of format 10 keeps its silence, its kill and the error of its clocks when it is rebuilt', async () => {
  await rm(path.join(folder, '10/chaos/summary.json'))
  const { format, verdict, stages, kills } = await rebuildResults(path.join(folder, '10/chaos'))
  const stored = await original('10/chaos')
  expect({ format, verdict, kills }).toEqual({ format: 10, verdict: 'passed', kills: stored.kills })
  expect(kills).toHaveLength(1)
  expect(stages[1]?.silences).toMatchObject([{ agent: 'agent-2' }])
  expect(stages[2]?.startSpreadErrorMs).toBeGreaterThan(0)

  const { perf, heatRows = [] } = await readResults(path.join(folder, '10/chaos'))
  expect(perf.filter(({ ops }) => ops > 0).every(({ maxNs = 0, p99Ns }) => maxNs >= p99Ns)).toBe(true)
  expect(heatRows.find(({ sequence }) => sequence === 3)?.rows.filter(({ bins }) => bins !== undefined)).toHaveLength(3)
})

it('the sample of format 11 keeps its loads, its histograms and its event when it is rebuilt', async () => {
  const dir = path.join(folder, '11/loads')
  const { perf } = await readResults(dir)
  await rm(path.join(dir, 'summary.json'))
  expect(await rebuildResults(dir)).toMatchObject({ format: 11, events: [{ commands: ['look'] }] })

  const results = await readResults(dir)
  expect(results.perf).toEqual(perf)
  const mixed = reportOf(results, { madeBy: 'a test' }).series.find(({ sequence }) => sequence === 2)
  expect(mixed?.loads?.map(({ name }) => name)).toEqual(['reader', 'writer'])
  expect(mixed?.hasUpperLimits).toBeUndefined()
})

it('a comparison has no warning about a check of puts that held', async () => {
  const run = measuredRun(await original('12/puts'))
  expect(compareMany([run, { ...run }]).warnings.join()).not.toContain('read back')
})

it('the sample of format 12 keeps its check of puts when it is rebuilt without its private plan', async () => {
  const dir = path.join(folder, '12/puts')
  await rm(path.join(dir, 'summary.json'))
  await rm(path.join(dir, 'plan.yaml'))

  const summary = await rebuildResults(dir)
  expect(summary).toMatchObject({ format: 12, verdict: 'passed' })
  expect(JSON.stringify(summary.checks)).toContain('PUTS_FOUND')
  expect(figuresOf(summary)).toEqual(figuresOf(await original('12/puts')))
})

it('the charts of an older sample say that their percentiles are upper limits', async () => {
  const { series } = reportOf(await readResults(path.join(folder, '10/chaos')), { madeBy: 'a test' })
  expect(series.find(({ sequence }) => sequence === 3)).toMatchObject({ hasUpperLimits: true })
})

it('the samples of all formats are in one comparison', async () => {
  const { runs, exit } = JSON.parse(await paceline('report', '--compare', ...ALL, '--json', '--csv', 'all.csv'))
  expect([runs.length, exit]).toEqual([ALL.length, 0])
  expect(await readFile(path.join(folder, 'all.csv'), 'utf8')).not.toMatch(/NaN|undefined|Infinity/)
})

it('the sample of format 4 has the same results and verdict when it is rebuilt', async () => {
  const dir = path.join(folder, '4/checks')
  await rm(path.join(dir, 'summary.json'))
  const summary = await rebuildResults(dir)
  expect(figuresOf(summary)).toEqual(figuresOf(await original('4/checks')))
  expect(summary.verdict).toBe('not_met')
})

it("the sample of format 4 keeps the submitter's command when it is rebuilt twice", async () => {
  const dir = path.join(folder, '4/failover')
  for (let time = 0; time < 2; time++) {
    await rm(path.join(dir, 'summary.json'))
    const { stages, verdict } = await rebuildResults(dir)
    expect(stages[0]?.actions).toMatchObject([{ name: 'away', on: 'submitter', atMs: 1041, ms: 2076, exitCode: 0 }])
    expect(verdict).toBe((await original('4/failover')).verdict)
  }
})

it('the sample of format 5 keeps its timeline and its causes, read or rebuilt', async () => {
  const dir = path.join(folder, '5/fault')
  const factsOf = ({ verdict, disturbances, stages, checks }: RunSummary) => ({
    ...{ verdict, disturbances, windows: stages.map(({ windows }) => windows) },
    causes: checks.map(({ stage, name, result, causes }) => [stage, name, result, causes.map(({ code }) => code)]),
  })
  const stored = await original('5/fault')
  expect(stored.disturbances).toContainEqual(expect.objectContaining({ kind: 'pause', fault: 'away', isResult: true }))
  expect(stored.disturbances).toContainEqual(expect.objectContaining({ kind: 'errors', isResult: false }))
  expect(stored.stages[2]?.windows).toMatchObject([{ cause: 'command', name: 'away', untilMs: expect.any(Number) }])
  const read = await readSummary(dir)
  await rm(path.join(dir, 'summary.json'))
  for (const summary of [read, await rebuildResults(dir)]) {
    expect(factsOf(summary)).toEqual(factsOf(stored))
    expect(figuresOf(summary)).toEqual(figuresOf(stored))
    const failed = summary.checks.flatMap(({ causes }) => causes).find(({ code }) => code === 'OPERATIONS_FAILED')
    expect(Object.keys(failed?.values ?? {}).sort()).toEqual(['error1', 'failed', 'of', 'op', 'share'])
  }
})

it('the sample of format 6 has the work of its lost processes, also when it is rebuilt', async () => {
  const dir = path.join(folder, '6/lost')
  const stored = await original('6/lost')
  await rm(path.join(dir, 'summary.json'))
  const rebuilt = await rebuildResults(dir)

  expect([rebuilt.format, rebuilt.verdict, figuresOf(rebuilt)]).toEqual([6, stored.verdict, figuresOf(stored)])
  expect(rebuilt.stages.slice(2, 4)).toMatchObject([
    { unseen: [], ops: [{ count: 2094 }], agents: [{}, { processes: [{ isFinal: false }, { isFinal: true }] }, {}] },
    { unseen: [], ops: [{ count: 581 }], agents: [{}, {}, { processes: [{ isFinal: false }] }] },
  ])
})

it('a folder that has lost raw data is UNFINISHED, beside its stored verdict', async () => {
  await rm(path.join(folder, '10/chaos/observed.jsonl'))
  const stdout = expect.stringMatching(/UNFINISHED +stored verdict: PASSED/)
  await expect(paceline('report', '10/chaos')).rejects.toMatchObject({ code: 1, stdout })
})

it('"paceline verify" names a file that is missing, and does not pass', async () => {
  await rm(path.join(folder, '4/checks/failover.json'))
  const stderr = expect.stringContaining('failover.json is missing')
  await expect(paceline('verify', '4/checks')).rejects.toMatchObject({ code: 1, stderr })
})

it('a folder of format 3 has its answers without a plan that this version can parse', async () => {
  const dir = path.join(folder, '3/answers')
  const before = await readSummary(dir)
  await writeFile(path.join(dir, 'plan.yaml'), 'a_later_key: true')
  await rm(path.join(dir, 'summary.json'))
  const { answers, verdict } = await rebuildResults(dir)
  expect(verdict).toBe('not_met')
  expect(answers.map(({ metrics }) => metrics[0])).toEqual(before.answers.map(({ metrics }) => metrics[0]))
})

it("a comparison says if only one run has fio's completion latencies", async () => {
  const older = await readSummary(path.join(folder, '2/mixed'))
  const warningsWith = (other: RunSummary) =>
    compareRuns(older, other).warnings.filter((text) => text.includes('(clat)'))
  expect(warningsWith(structuredClone(older))).toEqual([])
  // The releases with total latencies are those that know expectations.
  const written = await original('2/mixed')
  const stages = written.stages.map((stage) => ({ ...stage, expectations: [] }))
  await writeFile(path.join(folder, '2/mixed/summary.json'), JSON.stringify({ ...written, stages }))
  expect(warningsWith(await readSummary(path.join(folder, '2/mixed')))).toEqual([expect.stringMatching(/^A /)])
})

it('the key file is accepted', async () => {
  const file = path.join(folder, '1/private.key')
  await chmod(file, 0o600)
  const secret = await readSecret(file)
  const text = await readFile(path.join(samples, '1/private.key'), 'utf8')
  expect(Buffer.from(secret ?? []).toString()).toBe(text.trim())
})
