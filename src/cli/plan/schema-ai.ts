/** The keys of checkpoints, training reads and KV caches. */

import { z } from 'zod'
import { lanesMax } from '../language/schema-storage.ts'
import { count, duration, oneOf, path, percentage, size } from '../language/schema-values.ts'
import { expectOps } from './schema-repeats.ts'

/** Ranks as in MLPerf Storage. */
export const models = {
  'llama3-8b': { parameters: 8_030_261_248, ranks: 8 },
  'llama3-70b': { parameters: 70_553_706_496, ranks: 64 },
  'llama3-405b': { parameters: 405_853_388_800, ranks: 512 },
} as const

export const acceleratorsMax = 4096
const cacheBlocksMax = 1_000_000_000

export const checkpoint = {
  type: z
    .literal('checkpoint')
    .describe(
      'All ranks write their part at the same moment, with fsync. Then other agents read the parts; see ai.md.',
    ),
  model: oneOf(Object.keys(models) as (keyof typeof models)[])
    .optional()
    .describe('Sets the size and the ranks.'),
  size: size(1).optional().describe('Size of one checkpoint, all parts together, instead of a model.'),
  ranks: count(1, lanesMax)
    .optional()
    .describe('Parts of a checkpoint, shared among the agents. Default: those of the model, or one for each agent.'),
  count: count(1, 100).prefault(1).describe('Number of checkpoints. All of them stay until the cleanup.'),
  every: duration().prefault(0).describe('Least time from the start of one checkpoint to the start of the next.'),
  path: path().prefault('checkpoints/').describe('Folder of the parts: below the target, or a URI.'),
  ...expectOps,
}

export const training = {
  pace: z
    .strictObject({
      batch: count(1, 1_000_000).describe('Samples in one batch. Each get is a sample.'),
      compute: duration({ min: 0.001 }).describe('How long an accelerator computes on one batch.'),
      accelerators: count(1, acceleratorsMax).prefault(1).describe('Accelerators per agent.'),
      prefetch: count(1, 10_000)
        .optional()
        .describe('Batches that each accelerator reads ahead. Default: enough for all lanes, and at least 2.'),
      needed: percentage()
        .refine((share) => share <= 1, 'must be at most 100%')
        .prefault('90%')
        .describe('How busy the accelerators must be.'),
    })
    .optional()
    .describe('Read at the pace of accelerators that train a model; see ai.md.'),
  epochs: count(1, 100)
    .optional()
    .describe('Instead of a duration: read all objects this many times, each time in a new order, up to a barrier.'),
}

export const kvCache = {
  cache_blocks: count(0, cacheBlocksMax)
    .optional()
    .describe('For traces of KV caches: blocks that stay in memory. Other hits are read from the storage; see ai.md.'),
  block_size: size(1).prefault('64KiB').describe('For traces of KV caches without sizes: the size of a block.'),
}

export type WrittenCheckpoint = z.output<z.ZodObject<typeof checkpoint>>
export type WrittenTraining = z.output<z.ZodObject<typeof training>>
