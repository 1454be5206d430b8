/** Finds out whether a load has only missed its fixed rate in the faults that the user asked for. Pure. */

import { type Cause, rowOf, type StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import type { AgentStage } from '../reports/plan-record.ts'

/** A load had its fixed rate if it reached this share of it. */
export const RATE_SHARE_MIN = 0.9
/** A sample may end this much after a command and still count as before it: both are planned for whole seconds. */
const SLACK_MS = 100

/**
 * Returns the causes of an iteration, and marks a missed fixed rate that the faults explain. Such a cause, which would void the limits,
 * gets the name of the last `fault` if its agents had their rate before the first fault and got it back after the last one.
 */
export function withFaultsOfRates(
  { causes, windows = [] }: StageSummary,
  agents: readonly AgentStage[],
  loadEndMs: number,
): Cause[] {
  const last = windows.at(-1)
  if (last === undefined || windows.some(({ untilMs }) => untilMs === null)) return causes

  const firstMs = Math.min(...windows.map(({ fromMs }) => fromMs))
  const overMs = Math.max(...windows.map(({ untilMs }) => untilMs ?? loadEndMs))

  const hadRate = (agent: AgentStage, planned: number): boolean => {
    const before = samplesBetween(0, firstMs, agent)
    const after = samplesBetween(overMs, loadEndMs, agent)
    // A storage may be slow for a while after it answers again. `recovery_below` limits that.
    const calm = [before, after.slice(Math.floor(after.length / 2))].filter((own) => own.length > 0)

    return calm.length > 0 && calm.every((own) => hasRate(own, planned))
  }

  return causes.map((cause) => {
    if (rowOf(cause.code)?.voidsLimits !== 'rate') return cause

    const own = agents.filter(({ agent }) => cause.agents.includes(agent))
    const isOfFault = own.length > 0 && own.every((agent) => hadRate(agent, Number(cause.values.planned)))
    return isOfFault ? { ...cause, values: { ...cause.values, fault: last.name } } : cause
  })
}

interface Sample {
  readonly tried: number
  readonly seconds: number
}

/** Only those that lie within this time as a whole. */
function samplesBetween(fromMs: number, untilMs: number, { samples = [] }: AgentStage): Sample[] {
  return samples.flatMap(({ second, ops, errors }, at) => {
    const from = samples[at - 1]?.second ?? 0
    const isWithin = 1000 * from >= fromMs && 1000 * second <= untilMs + SLACK_MS

    return isWithin ? { tried: ops + errors, seconds: second - from } : []
  })
}

/** These loads have equal gaps, so only an operation at each end of the time is a matter of chance. */
function hasRate(samples: readonly Sample[], planned: number): boolean {
  const due = planned * (sum(samples, ({ seconds }) => seconds) - SLACK_MS / 1000)
  return sum(samples, ({ tried }) => tried) + 2 >= RATE_SHARE_MIN * due
}
