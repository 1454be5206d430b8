/** A line that moves while something takes its time, such as starting peers. */

import { clip } from '../../shared/width.ts'
import { LiveBlock, type TerminalStream } from './live-block.ts'

const FRAMES = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏']
const FRAME_MS = 200

/** The sign for this moment. */
export function spinnerAt(now: number): string {
  return FRAMES[Math.floor(now / FRAME_MS) % FRAMES.length] ?? ''
}

/** `close` removes the line. */
export function showSpinner(stream: TerminalStream, text: string): { close(): void } {
  const block = new LiveBlock(stream, (width) => [clip(`${spinnerAt(Date.now())} ${text}`, width)])
  block.redraw()
  return block
}
