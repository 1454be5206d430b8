/** Counts the puts that are left when a plan ends without a cleanup. No other stage would notice if the storage had lost them. */

import { balanceOf, mayTake, profileFor, storedPutsIn } from '../../../work/inventory/checkable.ts'
import { isLaneWork, isWorkload } from '../../../work/lanes/lane-plan.ts'
import { effectOf } from '../../../work/operations.ts'
import type { PutDoubt } from '../../../work/results/put-check.ts'
import type { StageContext, StageResult, StageWork } from '../../../work/types.ts'
import { PutChecker } from './put-checker.ts'
import type { PlanRuntime } from './runtime.ts'

interface LastStage {
  readonly work: StageWork
  readonly context: StageContext
  readonly result: StageResult
}

/**
 * Returns the result of the plan's last stage, with what a listing says about this agent's puts. Null if there is nothing to add.
 * `stages`: all of the plan. The pool must have no job.
 */
export async function withLastCount(
  { work, context, result }: LastStage,
  stages: readonly StageWork[],
  runtime: PlanRuntime,
  signal: AbortSignal,
): Promise<StageResult | null> {
  const checker = runtime.stateOf(PutChecker)
  // Its settings reach the puts.
  const lastWork = stages.filter(isLaneWork).findLast(isWorkload)
  const { cleans, loads } = runtime.effectsOf(work)
  const hasFault = (result.putCheck?.lost ?? result.putCheck?.damaged) !== undefined
  if (lastWork === undefined || lastWork.checksPuts === false || cleans !== undefined || hasFault || signal.aborted)
    return null

  const inventory = await runtime.inventory.before({ ...context, sequence: context.sequence + 1 })
  const entries = storedPutsIn(inventory)
  const scripts = checker.scripts(inventory)
  if (entries.length + scripts.length === 0) return null

  const doubting = (doubt: PutDoubt): StageResult => ({ ...result, putCheck: { ...result.putCheck, doubt } })

  // Other agents may still be renaming, so their files may have other names now.
  const renames = context.agents.length > 1 ? (loads?.ops.filter((op) => effectOf(op) === 'rename') ?? []) : []
  if (entries.some((put) => renames.some((op) => mayTake(op, put.op, context)))) return doubting('uncounted')

  const own = entries.filter(({ agents }) => agents.includes(context.agent))
  const makers = own.map(({ op }) => ({ op, profile: profileFor(op, lastWork.store) }))
  const sure = scripts.filter(({ mayBeDeleted }) => !mayBeDeleted)
  const checking = { work: lastWork, containment: runtime.containment, signal }
  const counted = await checker.count(checker.acknowledged(inventory, context), makers, sure, checking)
  if (signal.aborted) return null

  const lacksAgent = entries.some(({ agents }) => agents.some((agent) => context.gone?.includes(agent)))
  const known = lacksAgent ? doubting('agent') : sure.length < scripts.length ? doubting('unseen') : result
  const counts = 'listed' in counted ? { ...counted, balance: balanceOf(inventory, context) } : null
  return { ...result, putCheck: { ...known.putCheck, ...checker.conclude(counted.reads, counts, inventory, context) } }
}
