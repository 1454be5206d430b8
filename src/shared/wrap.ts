/** Breaks text into lines between words. Pure. */

import { columnsOf } from './width.ts'

/** What stays on one line: a quoted command, a number with its unit, or any other word, such as a path. */
const WORD = /(?:"[a-z-][^"]*"|\d (?=(?:%|[nµm]?s|[KMGT]iB|IOPS|ops\/s)(?![a-z]))|\S)+ */g

/**
 * Breaks a text into lines of at most `width` columns, between words. `first` starts the first line, and `later` the others. A word that is
 * wider than `width` isn't broken.
 */
export function wrap(text: string, width: number, first = '', later = first): string[] {
  const lines: string[] = []
  const indent = /^ */.exec(text)?.[0] ?? ''
  let line = first + indent
  let columns = columnsOf(line)
  for (const [at, word] of (text.match(WORD) ?? []).entries()) {
    if (at > 0 && columns + columnsOf(word.trimEnd()) > width) {
      lines.push(line)
      line = later + indent
      columns = columnsOf(line)
    }
    line += word
    columns += columnsOf(word)
  }
  return [...lines, line].map((one) => one.trimEnd())
}
