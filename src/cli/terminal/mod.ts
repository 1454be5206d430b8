/**
 * Shows the progress of a plan on standard error: a live block on a terminal, else plain lines, or nothing if silent.
 *
 * ```ts
 * const progress = showProgress(process.stderr, view, { mode: 'live', color: true })
 * progress.update(nextView)
 * progress.close()
 * ```
 */

import type { PlanView } from '../../agent/control/progress.ts'
import { steadyNow } from '../../shared/system/clock.ts'
import { LiveBlock, type TerminalStream } from './live-block.ts'
import { renderBlock } from './live-lines.ts'
import {
  isWaiting,
  PLAIN_INTERVAL_MS,
  plainChanges,
  plainPauseMs,
  plainStart,
  plainStatus,
  plainWait,
  TOLD_WAIT_MS,
} from './plain-lines.ts'
import { sayThrough, wrapToStream } from './say.ts'

export { showSpinner } from './spinner.ts'

export interface ProgressDisplay {
  update(view: PlanView): void
  /** Prints a permanent line. */
  print(text: string): void
  close(): void
}

export interface DisplayOptions {
  readonly mode: 'live' | 'plain' | 'silent'
  readonly color: boolean
}

/**
 * Starts to show the progress of a plan on `stream`, as a live block, as plain lines, or not at all. Returns the display, which the caller
 * updates and closes.
 */
export function showProgress(stream: TerminalStream, first: PlanView, options: DisplayOptions): ProgressDisplay {
  if (options.mode === 'silent') return { update: () => {}, print: () => {}, close: () => {} }
  return withWaits(options.mode === 'live' ? showLive(stream, first, options.color) : showPlain(stream, first))
}

/** Makes a display say once for each barrier whom it waits for, if that takes a while. A view only changes if an agent has news. */
function withWaits(display: ProgressDisplay): ProgressDisplay {
  let newest: PlanView | undefined
  let timer: NodeJS.Timeout | undefined
  const tell = (): void => {
    for (const line of newest === undefined ? [] : plainWait(newest)) display.print(line)
  }

  return {
    print: display.print,
    update: (view) => {
      if (view.sequence !== newest?.sequence) {
        clearTimeout(timer)
        timer = undefined
      }
      newest = view
      display.update(view)
      if (timer === undefined && isWaiting(view)) timer = setTimeout(tell, TOLD_WAIT_MS).unref()
    },
    close: () => {
      clearTimeout(timer)
      display.close()
    },
  }
}

function showLive(stream: TerminalStream, first: PlanView, color: boolean): ProgressDisplay {
  let view = first
  const block = new LiveBlock(stream, (width) => renderBlock(view, { width, color, now: steadyNow() }))
  sayThrough((text) => block.print(text))
  return {
    update: (next) => {
      const notes = plainChanges(view, next)
      view = next
      if (notes.length > 0) block.print(wrapToStream(notes.join('\n'), stream))
    },
    print: (text) => block.print(wrapToStream(text, stream)),
    close: () => {
      sayThrough(null)
      block.close()
    },
  }
}

function showPlain(stream: TerminalStream, first: PlanView): ProgressDisplay {
  let view = first
  const print = (text: string): void => void stream.write(`${wrapToStream(text, stream)}\n`)
  let written = { openedAt: 0, at: 0 }
  const timer = setInterval(() => {
    const now = steadyNow()
    const { openedAt } = view
    if (written.openedAt === openedAt && now - written.at < plainPauseMs(now - openedAt)) return
    written = { openedAt, at: now }
    print(plainStatus(view, now))
    // After the last stage, the status doesn't change any more.
    if (view.sequence > view.stages.length) clearInterval(timer)
  }, PLAIN_INTERVAL_MS)
  timer.unref()
  return {
    update: (next) => {
      for (const line of [...plainChanges(view, next), ...plainStart(view, next)]) print(line)
      view = next
    },
    print,
    close: () => clearInterval(timer),
  }
}
