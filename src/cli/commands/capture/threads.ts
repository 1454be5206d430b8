/** What a captured thread has: its open files, its working folder, and the time that it has needed since its last row. Pure. */

/** A thread that has waited for more children than this only follows the last ones. */
const FOLLOWED_MAX = 8

/** What strace adds to each call that it shows: to the time before it, and to its own. */
export interface Delay {
  readonly beforeUs: number
  readonly withinUs: number
}

/** Returns what is left of a time without the delay of strace. That varies by about its own size, so less than that counts as nothing. */
function beyond(delayUs: number, us: number): number {
  return us < 2 * delayUs ? 0 : us - delayUs
}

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
  /** Its last row; -1 before the first. */
  #lastRow = -1
  /** The rows of other threads after which its pause has begun. */
  #follows: readonly number[] = []
  /** The rows that it has followed from its start on. */
  #inherited: readonly number[] = []
  #pauseUs = 0
  /** When its last call ended, by the clock of strace. Null before the first. */
  #seenUs: number | null = null

  constructor(number: number, descriptors: Descriptors, folder: Thread['folder']) {
    this.number = number
    this.descriptors = descriptors
    this.folder = folder
    descriptors.threads++
  }

  /** Returns a new thread that goes on from here. `flags`: those of its clone call. */
  fork(number: number, flags: string): Thread {
    let { descriptors } = this
    if (!flags.includes('CLONE_FILES')) {
      descriptors = { threads: 0, files: new Map(descriptors.files) }
      for (const file of descriptors.files.values()) file.descriptors++
    }

    const child = new Thread(number, descriptors, flags.includes('CLONE_FS') ? this.folder : { ...this.folder })
    child.#follows = this.#rows
    child.#inherited = this.#rows
    child.#pauseUs = this.#pauseUs
    child.#seenUs = this.#seenUs
    return child
  }

  /** The rows that its next one comes after. */
  get #rows(): readonly number[] {
    return this.#lastRow < 0 ? this.#follows : [...this.#follows, this.#lastRow]
  }

  /** Adds the time until a call to the pause. */
  begin(startUs: number, { beforeUs }: Delay): void {
    if (this.#seenUs !== null) this.#pauseUs += beyond(beforeUs, startUs - this.#seenUs)
    this.#seenUs = startUs
  }

  /** Ends a call. `idleUs`: its time without the delay, if no row has that. */
  end(endUs: number, idleUs: number, { withinUs }: Delay): void {
    this.#pauseUs += beyond(withinUs, idleUs + withinUs)
    this.#seenUs = endUs
  }

  /** Returns what a new row says about the time before it, and begins the next pause. */
  takePause(row: number): { pause: number; after?: number[] } {
    const pause = Math.round(this.#pauseUs)
    const after = this.#follows.filter((one) => one !== this.#lastRow)
    this.#pauseUs = 0
    this.#follows = []
    this.#lastRow = row
    return after.length === 0 ? { pause } : { pause, after }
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
    return true
  }
}
