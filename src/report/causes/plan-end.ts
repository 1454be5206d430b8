/** The sentence about a plan that didn't complete. Pure. */

import { adviceOnAbort, DIAGNOSIS, type RunSummary, rowOf, type StageSummary } from '../../criteria/mod.ts'
import { listed } from '../../shared/format.ts'
import { isWarning, type Mention } from './mentions.ts'

const ENDS: Readonly<Record<Exclude<RunSummary['status'], 'completed'>, string>> = {
  aborted: 'The plan was aborted',
  quorum_lost: 'The plan lost its quorum',
  excluded: 'This agent was excluded from the plan',
  running: "The run didn't end: it was killed, or is still running",
}

/** The plans of these commands need all their agents. */
const WITH_FIXED_BARRIERS = ['check', DIAGNOSIS]

/** Tells whether this cause follows from any early end of a plan, so that the sentence about the end explains it. */
export function followsEnd({ code }: Mention): boolean {
  return rowOf(code)?.explainedBy?.includes('plan_end') === true
}

/** Whether the sentence about the early end of this run says what the cause says. */
export function isToldByEnd(mention: Mention, run: RunSummary): boolean {
  const { decides, agents, values } = mention
  if (followsEnd(mention)) return true

  // It says which work is missing.
  if (!isWarning(mention)) return decides?.name === 'complete' && decides.stage !== null

  return agents.length > 0 && failedAtEnd(run).some(({ reason }) => reason === values.reason)
}

function abortedIn({ stages }: Pick<RunSummary, 'stages'>): StageSummary | undefined {
  return stages.findLast(({ outcome }) => outcome === 'aborted')
}

/** The agents whose failure aborted the plan. */
function failedAtEnd(run: Pick<RunSummary, 'stages'>): StageSummary['agents'] {
  const { agents = [], excluded = [] } = abortedIn(run) ?? {}
  return agents.filter(({ name, partial }) => !partial && excluded.some((one) => one.name === name))
}

/**
 * Returns sentences that say why a plan didn't complete, how to fix that, and which stages have no results. Empty if it completed.
 * `maySetBarrier`: the advice may suggest `--set barrier`.
 */
export function describeEnd(
  run: Pick<RunSummary, 'status' | 'reason' | 'stages' | 'notReached'> & Partial<Pick<RunSummary, 'outline'>>,
  maySetBarrier = !WITH_FIXED_BARRIERS.includes(run.outline?.name ?? ''),
): string {
  const { status, reason, notReached } = run
  if (status === 'completed') return ''

  const stage = abortedIn(run)
  const failed = failedAtEnd(run)
  const errors = reasonsOf(failed.filter((agent) => !reason.includes(agent.reason)))
  const where = stage === undefined ? '' : ` in stage ${stage.name}`
  const advice = stage === undefined ? '' : adviceOnAbort(stage, maySetBarrier)
  return [
    [ENDS[status] + where, reason, errors].filter((text) => text !== '').join(': ') + codesOf(failed),
    ...(advice === '' ? [] : [`To fix it, ${advice}`]),
    ...(notReached.length === 0 ? [] : [`There are no results of ${listed(notReached)}`]),
  ].join('. ')
}

/** If the reasons differ, each begins with its agents. */
function reasonsOf(agents: StageSummary['agents']): string {
  const byReason = Map.groupBy(agents, ({ reason }) => reason)
  if (byReason.size <= 1) return agents[0]?.reason ?? ''

  const parts = [...byReason].map(([reason, same]) => `on ${listed(same.map(({ name }) => name))}: ${reason}`)
  return parts.map((part) => part.replace(/\.$/, '')).join('; ')
}

/**
 * Returns the error codes of these agents as the end of a sentence, " [ENOSPC]", to look up in docs/reference/troubleshooting.md. Empty if
 * there are none.
 */
export function codesOf(agents: StageSummary['agents']): string {
  const codes = [...new Set(agents.flatMap(({ code }) => code || []))]
  return codes.length === 0 ? '' : ` [${codes.join(', ')}]`
}
