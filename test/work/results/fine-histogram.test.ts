import { expect, it } from 'vitest'
import {
  addHistograms,
  CELLS,
  cellOf,
  cellStartNs,
  countOf,
  type FineHistogram,
  HistogramSum,
  histogramInText,
  histogramText,
  partOfHistogram,
  percentileOf,
} from '../../../src/work/results/fine-histogram.ts'
import { BIN_BOUNDS_NS, binsOfHistogram } from '../../../src/work/results/latency-bins.ts'
import { sampleInLine, sampleLine } from '../../../src/work/results/sample-cells.ts'
import { sampleOf } from '../../results/operations.ts'
import { Prng } from '../../sim/prng.ts'
import { histogramOf } from './histogram-of.ts'

function anyLatencies(prng: Prng): number[] {
  const [lowest, factor] = [10 ** (2.5 + 7 * prng.next()), 10 ** (3 * prng.next())]
  return Array.from({ length: prng.int(1, 400) }, () => Math.round(lowest * factor ** prng.next()))
}

const filled = (latencies: readonly number[]) => histogramOf(latencies) as FineHistogram

it('has cells without gaps, which nest in the bins of the heat map', () => {
  for (let cell = 1; cell < CELLS; cell++) {
    expect([cellOf(cellStartNs(cell) - 1), cellOf(cellStartNs(cell))]).toEqual([cell - 1, cell])
  }
  for (const [bin, ns] of BIN_BOUNDS_NS.entries()) {
    expect(binsOfHistogram(filled([ns - 1, ns, ns]))).toEqual({ first: bin, counts: [1, 2] })
  }
})

it('gives the percentiles of added histograms within 3.2 %', () => {
  for (let seed = 0; seed < 200; seed++) {
    const prng = new Prng(seed)
    const rows = Array.from({ length: 3 }, () => anyLatencies(prng))
    const sum = new HistogramSum()
    for (const row of rows) sum.add(histogramOf(row))

    const sorted = rows.flat().sort((a, b) => a - b)
    expect(sum.histogram).toEqual(histogramOf(sorted))
    for (const percent of [1, 50, 99, 100]) {
      const exact = sorted[Math.ceil((percent * sorted.length) / 100) - 1] as number
      expect(Math.abs(percentileOf(filled(sorted), percent) / exact - 1), `seed ${seed}`).toBeLessThan(0.032)
    }
  }
})

it('is divided into parts that add up, and that share its single latencies', () => {
  const whole = { first: 300, counts: new Array<number>(100).fill(1) }
  const [early, late] = [
    partOfHistogram(whole, { from: 0, until: 0.3 }),
    partOfHistogram(whole, { from: 0.3, until: 1 }),
  ]
  expect(addHistograms(early, late)).toEqual(whole)
  expect(Math.abs(countOf(early as FineHistogram) - 30)).toBeLessThanOrEqual(2)
})

it('comes back from its text, also with counts above 2^53', () => {
  expect(histogramText({ first: 262, counts: [3, 0, 0, 0, 0, 44] })).toBe('262:3~4Bc')
  const all = Array.from({ length: 100 }, (_, seed) => filled(anyLatencies(new Prng(seed))))
  for (const histogram of [...all, { first: 0, counts: [2 ** 60, 0, 31, 32, 2 ** 53 - 1] }, undefined]) {
    expect(histogramInText(histogramText(histogram))).toEqual(histogram)
  }
})

it.each([
  ':1',
  '5',
  '5:',
  '5:0',
  '-1:1',
  '5:1B',
  '5:1~',
  '5:1 1',
  `${CELLS}:1`,
  '5:1~ZZZZZZZZv1',
  `5:${'Z'.repeat(300)}1`,
])('refuses the text %j', (text) => expect(histogramInText(text)).toBeNull())

it('is in the line of a sample once, and a later release may append cells to that line', () => {
  const told = { from: 0, ...sampleOf(1, [2e6, 3e6, 9e8]) }
  const line = sampleLine(told, ',')
  expect(line.split(',').filter((cell) => /[: ]/.test(cell))).toEqual([histogramText(told.histogram)])
  expect(sampleInLine(`${line},0.5,,17`, ',')).toEqual(told)
})
