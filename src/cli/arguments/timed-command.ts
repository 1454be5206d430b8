/** The value of `--during`: a time and a shell command, as in '10s ./restart.sh'. Pure. */

import { durationText, parseDuration } from '../../shared/quantities.ts'
import { printedAs, refuse } from './flags.ts'
import { shellText } from './load-values.ts'

export interface TimedShellCommand {
  /** From the start of the load. */
  readonly atMs: number
  readonly text: string
}

export const timedCommand = printedAs(
  shellText.transform((value, context): TimedShellCommand => {
    const [, time = '', text] = /^\s*(\S+)\s+(\S.*)$/s.exec(value) ?? []
    const atMs = parseDuration(time)
    if (atMs !== undefined && text !== undefined) return { atMs, text }

    // The value may have a password, so the message doesn't repeat it.
    return refuse(context, "needs a time and a command in one word, such as '10s ./restart.sh'")
  }),
  ({ atMs, text }) => `${timeText(atMs)} ${text}`,
)

/** Formats the time of a command as plans and flags take it. */
export function timeText(atMs: number): string {
  return atMs === 0 ? '0s' : durationText(atMs)
}
