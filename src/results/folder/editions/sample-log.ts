/**
 * The samples that one process has told in one stage. A witness keeps those of 12 processes for days, so older samples are compressed
 * in blocks. No I/O.
 */

import { deflateSync, inflateSync } from 'node:zlib'
import { z } from 'zod'
import { orElse } from '../../../shared/io-errors.ts'
import { sum } from '../../../shared/numbers.ts'
import { PERF_SAMPLES_MAX, SAMPLE_LINE_CHARS_MAX } from '../../../work/limits.ts'
import { toldSampleSchema } from '../../../work/results/editions.ts'
import type { Row } from '../../../work/results/rows.ts'
import { joinSamples } from '../../../work/results/rows.ts'
import { sampleInLine, sampleLine } from '../../../work/results/sample-cells.ts'

/** Samples in one block. At least this many stay uncompressed, for receivers that are a little behind. */
const BLOCK_SAMPLES = 64
const BLOCK_BYTES_MAX = SAMPLE_LINE_CHARS_MAX * BLOCK_SAMPLES
/** All samples must fit into one post. Beyond this many characters, older ones are joined in pairs. */
const LOG_CHARS_MAX = 800_000

const lineSchema = z
  .string()
  .refine((line) => line.length <= SAMPLE_LINE_CHARS_MAX && sampleInLine(line, ',') !== null, 'is not a sample')
/** Lines from `sampleLine`. Files up to format 9 have objects. */
const samplesSchema = z
  .array(lineSchema.or(toldSampleSchema.transform((row) => sampleLine(row, ','))))
  .max(PERF_SAMPLES_MAX)
  .readonly()
type Samples = z.infer<typeof samplesSchema>

export const sampleNewsSchema = z.object({
  /** How many samples the process has told, up to the last of `recent`. */
  count: z.number().int().min(0),
  recent: samplesSchema,
  /** Only for a receiver that is far behind: all samples before `recent`. */
  blocks: z.array(z.string().max(BLOCK_BYTES_MAX)).max(10_000).optional(),
})
export type SampleNews = z.infer<typeof sampleNewsSchema>

/** Compressed samples. `seconds`: the time that they cover, once it was needed. */
interface Block {
  readonly text: string
  seconds?: number
}

/** Keeps the samples that one process has published in one stage, and compresses the older ones. */
export class SampleLog {
  #count = 0
  #blocks: Block[] = []
  #recent: string[] = []

  get count(): number {
    return this.#count
  }

  /** What a receiver lacks that has the first `known` samples. */
  since(known: number): SampleNews {
    const count = this.#count
    const first = this.#recent.length - (count - known)
    if (first >= 0) return { count, recent: this.#recent.slice(first) }
    return { count, recent: [...this.#recent], blocks: this.#blocks.map(({ text }) => text) }
  }

  /**
   * Appends the samples that it doesn't have yet. It adds nothing if earlier samples are missing, so `count` then stays below that of the
   * news.
   */
  add({ count, recent, blocks }: SampleNews): void {
    const lacking = count - this.#count
    if (lacking <= 0) return

    if (lacking <= recent.length) this.#recent.push(...recent.slice(-lacking))
    else if (blocks === undefined) return
    else {
      this.#blocks = blocks.map((text) => ({ text }))
      this.#recent = [...recent]
    }
    this.#count = count
    while (this.#recent.length >= 2 * BLOCK_SAMPLES) this.#compress()
  }

  /** Returns all samples in order, but leaves out a damaged block. The result then says that it lacks samples. */
  all(): Row[] {
    return [...this.#blocks.flatMap(samplesInBlock), ...decoded(this.#recent)]
  }

  #compress(): void {
    this.#blocks.push(blockOf(this.#recent.splice(0, BLOCK_SAMPLES)))

    // The samples that aren't compressed may double before the next block.
    const charsMax = LOG_CHARS_MAX - 2 * JSON.stringify(this.#recent.slice(0, BLOCK_SAMPLES)).length
    while (this.#blocks.length > 1 && sum(this.#blocks, ({ text }) => text.length) > charsMax) this.#joinShortest()
  }

  /** Makes one block of the two neighbours that cover the least time, so that samples stay about equally long. */
  #joinShortest(): void {
    const seconds = this.#blocks.map(secondsOf)
    const ofPairs = seconds.slice(1).map((own, at) => own + (seconds[at] ?? 0))
    const at = ofPairs.indexOf(Math.min(...ofPairs))

    const fewer = inPairs(this.#blocks.slice(at, at + 2).flatMap(samplesInBlock))
    this.#blocks.splice(at, 2, blockOf(fewer.map((one) => sampleLine(one, ','))))
  }
}

/**
 * Joins samples in pairs, where one begins as the other ends. A stage may tell a sample again as part of a longer one, which replaces it. The
 * last sample stays alone, because the next block may replace it in that way.
 */
function inPairs(told: readonly Row[]): Row[] {
  const samples = told.filter(({ from }, at) => (told[at + 1]?.from ?? Number.POSITIVE_INFINITY) > from)
  const joined: Row[] = []
  for (let at = 0; at < samples.length; at++) {
    const [a, b] = [samples[at] as Row, at + 2 < samples.length ? samples[at + 1] : undefined]
    if (b === undefined || b.from !== a.second || b.warm !== a.warm) joined.push(a)
    else {
      joined.push({ ...joinSamples(a, b), from: a.from })
      at++
    }
  }
  return joined
}

function blockOf(samples: Samples): Block {
  return { text: deflateSync(JSON.stringify(samples)).toString('base64') }
}

function secondsOf(block: Block): number {
  block.seconds ??= sum(samplesInBlock(block), ({ from, second }) => second - from)
  return block.seconds
}

/** A damaged block has none. */
function samplesInBlock({ text }: Block): Row[] {
  return orElse(() => {
    const json = inflateSync(Buffer.from(text, 'base64'), { maxOutputLength: BLOCK_BYTES_MAX }).toString()
    return decoded(samplesSchema.parse(JSON.parse(json)))
  }, [])
}

function decoded(samples: Samples): Row[] {
  return samples.flatMap((one) => sampleInLine(one, ',') ?? [])
}
