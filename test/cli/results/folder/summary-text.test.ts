/** A summary that is too long for one string is read stage by stage. */

import { expect, it } from 'vitest'
import { parseSummaryLines, summaryText } from '../../../../src/cli/results/folder/summary-text.ts'
import { gets, planOf, summaryOf } from '../runs.ts'

const summary = summaryOf(planOf('type: execute, repeat: 8'), Array(8).fill(gets(10)))
const text = [...summaryText(summary)].join('')

async function* linesOf(whole: string): AsyncGenerator<string[]> {
  for (const line of whole.split('\n')) yield [line]
}

it('has all fields, although it is longer than the limit', async () => {
  expect(await parseSummaryLines(linesOf(text), text.length / 2)).toEqual(JSON.parse(text))
})

it('is refused if it is cut short, or if one part is too long', async () => {
  await expect(parseSummaryLines(linesOf(text.slice(0, text.length / 2)), text.length)).rejects.toThrow(SyntaxError)
  await expect(parseSummaryLines(linesOf(text), 100)).rejects.toThrow('too large')
})
