/** A sweep leads with its fastest step, and only shows a knee where the rate has levelled off. */

import { expect, it } from 'vitest'
import { summarySchema } from '../../src/criteria/mod.ts'
import { answersOfRun, overviewOf, renderTable, reportOf } from '../../src/report/mod.ts'
import { curveOf, measurementsOf } from '../../src/results/mod.ts'
import { causeOf, diagnosedWith } from '../../src/work/results/causes.ts'
import { samplesOf } from '../released/results/samples.ts'
import { type Iteration, stagedRun } from './made-up-reports.ts'

const DEPTHS = 'steps: { concurrency: [1, 8, 64] }'
const BLOCKS = "workload: [{ op: read, path: 'file:///d/*', block_size: 4KiB }]"

/** The latency makes the second step the knee. */
function curve(...rates: readonly number[]): Iteration[] {
  return rates.map((perSecond, at) => ({ perSecond, medianUs: at % 3 === 2 ? 10_000 : 1000 }))
}

/** All that people see of a run. */
function shown(keys: string, iterations: readonly Iteration[]) {
  const folder = stagedRun(keys, iterations)
  const { sweeps } = reportOf(folder, { madeBy: 'test' })
  return {
    headlines: overviewOf(folder.summary).headlines,
    terminal: renderTable(folder.summary),
    listed: answersOfRun(folder.summary),
    marks: sweeps.flatMap(({ points }) => points.map(({ mark }) => mark)),
    stored: folder.summary.answers[0]?.points.map(({ isKnee, isChosen }) => isKnee && isChosen),
  }
}

it('leads with the fastest step, and has the knee beside it', () => {
  const { headlines, terminal, listed, marks, stored } = shown(DEPTHS, curve(100, 800, 1000))

  expect(headlines).toMatchObject([{ figure: { text: '1,000 ops/s' } }])
  expect(terminal).toMatch(/^read \| 1,000 ops\/s/m)
  expect(terminal).toMatch(/fastest at concurrency 64\n +knee at concurrency 8 \(800 ops\/s, p99 [\d.]+ ms\)/)
  expect(listed).toMatchObject([{ answer: '1,000 ops/s', knee: '800 ops/s at concurrency 8' }])
  expect(marks).toEqual([undefined, 'knee', undefined])
  expect(stored).toEqual([false, true, false])
})

it('shows no knee if a later step is over a quarter faster', () => {
  const { headlines, terminal, listed, marks, stored } = shown(DEPTHS, curve(100, 800, 1010))

  expect(headlines).toMatchObject([{ figure: { text: '1,010 ops/s' } }])
  expect(terminal).toMatch(/fastest at concurrency 64$/m)
  expect(JSON.stringify([terminal, listed, marks])).not.toContain('knee')
  expect(stored).toEqual([false, true, false])
})

it('leads with the knee if that is the fastest step', () => {
  const { headlines, listed } = shown(DEPTHS, curve(100, 800, 700))

  expect(headlines[0]?.notes).toEqual([{ text: 'knee at concurrency 8' }])
  expect(listed).toEqual([{ stage: 'read', load: '4 KiB', answer: '800 ops/s', loads: 3 }])
})

it("doesn't lead with a step that missed its fixed rate", () => {
  const missed = [causeOf('RATE_NOT_REACHED', { reached: 1500, planned: 3000 })]
  const steps = curve(100, 800, 1500).map((one, at) => (at === 2 ? { ...one, result: diagnosedWith(missed) } : one))
  const { headlines, terminal } = shown('steps: { io_rate: [100, 800, 3000] }', steps)

  expect(headlines).toMatchObject([{ figure: { text: '800 ops/s' } }])
  expect(terminal).not.toContain('knee')
})

it('judges limits at the knee, says so, and leads with a rate all the same', () => {
  const { headlines, terminal } = shown(`${DEPTHS}, expect: { p99_below: 9ms }`, curve(100, 800, 2000))

  expect(headlines).toMatchObject([{ figure: { text: '2,000 ops/s' } }])
  expect(terminal).toMatch(/✓ .*p99 .* at concurrency 8/)
  expect(terminal).toMatch(/^ +8 .*<- judged by expect$/m)
})

it('keeps the headline of a curve with a latency limit', () => {
  const { headlines } = shown(`${DEPTHS}, stop_when: { p99_above: 9ms }`, curve(100, 800, 2000))
  expect(headlines).toMatchObject([{ figure: { text: '800 ops/s' } }])
})

it('shows no knee in a sweep over sizes', () => {
  const sizes = curve(100, 100, 55).map((one, at) => ({ ...one, bytes: [4096, 32_768, 65_536][at] ?? 0 }))
  const { terminal, marks, stored } = shown(`${BLOCKS}, steps: { block_size: [4KiB, 32KiB, 64KiB] }`, sizes)

  expect(stored).toEqual([false, true, false])
  expect(JSON.stringify([terminal, marks])).not.toContain('knee')
})

it('gives each size its own fastest depth and its own knee', () => {
  const keys = `${BLOCKS}, steps: { concurrency: [1, 8, 64], block_size: [4KiB, 8KiB] }`
  const { listed } = shown(keys, curve(100, 800, 700, 100, 900, 1000))

  expect(listed.map(({ answer, knee }) => [answer, knee])).toEqual([
    ['3.13 MiB/s', undefined],
    ['3.91 MiB/s', '3.52 MiB/s at concurrency 8, block_size 8KiB'],
  ])
})

it('marks the fastest step in summary.json, beside the knee that is judged', () => {
  const [answer] = stagedRun(DEPTHS, curve(100, 800, 1000)).summary.answers
  expect(answer?.points.map(({ isChosen, isFastest = false }) => [isChosen, isFastest])).toEqual([
    [false, false],
    [true, false],
    [false, true],
  ])
})

it('names the judged and the fastest step of a released result, which has no such mark', () => {
  const summary = summarySchema.parse(JSON.parse(samplesOf('e5441bd4').knee?.['summary.json'] ?? ''))
  const { judged, fastest, leading, knee } = curveOf(measurementsOf(summary).filter(({ answer }) => answer !== null))

  // The last step is 45 % faster than the stored knee, so the rate hasn't levelled off there.
  expect([judged, fastest, leading, knee].map((step) => step?.steps[0]?.value)).toEqual(['2', '64', '64', undefined])
})
