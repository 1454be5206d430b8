/** The work and the result of a replay whose log is a trace of a KV cache. See docs/guide/tenants-and-ai.md. */

import { z } from 'zod'
import { readPercentiles } from '../../results/histogram.ts'
import { count, histogram } from '../../results/result-values.ts'

/** Applies if the log of a replay is a trace of a KV cache. */
export interface KvCacheSpec {
  /** Folders for the blocks, one per endpoint. None if the plan names no target. */
  readonly folders: readonly string[]
  /** For traces without sizes. */
  readonly blockBytes: number
  /** Blocks that stay in memory. Null: those that the trace found there, if it says so. */
  readonly memoryBlocks: number | null
}

export interface KvCacheWork {
  readonly kvCache?: KvCacheSpec
}

/**
 * Returns the folders into which a replay puts the blocks if its log is a trace of a KV cache, one for each endpoint. Empty without
 * `kvCache` or a target.
 */
export function kvCacheFolders({ kvCache }: KvCacheWork): readonly string[] {
  return kvCache?.folders ?? []
}

export const kvCacheResult = {
  /** `histogram`: the times to load a prefix from the storage. Reading it throws if it is damaged. */
  kvCache: z
    .object({ requests: count, blocks: count, memoryHits: count, histogram })
    .check(({ value }) => void readPercentiles(value.histogram))
    .exactOptional(),
}

export const kvCacheCauses = {
  TRACE_ALL_IN_MEMORY: {
    severity: 'warning',
    text: 'The storage got no operation, because no line of the trace uses Tier-2',
    advice: 'Use a trace whose cache outgrows its memory, or set cache_blocks',
  },
  TRACE_ENDS_EARLY: {
    severity: 'warning',
    effect: 'degraded',
    checks: ['complete'],
    result: 'broken',
    when: 'The trace is truncated, so only {count} requests were replayed',
    text: 'The trace ends early: only {count:request} can be repeated',
  },
  TRACE_UNIT_UNSURE: {
    severity: 'warning',
    text: 'The timestamps of the trace were read as milliseconds, but they look like seconds',
    advice: 'If they are, replay it with speed 0.001',
  },
} as const

/** The folder below the target into which a KV cache puts its blocks. */
export const KV_CACHE_FOLDER = 'kv-cache/'
