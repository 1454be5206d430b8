/** Joins what the agents have found when they looked for their own puts. Pure. */

import { type Cause, causeOf } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { EXAMPLES_MAX, type PutCheck } from '../../work/results/put-check.ts'
import { newestProcesses, type StageRecord } from '../reports/plan-record.ts'

interface AgentCheck extends PutCheck {
  readonly agent: string
}

/** Returns the causes for the puts that an iteration has checked: lost, damaged, unchecked or found. */
export function putCheckIn(stage: StageRecord): Cause[] {
  const { decision, unilateral, members } = stage
  const excluded = decision?.kind === 'release' ? decision.excluded.filter(({ reason }) => reason !== 'failed') : []

  const checks = newestProcesses(stage).flatMap(({ agent, late, result: { putCheck } }): AgentCheck[] => {
    if (putCheck === undefined) return []
    // The others went on without it, and may have deleted its objects while it looked for them.
    const wasLeft = unilateral || late || excluded.some(({ name }) => name === agent)
    return [wasLeft ? { agent, doubt: 'agent' } : { ...putCheck, agent }]
  })

  const faults = [faultOf('lost', checks), faultOf('damaged', checks)].filter((one) => one !== null)
  if (faults.length > 0 || checks.every(({ expected, doubt }) => (expected ?? doubt) === undefined)) return faults

  const { doubt = excluded.length > 0 ? 'agent' : undefined, error } =
    checks.find((one) => one.doubt !== undefined) ?? {}
  if (doubt !== undefined) return [causeOf('PUTS_UNCHECKED', { doubt, ...(error !== undefined && { error }) })]

  // OBJECTS_MISSING contradicts the claim, and the end of the run says why an agent has no result.
  const lacksObjects = stage.agents.some(({ result }) =>
    result.diagnostics?.some(({ code }) => code === 'OBJECTS_MISSING'),
  )
  const count = sum(checks, ({ expected = 0 }) => expected)
  if (lacksObjects || count === 0 || stage.agents.length < members.length) return []

  return [causeOf('PUTS_FOUND', { count, verified: sum(checks, ({ verified = 0 }) => verified) })]
}

function faultOf(kind: 'lost' | 'damaged', checks: readonly AgentCheck[]): Cause | null {
  const own = checks.filter((check) => check[kind] !== undefined)
  if (own.length === 0) return null

  const count = sum(own, (check) => check[kind]?.count ?? 0)
  const named = own.flatMap((check) => check[kind]?.examples ?? []).slice(0, EXAMPLES_MAX)
  const values = { count, examples: named.join(', ') + (count > named.length ? ', …' : '') }
  const about = { agents: own.map(({ agent }) => agent) }
  if (kind === 'damaged') return causeOf('PUTS_DAMAGED', values, about)

  const unlisted = sum(checks, (check) => check.unlisted ?? 0)
  return causeOf('PUTS_LOST', { ...values, ...(unlisted > count && { unlisted }) }, about)
}
