/** Joins what the agents have found when they looked for their own puts. Pure. */

import { type Cause, causeOf } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { EXAMPLES_MAX, type PutCheck } from '../../work/results/put-check.ts'
import { newestProcesses, type PlanRecord, type StageRecord, wasExposedIn } from '../reports/plan-record.ts'

interface AgentCheck extends PutCheck {
  readonly agent: string
}

/** Returns the causes for the puts that an iteration has checked: lost, damaged, missing, unchecked or found. */
export function putCheckIn(stage: StageRecord, record: PlanRecord): Cause[] {
  const { decision, unilateral, members } = stage
  const excluded = decision?.kind === 'release' ? decision.excluded.filter(({ reason }) => reason !== 'failed') : []

  const byLock = wasExposedIn(stage) ? { suspect: 'lock' as const } : {}

  const checks = newestProcesses(stage).flatMap(({ agent, late, result: { putCheck } }): AgentCheck[] => {
    if (putCheck === undefined) return []
    // The others went on without it, and may have deleted its objects while it looked for them.
    const wasLeft = unilateral || late || excluded.some(({ name }) => name === agent)
    return [wasLeft ? { agent, doubt: 'agent' } : { ...byLock, ...putCheck, agent }]
  })

  const faults = faultsIn(checks, members.length)
  if (faults.length > 0) return faults.filter((fault) => !repeatsEarlierLoss(fault, stage, record))
  if (checks.every(({ expected, balance, doubt }) => (expected ?? balance ?? doubt) === undefined)) return []

  // An agent that fails in the plan's last stage doesn't count its puts.
  const hasFailedUnchecked = newestProcesses(stage).some(
    ({ result }) => result.status === 'failed' && result.putCheck === undefined,
  )
  const ofAgents = excluded.length > 0 ? 'agent' : hasFailedUnchecked ? 'failed' : undefined
  const { doubt = ofAgents, error } = checks.find((one) => one.doubt !== undefined) ?? {}
  if (doubt !== undefined) return [causeOf('PUTS_UNCHECKED', { doubt, ...(error !== undefined && { error }) })]

  // OBJECTS_MISSING contradicts the claim, and the end of the run says why an agent has no result.
  const lacksObjects = stage.agents.some(({ result }) =>
    result.diagnostics?.some(({ code }) => code === 'OBJECTS_MISSING'),
  )
  const count = sum(checks, ({ expected = 0 }) => expected)
  if (lacksObjects || count === 0 || stage.agents.length < members.length) return []

  const verified = sum(checks, (check) => check.verified ?? 0)
  const foundByName = sum(checks, (check) => check.foundByName ?? 0)
  return [causeOf('PUTS_FOUND', { count, verified, ...(foundByName > 0 && { foundByName }) })]
}

/** A cleanup's count also lacks the objects that earlier stages have already named as lost. */
function repeatsEarlierLoss({ code, values }: Cause, stage: StageRecord, { stages }: PlanRecord): boolean {
  if (code !== 'PUTS_MISSING' || values.examples !== undefined) return false

  const earlier = stages.filter(({ sequence }) => sequence < stage.sequence).flatMap(newestProcesses)
  const told = sum(earlier, ({ result: { putCheck } }) => Math.max(putCheck?.lost?.count ?? 0, putCheck?.unlisted ?? 0))
  return Number(values.count) <= told
}

function faultsIn(checks: readonly AgentCheck[], members: number): Cause[] {
  const proven = checks.filter(({ suspect }) => suspect === undefined)
  const lost = confirmedIn(proven, ['lost'])
  const damaged = confirmedIn(proven, ['damaged'])

  const causes: Cause[] = []
  const unlisted = sum(checks, (check) => check.unlisted ?? 0)
  if (lost !== null) {
    const values = { ...lost.values, ...(unlisted > lost.values.count && { unlisted }) }
    causes.push(causeOf('PUTS_LOST', values, lost.about))
  }
  if (damaged !== null) causes.push(causeOf('PUTS_DAMAGED', damaged.values, damaged.about))
  if (causes.length > 0) return causes

  // An agent may have deleted the objects of another, so the balance needs them all.
  const balances = checks.flatMap(({ balance }) => balance ?? [])
  const missing = Math.max(unlisted, balances.length === members ? sum(balances, (one) => one) : 0)

  const confirmed = confirmedIn(checks, ['lost', 'damaged'])
  const suspect = checks.find((check) => check.suspect !== undefined)?.suspect
  if (confirmed === null)
    return missing > 0 ? [causeOf('PUTS_MISSING', { count: missing, ...(suspect && { suspect }) })] : []

  const differing = sum(checks, (check) => check.damaged?.count ?? 0)
  const count = Math.max(missing, confirmed.values.count - differing)
  const values = { ...confirmed.values, count, ...(differing > 0 && { differing }), ...(suspect && { suspect }) }
  return [causeOf('PUTS_MISSING', values, confirmed.about)]
}

/** Adds up the objects that the agents have confirmed as faulty in these ways. Null if there are none. */
function confirmedIn(checks: readonly AgentCheck[], kinds: readonly ('lost' | 'damaged')[]) {
  const faultsOf = (check: AgentCheck) => kinds.flatMap((kind) => check[kind] ?? [])
  const faults = checks.flatMap(faultsOf)
  if (faults.length === 0) return null

  const count = sum(faults, (fault) => fault.count)
  const named = faults.flatMap(({ examples }) => examples).slice(0, EXAMPLES_MAX)
  return {
    values: { count, examples: named.join(', ') + (count > named.length ? ', …' : '') },
    about: { agents: checks.filter((check) => faultsOf(check).length > 0).map(({ agent }) => agent) },
  }
}
