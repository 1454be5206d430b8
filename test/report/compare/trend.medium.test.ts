/** `paceline report --compare nightly/*` says what changed, and since which run. */

import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import { runReport } from '../../../src/cli/commands/report.ts'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { comparisonInTerminal, shownComparison } from '../../../src/report/mod.ts'
import { openResults } from '../../results/outlined.ts'
import { gets, planOf, sketchOf, summaryOf } from '../../results/runs.ts'
import { later, nights } from './nights.ts'
import { compareRuns } from './two-runs.ts'

function trendOf(runs: readonly RunSummary[]) {
  const [base, other] = [runs[0], runs.at(-1)]
  if (base === undefined || other === undefined) throw new Error('There are no runs')
  const comparison = compareRuns(base, other, { between: runs.slice(1, -1) })
  const shown = shownComparison(comparison)
  const cells = shown.headlines.rows.flatMap((row) => row.cells)
  const points = shown.charts.flatMap(({ lines }) => lines.flatMap((line) => line.points))
  const tones = [shown.sentence, ...cells, ...points].flatMap(({ tone }: { tone?: string | undefined }) => tone ?? [])
  return { ...shown, comparison, tones: [...new Set(tones)] }
}

it('names a step and its first run, at the start and at the end of the terminal', () => {
  const { sentence, charts, tones, comparison } = trendOf(nights(30, (at) => (at < 18 ? 1 : 0.8)))
  const since = 'Slower since 2027-02-02 08:00 UTC (night-19 plan 1):'
  expect(sentence.text).toMatch(
    /\): the rate of 4 KiB gets at depth 16 fell by (19|20|21) %, from [\d,]+ to \d+ ops\/s\.$/,
  )
  expect(tones).toEqual(['bad'])
  expect(charts.slice(0, 1).map(({ title, x }) => [title, x.labels?.[0], x.labels?.length])).toEqual([
    ['read: rate', '2027-01-15', 30],
  ])
  const lines = comparisonInTerminal(comparison, { width: 80 }).split('\n')
  expect(lines[0]).toContain(since)
  expect(lines.slice(-13).join('\n')).toContain(since)
  expect(lines.length).toBeLessThan(30)
})

it('among three runs, one slower run may be an outlier, and two are a lasting change', () => {
  expect(trendOf(nights(3, (at) => (at < 2 ? 1 : 0.5))).sentence).toMatchObject({
    text: expect.stringMatching(/^Slower in the newest run, which may be an outlier/),
    tone: 'warning',
  })
  expect(trendOf(nights(3, (at) => (at < 1 ? 1 : 0.5))).sentence.text).toMatch(/^Slower since/)
})

it('names a drift and a gain', () => {
  expect(trendOf(nights(60, (at) => 1 - at / 200)).sentence.text).toMatch(/^Slower since 2027-01-.* fell gradually by/)
  expect(trendOf(nights(20, (at) => (at < 9 ? 1 : 1.3))).sentence).toMatchObject({
    text: expect.stringMatching(/^Faster since 2027-01-24/),
    tone: 'good',
  })
})

it('noise is no lasting change, and gets no colour', () => {
  const { sentence, tones } = trendOf(nights(30, () => 1))
  expect(sentence.text).toMatch(
    /^No lasting change in 30 runs since 2027-01-15 08:00 UTC: the rate .* ranges from 9\d\d /,
  )
  expect(tones).toEqual([])
})

it.each([11, 0])('an outlier at %i is no lasting change, but the range names it', (outlier) => {
  const { sentence } = trendOf(nights(30, (at) => (at === outlier ? 1.6 : 1)))
  expect(sentence.text).toContain('without a lasting change')
  expect(sentence.text).toContain(`(run ${outlier + 1})`)
})

it('warns if only the newest run is slow', () => {
  const { sentence, tones } = trendOf(nights(30, (at) => (at === 29 ? 0.5 : 1)))
  expect(sentence.text).toMatch(/^Slower in the newest run, which may be an outlier: .* fell by 50 %/)
  expect(tones).toEqual(['warning'])
})

it('neither colours nor denies a change of a few short runs', () => {
  const { sentence, tones } = trendOf(nights(3, (at) => 1 - at / 25))
  expect(sentence.text).toMatch(/^No clear change in 3 runs.*too few and too short/)
  expect(tones).toEqual([])
})

it('says if the newest run has no result', () => {
  const aborted = summaryOf(planOf('name: read, type: execute'), [gets(10)], {
    status: 'aborted',
    last: { aborted: 'by hand' },
  })
  expect(trendOf([...nights(9, () => 1), later(aborted, 9)]).sentence).toEqual({
    text: expect.stringMatching(/^No lasting change .*; "J" failed or didn't finish/),
    tone: 'warning',
  })
})

function optionsOf(...words: readonly string[]) {
  const command = parseCommandLine(['report', ...words], {})
  if (command.name !== 'report') throw new Error('This is another command')
  return command.options
}

it('takes any number of folders, but only with --compare', () => {
  const names = Array.from({ length: 500 }, (_, at) => `night-${at}`)
  const { compare, dir, others } = optionsOf('--compare', ...names)
  expect([...compare, dir, ...others]).toEqual(names)
  expect(optionsOf('a', 'b', '--compare', 'c')).toMatchObject({ compare: ['c'], dir: 'a', others: ['b'] })
  expect(() => optionsOf('a', 'b')).toThrow('takes one DIR')
  expect(optionsOf('--compare', 'parent')).toMatchObject({ compare: ['parent'], others: [] })
})

it('orders folders by their dates, and names one that it cannot read', async () => {
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-trend-'))
  onTestFinished(() => rm(out, { recursive: true }))
  const dirs: string[] = []
  for (const day of [2, 0, 1]) {
    const { start, decisions } = sketchOf(planOf('name: read, type: execute'), [gets(100)])
    const results = await openResults({ out, runId: 'made-up', start })
    for (const decision of decisions) await results.recordDecision(decision, { unilateral: false, waitedMs: 0 })
    await results.finish({ status: 'completed', ending: null, unilateral: false })
    const file = path.join(results.dir, 'summary.json')
    await writeFile(file, `${JSON.stringify(later(JSON.parse(await readFile(file, 'utf8')), day), null, 4)}\n`)
    dirs.push(results.dir)
  }
  const empty = path.join(out, 'empty')
  await mkdir(empty)
  const [stdout, stderr] = [process.stdout, process.stderr].map((one) => vi.spyOn(one, 'write').mockReturnValue(true))
  onTestFinished(() => void vi.restoreAllMocks())
  const report = (...all: readonly string[]) =>
    runReport(optionsOf('--compare', ...all, '--json', '--out', path.join(out, 'trend.html')))
  expect(await report(empty, ...dirs)).toBe(1)
  const { runs, trend, warnings } = JSON.parse(String(stdout?.mock.calls[0]?.[0]))
  expect(runs.map(({ name }: { name: string }) => name)).toEqual([1, 2, 3].map((day) => `night-${day} plan 1`))
  expect(trend.text).toContain("1 folder couldn't be read")
  for (const said of [warnings[0], stderr?.mock.calls[0]?.[0]]) expect(said).toContain(`${empty} is left out`)
  await expect(report(empty, dirs[0] ?? '')).rejects.toThrow('summary.json')
})
