/** An upper bound for the memory that an agent needs in each iteration of a plan. The constants are measured and rounded up. Pure. */

import { memoryOf, type StageMemory } from '../work/lanes/memory.ts'
import { KEPT_LISTINGS_BYTES, PERF_SAMPLES_ALL_MAX } from '../work/limits.ts'
import { kinds, type Shares } from './kinds/mod.ts'
import type { Plan } from './types.ts'

const MIB = 1024 * 1024

/** A node in a plan, on the runtime that needs most, with the thread that checks the storage. */
const NODE_BYTES = 220 * MIB
/** Deno's TLS leaves garbage when it reads large objects. It grows little with their size, with lanes or with threads. */
const DENO_TLS_BYTES = 384 * MIB
/** Rows that wait for the disk, and their compression. */
const OP_LOG_BYTES = 96 * MIB
/** At a barrier, each agent has the results of all. */
const AGENT_BYTES = MIB
/** A row of `perf_log.tsv`: at its barrier, and compressed until the plan ends. */
const SAMPLE_BYTES = { open: 6000, kept: 150 }

export interface IterationMemory extends Pick<StageMemory, 'threads' | 'entriesBytes'> {
  readonly bytes: number
}

/**
 * Returns an upper bound for the memory of one agent in each iteration of a plan. `iterations`: the work of all agents in each.
 * `hasModule`: the agents can load the C module.
 */
export function memoryBoundsOf(
  plan: Plan,
  iterations: readonly Shares[],
  hasModule: boolean,
  isDeno = 'Deno' in globalThis,
): IterationMemory[] {
  let [keptBytes, keptSamples] = [0, 0]
  const memories = iterations.map((shares) => shares.map(({ work }) => memoryOf(work, hasModule)))
  const keptListings = keptListingsBytes(plan, memories)

  return iterations.map((shares, at) => {
    const all = memories[at] ?? []
    const most = (key: keyof StageMemory): number => Math.max(0, ...all.map((one) => one[key]))
    const agents = shares.reduce((sum, share) => sum + share.agents, 0)
    const [stage, work] = [plan.stages[at], shares[0]?.work]
    const intervalMs = work !== undefined && 'perfLogIntervalMs' in work ? Math.max(100, work.perfLogIntervalMs) : 1000
    // A stage without a duration may run until it has the most samples: an hour's.
    const seconds = stage?.expectedSeconds ?? (stage?.validates === true ? 0 : 3600)
    const samples = Math.min(PERF_SAMPLES_ALL_MAX, (agents * seconds * 1000) / intervalMs)
    keptBytes = Math.max(keptBytes, most('keptBytes'))
    keptSamples += samples
    const results = agents * AGENT_BYTES + samples * SAMPLE_BYTES.open + keptSamples * SAMPLE_BYTES.kept
    const own = Math.max(0, ...shares.map(({ work }) => (stage && kinds[stage.type].memoryBytes?.(work, agents)) ?? 0))
    const entriesBytes = most('entriesBytes') + (keptListings.get(at + 1) ?? 0)
    const engine = keptBytes + (isDeno && keptBytes > 0 ? DENO_TLS_BYTES : 0) + entriesBytes + most('otherBytes')
    const bytes = Math.ceil(NODE_BYTES + (plan.opLog === null ? 0 : OP_LOG_BYTES) + results + own + engine)
    return { bytes, threads: most('threads'), entriesBytes }
  })
}

/** By sequence: the listings that an agent may hold for other stages. The iterations of one stage have the same paths. */
function keptListingsBytes({ outline }: Plan, memories: readonly (readonly StageMemory[])[]): Map<number, number> {
  const listed = outline.stages.map(({ iterations }) =>
    iterations
      .flatMap(({ sequence }) => memories[sequence - 1] ?? [])
      .reduce((most, { listingsBytes }) => Math.max(most, listingsBytes), 0),
  )
  const total = listed.reduce((sum, bytes) => sum + bytes, 0)
  const first = listed.findIndex((bytes) => bytes > 0)
  const last = listed.findLastIndex((bytes) => bytes > 0)

  const kept = new Map<number, number>()
  for (const [at, { iterations }] of outline.stages.entries()) {
    if (at < first || at > last) continue
    // Collecting names takes twice their size for a moment.
    const bytes = Math.min(2 * KEPT_LISTINGS_BYTES, total - (listed[at] ?? 0))
    for (const { sequence } of iterations) kept.set(sequence, bytes)
  }
  return kept
}
