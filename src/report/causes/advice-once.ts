/** Several lines may end with the same advice. Only the last of them keeps it, because that one stays on the screen. Pure. */

import { CAUSES } from '../../criteria/mod.ts'
import { MORE_LANES } from '../../work/results/causes.ts'
import type { Overview, TonedText } from '../shown.ts'
import { PEAK_ADVICE } from '../shown-answers.ts'

const ENDINGS = [...Object.values(CAUSES).flatMap(({ advice }) => advice ?? []), ...Object.values(PEAK_ADVICE)].map(
  (advice) => `. ${advice}`,
)

/**
 * Returns the overview without repeated advice: if several lines end with the same advice, only the last of them keeps it. `line`: the
 * `paceline load` command of the run, whose user has flags instead of keys.
 */
export function withAdviceOnce(overview: Overview, line: string | undefined): Overview {
  // A line with a depth gets its own hint.
  const hasFlag = line !== undefined && !line.includes('depth')
  const moreLanes = hasFlag ? MORE_LANES.replace('concurrency', '--concurrency') : MORE_LANES

  const given = new Set<string>()
  const shorten = (text: string): string => {
    // The stages of a check follow its advice.
    const ending = ENDINGS.find((one) => text.endsWith(one) || text.includes(`${one} (`))
    if (ending === undefined) return text
    if (given.has(ending)) return text.replace(ending, '')

    given.add(ending)
    return text.replace(MORE_LANES, moreLanes)
  }
  const shortenLine = <L extends TonedText>(one: L): L => ({ ...one, text: shorten(one.text) })

  const checks = fromLast(overview.checks, shortenLine)
  const headlines = fromLast(overview.headlines, (one) => ({ ...one, notes: fromLast(one.notes, shortenLine) }))
  const remarks = fromLast(overview.remarks, shorten)

  // Views leave out the sentences of an answer that its headline has, so both must stay equal.
  const answers = overview.answers.map((answer) => {
    const at = headlines.findIndex(({ name, answers = name }) => answers === answer.name)
    const asNote = (own: TonedText): TonedText =>
      headlines[at]?.notes.find((_, index) => overview.headlines[at]?.notes[index]?.text === own.text) ?? own
    return { ...answer, sentences: answer.sentences.map(asNote) }
  })
  return { ...overview, checks, headlines, remarks, answers }
}

function fromLast<T>(items: readonly T[], change: (item: T) => T): T[] {
  return items.toReversed().map(change).reverse()
}
