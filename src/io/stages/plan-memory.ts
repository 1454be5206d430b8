/** What earlier stages of a plan have done on this agent. */

import type { Job } from '../lanes/jobs.ts'
import { isWorkload } from '../lanes/lane-plan.ts'
import { blockOf } from '../lanes/workload-load.ts'
import { collectionsIn } from '../shared/collections.ts'
import type { WorkloadOp } from '../shared/types.ts'
import type { Gaps } from './gaps.ts'
import type { ReplayLogs } from './replay-logs.ts'
import { putsOf } from './sources.ts'

export interface PlanMemory {
  /** Number of objects that deletes have removed, by the collections' IDs. */
  readonly consumed: Map<string, number>
  /** Collections in which puts may have replaced objects. */
  readonly overwritten: Set<string>
  /** Collections in which an epoch has written every byte. */
  readonly filled: Set<string>
  /** The puts and writes of earlier stages. */
  readonly written: WorkloadOp[]
  /** Where each folder of the plan was, links resolved, when a stage first used it. */
  readonly places: Map<string, string>
  /** Objects that lost, late or failed agents haven't created. */
  readonly gaps: Gaps
  readonly logs: ReplayLogs
  /** When the previous stage was to start, by the engine's clock, ms. */
  lastStart: number
}

type Ended = Pick<Job, 'work' | 'context' | 'sources' | 'replay'> & { readonly cursors: SharedArrayBuffer | null }

/** Stores what later stages must know about one that has ended. */
export function remember(memory: PlanMemory, job: Ended, isComplete: boolean): void {
  const { consumed, overwritten, filled, written } = memory
  const { work, context } = job
  const collections = collectionsIn(work, context)
  if (!isWorkload(work)) {
    // All objects exist again, or all are gone.
    consumed.clear()
    if (work.type === 'prepare') memory.gaps.note(work, context)
    if (work.type === 'prepare' && work.forceOverwrite) overwritten.clear()
    if (work.type === 'cleanup' || work.forceOverwrite) for (const { id } of collections) filled.delete(id)
    return
  }
  written.splice(0, written.length, ...putsOf([...written, ...work.ops]))
  if (job.replay?.times === null && work.ops.some(({ op }) => op === 'put')) {
    for (const { id } of collections) overwritten.add(id)
  }
  const cursors = new Int32Array(job.cursors ?? new ArrayBuffer(0))
  for (const [position, source] of job.sources.entries()) {
    const op = work.ops[position]
    if (source.kind !== 'collections' || op === undefined) continue
    const used = source.parts.flatMap(({ collection }) => collections[collection] ?? [])
    if (op.op === 'put') for (const { id } of used) overwritten.add(id)
    const isWhole = isComplete && work.isEpoch === true && !source.mixed && source.parts.every((part) => !part.numbers)
    for (const { id, size } of op.op === 'write' && isWhole ? used : []) {
      if (size.kind === 'fixed' && size.bytes % blockOf(op) === 0) filled.add(id)
    }
    if (op.op !== 'delete') continue
    const key = used.map(({ id }) => id).join('\n')
    consumed.set(key, (consumed.get(key) ?? 0) + (cursors[position] ?? 0))
  }
}
