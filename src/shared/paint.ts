/** A few terminal colours, used only if enabled. */

import { styleText } from 'node:util'

export type Color = 'none' | 'dim' | 'bold' | 'red' | 'green' | 'yellow' | 'cyan'

/** Colours a text for the terminal, or returns it as it is unless `enabled`. */
export function paint(color: Color, text: string, enabled: boolean): string {
  if (color === 'none' || !enabled || text === '') return text
  return styleText(color, text, { validateStream: false })
}

/**
 * Tells whether output should have colours. NO_COLOR (any non-empty value) wins, then FORCE_COLOR, which also works in a pipe. Otherwise it
 * needs a terminal whose TERM isn't `dumb`.
 */
export function wantsColor(isTerminal: boolean, env: Readonly<Record<string, string | undefined>>): boolean {
  if (env.NO_COLOR !== undefined && env.NO_COLOR !== '') return false
  if (env.FORCE_COLOR !== undefined && env.FORCE_COLOR !== '' && env.FORCE_COLOR !== '0') return true
  return isTerminal && env.TERM !== 'dumb'
}
