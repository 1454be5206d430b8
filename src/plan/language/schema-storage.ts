/** The keys about storage: objects to create, and the workload. */

import { z } from 'zod'
import type { SkewSpec } from '../../work/objects/skew.ts'
import { OPERATIONS, type OpName, WORKLOAD_OPS } from '../../work/operations.ts'
import type { RateSpec } from '../../work/types.ts'
import { endpointsMax } from './endpoints.ts'
import { profiles, requestKeys } from './object-storage.ts'
import { fileSize, objectSize } from './schema-sizes.ts'
import {
  amount,
  anyRate,
  byteRate,
  count,
  duration,
  flag,
  ignored,
  oneOf,
  path,
  percentage,
  rate,
  size,
  target,
  text,
  weight,
  wrongValueMessage,
} from './schema-values.ts'

/** Most objects of a plan. Their numbers stay exact, even multiplied by a stride. */
export const objectsMax = 1_000_000_000_000
const factorMax = 1_000_000
/** Most lanes per agent. The engine may use fewer, and says so. */
export const lanesMax = 65_536
export const entryNameCharsMax = 100
const entriesMax = 1000
export const blockSize = size(1).refine((bytes) => bytes <= 2 ** 30, 'must be at most 1 GiB')

/** The keys for sizes. If a plan has several of them, the first one here counts and `sizeOf` says so. */
const sizes = {
  size_spec: objectSize
    .optional()
    .describe('Size of each object, such as 4KiB, or a distribution of sizes; see "Values" in plans.md.'),
  size_distribution: objectSize.optional().describe('The same as size_spec.'),
  object_size: objectSize.optional().describe('The same as size_spec.'),
  size: objectSize.optional().describe('The same as size_spec.'),
  min_size: size().optional().describe('Minimum of a uniform size distribution.'),
  max_size: size().optional().describe('Maximum of a uniform size distribution.'),
}

const fill = oneOf(['random', 'prand', 'zero']).transform((kind) => (kind === 'zero' ? 'zero' : 'random'))
const factor = count(1, factorMax)

const content = {
  fill: fill
    .prefault('random')
    .describe(
      'Content of the objects: random bytes, which cannot be compressed, or zeros. prand is the same as random.',
    ),
  dedup_factor: factor
    .prefault(1)
    .describe('Deduplication ratio: each block (up to 1 MiB) occurs this many times in its object.'),
  compress_factor: factor.prefault(1).describe('Compression ratio: with 2, objects compress to half their size.'),
}

const useMultiEndpoint =
  'Set false to ignore multi_endpoint for these objects. By default, requests use all endpoints if the target URI starts with one of them. With true, a relative path uses them whatever the target is.'

const objects = z.strictObject({
  base_uri: path()
    .optional()
    .describe('Folder for the objects: a URI, or a path below the target. Default: the target itself.'),
  count: count(0, objectsMax).describe(
    'Number of objects. With a directory_structure, give the number of files in the tree, or 0 to have it calculated.',
  ),
  ...sizes,
  ...content,
  fill: oneOf(['random', 'prand', 'zero', 'none'])
    .transform((kind) => (kind === 'prand' ? 'random' : kind))
    .prefault('random')
    .describe(
      'Content of the objects. random writes incompressible bytes, prand is the same, and zero writes zeros. With none, files get their size without being written.',
    ),
  reserve: flag()
    .optional()
    .describe(
      'With fill: none, preallocate the blocks of each file with fallocate, as fio does for a new file. Default: false, which makes sparse files.',
    ),
  credentials: profiles
    .optional()
    .describe("AWS profiles (from ~/.aws) used to create and delete this item's objects; see tenants-and-ai.md."),
  use_multi_endpoint: flag().optional().describe(useMultiEndpoint),
})

/**
 * Returns the schema of a pattern for file names with at least this many numbers, such as %08d. It refuses a slash, which could lead out of
 * the folder.
 */
function mask(numbers: number) {
  const expected = `a file name with ${numbers === 1 ? 'a number' : 'two numbers'} such as %d or %08d in it`
  return text(expected, 200).refine(
    (value) => !value.includes('/') && (value.match(/%0?\d{0,2}d/g) ?? []).length >= numbers,
    { error: ({ input }) => wrongValueMessage(`${expected} and no slash`, input) },
  )
}

const tree = z.strictObject({
  width: count(1, 1_000_000).describe('Subfolders per folder.'),
  depth: count(1, 32).describe('Levels of folders.'),
  files_per_dir: count(0, 100_000_000).prefault(0).describe('Files per folder.'),
  distribution: oneOf(['bottom', 'all'])
    .prefault('bottom')
    .describe('Which folders have files: only the lowest level, or all.'),
  dir_mask: mask(2)
    .prefault('sai3bench.d%d_w%d.dir')
    .describe("Pattern for folder names. The first %d is the level, the second the folder's number within its parent."),
  file_mask: mask(1).prefault('file_%08d.dat').describe("Pattern for file names, which contain the file's number."),
})

/** Keys of the section `prepare`, and of prepare stages with their own objects. */
export const prepareKeys = {
  ensure_objects: z.array(objects).max(entriesMax).prefault([]).describe('Sets of objects to create.'),
  directory_structure: tree
    .optional()
    .describe('Folder tree to create. The first item of ensure_objects sets its location, file size and content.'),
  prepare_strategy: oneOf(['sequential', 'parallel'])
    .prefault('sequential')
    .describe('Create the sets of ensure_objects one after another, or all at once.'),
  skip_verification: flag()
    .prefault(false)
    .describe('Assume that the objects exist, without checking or creating them.'),
  force_overwrite: flag().prefault(false).describe('Write every object, even if it exists.'),
  post_prepare_delay: duration()
    .prefault(0)
    .describe('Time to wait after creating the objects, for storage whose listings lag behind.'),
  key_prefix_shards: count(0, 65_536)
    .prefault(0)
    .describe('Spread objects over this many prefixes (00/, 01/, ...). 0 means no prefixes.'),
  cleanup: flag().prefault(false).describe("Clean up after the workload. Only for plans that don't list stages."),
  cleanup_only: flag()
    .prefault(false)
    .describe("Run nothing but validation and cleanup. Only for plans that don't list stages."),
  cleanup_mode: oneOf(['strict', 'tolerant', 'best_effort', 'besteffort'])
    .transform((mode) => (mode === 'besteffort' ? 'best_effort' : mode))
    .prefault('tolerant')
    .describe(
      'strict fails the cleanup on any error. tolerant ignores missing objects. best_effort ignores all errors.',
    ),
  enabled: ignored('use skip: [prepare]', true),
}

export const prepareSection = z.strictObject({
  ...prepareKeys,
  file_size: fileSize.optional().describe('Size of the files of a directory_structure. Prefer size in ensure_objects.'),
  fill: fill.optional().describe('Content of the files of a directory_structure. Prefer fill in ensure_objects.'),
  dedup_factor: factor.optional().describe('dedup_factor of those files.'),
  compress_factor: factor.optional().describe('compress_factor of those files.'),
})

const rateKeys = z.strictObject({
  iops: rate().prefault('max').describe('Operations per second for each agent. max or 0 means no limit.'),
  throughput: byteRate().optional().describe('Bytes per second for each agent, such as 200MiB/s, instead of iops.'),
  distribution: oneOf(['exponential', 'uniform', 'deterministic', 'fixed'])
    .transform((kind) => (kind === 'exponential' ? kind : 'fixed'))
    .optional()
    .describe(
      'exponential spaces operations randomly, like independent clients. The other values space them evenly. Default: exponential with iops, evenly spaced with throughput.',
    ),
})

/** Converts the keys of `io_rate` into a rate. By default, a rate in operations has random gaps, and a rate in bytes even ones. */
function rateSpecOf({ iops, throughput, distribution }: z.output<typeof rateKeys>): RateSpec {
  if (throughput === undefined) return { opsPerSecond: iops, arrivals: distribution ?? 'exponential' }
  // Large operations are few: with random gaps, 400 of them would miss the rate by 5 % just by chance.
  return { opsPerSecond: null, throughput, arrivals: distribution ?? 'fixed' }
}

/** `io_rate: 500` is short for `io_rate: { iops: 500 }`, and `io_rate: 200MiB/s` for `io_rate: { throughput: 200MiB/s }`. */
export const ioRate = z
  .union(
    [
      rateKeys.refine(
        ({ iops, throughput }) => iops === null || throughput === undefined,
        'has both iops and throughput: keep one',
      ),
      anyRate(0).transform((rate) =>
        typeof rate === 'number' ? { iops: rate || null } : { iops: null, throughput: rate },
      ),
    ],
    {
      error: ({ input }) =>
        wrongValueMessage('operations or bytes per second, or a mapping with iops or throughput', input),
    },
  )
  .transform(rateSpecOf)

const blockOps = WORKLOAD_OPS.filter((op) => OPERATIONS[op].isOnBlocks)
const dataOps = WORKLOAD_OPS.filter((op) => OPERATIONS[op].group !== 'meta')

/** Keys that only some operations use. With others, validation says that they have no effect. */
export const opsOfKey: Readonly<Record<string, readonly string[]>> = {
  ...Object.fromEntries([...Object.keys(sizes), 'sign_payload', 'versions'].map((key) => [key, ['put']])),
  ...Object.fromEntries(Object.keys(content).map((key) => [key, dataOps])),
  part_size: ['put', 'get'],
  part_concurrency: ['put', 'get'],
  page_size: ['list', 'versions'],
  sync: ['put', 'write'],
  block_size: [...blockOps, 'put', 'get'],
  pattern: blockOps,
  blocks: ['read'],
  offset: blockOps,
  folder: ['put', 'mkdir'],
  storage_class: ['put', 'copy'],
  tags: ['put', 'copy', 'tag'],
  batch_size: ['multi_delete'],
  range_size: ['get'],
  recursive: ['rmdir'],
}

/** A multi_delete is a delete of many objects with one request. */
const writtenOps = WORKLOAD_OPS.flatMap((op): (OpName | 'multi_delete')[] =>
  op === 'delete' ? [op, 'multi_delete'] : [op],
)

/** The only kind of storage on which an operation of a plan works; undefined if it works on both. */
export function storageOfOp(op: OpName | 'multi_delete'): 'files' | 'objects' | undefined {
  return op === 'multi_delete' ? 'objects' : OPERATIONS[op].needs
}

/** Lists the operations that only work on this kind of storage, as "a, b and c". */
function opsThatNeed(storage: 'files' | 'objects'): string {
  const ops = writtenOps.filter((op) => storageOfOp(op) === storage)
  return `${ops.slice(0, -1).join(', ')} and ${ops.at(-1)}`
}

const skew = z
  .strictObject({
    zipf: amount(0.01, 10)
      .optional()
      .describe(
        'Exponent of a Zipf distribution: the k-th most popular object or block is chosen in proportion to 1 / k^zipf.',
      ),
    hot: percentage()
      .refine((hot) => hot > 0 && hot < 1, 'must be above 0% and below 100%')
      .optional()
      .describe('Percentage of the objects or blocks that are hot. Set "hot" and "share" together, and omit "zipf".'),
    share: percentage()
      .refine((share) => share <= 1, 'must be at most 100%')
      .optional()
      .describe('Percentage of the operations that go to the hot objects or blocks.'),
  })
  .transform((written, context): SkewSpec => {
    const { zipf, hot, share } = written
    const refuse = (message: string): never => {
      context.issues.push({ code: 'custom', message, input: written })
      return z.NEVER
    }

    if (zipf !== undefined && hot === undefined && share === undefined) return { kind: 'zipf', exponent: zipf }
    if (zipf !== undefined || hot === undefined || share === undefined) {
      return refuse('needs either zipf, as in { zipf: 1.1 }, or hot and share, as in { hot: 20%, share: 80% }')
    }
    if (share < hot) return refuse('would choose the hot ones less often than the others: share must be at least hot')
    return { kind: 'hot', hot, share }
  })

const wrongSync = ({ input }: { readonly input?: unknown }): string => wrongValueMessage('true, false or end', input)

const agent = z.union([z.number().int().min(1), text('the name of an agent', 200)])

export const workload = z
  .array(
    z.strictObject({
      op: oneOf(writtenOps).describe(
        `The operation. read and write work on one block of a file. ${opsThatNeed('objects')} need object storage; ${opsThatNeed('files')} need files. See files.md.`,
      ),
      path: path()
        .prefault('')
        .describe(
          'The objects, with * and ? as wildcards. For put, list, versions, mkdir and rmdir, path is the folder to work in.',
        ),
      weight: weight()
        .prefault(1)
        .describe('How often this operation is chosen, relative to the weights of the others, such as 70 or 2.5.'),
      concurrency: count(1, lanesMax)
        .optional()
        .describe('Maximum number of lanes that perform this operation at once. Default: no limit.'),
      ...sizes,
      ...content,
      range_size: size(1)
        .optional()
        .describe('Read one range of this size, at a random aligned offset. Default: the whole object.'),
      block_size: blockSize
        .prefault('4 KiB')
        .describe(
          "Size of each read or write. For a put or get of a file, it is the size of each system call instead, and defaults to the file's size or 1 MiB, whichever is smaller.",
        ),
      offset: size()
        .optional()
        .describe(
          "Raw devices: offset and size select the region that this entry uses. The entry's offset is added to the plan's top-level offset.",
        ),
      pattern: oneOf(['random', 'sequential', 'interleaved'])
        .prefault('random')
        .describe(
          'Order of the blocks. With sequential, each lane goes through its own region. With interleaved, lane i of n takes blocks i, i + n, ...',
        ),
      blocks: oneOf(['all', 'written'])
        .prefault('all')
        .describe(
          'With the value written, reads only use blocks that earlier sequential or interleaved writes have covered; see files.md#reading-what-a-timed-write-has-reached.',
        ),
      skew: skew
        .optional()
        .describe('Access some objects or blocks more often than others; see plans.md#hot-objects-and-blocks.'),
      sync: z
        .union([z.literal('end', { error: wrongSync }), flag()], { error: wrongSync })
        .prefault(false)
        .describe(
          'Files: with true, each put or write is synced to the device. With end, each lane syncs once after its last write, within the measured time.',
        ),
      folder: oneOf(['shared', 'per_lane'])
        .prefault('shared')
        .describe('shared creates new files and folders directly in path. per_lane gives each lane its own subfolder.'),
      name: text('a name', entryNameCharsMax)
        .optional()
        .describe('Name under which the results show this entry separately.'),
      agents: z
        .union([agent.transform((one) => [one]), z.array(agent).min(1).max(entriesMax)], {
          error: ({ input }) => wrongValueMessage('a list of names of agents, or of their numbers from 1', input),
        })
        .optional()
        .describe('The agents that run this entry, by name or by number (from 1). Default: all.'),
      io_rate: ioRate
        .optional()
        .describe(
          "Rate limit for this entry, per agent. The entry gets its own lanes, as many as its concurrency (by default, the stage's concurrency).",
        ),
      lane_group: text('a name', entryNameCharsMax)
        .optional()
        .describe(
          "Name of a group of entries with its own lanes, so that other groups can't slow it down. Each group has the stage's concurrency and jobs; see load.md#several-targets.",
        ),
      neighbour: flag()
        .prefault(false)
        .describe(
          "The entry only disturbs the others, and the stage's headline and expect leave it out. Such entries share their own lanes and io_rate; see tenants-and-ai.md.",
        ),
      credentials: profiles
        .optional()
        .describe(
          "AWS profiles that this entry's lanes use round robin (default: the plan's). An entry with its own credentials is a tenant, with separate lanes and results; see tenants-and-ai.md.",
        ),
      ...requestKeys,
      page_size: count(1, 5000)
        .optional()
        .describe('Object storage: number of names that each list request asks for (max-keys). Default: 1,000.'),
      batch_size: count(1, 1000).prefault(100).describe('Number of objects that one multi_delete deletes.'),
      versions: count(1, factorMax).prefault(1).describe('Object storage: put each object this many times.'),
      recursive: flag().prefault(false).describe('Accepted but ignored: rmdir only removes empty folders.'),
      use_multi_endpoint: flag().optional().describe(useMultiEndpoint),
    }),
  )
  .max(entriesMax)

export const multiEndpoint = z.strictObject({
  strategy: oneOf(['round_robin', 'least_connections'])
    .prefault('round_robin')
    .describe(
      'How each request chooses its endpoint. least_connections (S3 only) picks the one with the fewest requests in flight.',
    ),
  endpoints: z
    .array(target())
    .min(1)
    .max(endpointsMax)
    .describe(
      'Mount points (full paths or URIs) or S3 addresses of the same storage. Ranges such as gw[1-4] and gw{1...4} are expanded.',
    ),
})

export type WrittenObjects = z.output<typeof objects>
export type WrittenPrepare = z.output<z.ZodObject<typeof prepareKeys>> & Partial<z.output<typeof prepareSection>>
export type WrittenOp = z.output<typeof workload>[number]
export type WrittenSizes = Partial<Pick<WrittenOp, keyof typeof sizes>>
