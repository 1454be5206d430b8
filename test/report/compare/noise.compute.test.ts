/** `paceline report --compare --fail-above` tells changes for the worse from noise. */

import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { PerfSample } from '../../../src/work/results/rows.ts'
import { openResults } from '../../results/outlined.ts'
import { madeUpRun, statsOf } from '../../results/samples.ts'

const main = fileURLToPath(new URL('../../../bin/paceline.js', import.meta.url))

let folder: string
beforeAll(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'paceline-regression-'))
})
afterAll(async () => {
  await rm(folder, { recursive: true })
})

const NOTHING = { ops: 0, bytes: 0, meanNs: 0, p50Ns: 0, p90Ns: 0, p99Ns: 0 }

/** One second with this many gets, of which each took 1 ms. */
function sampleOf(ops: number, index: number): PerfSample {
  const get = { ops, bytes: ops * 4096, meanNs: 1e6, p50Ns: 1e6, p90Ns: 1e6, p99Ns: 1e6 }
  const { bytes, p50Ns, p99Ns } = get
  return {
    second: index + 1,
    ops,
    bytes,
    errors: 0,
    p50Ns,
    p99Ns,
    get,
    put: NOTHING,
    meta: NOTHING,
    warm: false,
    cpu: null,
  }
}

/** Writes the results of a stage with these gets in each second, and returns their folder. */
async function resultsOf(gets: readonly number[], stage = 'read'): Promise<string> {
  const count = gets.reduce((sum, ops) => sum + ops, 0)
  const result = { stats: [statsOf('get', Array(count).fill(1e6))], perf: gets.map(sampleOf) }
  const works = { alpha: { seconds: gets.length, result } }
  const run = madeUpRun({ agents: ['alpha'], stages: [{ name: stage, leader: 'alpha', term: 1, works }] })
  const results = await openResults({ out: folder, runId: 'made-up', start: run.start })
  for (const decision of run.decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
  await results.finish({ status: 'completed', ending: null, unilateral: false })
  return results.dir
}

async function compare(...args: readonly string[]): Promise<{ code: number; text: string }> {
  return await new Promise((resolve) => {
    execFile(process.execPath, [main, 'report', '--compare', ...args], { cwd: folder }, (error, stdout) =>
      resolve({ code: error === null ? 0 : Number(error.code), text: stdout }),
    )
  })
}

const STEADY = [1000, 1010, 990, 1005, 995, 1000, 1010, 990]
const UNSTEADY = [1400, 600, 1300, 700, 1500, 500, 1200, 800]
const slower = (gets: readonly number[]) => gets.map((ops) => ops * 0.8)

it('fails if a rate is worse by more than the limit and the noise', async () => {
  const [base, other] = [await resultsOf(STEADY), await resultsOf(slower(STEADY))]
  const { code, text } = await compare(base, other, '--fail-above', '10%')
  expect(text).toMatch(/^ +read +get +IOPS +1,000.* 800.* -20 % +-20 to -20 % +worse$/m)
  expect(text).toMatch(/^Worse by more than 10 %:\n {3}read, get: IOPS -20 % ▼$/m)
  expect(code).toBe(7)
  expect((await compare(base, other, '--fail-above', '25%')).code).toBe(0)
  expect((await compare(base, other)).code).toBe(0)
})

it('calls a change noise if the rates vary as much', async () => {
  const { code, text } = await compare(
    await resultsOf(UNSTEADY),
    await resultsOf(slower(UNSTEADY.toReversed())),
    '--fail-above',
    '10%',
  )
  expect(text).toMatch(
    /^These may be worse .*, because the figures vary as much:\n {3}read, get: IOPS -\d+ to \+\d+ %$/m,
  )
  expect(code).toBe(0)
})

it('says if runs are too short to judge', async () => {
  const short = STEADY.slice(0, 2)
  const args = [await resultsOf(short), await resultsOf(slower(short)), '--fail-above', '10%'] as const
  const { code, text } = await compare(...args)
  expect(text).toMatch(/^These may be worse .*, because the runs are too short to tell:\n {3}read, get: IOPS -20 % ▼$/m)
  expect(code).toBe(0)
  const { judgement } = JSON.parse((await compare(...args, '--json')).text)
  expect(judgement.changes[0]).toMatchObject({ stage: 'read', op: 'get', name: 'IOPS', verdict: 'unknown' })
})

it('keeps names as text in Markdown', async () => {
  const name = '`a`|<img src=x>\n@team'
  const [base, other] = [await resultsOf(STEADY, name), await resultsOf(slower(STEADY), name)]
  const { code, text } = await compare(base, other, '--fail-above', '10%', '--markdown')
  expect(code).toBe(0)
  const shown = '`` `a`\\|<img src=x>\\n@team ``'
  expect(text).toContain(`| ${shown} | \`get\` | IOPS | 1,000 | 800, -20 %, can't tell |\n`)
  // Everywhere else it is in a block of code.
  const outside = text.replace(/^```text\n[\s\S]*?^```$/gm, '').replaceAll(shown, '')
  expect(outside).not.toMatch(/img|team/)
})
