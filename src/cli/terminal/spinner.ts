/** A line that moves while something takes its time, such as starting peers. */

import { atMost, untilAborted } from '../../shared/system/at-most.ts'
import { clip } from '../../shared/width.ts'
import { LiveBlock, type TerminalStream } from './live-block.ts'
import { canRedraw, say, sayThrough } from './say.ts'

const FRAMES = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏']
const FRAME_MS = 200
/** After this time, the user is told why the command hasn't ended yet. */
export const TELL_AFTER_MS = 5000

/** Returns the spinner's character for the time `now`, in ms. */
export function spinnerAt(now: number): string {
  return FRAMES[Math.floor(now / FRAME_MS) % FRAMES.length] ?? ''
}

/** Shows `text` with a spinner on a terminal, until the line is closed or disposed. */
export function showSpinner(stream: TerminalStream, text: string): LiveBlock {
  const block = new LiveBlock(stream, (width) => [clip(`${spinnerAt(Date.now())} ${text}`, width)])
  block.redraw()
  return block
}

/**
 * Shows `text` while it waits for `work`, and returns its result. On a terminal, the line has a spinner and goes away afterwards, so that a
 * verdict above it stays the last line.
 */
export async function sayWhile<T>(text: string, work: Promise<T>): Promise<T> {
  if (!canRedraw(process.stderr)) {
    say(text)
    return await work
  }

  using block = showSpinner(process.stderr, text)
  sayThrough((lines) => block.print(lines))
  try {
    return await work
  } finally {
    sayThrough(null)
  }
}

/** Returns the result of `work`, or `late` if the user quits first. If it takes some seconds, it shows `what` the command waits for. */
export async function waitOrQuit<T>(what: () => string, work: Promise<T>, quit: AbortSignal): Promise<T | 'late'> {
  const result = await atMost(TELL_AFTER_MS, work, quit)
  if (result !== 'late' || quit.aborted) return result
  return await sayWhile(`${what()}; press Ctrl-C to quit now`, untilAborted(quit, work))
}
