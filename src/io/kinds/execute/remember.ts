/** What later stages must know of a workload: which objects it has replaced, filled or deleted. */

import type { Changes } from '../../engine/objects/changes.ts'
import { filledIn, planSources, putsOf, type SourcePlan } from '../../engine/objects/sources.ts'
import type { PlanRuntime } from '../../engine/runtime.ts'
import type { SourcePart } from '../../lanes/jobs.ts'
import { codeOf } from '../../shared/errors.ts'
import { collectionsIn } from '../../shared/objects/collections.ts'
import { placesOf } from '../../shared/objects/glob.ts'
import { slice } from '../../shared/objects/selection.ts'
import { OPERATIONS } from '../../shared/operations.ts'
import type { ExecuteWork, PastStage, StageContext } from '../../shared/types.ts'

interface Did {
  /** Null if its lanes didn't choose their objects. */
  readonly plan: SourcePlan | null
  /** It repeated a log, which may name any object. */
  readonly isLog: boolean
  /** How many objects each op has taken. Null if that is unknown: any of this agent's share may be gone. */
  readonly cursors: ArrayLike<number> | null
  readonly isComplete: boolean
}

export function remember(work: ExecuteWork, context: StageContext, runtime: PlanRuntime, did: Did): void {
  const { consumed, overwritten, filled } = runtime
  const { plan, cursors } = did
  const collections = collectionsIn(work, context)
  runtime.written = putsOf([...runtime.written, ...work.ops])
  if (did.isLog && work.ops.some(({ op }) => op === 'put')) for (const { id } of collections) overwritten.add(id)
  if (plan === null) return

  for (const [at, before] of plan.consumed?.entries() ?? []) consumed.set(collections[at]?.id ?? '', before)
  for (const [position, source] of plan.sources.entries()) {
    const op = work.ops[position]
    if (source.kind !== 'collections' || op === undefined) continue
    const used = source.parts.flatMap(({ collection }) => collections[collection] ?? [])
    if (op.op === 'put') for (const { id } of used) overwritten.add(id)
    if (did.isComplete && work.isEpoch === true) for (const { id } of filledIn(op, source, collections)) filled.add(id)
    const taken = cursors === null ? Number.POSITIVE_INFINITY : (cursors[position] ?? 0)
    if (op.op === 'delete') noteDeleted(source.parts, taken, plan, runtime)
  }
}

/** A delete takes its objects in order, part after part. */
function noteDeleted(parts: readonly SourcePart[], taken: number, plan: SourcePlan, { consumed }: PlanRuntime): void {
  let left = taken
  for (const { collection, numbers } of parts) {
    const id = plan.collections[collection]?.id ?? ''
    const { deals = [], gone = [] } = consumed.get(id) ?? {}
    consumed.set(id, { deals, gone: [...gone, slice(numbers, 0, left)] })
    left -= numbers.count
  }
}

/** The same for a stage that ran before this process. */
export async function recallWorkload(past: PastStage<ExecuteWork>, runtime: PlanRuntime): Promise<void> {
  const { work, context } = past
  runtime.lastStart = past.startAt
  // The log isn't read for this, so it counts as one that replaces objects.
  if (work.replay != null) for (const { id } of collectionsIn(work, context)) runtime.overwritten.add(id)
  if (work.replay != null || !work.ops.some(({ op }) => op === 'put' || op === 'write' || op === 'delete')) return
  const wasAway = !context.agents.includes(context.agent)
  const deletes = !wasAway && work.ops.some(({ op }) => op === 'delete')
  const plan = await planSources(work, context, runtime).catch((error) => {
    // A stage whose work is impossible has changed nothing.
    if (['BAD_WORK', 'BAD_URI', 'NO_OBJECTS'].includes(codeOf(error))) return null
    throw error
  })
  remember(work, context, runtime, {
    plan,
    isLog: false,
    cursors: deletes ? (past.ownResult()?.taken ?? null) : [],
    isComplete: wasAway || past.isFinished,
  })
}

/** Also for the entries of other agents. */
export function changesOfWorkload({ ops, replay, sharing, prepared, trees }: ExecuteWork): Changes {
  // A log may name any object.
  if (replay != null) return null

  const folders = ops
    .filter(({ op }) => OPERATIONS[op].does !== 'read' && OPERATIONS[op].isInPlace !== true)
    .flatMap(placesOf)

  // The path `data/d1_3/` may mean `data/AGENT/d1_3/` or `data/size-4KiB/d1_3/`.
  const bases = [...prepared, ...trees]
    .filter(({ subfolder }) => sharing === 'isolated' || subfolder !== undefined)
    .flatMap(({ baseUris }) => baseUris)
  return [...folders, ...bases.filter((base) => folders.some((folder) => folder.startsWith(base)))]
}
