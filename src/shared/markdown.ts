/** Text that others chose, in Markdown: it stays text, whatever it contains. Pure. */

import { printable } from './width.ts'

/**
 * Sets a text as inline code for a cell of a Markdown table, with hidden characters and `|` escaped. GitHub makes no links or mentions of
 * names in code.
 */
export function codeInCell(text: string): string {
  const shown = printable(text)
  const fence = backticks(1, shown)
  // A renderer removes one space from each end.
  const space = /^[` ]|[` ]$/.test(shown) ? ' ' : ''
  return `${fence}${space}${shown.replaceAll('|', '\\|')}${space}${fence}`
}

/** Puts lines into a Markdown code block, with a fence that no line can close. */
export function codeBlock(lines: readonly string[]): string {
  const text = lines.join('\n')
  const fence = backticks(3, text)
  return `${fence}text\n${text}\n${fence}`
}

/** At least `least`, and more than `text` has in a row. */
function backticks(least: number, text: string): string {
  const longest = (text.match(/`+/g) ?? []).reduce((most, { length }) => Math.max(most, length), 0)
  return '`'.repeat(Math.max(least, longest + 1))
}
