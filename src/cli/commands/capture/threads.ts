/** What a captured thread has: its open files, its working folder, and the time that it has needed since its last row. Pure. */

import type { CapturedCall } from '../../../work/kinds/replay/captured-rows.ts'
import type { OwnTime, Stopwatch } from './stopwatch.ts'

/** A thread that has waited for more children than this only follows the last ones. */
const FOLLOWED_MAX = 8

/** A file that an open has given the program. Several descriptors of several processes may stand for it. */
export interface OpenFile {
  readonly handle: number
  descriptors: number
  position: number
  readonly appends: boolean
}

/** The descriptors of one process, as far as they are of files in the captured folder. */
export interface Descriptors {
  threads: number
  readonly files: Map<number, OpenFile>
}

export class Thread {
  readonly number: number
  readonly descriptors: Descriptors
  /** The threads of a process share it. */
  readonly folder: { path: string }
  readonly stopwatch: Stopwatch
  /** Its last row; -1 before the first. */
  #lastRow = -1
  /** The rows of other threads after which its pause has begun. */
  #follows: readonly number[] = []
  /** The rows that it has followed from its start on. */
  #inherited: readonly number[] = []
  #pauseUs = 0
  /** How much longer the time since its last row may have been. */
  #doubtUs = 0

  constructor(number: number, descriptors: Descriptors, folder: Thread['folder'], stopwatch: Stopwatch) {
    this.number = number
    this.descriptors = descriptors
    this.folder = folder
    this.stopwatch = stopwatch
    descriptors.threads++
  }

  /** Returns a new thread that goes on from here. `flags`: those of its clone call, which began at `atUs`. */
  fork(number: number, flags: string, atUs: number): Thread {
    let { descriptors } = this
    if (!flags.includes('CLONE_FILES')) {
      descriptors = { threads: 0, files: new Map(descriptors.files) }
      for (const file of descriptors.files.values()) file.descriptors++
    }

    const folder = flags.includes('CLONE_FS') ? this.folder : { ...this.folder }
    const child = new Thread(number, descriptors, folder, this.stopwatch.fork(atUs))
    child.#follows = this.#rows
    child.#inherited = this.#rows
    child.#pauseUs = this.#pauseUs
    child.#doubtUs = this.#doubtUs
    return child
  }

  /** The rows that its next one comes after. */
  get #rows(): readonly number[] {
    return this.#lastRow < 0 ? this.#follows : [...this.#follows, this.#lastRow]
  }

  /** Adds a time that no row has to the pause. */
  pause({ us, doubtUs }: OwnTime): void {
    this.#pauseUs += us
    this.#doubtUs += doubtUs
  }

  /** Returns the times of a new row, and begins the next pause. */
  timesOfRow(row: number, took: OwnTime): Pick<CapturedCall, 'pause' | 'took' | 'doubt' | 'after'> {
    const doubt = Math.round(this.#doubtUs + took.doubtUs)
    const times = { pause: Math.round(this.#pauseUs), took: Math.round(took.us), doubt }
    const after = this.#follows.filter((one) => one !== this.#lastRow)
    this.#pauseUs = 0
    this.#doubtUs = 0
    this.#follows = []
    this.#lastRow = row
    return after.length === 0 ? times : { ...times, after }
  }

  /**
   * Goes on after a child that has ended. The time of the wait is then the child's, so it grows and shrinks with the storage. False if this
   * thread has a later row than the child, so that the wait is an ordinary pause.
   */
  follow(child: Thread): boolean {
    if (Math.max(-1, ...child.#rows) < Math.max(-1, ...this.#rows)) return false

    const others = this.#follows.filter((row) => !child.#inherited.includes(row))
    this.#follows = [...new Set([...others, ...child.#rows])].slice(-FOLLOWED_MAX)
    this.#pauseUs = child.#pauseUs
    this.#doubtUs = child.#doubtUs
    return true
  }
}
