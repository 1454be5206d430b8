/** Results of checkpoints, trainings and KV caches, for all agents together. Pure. */

import type { StageResult } from '../../../io/mod.ts'
import { joinFindings, type StageSummary } from '../../model/mod.ts'
import { sumOf } from './stage-result.ts'

type AiSummary = Pick<StageSummary, 'checkpoint' | 'accelerators' | 'kvCache'>

type Agents = readonly { readonly agent: string; readonly result: StageResult }[]

export function aiSummaryOf(agents: Agents): AiSummary {
  return { ...acceleratorsOf(agents), ...joinFindings(agents) }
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
