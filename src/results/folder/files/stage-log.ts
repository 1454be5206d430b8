/** A log that has the lines of each stage in one piece, so that they can be replaced when the stage gets more work. */

import type { Yielder } from '../../../shared/system/yielding.ts'
import { GrowingFile } from './growing-file.ts'

export class StageLog extends GrowingFile {
  /** The positions of each stage's lines, by its sequence. */
  readonly #pieces = new Map<number, { from: number; until: number }>()

  /** Appends a line for each of `rows` to each of `logs`, and removes the lines that the stage had before. Throws ResultsError. */
  static async write<Row>(
    sequence: number,
    logs: readonly StageLog[],
    rows: Iterable<Row>,
    lineOf: readonly ((row: Row) => string)[],
    yielder: Yielder,
  ): Promise<void> {
    for (const log of logs) await log.#drop(sequence)

    const starts = logs.map(({ end }) => end)
    await GrowingFile.appendToAll(logs, rows, lineOf, yielder)
    for (const [at, log] of logs.entries()) log.#pieces.set(sequence, { from: starts[at] as number, until: log.end })
  }

  /** A late report nearly always belongs to the last stage in the log, so little has to move. */
  async #drop(sequence: number): Promise<void> {
    const own = this.#pieces.get(sequence)
    if (own === undefined) return

    await this.remove(own.from, own.until)
    this.#pieces.delete(sequence)
    for (const piece of this.#pieces.values().filter(({ from }) => from >= own.until)) {
      piece.from -= own.until - own.from
      piece.until -= own.until - own.from
    }
  }
}
