/** Which files an agent has used in an iteration, and how often. Records add these up for each host, to tell what its caches held. Pure. */

import { z } from 'zod'
import { amount, type Data, text } from './results/result-values.ts'

export const TOUCHES_MAX = 256
export const PREFIX_LENGTH_MAX = 300

/** One kind of operation on one group of files. */
export const touchSchema = z.object({
  op: text(20),
  /** The name of its entry, or of its section in a fio job. */
  entry: text(5000).exactOptional(),
  /** The same for agents that share a kernel and a mount, and so their caches. */
  cache: text(16),
  /** All paths begin with it, from the root of the file system. */
  prefix: text(PREFIX_LENGTH_MAX),
  /** A hash of the names from which the files were taken. A drop of the cache covers all of them. */
  list: text(16),
  /** 0.25 for a quarter of one file. */
  files: amount,
  /** For each way of dividing files, the piece that it has. `{ "number % 4": "1" }` has no file in common with `{ "number % 4": "3" }`. */
  pieces: z.record(text(100), text(100)),
  /** Only `random` repeats a block before it has used all. `new`: it creates files that no other entry of its iteration knows. */
  order: z.enum(['sequential', 'shuffled', 'random', 'new']),
  /** Measured operations, and their bytes. */
  count: amount,
  bytes: amount,
  /** How often these, and the operations before the measured time, would cover the files. */
  passes: amount,
  warmPasses: amount,
  /** Direct I/O, or a call on names that the client always sends to the server. */
  skipsCache: z.boolean(),
  /** The cached data of the files was dropped before the start. */
  isDropped: z.boolean(),
  /** The program drops the files itself when it opens them, as fio does. */
  dropsItself: z.literal(true).exactOptional(),
})

export interface Touch extends Data<typeof touchSchema> {}
