/** Tells the engine what the earlier attempts of a resumed plan have left. Pure. */

import { createHash } from 'node:crypto'
import type { Decision, StartDecision } from '../barrier/mod.ts'
import type { EndedAttempt } from '../criteria/mod.ts'
import { attemptsBefore, firstSequenceOf, inWholeRun, type Past } from '../results/mod.ts'
import { isRemote } from '../shared/uri.ts'
import type { Attempt } from '../work/attempts.ts'
import type { Interruption } from '../work/inventory/interruption.ts'
import { effectsOf } from '../work/kinds/effects.ts'
import type { Resumption, StageWork, ValidationWork } from '../work/types.ts'

export function isResumed({ spec }: StartDecision): boolean {
  return attemptsBefore(spec).length > 0
}

/** Returns the decisions that a resumed plan takes over: its start, and the releases of the finished stages. Empty if no stage was finished. */
export function inheritedDecisions(start: StartDecision): Decision[] {
  if (firstSequenceOf(start.spec) === 1) return []
  return inWholeRun(start, { decision: start, unilateral: false, waitedMs: 0 }).map(({ decision }) => decision)
}

/** Tells whether `inheritedDecisions` has a decision for this barrier. A new attempt passes those barriers again, without work. */
export function isInherited({ sequence }: Decision, { spec }: StartDecision): boolean {
  const finishedStages = firstSequenceOf(spec) - 1
  return finishedStages > 0 && sequence <= finishedStages
}

/** A folder may be resumed twice, so counting attempts wouldn't give new names. No run has a million plans. */
function tagOf(id: string): number {
  return 1_000_000 + (createHash('sha256').update(id).digest().readUInt32BE() % 9_000_000)
}

function putsUnsyncedFiles(work: StageWork): boolean {
  const { ops = [] } = effectsOf(work).loads ?? {}
  return ops.some(({ op, syncs, uris }) => op === 'put' && !syncs && !uris.every(isRemote))
}

/**
 * Returns all attempts of a resumed plan, including the present one. Empty unless the plan was resumed. `works`: the work of each stage,
 * from sequence 1 on.
 */
export function attemptsOf({ spec, plan }: StartDecision, works: readonly StageWork[]): Attempt[] {
  const ended = attemptsBefore(spec)
  if (ended.length === 0) return []

  const unsynced = works.flatMap((work, at) => (putsUnsyncedFiles(work) ? at + 1 : []))
  return [...ended, { id: plan.uid, plan: plan.number }].map(({ id, plan: number }, at) => ({
    id,
    tag: at === 0 ? number : tagOf(id),
    from: ended[at - 1]?.sequence ?? 1,
    unsynced: ended.slice(at).every(({ isClean }) => isClean) ? [] : unsynced,
  }))
}

function begunIn({ sequence, interrupted }: EndedAttempt): number[] {
  const last = interrupted.at(-1)?.sequence ?? sequence
  return Array.from({ length: last - sequence + 1 }, (_, at) => sequence + at)
}

/**
 * Returns where an earlier attempt of a resumed plan was interrupted: the stages that it had begun, and the next one if it may have gone
 * on. `stageOf` gives null for a sequence that the plan doesn't have, or leaves out.
 */
export function interruptionOf<Stage>(
  ended: EndedAttempt,
  { unsynced }: Attempt,
  stageOf: (sequence: number) => Stage | null,
): Interruption<Stage> {
  const begun = begunIn(ended)
  return {
    sequence: ended.sequence,
    begun: begun.flatMap((sequence) => stageOf(sequence) ?? []),
    next: ended.mayHaveGoneOn ? stageOf(ended.sequence + begun.length) : null,
    isClean: ended.isClean,
    unsynced,
  }
}

/**
 * Returns what the earlier attempts of a resumed plan have recorded about an agent's servers, mounts and removals. `host`: where the agent
 * runs in this attempt.
 */
export function formerStorageOf(
  agent: string,
  host: string,
  { servers, mounts, removals }: Past,
): Pick<Resumption, 'servers' | 'mounts' | 'isSameHost' | 'removals'> {
  const own = mounts.find((one) => one.agent === agent)
  return {
    servers: servers.filter(({ agents }) => agents.includes(agent)),
    mounts: own?.all ?? [],
    isSameHost: own?.host === host,
    removals,
  }
}

/**
 * Returns a plan's validation narrowed to `works`, the stages that are left after a resume. Its check of free space only counts prepared
 * objects, because only for those is it known how much is in use already. It counts none if no prepare is left.
 */
export function validationForRest(validation: ValidationWork, works: readonly StageWork[]): ValidationWork {
  const { space } = validation
  const prepares = works.some((work) => effectsOf(work).prepares !== undefined)
  const sets = prepares ? {} : { objects: [], trees: [] }
  return { ...validation, works, ...(space && { space: { ...space, ...sets, others: [] } }) }
}
