/** A table that numbers some blocks of some files in a row, for reads with `blocks: written`. Pure. */

import { lastUpTo } from '../../objects/selection.ts'
import type { Share } from '../../objects/shares.ts'

/**
 * A run has rows of `width` blocks. The first row begins at `block` in the file at `position`, and each further one is `positionStep`
 * files and `blockStep` blocks later. As `Run` in native/choose.c.
 */
const RUN = { POSITION: 0, BLOCK: 1, WIDTH: 2, POSITION_STEP: 3, BLOCK_STEP: 4, LENGTH: 5 } as const

export interface WrittenBlocks {
  readonly runs: Float64Array
  /** For each run: how many blocks the runs before it have. */
  readonly starts: Float64Array
  /** The blocks of the table that this agent reads. */
  readonly share: Share
  /** Set if one agent has written them all. */
  readonly writer?: string | undefined
}

/** Returns the file (by its position) and the block that this agent reads as its `item`. As `point_in_run` in native/choose.c. */
export function blockAt({ runs, starts, share }: WrittenBlocks, item: number): { position: number; block: number } {
  const rank = share.first + item * share.step
  const run = lastUpTo(starts, rank)
  const read = (field: number): number => runs[run * RUN.LENGTH + field] as number

  const within = rank - (starts[run] as number)
  const row = Math.floor(within / read(RUN.WIDTH))
  return {
    position: read(RUN.POSITION) + row * read(RUN.POSITION_STEP),
    block: read(RUN.BLOCK) + row * read(RUN.BLOCK_STEP) + (within % read(RUN.WIDTH)),
  }
}

/** Builds the compact table of `WrittenBlocks` from rows of blocks. Rows that repeat at even steps become one run. */
export class RunTable {
  readonly #runs: number[] = []
  readonly #starts: number[] = []
  #count = 0

  /** Adds rows of one file, which begin `step` blocks apart. */
  add(position: number, { block, width, step, rows }: Record<'block' | 'width' | 'step' | 'rows', number>): void {
    if (rows > 1 || !this.#extendLast(position, block, width)) {
      this.#runs.push(position, block, width, 0, step)
      this.#starts.push(this.#count)
    }
    this.#count += width * rows
  }

  /** So a million equal files take one run. False if the row doesn't fit. */
  #extendLast(position: number, block: number, width: number): boolean {
    const runs = this.#runs
    const last = runs.length - RUN.LENGTH
    if (last < 0 || runs[last + RUN.WIDTH] !== width) return false

    const rows = (this.#count - (this.#starts.at(-1) as number)) / width
    const positionStep = (position - (runs[last + RUN.POSITION] as number)) / rows
    const blockStep = (block - (runs[last + RUN.BLOCK] as number)) / rows
    if (rows > 1) return runs[last + RUN.POSITION_STEP] === positionStep && runs[last + RUN.BLOCK_STEP] === blockStep

    runs[last + RUN.POSITION_STEP] = positionStep
    runs[last + RUN.BLOCK_STEP] = blockStep
    return true
  }

  /** Returns the table, with a share that has all its blocks. */
  finish(): WrittenBlocks {
    const share = { first: 0, step: 1, count: this.#count }
    return { runs: Float64Array.from(this.#runs), starts: Float64Array.from(this.#starts), share }
  }
}
