/** A summary that is too long for one string is read stage by stage. */

import { writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { offsetsByLines } from '../../../src/io/engine/scripts/log-rows.ts'
import { parseSummaryLines, summaryText } from '../../../src/results/folder/summary-text.ts'
import { jsonParts } from '../../../src/shared/json-parts.ts'
import { tempFolder } from '../../io/helpers.ts'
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

it("has no part with two iterations, also within a command's document", () => {
  const document = { summary, killed: undefined, odd: [undefined, {}, [], { gone: undefined }, new Date(0), 'a\nb'] }
  const parts = [...jsonParts(document)]

  expect(parts.join('')).toBe(JSON.stringify(document, null, 2))
  expect(parts.filter((part) => part.includes('"startSpreadMs"'))).toHaveLength(8)
})

it('gives a replay the clock offsets of its agents line by line', async () => {
  const file = `${tempFolder()}/summary.json`
  writeFileSync(file, text.replaceAll('"offsetMs": 0', '"offsetMs": -12.5'))

  expect([...(await offsetsByLines(file))]).toEqual([['a', -12.5]])
})
