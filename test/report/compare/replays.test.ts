/** A replay is judged by its time, of which less is better. */

import { expect, it } from 'vitest'
import { isHalvedRate } from '../../../src/report/compare/difference.ts'
import { compareMany, measuredRun } from '../../../src/report/mod.ts'
import { gets, planOf, summaryOf } from '../../results/runs.ts'

const plan = planOf('name: s, type: execute')

function replayOf(label: string, seconds: number) {
  const replayed = { copies: 1, agents: 1, recordedSeconds: null }
  const summary = summaryOf(plan, [gets(1000, 1, { replayed, seconds })])
  const answers = summary.answers.map((answer) => ({ ...answer, main: ['took', ...answer.main] }))
  return measuredRun({ ...summary, answers, label })
}

it.each([
  [0.07, 'takes 93 % less time'],
  [0.001, 'takes over 99 % less time'],
  [3, 'takes 200 % longer'],
  [14, 'takes 14 times longer'],
])('%f times the time: "b" %s', (factor, words) => {
  const { trend, table } = compareMany([replayOf('a', 10), replayOf('b', 10 * factor)])

  expect(trend.text).toContain(`"b" ${words} than "a"`)
  expect(table.notes[0]).toMatch(/^A change without an interval is only rated because/)
})

it("single short replays can't show a smaller change, like any other load", () => {
  const { table, judgement } = compareMany([replayOf('a', 1), replayOf('b', 1.3)], { failAbove: 0.1 })

  expect(table.rows[0]).toMatchObject({ metric: 'took', cells: [{}, { difference: { answer: 'unknown' } }] })
  expect(judgement?.verdict).toBe('doubtful')
})

it('twice the time is half the rate', () => {
  expect([0.5, 2].map((ratio) => isHalvedRate('took', ratio))).toEqual([false, true])
  expect([0.5, 2].map((ratio) => isHalvedRate('ops', ratio))).toEqual([true, false])
})
