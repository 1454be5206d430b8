/** One line that says how many hosts have finished a step of the start. */

import { formatCount } from '../../../shared/format.ts'
import { clip } from '../../../shared/width.ts'
import { LiveBlock } from '../../terminal/live-block.ts'
import { canRedraw, say, sayThrough } from '../../terminal/say.ts'
import { spinnerAt } from '../../terminal/spinner.ts'

/** A log can't redraw the line, so it gets a new one this often while hosts get further. */
const LOG_EVERY_MS = 15_000

/** Shows on stderr how many hosts have finished a step of the start, such as "Checking hosts: 3 of 16". */
export class HostProgress {
  #hide: (() => void) | null = null
  #isClosed = false

  /** Shows the line until `step` has settled. `done`: how many hosts have finished it. */
  async during<T>(what: string, total: number, done: () => number, step: Promise<T>): Promise<T> {
    const line = (): string => `${what}: ${formatCount(done())} of ${formatCount(total)}`
    if (!this.#isClosed && total > 1) this.#hide = canRedraw(process.stderr) ? showLive(line) : showInLog(line)
    try {
      return await step
    } finally {
      this.#hide?.()
      this.#hide = null
    }
  }

  /** The same for a step with one promise for each host. */
  async all<T>(what: string, steps: readonly Promise<T>[]): Promise<T[]> {
    let done = 0
    const counted = steps.map((step) => step.finally(() => (done += 1)))
    return await this.during(what, steps.length, () => done, Promise.all(counted))
  }

  /** For a start that the user has cancelled. Its steps may go on, but show nothing more. */
  close(): void {
    this.#isClosed = true
    this.#hide?.()
    this.#hide = null
  }
}

function showLive(line: () => string): () => void {
  const block = new LiveBlock(process.stderr, (width) => [clip(`${spinnerAt(Date.now())} ${line()}`, width)])
  sayThrough((text) => block.print(text))
  return () => {
    sayThrough(null)
    block.close()
  }
}

function showInLog(line: () => string): () => void {
  let last = line()
  const timer = setInterval(() => {
    if (line() !== last) say(line())
    last = line()
  }, LOG_EVERY_MS).unref()
  return () => clearInterval(timer)
}
