/** The results list each time in which an agent was out of touch once, and say what is known about a lost one. */

import { expect, it } from 'vitest'
import type { RunSummary } from '../../../src/cli/mod.ts'
import { messagesOf } from '../messages.ts'
import { ResultsSoFar } from '../outlined.ts'
import { madeUpRun, STARTED_AT, type StageSketch, type Work } from '../samples.ts'

const WORK: Work = { seconds: 30, latenciesNs: Array.from({ length: 3000 }, () => 1000) }
const AWAY = { from: STARTED_AT + 10_000, until: STARTED_AT + 22_000 }

function summaryOf(...stages: readonly Partial<StageSketch>[]): RunSummary {
  const whole = stages.map((stage, at) => ({
    ...{ name: `read-${at + 1}`, leader: 'a', term: 1, ...stage },
    works: { a: WORK, b: WORK, c: WORK, ...stage.works },
  }))
  const { start, decisions } = madeUpRun({ agents: ['a', 'b', 'c'], stages: whole })
  const results = new ResultsSoFar('made-up', start)
  for (const decision of decisions) results.add(decision, false, 0)
  return results.summary({ status: 'completed', ending: null, unilateral: false })
}

const notesOf = ({ stages }: RunSummary): string[][] => stages.map(messagesOf)

it("a silence that only the leader has seen is listed, and doesn't change the verdict", () => {
  const summary = summaryOf({ silences: [{ name: 'c', ...AWAY }] })
  expect(summary.stages[0]?.silences).toEqual([{ agent: 'c', ...AWAY }])
  expect(notesOf(summary)).toEqual([['c gave no answer for 12 s, from 08:00:10 UTC']])
  expect(summary.verdict).toBe(summaryOf({}).verdict)
})

it('an outage that the agent reports too gets one sentence', () => {
  const summary = summaryOf({ silences: [{ name: 'c', ...AWAY }], works: { c: { ...WORK, outages: [AWAY] } } })
  expect(notesOf(summary)).toEqual([['c was cut off from 08:00:10 to 08:00:22 UTC, and came back']])
})

it('an outage at a barrier gets its sentence there, although the agent reports it one stage later', () => {
  const summary = summaryOf({ silences: [{ name: 'c', ...AWAY }] }, { works: { c: { ...WORK, outages: [AWAY] } } })
  expect(notesOf(summary)).toEqual([['c gave no answer for 12 s, from 08:00:10 UTC'], []])
})

it.each([
  [{ hasEnded: true }, 'c was lost (its process ended)'],
  [{ silentMs: 60_400 }, 'c was lost (no answer for 60 s)'],
  [{}, 'c was lost'],
] as const)('a loss with %j says "%s"', (known, sentence) => {
  const [stage] = summaryOf({ excluded: [{ name: 'c', reason: 'dead', ...known }] }).stages
  expect(messagesOf(stage)).toContain(sentence)
  expect(stage?.excluded).toEqual([{ name: 'c', reason: 'dead', ...known }])
})
