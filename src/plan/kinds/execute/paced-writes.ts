/** How much a workload writes at its fixed rates, and how much space that needs. Pure. */

import { formatBytes } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import { canUse, setsInUse } from '../../../work/inventory/choices.ts'
import { mayMatch } from '../../../work/objects/amounts.ts'
import { patternsOf } from '../../../work/objects/glob.ts'
import { effectOf } from '../../../work/operations.ts'
import type { ExecuteWork, WorkloadOp } from '../../../work/types.ts'
import { isBelow } from '../../language/storage.ts'
import type { Amount, Shares, StageWorks } from '../kind.ts'
import { amountAtRates, creates } from './created.ts'
import { type Role, rolesIn } from './roles.ts'

/** The amounts of all agents together. Each is infinite unless fixed rates and an end limit it. */
export interface PacedWrites {
  /** The objects and folders that get new names. */
  readonly created: Amount
  /** The bytes of those that the deletes of the same iteration leave. Only these need more space. */
  readonly keptBytes: number
  /** The bytes that go into blocks or files which exist already. */
  readonly overwrittenBytes: number
}

/** Adds up what these iterations write at their fixed rates. */
export function pacedWritesOf(iterations: readonly Shares<ExecuteWork>[]): PacedWrites {
  const ofIterations = iterations.map(rolesIn)
  const roles = ofIterations.flat()
  return {
    created: amountAtRates(roles, makesNewName),
    keptBytes: sum(ofIterations.flatMap(growthByFolder)),
    overwrittenBytes: amountAtRates(roles, overwrites).bytes,
  }
}

/** Returns the sentences that tell the bytes which a stage writes from the space that it needs. Empty if they are the same, or unknown. */
export function pacedWritesText({ iterations, name, mayEndEarly }: StageWorks<ExecuteWork>): string[] {
  const { created, keptBytes, overwrittenBytes } = pacedWritesOf(iterations)
  const where = name === undefined ? '' : ` in stage "${name}"`
  const about = (bytes: number): string => `${mayEndEarly ? 'up to ' : ''}about ${formatBytes(Math.round(bytes))}`

  const sentences: string[] = []
  if (isKnown(overwrittenBytes)) {
    sentences.push(`At its rate, the workload writes ${about(overwrittenBytes)} in place${where}.`)
  }
  if (isKnown(created.bytes) && isMuchLess(keptBytes, created.bytes)) {
    const left = keptBytes === 0 ? 'keep up with its puts' : `leave ${about(keptBytes)} of the new objects`
    sentences.push(`Its deletes ${left}${where}.`)
  }
  return sentences
}

/** Tells whether an amount of `PacedWrites` is more than nothing, and has a limit. */
export function isKnown(amount: number): boolean {
  return amount > 0 && Number.isFinite(amount)
}

/** Tells whether two sums of bytes differ by more than their rounding. */
export function isMuchLess(bytes: number, than: number): boolean {
  return bytes < 0.999 * than
}

/** A put into a prepared tree replaces its files. */
function replacesFiles(op: WorkloadOp, work: ExecuteWork): boolean {
  return op.op === 'put' && setsInUse(work).some((set) => canUse(op, set) && mayMatch(op, set))
}

function makesNewName(op: WorkloadOp, work: ExecuteWork): boolean {
  return creates(op) && !replacesFiles(op, work)
}

function overwrites(op: WorkloadOp, work: ExecuteWork): boolean {
  return effectOf(op) === 'rewrite' || replacesFiles(op, work)
}

/** One folder for each endpoint. */
function foldersOf(op: WorkloadOp): string[] {
  return patternsOf(op).map(({ folder }) => folder)
}

/** The bytes by which each folder grows in one iteration: those of its new objects, less the share that the deletes take again. */
function growthByFolder(roles: readonly Role[]): number[] {
  const makers = roles.flatMap(({ work }) => work.ops.filter((op) => op.op !== 'mkdir' && makesNewName(op, work)))
  const places = new Map(makers.map(foldersOf).map((uris) => [uris.join('\n'), uris]))

  return [...places].map(([key, uris]) => {
    const isInside = (folder: string): boolean => uris.some((uri) => isBelow(uri, folder))
    const made = amountAtRates(
      roles,
      (op, work) => op.op !== 'mkdir' && makesNewName(op, work) && foldersOf(op).join('\n') === key,
    )
    const deleted = amountAtRates(roles, (op) => op.op === 'delete' && foldersOf(op).some(isInside))

    if (!isKnown(made.objects)) return made.bytes
    const keptShare = isMuchLess(deleted.objects, made.objects) ? 1 - deleted.objects / made.objects : 0
    return made.bytes * keptShare
  })
}
