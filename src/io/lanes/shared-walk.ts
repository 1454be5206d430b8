/** One listing for all lanes of a thread. Each lane gets a few names at a time, and nothing is listed twice. */

/** Number of names that a lane gets at once. */
const DEALT = 16

type Batches = Iterable<readonly string[]> | AsyncIterable<readonly string[]>

interface Walk {
  readonly batches: Iterator<readonly string[]> | AsyncIterator<readonly string[]>
  /** A simple server may send a million names as one batch. */
  batch: readonly string[]
  /** Names of the batch that lanes have got. */
  dealt: number
  isOver: boolean
  /** The next batch of a store that answers later. */
  waiting: Promise<void> | null
  /** Thrown by the listing; each lane gets it. */
  error: unknown
}

/** Runs each listing once for all lanes of a thread, and deals out its names to them, a few at a time. */
export class SharedWalks {
  readonly #walks = new Map<string, Walk>()
  /** Lanes that have finished their names, by place. */
  readonly #finished = new Map<string, number>()

  /**
   * The next names of the listing `key`, null at its end, or a promise to wait for before asking again. The first call starts the
   * listing. Throws what the listing has thrown.
   */
  next(key: string, begin: () => Batches): readonly string[] | Promise<void> | null {
    const walk = this.#open(key, begin)
    while (walk.dealt === walk.batch.length) {
      if (walk.error !== undefined) throw walk.error
      if (walk.isOver) return null
      if (walk.waiting !== null) return walk.waiting
      this.#advance(walk)
    }
    const names = walk.batch.slice(walk.dealt, walk.dealt + DEALT)
    walk.dealt += names.length
    return names
  }

  #open(key: string, begin: () => Batches): Walk {
    let walk = this.#walks.get(key)
    if (walk === undefined) {
      const given = begin()
      const batches = Symbol.iterator in given ? given[Symbol.iterator]() : given[Symbol.asyncIterator]()
      walk = { batches, batch: [], dealt: 0, isOver: false, waiting: null, error: undefined }
      this.#walks.set(key, walk)
    }
    return walk
  }

  #advance(walk: Walk): void {
    const take = ({ done, value }: IteratorResult<readonly string[]>): void => {
      walk.isOver = done === true
      walk.batch = done === true ? [] : value
      walk.dealt = 0
    }
    const fail = (error: unknown): void => {
      walk.error = error
    }
    try {
      const given = walk.batches.next()
      if (!(given instanceof Promise)) take(given)
      else {
        walk.waiting = given.then(take, fail).then(() => {
          walk.waiting = null
        })
      }
    } catch (error) {
      fail(error)
    }
  }

  /** Closes the folders of unfinished listings. */
  [Symbol.dispose](): void {
    for (const { batches } of this.#walks.values()) void Promise.resolve(batches.return?.()).catch(() => {})
  }

  /** Notes that one more lane has finished its names of the listing `key`. */
  end(key: string): void {
    this.#finished.set(key, this.endedBy(key) + 1)
  }

  /** Number of lanes that have finished. */
  endedBy(key: string): number {
    return this.#finished.get(key) ?? 0
  }
}
