/** Comparisons of generated runs give the true answer often enough, and all outputs give the same one. */

import { expect, it } from 'vitest'
import { compareMany, comparisonInMarkdown, comparisonInTerminal, shownComparison } from '../../../src/report/mod.ts'
import { Prng } from '../../sim/prng.ts'
import {
  alarmsOfSingleRuns,
  claimsDifference,
  failedHistories,
  falseClaims,
  falseSames,
  HIDDEN_DIFFERENCES,
  NOISES,
  namedLosses,
  noisyGroups,
} from './known-truth.ts'

/** Each of these takes hundreds of comparisons. The part `compute` keeps the worst mistake: a real difference that is called the same. */
const SOAK = { tags: ['soak'] }

it.each([
  [2, 3],
  [2, 5],
  [2, 10],
  [4, 3],
  [1, 10],
])('%i equal groups of %i runs rarely get a sure difference', SOAK, (groups, rounds) => {
  expect(falseClaims(200, groups, rounds)).toBeLessThanOrEqual(0.06)
})

it.each(['two labels', 'before and after'] as const)('a step that loses 30 percent is named: %s', SOAK, (layout) => {
  expect(namedLosses(200, layout)).toBeGreaterThanOrEqual(0.95)
})

it.each(Object.entries(HIDDEN_DIFFERENCES))('a difference of a fifth with %s is not the same', (_, truth) => {
  expect(falseSames(200, truth)).toBeLessThanOrEqual(0.01)
})

it('equal single runs rarely raise an alarm, although neighbouring seconds are alike', SOAK, () => {
  expect(alarmsOfSingleRuns(2000, 1)).toBeLessThanOrEqual(0.01)
  expect(alarmsOfSingleRuns(500, 0.8)).toBeGreaterThan(0.99)
})

it.each(Object.entries(NOISES))(
  '20 nights with %s noise rarely fail, unless the last five lost 15 percent',
  SOAK,
  (_, noise) => {
    expect(failedHistories(500, 1, noise)).toBeLessThanOrEqual(0.02)
    expect(failedHistories(200, 0.85, noise)).toBeGreaterThanOrEqual(0.9)
  },
)

it('the sentence, the table, the page, Markdown, JSON and the exit code agree', () => {
  const random = new Prng(2)
  const oneLine = (text: string): string => text.replace(/\s+/g, ' ')
  const outcomes = new Set<string>()

  for (let trial = 0; trial < 120; trial += 1) {
    const levels: Record<string, number> = { s4: 0.4 + random.next(), 's0-2': 0.8 + 0.7 * random.next() }
    const runs = noisyGroups(random, 2, 1 + (trial % 5), (step, group) => (group === 1 ? (levels[step] ?? 1) : 1))
    const comparison = compareMany(runs, { failAbove: 0.1 })
    const { table, trend }: typeof comparison = JSON.parse(JSON.stringify(comparison))

    const differences = table.rows.flatMap(({ cells }) => cells[1]?.difference ?? [])
    const words = differences.map(({ answer }) => answer.replace('unknown', "can't tell"))
    const page = shownComparison(comparison)
    expect([page.sentence.text, page.grid.rows.map(({ cells }) => cells[1]?.answer)]).toEqual([trend.text, words])
    for (const text of [comparisonInTerminal(comparison), comparisonInMarkdown(comparison)]) {
      expect(oneLine(text)).toContain(oneLine(trend.text))
      expect(
        [...text.matchAll(/^[ |].* (?:IOPS|Throughput|p99) .*(better|worse|same|can't tell)[* |]*$/gm)].map(
          ([, word]) => word,
        ),
      ).toEqual(words)
    }

    const losses = differences.filter(({ answer, change }) => answer === 'worse' && Math.abs(change ?? 1) > 0.1)
    const fails = comparison.exit === 7
    if (losses.some(({ isSure }) => isSure)) expect(fails).toBe(true)
    if (fails) expect([losses.length > 0, trend.tone]).toEqual([true, 'bad'])

    for (const { stage, name, change } of comparison.judgement?.changes ?? [])
      expect(table.rows.find((row) => row.stage === stage && row.name === name)?.cells[1]?.difference?.change).toBe(
        change,
      )

    const withoutGate = compareMany(runs)
    expect(claimsDifference(withoutGate)).toBe(differences.some(({ isSure }) => isSure))
    for (const { answer, isSure } of differences)
      if (isSure)
        expect(withoutGate.trend.text).toMatch(answer === 'worse' ? /slower|worse|higher/ : /faster|better|lower/)
    outcomes.add(`${fails} ${table.best}`)
  }
  expect([...outcomes]).toEqual(expect.arrayContaining(['true 0', 'true null', 'false 1', 'false null']))
})
