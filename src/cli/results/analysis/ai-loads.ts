/** Results of checkpoints, trainings and KV caches, for all agents together. Pure. */

import type { StageResult } from '../../../io/mod.ts'
import { joinFindings, type StageSummary } from '../../model/mod.ts'
import { sumOf } from './stage-result.ts'

type AiSummary = Pick<StageSummary, 'checkpoint' | 'accelerators' | 'kvCache'>

type Agents = readonly { readonly agent: string; readonly result: StageResult }[]

export function aiSummaryOf(agents: Agents): AiSummary {
  return { ...checkpointOf(agents), ...acceleratorsOf(agents), ...joinFindings(agents) }
}

function checkpointOf(agents: Agents): AiSummary {
  const [first] = agents.flatMap(({ result }) => result.checkpoint ?? [])
  if (first === undefined) return {}
  const { op, ranks } = first
  const [last] = agents
    .flatMap(({ agent, result: { checkpoint } }) =>
      checkpoint?.slowest == null ? [] : { agent, ...checkpoint.slowest },
    )
    .sort((a, b) => b.seconds - a.seconds)
  const { ops: parts, bytes } = sumOf(agents.flatMap(({ result }) => result.stats))
  const seconds = last?.seconds ?? 0
  const gibPerSecond = seconds === 0 ? 0 : bytes / 2 ** 30 / seconds
  const slowest = last === undefined ? null : { rank: last.rank, agent: last.agent }
  return { checkpoint: { op, ranks, parts, isComplete: parts === ranks, bytes, seconds, gibPerSecond, slowest } }
}

/** The mean of all agents, which have the same number of accelerators. Null if one doesn't know. */
export function meanBusy(agents: readonly { readonly busy?: number | null | undefined }[]): number | null {
  const shares = agents.flatMap(({ busy }) => busy ?? [])
  return shares.length < agents.length ? null : shares.reduce((sum, share) => sum + share, 0) / shares.length
}

function acceleratorsOf(agents: Agents): AiSummary {
  const all = agents.flatMap(({ result }) => result.accelerators ?? [])
  if (all[0] === undefined) return {}
  const { count, needed } = all[0]
  const busy = meanBusy(all)
  // A read that fails may be quick, but feeds nobody.
  const { errors } = sumOf(agents.flatMap(({ result }) => result.stats))
  return {
    accelerators: { count: count * all.length, busy, needed, isFed: busy !== null && busy >= needed && errors === 0 },
  }
}
