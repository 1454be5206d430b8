/** Says in a few words why an iteration is degraded. The checks and warnings have the whole story. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { type Cause, rowOf, type StageSummary, sentenceOf } from '../../criteria/mod.ts'
import { topicsOf } from './topics.ts'

/** Further reasons are only counted. */
const REASONS_MAX = 2

/**
 * Returns an iteration's outcome, with the reasons if it is degraded: "degraded: agent-2 was lost, but had finished the stage". The verdict
 * explains the other outcomes.
 */
export function outcomeText(stage: StageSummary): string {
  if (stage.outcome !== 'degraded') return stage.outcome

  const causes = stage.causes.filter(({ code }) => rowOf(code)?.effect === 'degraded')
  const topics = [...topicsOf(causes, [stage]).values()]
  const reasons = [...new Set(topics.map(({ told }) => reasonOf(told, stage)))]
  // Old result folders may lack the causes.
  if (reasons.length === 0) return stage.outcome

  const shown = reasons.slice(0, REASONS_MAX)
  if (reasons.length > REASONS_MAX) shown.push(`and ${reasons.length - REASONS_MAX} more`)
  return `${stage.outcome}: ${shown.join('; ')}`
}

function reasonOf(told: readonly [Cause, ...Cause[]], { counted }: StageSummary): string {
  const [first] = told
  const row = rowOf(first.code)
  if (row?.brief !== undefined) return row.brief

  // The values of one agent must not look like those of all.
  const same = told.filter(({ values }) => JSON.stringify(values) === JSON.stringify(first.values))
  const agents = [...new Set(same.flatMap((cause) => cause.agents))]
  const { text } = sentenceOf({ ...first, agents }, someOf(agents))
  if (same.length < told.length) return `${text} (and ${told.length - same.length} more like this)`

  // An agent may be lost at the barrier. A reader then wonders why the results still have all agents.
  const isCounted = agents.length > 0 && agents.every((agent) => counted.includes(agent))
  // An absence with values already says which seconds are missing.
  const isGone = row?.tells === 'absence' && Object.keys(first.values).length === 0
  return isGone && isCounted ? `${text}, but had finished the stage` : text
}
