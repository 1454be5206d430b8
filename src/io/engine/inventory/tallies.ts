/** Counts the objects of puts, so that a listing shows if the storage has lost some. In doubt, it expects fewer. Pure. */

import { pathsOf, patternsOf, stateIn } from '../../shared/objects/glob.ts'
import type { PutTotal } from '../../shared/results/result-schema.ts'
import { kindOf } from '../../shared/schemes.ts'
import type { ExecuteWork, WorkloadOp } from '../../shared/types.ts'
import { mayAffect } from '../objects/changes.ts'
import { type Choice, takesAway } from './choices.ts'
import { type Outcome, troubledAmong } from './effects.ts'
import { type Crew, type Inventory, NO_TALLY, type Tally, type Written } from './inventory.ts'
import { performersAmong, sharersIn } from './places.ts'
import { isFed, keyOf } from './puts.ts'

export function withTallies(inventory: Inventory, tallyOf: (one: Written) => Tally): Inventory {
  return { ...inventory, written: inventory.written.map((one) => ({ ...one, tally: tallyOf(one) })) }
}

export function countIn({ made }: Tally): number {
  return made.values().reduce((sum, { count }) => sum + count, 0)
}

/** `choices`: for each entry of the workload. */
export function tallyAfter(
  { op: put, tally }: Written,
  work: ExecuteWork,
  choices: readonly (readonly Choice[])[],
  outcome: Outcome,
): Tally {
  const { crew, receipts } = outcome
  const agents = sharersIn(crew, work.sharing, undefined)

  const made = work.ops.flatMap((op, at) => {
    const hasNewNames = op.op === 'put' && op.versions === undefined && choices[at]?.length === 0
    if (!hasNewNames || keyOf(op) !== keyOf(put)) return []
    return performersAmong(agents, op).flatMap((agent): Made[] => {
      const total = receipts.get(agent)?.forInventory?.puts?.[at]
      return total === undefined ? [] : [[agent, total]]
    })
  })
  const grown = { ...tally, made: summed([...tally.made, ...made]) }

  const takers = work.ops.filter((op, at) => {
    const takesOnlyPrepared = choices[at]?.some(({ lot }) => lot.state === 'there') === true && !isFed(op, work)
    return takesAway(op) && !takesOnlyPrepared && mayReach(op, put, crew)
  })
  const performersOf = (ops: readonly WorkloadOp[]): string[] => [
    ...new Set(ops.flatMap((op) => performersAmong(agents, op))),
  ]
  if (troubledAmong(performersOf(takers), outcome).length > 0) return NO_TALLY

  const deletes = performersOf(takers.filter(({ op }) => op === 'delete')).map(
    (agent) => [agent, receipts.get(agent)?.forInventory?.deleted ?? Number.POSITIVE_INFINITY] as const,
  )
  const inAll = deletes.reduce((sum, [, count]) => sum + count, tally.deletedMax)
  if (!Number.isFinite(inAll)) return NO_TALLY

  return { ...grown, deletedMax: Math.min(inAll, countIn(grown)), deleted: byAgent([...tally.deleted, ...deletes]) }
}

function byAgent(counts: readonly (readonly [agent: string, count: number])[]): Map<string, number> {
  const sums = new Map<string, number>()
  for (const [agent, count] of counts) sums.set(agent, (sums.get(agent) ?? 0) + count)
  return sums
}

type Made = readonly [agent: string, total: PutTotal]

function summed(all: readonly Made[]): Map<string, PutTotal> {
  const sums = new Map<string, PutTotal>()
  for (const [agent, more] of all) {
    const { count = 0, bytes = 0 } = sums.get(agent) ?? {}
    sums.set(agent, { count: count + more.count, bytes: bytes + more.bytes })
  }
  return sums
}

/** Also through another mount or endpoint. */
export function mayReach(op: WorkloadOp, put: WorkloadOp, { targets = [] }: Crew): boolean {
  const patterns = patternsOf(op)
  return patternsOf(put).some(({ folder }) => patterns.some((one) => mayAffect(folder, one, targets, (uri) => uri)))
}

/** What a listing of an op's path must find. A command may remove objects on purpose, so only `verify` still expects them after it. */
export function tallyFor(op: WorkloadOp, written: readonly Written[], { verify }: ExecuteWork): Tally {
  const all = written.filter((one) => findsAll(op, one.op) && (verify || !one.tally.hasMetCommand))
  return {
    made: summed(all.flatMap(({ tally }) => [...tally.made])),
    deletedMax: all.reduce((sum, { tally }) => sum + tally.deletedMax, 0),
    deleted: byAgent(all.flatMap(({ tally }) => [...tally.deleted])),
    hasMetCommand: all.some(({ tally }) => tally.hasMetCommand),
  }
}

/** `new/`, `new/a-*` and `**` may match all that a put creates. `new/*7` doesn't. Other credentials may see other objects. */
export function findsAll(op: WorkloadOp, put: WorkloadOp): boolean {
  const tails = patternsOf(op).map(({ folder, prefix }, at) => op.uris[at]?.slice(folder.length + prefix.length) ?? '')
  if (op.op === 'rmdir' || !tails.every((tail) => /^([*/]*\*)?$/.test(tail))) return false
  if (String(op.credentials) !== String(put.credentials)) return false

  const paths = pathsOf(op)
  return patternsOf(put).every(
    ({ folder, prefix }) =>
      kindOf(folder) !== 'nothing' && paths.after(stateIn(paths, [folder]), `${prefix}obj_`).isMatch,
  )
}
