/** What a stage does to objects, and what came of it. Each kind states its effects in the table of kinds/effects.ts. Pure. */

import { z } from 'zod'
import type { Claim } from '../objects/ownership.ts'
import { OPERATIONS } from '../operations.ts'
import { FAILURES_MAX, resultSchema } from '../results/result-schema.ts'
import type { Data } from '../results/result-values.ts'
import type { CleanupWork, ExecuteWork, Failure, PrepareWork, StageResult, StoreOptions } from '../types.ts'
import type { Changes } from './changes.ts'
import type { Crew } from './inventory.ts'

/** A folder in which the agents look for each other's markers: see common-folders.ts. */
export interface Mark {
  readonly folder: string
  /** Each agent has it below a target of its own. If it is one folder, these are one place. */
  readonly provesTarget: boolean
  readonly store: StoreOptions | undefined
}

export interface Effects {
  /** The data that the stage makes the plan's own, so that other stages may destroy it without `--allow`. */
  readonly owns?: Claim
  /** The folders in which it creates objects that a cleanup deletes. If the plan has one, they must allow that. */
  readonly fills?: readonly string[]
  /** Where any agent may create, replace or remove objects, so that earlier listings are outdated. Default: anywhere. */
  readonly changes?: Changes
  readonly prepares?: PrepareWork
  /** Its entries choose their objects, or a log names them. */
  readonly loads?: ExecuteWork
  /** It chooses no objects, and gives new names to those that it puts. */
  readonly scripts?: ExecuteWork
  readonly cleans?: CleanupWork
  readonly marks?: readonly Mark[]
  /** A program that Paceline doesn't control may do anything. */
  readonly isUnknown?: true
  /** That program writes contents of its own, and may do so in any file. */
  readonly hasOwnContents?: true
}

export const receiptSchema = resultSchema.pick({ taken: true, forInventory: true, madeUp: true }).extend({
  isFinished: z.boolean(),
  /** These two are missing if only the end of the agent's work is known. */
  hasErrors: z.boolean().exactOptional(),
  hasKeptObjects: z.boolean().exactOptional(),
  /** It had errors, but none of them in a delete or a rename. */
  hasOnlyOtherErrors: z.boolean().exactOptional(),
})

/** The little that the inventory needs of one agent's result. Reports carry it apart, so that nobody decodes histograms for it. */
export interface Receipt extends Data<typeof receiptSchema> {}

/** Extracts from an agent's result the little that the inventory needs, such as whether it finished and how many objects it took. */
export function receiptOf(result: StageResult): Receipt {
  const { status, stats, warmup, objects, taken, forInventory, lateByMs, failures } = result
  return {
    isFinished: status === 'ok',
    ...(taken && { taken }),
    ...(forInventory && { forInventory }),
    // Nobody knows what the process before this one has met.
    ...(lateByMs === undefined && {
      hasErrors: [warmup, ...stats].some(({ errors }) => errors > 0),
      hasKeptObjects: objects.existed > 0,
      ...(areOfOtherOps(failures) && { hasOnlyOtherErrors: true }),
    }),
  }
}

/** Tells whether some deletes or renames of an agent may have failed. True without a receipt. */
export function mayHaveFailedToTake(receipt: Receipt | undefined): boolean {
  return receipt?.isFinished !== true || (receipt.hasErrors === true && receipt.hasOnlyOtherErrors !== true)
}

/** The operations that leave each object under its name. */
const KEEPING_OPS = Object.entries(OPERATIONS).flatMap(([op, { does }]) =>
  does === 'remove' || does === 'rename' ? [] : op,
)

/** A list of failures names each operation that had errors, unless it is full. */
function areOfOtherOps(failures: readonly Failure[]): boolean {
  return failures.length > 0 && failures.length < FAILURES_MAX && failures.every(({ op }) => KEEPING_OPS.includes(op))
}

export interface Outcome {
  readonly crew: Crew
  /** By agent. One that has none was lost or late, and may have done any part of its work. */
  readonly receipts: ReadonlyMap<string, Receipt>
  /** By lost agent: the `totals` of its last report or edition. It has done at least that much. */
  readonly lostTotals?: ReadonlyMap<string, readonly number[]> | undefined
  /** See `Inventory`. */
  readonly late: readonly string[]
  /** The variant that the agents used if the stage wrote each byte once. */
  readonly variant: number
}

/** Returns the agents that may have left something half done: they have no receipt, didn't finish, or had errors. */
export function troubledAmong(agents: readonly string[], { receipts }: Outcome): string[] {
  return agents.filter((agent) => {
    const receipt = receipts.get(agent)
    return receipt?.isFinished !== true || receipt.hasErrors === true
  })
}

/** Tells whether each of these agents has reported that it finished without errors, and kept no existing object instead of writing it. */
export function haveWrittenAll(agents: readonly string[], { receipts }: Outcome): boolean {
  return agents
    .map((agent) => receipts.get(agent))
    .every((one) => one?.isFinished && one.hasErrors === false && one.hasKeptObjects === false)
}

/**
 * Returns the lost agents whose shares of a prepared set the other agents have finished. `sharers` are the agents that see this set. Empty
 * if one of them didn't finish its part, or if a helper's report is missing.
 */
export function madeUpAmong(sharers: readonly string[], { receipts }: Outcome): readonly string[] {
  const reported = [...receipts.values()].filter(({ madeUp }) => madeUp !== undefined).length
  const parts = sharers.flatMap((agent) => receipts.get(agent)?.madeUp ?? [])
  const isWhole = parts.every(({ isDone, helpers }) => isDone && helpers === reported)
  return isWhole ? (parts[0]?.lost ?? []) : []
}
