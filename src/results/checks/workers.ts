/** Says which agents a limit on each agent is about. Only the plan excuses an agent that did nothing. Pure. */

import { type IterationOutline, type LimitCause, type StageSummary, turnsIn } from '../../criteria/mod.ts'
import { agentsOfStep } from '../figures/lacking-steps.ts'
import type { Iteration } from '../figures/points.ts'

type Steps = IterationOutline['steps']

/** The turns of `agent: sample` and `agent: suspects`, whose agents are chosen during the run. */
const CHOSEN_TURN = /^(typical|suspect)\d+$/

function turnIn(steps: Steps): string | undefined {
  return steps.find(({ setting }) => setting === 'agent')?.value
}

/**
 * Returns the agents that should work in a step, also those that the run has lost: all, the first n for `steps: { agents }`, or the one
 * that works alone. If the run itself chose that agent, as for a suspect, it returns those that have operations.
 */
export function agentsAt(steps: Steps, { members, absent, agents }: StageSummary): string[] {
  const turn = turnIn(steps)
  if (turn === undefined) return [...members, ...absent].slice(0, agentsOfStep(steps))
  if (!CHOSEN_TURN.test(turn)) return [turn]

  return agents.filter(({ ops }) => ops.length > 0).map(({ name }) => name)
}

/**
 * Tells whether the plan gives the agent `name` no work with the operation `op` in an iteration, and the agent did none. `op` null: any
 * operation.
 */
export function isIdleByPlan(
  name: string,
  op: string | null,
  run: StageSummary,
  planned: readonly IterationOutline[],
): boolean {
  const { onlyOps = [] } = planned.find(({ sequence }) => sequence === run.sequence) ?? {}
  const role = onlyOps.find(({ agents }) => agents.includes(name))
  // After a loss, the numbers in `agents: [1]` may mean other agents than at the start.
  if (role === undefined || run.absent.length > 0) return false

  const performed = run.agents.find((row) => row.name === name)?.ops.map((figures) => figures.op) ?? []
  return ![...role.ops, ...performed].some((one) => op === null || one === op)
}

/**
 * Returns the cause LIMIT_IDLE for the first turn (a step in which one agent works alone) that has no value although its agent had work, or
 * that was left out because an agent was absent. Undefined if there is none. `op`: the operation that the limit is about. `judged`: the
 * points that have values.
 */
export function missedTurn(
  op: string | null,
  iterations: readonly Iteration[],
  judged: readonly { readonly steps: Steps }[],
): LimitCause | undefined {
  const keyOf = (steps: Steps): string => JSON.stringify(turnsIn(steps))
  const withValues = new Set(judged.map(({ steps }) => keyOf(steps)))

  for (const { steps, result } of iterations) {
    const turn = turnIn(steps)
    if (turn === undefined) continue

    const hasValue = withValues.has(keyOf(steps))
    let isMissed = !hasValue && !isIdleByPlan(turn, op, result, iterations)
    if (result.skipped !== '') {
      // There may be fewer suspects than turns. After a loss, the turn may have been that of the lost agent.
      if (CHOSEN_TURN.test(turn)) isMissed = result.absent.length > 0
      else isMissed ||= result.absent.includes(turn)
    }
    if (isMissed) return { code: 'LIMIT_IDLE', values: { idle: turn, iteration: result.name } }
  }
  return undefined
}
