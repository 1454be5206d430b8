/** Counts the puts that are left when a plan ends without a cleanup. No other stage would notice if the storage had lost them. */

import { balanceOf, mayTake, profileFor, storedPutsIn } from '../../../work/inventory/checkable.ts'
import { effectOf } from '../../../work/operations.ts'
import type { StageContext, StageResult, StageWork } from '../../../work/types.ts'
import { PutChecker } from './put-checker.ts'
import type { PlanRuntime } from './runtime.ts'

interface LastStage {
  readonly work: StageWork
  readonly context: StageContext
  readonly result: StageResult
}

/** Returns the result of the plan's last stage, with what a listing says about this agent's puts. The pool must have no job. */
export async function withLastCount(
  { work, context, result }: LastStage,
  runtime: PlanRuntime,
  signal: AbortSignal,
): Promise<StageResult> {
  const checker = runtime.stateOf(PutChecker)
  const { lastWork } = checker
  const { cleans, loads } = runtime.effectsOf(work)
  const hasFault = result.status !== 'ok' || (result.putCheck?.lost ?? result.putCheck?.damaged) !== undefined
  if (lastWork === null || lastWork.checksPuts === false || cleans !== undefined || hasFault) return result

  const inventory = await runtime.inventory.before({ ...context, sequence: context.sequence + 1 })
  const entries = storedPutsIn(inventory)
  const uncounted = { ...result, putCheck: { ...result.putCheck, doubt: 'uncounted' } }
  const known = checker.scripts(inventory).length > 0 ? uncounted : result
  if (entries.length === 0) return known

  // Other agents may still be renaming, so their files may have other names now.
  const renames = context.agents.length > 1 ? (loads?.ops.filter((op) => effectOf(op) === 'rename') ?? []) : []
  if (entries.some((put) => renames.some((op) => mayTake(op, put.op, context)))) return uncounted

  const own = entries.filter(({ agents }) => agents.includes(context.agent))
  const makers = own.map(({ op }) => ({ op, profile: profileFor(op, lastWork.store) }))
  const checking = { work: lastWork, containment: runtime.containment, signal }
  const counted = await checker.count(checker.acknowledged(inventory, context), makers, checking)
  if (signal.aborted) return result

  const counts = 'listed' in counted ? { ...counted, balance: balanceOf(inventory, context) } : null
  return { ...result, putCheck: { ...known.putCheck, ...checker.conclude(counted.reads, counts, inventory, context) } }
}
