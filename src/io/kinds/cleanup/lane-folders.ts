/** Spreads the lanes of a cleanup over the folders that `folder: per_lane` has made, because each folder lets one lane delete at a time. */

/** Hands out the folders that `folder: per_lane` has made to the lanes of a cleanup, so that few lanes delete in the same folder. */
export class LaneFolders {
  readonly #waiting: string[] = []
  /** The folders that still have names to take, each with its number of lanes. */
  readonly #begun = new Map<string, number>()

  add(dir: string): void {
    this.#waiting.push(dir)
  }

  /**
   * Yields the folders for one lane: a new one if there is any, else the one with the fewest lanes. Ask for the next folder when the
   * current one has no names left.
   */
  *forOneLane(): Iterable<string> {
    for (;;) {
      const dir = this.#waiting.pop() ?? this.#leastUsed()
      if (dir === undefined) return

      this.#begun.set(dir, (this.#begun.get(dir) ?? 0) + 1)
      yield dir
      this.#begun.delete(dir)
    }
  }

  #leastUsed(): string | undefined {
    if (this.#begun.size === 0) return undefined

    const [dir] = this.#begun.entries().reduce((least, one) => (one[1] < least[1] ? one : least))
    return dir
  }
}
