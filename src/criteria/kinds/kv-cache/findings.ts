/** Findings of a replay whose log is a trace of a KV cache: its hits, and the times to load a prefix. Pure. */

import { z } from 'zod'
import { areTooFew } from '../../../shared/few-operations.ts'
import { formatGibibytes, formatMicroseconds, formatShare, plural } from '../../../shared/format.ts'
import { sum, sumOfCounts } from '../../../shared/numbers.ts'
import { decodeHistogram, valueAtPercentile } from '../../../work/results/histogram.ts'
import { type AgentResult, type Findings, ofWholeStage, type StageWith, type ValuesIn } from '../../findings.ts'

const number = z.number()

const fields = {
  kvCache: z
    .object({
      requests: number,
      blocks: number,
      hitShare: number,
      memoryHitShare: number,
      storageHitShare: number,
      prefixes: z.object({ count: number, p50Us: number, p99Us: number, maxUs: number }),
    })
    .optional()
    .describe(
      'for a [KV cache](../guide/tenants-and-ai.md#kv-caches): the fractions of its blocks that were found in memory and on the storage, and how long the cached part of a prompt took to load',
    ),
}

type Own = ValuesIn<typeof fields>
type KvCacheStage = StageWith<Own>

export const kvCache = {
  fields,
  join,
  metrics: {
    prefix_load: {
      title: 'time to load a prefix',
      description: '99th percentile of the time to load a prefix of a KV cache from the storage',
      unit: 'us',
      better: 'lower',
      // A prefix can have any number of gets, so no share of timeouts is too small to reach its p99.
      tail: 0,
      percentile: 'p99',
      countIn: ({ kvCache }) => kvCache?.prefixes.count ?? 0,
      ofStage: ofWholeStage(({ kvCache }) => (kvCache?.prefixes.count ? kvCache.prefixes.p99Us : null)),
      sentences: ofPrefixes,
    },
    hits: {
      title: 'cache hits',
      description: 'percentage of blocks that a KV cache found in memory or on the storage',
      unit: '%',
      better: 'higher',
      ofStage: ofWholeStage(({ kvCache }) => kvCache && 100 * kvCache.hitShare),
      sentences: ofHits,
    },
  },
  isUneven: ({ kvCache }) => kvCache !== undefined,
} as const satisfies Findings<Own>

function join(agents: readonly AgentResult[]): Own {
  const results = agents.map(({ result }) => result).filter(({ kvCache }) => kvCache !== undefined)
  const all = results.flatMap(({ kvCache }) => kvCache ?? [])
  const blocks = sum(all, (one) => one.blocks)
  if (blocks === 0) return {}
  const memoryHits = sum(all, (one) => one.memoryHits)
  const gets = sum(results.flatMap(({ stats }) => stats.map(({ op, count }) => (op === 'get' ? count : 0))))
  const counts = sumOfCounts(all.map(({ histogram }) => decodeHistogram(histogram)))
  const count = counts.reduce((total, one) => total + one, 0)
  const us = (percent: number): number => valueAtPercentile(counts, percent, count) / 1000
  return {
    kvCache: {
      requests: sum(all, (one) => one.requests),
      blocks,
      hitShare: (memoryHits + gets) / blocks,
      memoryHitShare: memoryHits / blocks,
      storageHitShare: gets / blocks,
      prefixes: { count, p50Us: us(50), p99Us: us(99), maxUs: us(100) },
    },
  }
}

function ofHits([first]: readonly KvCacheStage[]): string[] {
  if (first?.kvCache === undefined) return []
  const { requests, blocks, memoryHitShare, storageHitShare } = first.kvCache
  const hits = `${formatShare(memoryHitShare)} hits in memory, ${formatShare(storageHitShare)} from the storage`
  return [`${plural(requests, 'request')}, ${plural(blocks, 'block')}: ${hits}`]
}

function ofPrefixes([first]: readonly KvCacheStage[]): string[] {
  if (first?.kvCache === undefined || first.kvCache.prefixes.count === 0) return []
  const { count, p50Us, p99Us } = first.kvCache.prefixes
  const mean = formatGibibytes((first.ops.find(({ op }) => op === 'get')?.bytes ?? 0) / count)
  const tail = areTooFew('p99', [{ count }]) ? '' : `, ${formatMicroseconds(p99Us)} (p99)`
  return [`a prefix of ${mean} on average loads in ${formatMicroseconds(p50Us)}${count > 1 ? ' (p50)' : ''}${tail}`]
}
