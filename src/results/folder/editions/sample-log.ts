/**
 * The samples that one process has told in one stage. A witness keeps those of 12 processes for days, so older samples are compressed
 * in blocks. No I/O.
 */

import { deflateSync, inflateSync } from 'node:zlib'
import { z } from 'zod'
import { orElse, type ToldSample, toldSamplesSchema } from '../../../io/mod.ts'

/** Samples in one block. At least this many stay uncompressed, for receivers that are a little behind. */
const BLOCK_SAMPLES = 64
const BLOCK_BYTES_MAX = 1024 * BLOCK_SAMPLES
/** All blocks must fit into one post. Beyond this many characters, the oldest block goes, and the chart shows its mean rate. */
const BLOCKS_CHARS_MAX = 800_000

export const sampleNewsSchema = z.object({
  /** How many samples the process has told, up to the last of `recent`. */
  count: z.number().int().min(0),
  recent: toldSamplesSchema,
  /** Only for a receiver that is far behind: all samples before `recent`. */
  blocks: z.array(z.string().max(BLOCK_BYTES_MAX)).max(10_000).optional(),
})
export type SampleNews = z.infer<typeof sampleNewsSchema>

export class SampleLog {
  #count = 0
  #blocks: string[] = []
  #recent: ToldSample[] = []

  get count(): number {
    return this.#count
  }

  /** What a receiver lacks that has the first `known` samples. */
  since(known: number): SampleNews {
    const count = this.#count
    const first = this.#recent.length - (count - known)
    if (first >= 0) return { count, recent: this.#recent.slice(first) }
    return { count, recent: [...this.#recent], blocks: [...this.#blocks] }
  }

  /** Skips the samples that it has. Adds nothing if earlier samples are missing, so `count` then stays below that of the news. */
  add({ count, recent, blocks }: SampleNews): void {
    const lacking = count - this.#count
    if (lacking <= 0) return

    if (lacking <= recent.length) this.#recent.push(...recent.slice(-lacking))
    else if (blocks === undefined) return
    else {
      this.#blocks = [...blocks]
      this.#recent = [...recent]
    }
    this.#count = count
    while (this.#recent.length >= 2 * BLOCK_SAMPLES) this.#compress()
  }

  /** Leaves out a damaged block. The result then says that it lacks samples. */
  all(): ToldSample[] {
    return [...this.#blocks.flatMap((block) => orElse(() => samplesIn(block), [])), ...this.#recent]
  }

  #compress(): void {
    const oldest = this.#recent.splice(0, BLOCK_SAMPLES)
    this.#blocks.push(deflateSync(JSON.stringify(oldest)).toString('base64'))

    let chars = this.#blocks.reduce((sum, block) => sum + block.length, 0)
    while (chars > BLOCKS_CHARS_MAX) chars -= this.#blocks.shift()?.length ?? chars
  }
}

function samplesIn(block: string): readonly ToldSample[] {
  const text = inflateSync(Buffer.from(block, 'base64'), { maxOutputLength: BLOCK_BYTES_MAX }).toString()
  return toldSamplesSchema.parse(JSON.parse(text))
}
