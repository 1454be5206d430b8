/** One line on a terminal that says how far some work is. Unlike a live block it never hides the cursor, so Ctrl-C needs no handler. */

import type { Progress } from '../../shared/progress.ts'
import { canRedraw, lookOf } from './say.ts'

/** Quicker work shows nothing. */
const QUIET_MS = 1000
const CLEAR_LINE = '\r\u001b[K'

type Terminal = Parameters<typeof lookOf>[0] & { write(text: string): unknown }

/**
 * Runs `work`, and returns its result. On a terminal, one line shows the progress that it reports after its first second. The line is gone
 * when this returns or throws. `work` must not print anything.
 */
export async function withProgress<T>(
  work: (progress: Progress) => Promise<T>,
  stream: Terminal = process.stderr,
): Promise<T> {
  const from = canRedraw(stream) ? performance.now() + QUIET_MS : Number.POSITIVE_INFINITY
  let shown = ''
  const show = (line: string): void => {
    if (line !== shown) stream.write(CLEAR_LINE + line.slice(0, lookOf(stream).width - 1))
    shown = line
  }
  try {
    return await work((what, share) => {
      if (performance.now() >= from) show(`${what}: ${Math.floor(100 * Math.min(1, share))} %`)
    })
  } finally {
    show('')
  }
}
