/** Several lines may end with the same advice. Only the last of them keeps it, because that one stays on the screen. Pure. */

import { MORE_LANES, MORE_LANES_BY_FLAG } from '../../work/results/causes.ts'
import type { Overview, SaidLine } from '../shown.ts'
import { lineOf } from './said.ts'

/**
 * Returns the overview without repeated advice: if several lines have the same advice, only the last of them keeps it. `remarks`: those of
 * the overview. `line`: the `paceline load` command of the run, whose user has flags instead of keys.
 */
export function withAdviceOnce(overview: Overview, remarks: readonly SaidLine[], line: string | undefined): Overview {
  // A line with a depth gets its own hint.
  const hasFlag = line !== undefined && !line.includes('depth')

  const given = new Set<string>()
  const shorten = <Line extends SaidLine>(one: Line): Line => {
    const { said } = one
    if (said === undefined) return one

    const own = said.advice === MORE_LANES && hasFlag ? MORE_LANES_BY_FLAG : said.advice
    const advice = given.has(own) ? '' : own
    given.add(own)
    return { ...one, text: lineOf({ ...said, advice }).text, said: undefined }
  }

  const checks = fromLast(overview.checks, shorten)
  const headlines = fromLast(overview.headlines, (one) => ({ ...one, notes: fromLast(one.notes, shorten) }))

  // Views leave out the sentences of an answer that its headline has, so both must stay equal.
  const answers = overview.answers.map((answer) => {
    const at = headlines.findIndex(({ name, answers = name }) => answers === answer.name)
    const asNote = (own: SaidLine): SaidLine =>
      headlines[at]?.notes.find((_, index) => overview.headlines[at]?.notes[index]?.text === own.text) ?? own
    return { ...answer, sentences: answer.sentences.map(asNote) }
  })
  return { ...overview, checks, headlines, remarks: fromLast(remarks, shorten).map(({ text }) => text), answers }
}

function fromLast<T>(items: readonly T[], change: (item: T) => T): T[] {
  return items.toReversed().map(change).reverse()
}
