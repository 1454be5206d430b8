/** Which folders a comparison takes, and which of their settings tell them apart. */

import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import { compareFolders } from '../../../src/cli/commands/many-runs.ts'
import { planOfProfile } from '../../../src/cli/commands/profile/plan.ts'
import { shownGrid } from '../../../src/report/compare/views/shown-table.ts'
import { type Comparison, compareMany, whyUntried } from '../../../src/report/mod.ts'
import { openResults } from '../../results/outlined.ts'
import { gets, planOf, sketchOf, summaryOf } from '../../results/runs.ts'
import { generatedRun } from './generated.ts'
import { later } from './nights.ts'
import { compareRuns } from './two-runs.ts'

const OBJECTS = 'prepare: { ensure_objects: [{ base_uri: data/, count: 4, size: 1KiB }] }\n'
const PLAN = OBJECTS + planOf('type: prepare', 'name: read, type: execute').replace('path: object', 'path: "data/*"')
const DELETION = OBJECTS + planOf('type: cleanup')
const ABORTED = { status: 'aborted', reason: 'stopped', agents: ['a', 'b'] } as const

type Work = Parameters<typeof gets>[2]

function endedInPrepare(work: Work, excluded: 'dead' | 'straggler' | null = null): string | null {
  const last = { aborted: 'stopped', excluded: excluded === null ? [] : [{ name: 'b', reason: excluded }] }
  return whyUntried(summaryOf(PLAN, [gets(2, 1, work)], { ...ABORTED, last }))
}

const failedWith = (code: string): Work => ({ status: 'failed', code, reason: 'It failed' })

it('leaves out a run that ended in its prepare for a reason that is not the storage', () => {
  expect(endedInPrepare(failedWith('CANCELLED'))).toContain('ended before its first measured stage')
  expect(endedInPrepare(failedWith('NOT_ALLOWED'))).not.toBeNull()
  expect(endedInPrepare({}, 'dead')).not.toBeNull()
})

it('takes a run whose prepare the storage may have failed', () => {
  for (const code of ['PREPARE_INCOMPLETE', 'NOT_REACHABLE', 'ENOSPC', 'LANE_LOST', 'FAILED']) {
    expect(endedInPrepare(failedWith(code)), code).toBeNull()
  }
  expect(endedInPrepare({}, 'straggler')).toBeNull()
  expect(endedInPrepare({ ...failedWith('CANCELLED'), repeated: 3 })).toBeNull()
})

it('takes a run that was stopped in a measured stage, even if that has no results', () => {
  const cancelled = gets(2, 1, failedWith('CANCELLED'))
  expect(whyUntried(summaryOf(PLAN, [gets(4), cancelled], { ...ABORTED, last: { aborted: 'stopped' } }))).toBeNull()
  expect(whyUntried(summaryOf(PLAN, [gets(4)], { status: 'running' }))).toBeNull()
})

/** One folder a day for each plan, compared with `--fail-above`. */
async function compared(...plans: readonly string[]): Promise<Comparison & { exit: number; judgement: unknown }> {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-tried-'))
  onTestFinished(() => rm(out, { recursive: true }))
  for (const [day, yaml] of plans.entries()) {
    const { start, decisions } = sketchOf(yaml, yaml === DELETION ? [gets(4)] : [gets(4), gets(100)])
    const results = await openResults({ out, runId: 'made-up', start })
    for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
    await results.finish({ status: 'completed', ending: null, unilateral: false })
    const file = path.join(results.dir, 'summary.json')
    await writeFile(file, `${JSON.stringify(later(JSON.parse(await readFile(file, 'utf8')), day), null, 4)}\n`)
  }

  const [stdout] = [process.stdout, process.stderr].map((one) => vi.spyOn(one, 'write').mockReturnValue(true))
  try {
    const flags = ['--compare', out, '--json', '--fail-above', '10%', '--out', path.join(out, 'compare.html')]
    const command = parseCommandLine(['report', ...flags], {})
    if (command.name === 'report') await compareFolders([out], command.options)
    return JSON.parse(String(stdout?.mock.calls[0]?.[0]))
  } finally {
    vi.restoreAllMocks()
  }
}

it('names a deletion, and judges the other runs as one group although their plans are spelled differently', async () => {
  const { runs, warnings, table, exit } = await compared(
    `duration: 60s\n${PLAN}`,
    PLAN.replace('1KiB', '1024'),
    DELETION,
  )
  expect(runs).toHaveLength(2)
  expect(warnings[0]).toMatch(/made-up.* is left out: its run had no measured stage$/)
  expect(table).toMatchObject({ of: 'runs', settings: [] })
  expect(exit).toBe(0)
})

it('does not pass if only one run is left', async () => {
  expect(await compared(PLAN, DELETION)).toMatchObject({
    exit: 1,
    judgement: { unjudged: ['only one run has measured, so there is nothing to compare'] },
  })
})

it('compares runs of which none has measured', async () => {
  expect((await compared(DELETION, DELETION)).runs).toHaveLength(2)
})

it('in a loop under one label, only the rows of a doubtful run are marked', () => {
  const loop = (label: string, doubtful: number) =>
    [2, 8].map((depth) =>
      generatedRun({
        plan: planOf(`name: read, type: execute, concurrency: ${depth}`),
        label,
        summary: { verdict: depth === doubtful ? 'doubtful' : 'passed' },
      }),
    )
  const comparison = compareMany([...loop('old', 0), ...loop('new', 8)])
  if (comparison.table === undefined) throw new Error('The comparison has no table')
  const { rows } = shownGrid(comparison.table, [1])
  const marked = rows.filter(({ cells }) => cells[0]?.value.endsWith(' !'))
  const stagesOf = (some: typeof rows): string[] => [...new Set(some.map(({ stage }) => stage))]

  expect(comparison.table.columns.map(({ state }) => state)).toEqual(['passed', 'doubtful'])
  expect(stagesOf(rows)).toHaveLength(2)
  expect(stagesOf(marked)).toEqual([expect.stringContaining('8')])
})

it('warns if two profiles used different amounts of data', () => {
  const summary = summaryOf(`${PLAN}made_by: profile`, [gets(4), gets(100)])
  const planFor = (gib: number, timeMs = 120_000): string =>
    planOfProfile({ target: 'direct:///mnt/x/', bytes: gib * 2 ** 30, files: null, timeMs, only: null }).text
  const warnings = (other: string): string =>
    compareRuns(summary, later(summary, 1), { plans: [planFor(4), other] }).warnings.join('\n')

  expect(warnings(planFor(3.3))).toContain('give all the same --size')
  expect(warnings(planFor(4))).not.toContain('--size')
  expect(warnings(planFor(4, 60_000))).not.toContain('--size')
})
