/** Says in a few words why an iteration is degraded. The checks and warnings have the whole story. Pure. */

import { someOf } from '../../../barrier/mod.ts'
import { type Cause, rowOf, type StageSummary, sentenceOf } from '../../model/mod.ts'
import { plural } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { topicsOf } from './topics.ts'

/** Further reasons are only counted. */
const REASONS_MAX = 2

/** "degraded: agent-2 was lost after finishing the stage". The verdict explains the other outcomes. */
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

function reasonOf(told: readonly [Cause, ...Cause[]], { counted, ops }: StageSummary): string {
  const [first] = told
  const errors = sum(ops, (op) => op.errors)
  if (first.code === 'OPERATIONS_FAILED' && errors > 0) return `${plural(errors, 'operation')} failed`

  // The values of one agent must not look like those of all.
  const same = told.filter(({ values }) => JSON.stringify(values) === JSON.stringify(first.values))
  const agents = [...new Set(same.flatMap((cause) => cause.agents))]
  const { text } = sentenceOf({ ...first, agents }, someOf(agents))

  // Otherwise a reader wonders why the results still have all agents.
  if (first.code === 'AGENT_LOST' && agents.every((agent) => counted.includes(agent))) {
    return `${text} after finishing the stage`
  }
  return same.length < told.length ? `${text} (and ${told.length - same.length} more like this)` : text
}
