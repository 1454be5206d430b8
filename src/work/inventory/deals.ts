/**
 * Deals the prepared objects of a delete to its agents. Each takes its own in order, so the number in its report tells all others which
 * ones are gone. It also deals what deletes have left to a stage with a shift. Pure.
 */

import {
  atPositions,
  countsByRemainder,
  filtered,
  NO_NUMBERS,
  numberAt,
  type Selection,
  slice,
  without,
} from '../objects/selection.ts'
import { modulo, shareOf } from '../objects/shares.ts'
import type { ExecuteWork, WorkloadOp } from '../types.ts'
import type { Choice } from './choices.ts'
import { madeBy } from './preparing.ts'

/** The first performer gets the object with the number or position `rotation`, and the others follow in turn. */
export interface Deal extends Choice {
  readonly by: 'number' | 'position'
  readonly rotation: number
}

/**
 * Decides how the prepared objects of a delete are divided among its agents, with one `Deal` for each choice that has objects. An agent
 * gets what it has prepared, or with `shift` what another agent has. The objects are dealt round-robin instead if that would be uneven: if
 * other agents delete than have prepared, if the path is like `*7.dat`, or if an agent would be short of its `expected_tasks`.
 */
export function dealsOf(op: WorkloadOp, choices: readonly Choice[], { shift = 0, opsMax }: ExecuteWork): Deal[] {
  const some = choices.filter(({ numbers }) => numbers.count > 0)
  const followsMakers = some.every(
    ({ range, performers, matches }) => matches.table === null && range.makers.agents.join() === performers.join(),
  )
  const byMaker = some.map((choice) => dealByMaker(choice, shift))
  if (followsMakers && isEnough(byMaker, opsMax === null ? 1 : opsMax * (op.batch ?? 1))) return byMaker

  let before = 0
  return some.map((choice) => {
    const rotation = shift - before
    before += choice.numbers.count
    return { ...choice, by: 'position', rotation }
  })
}

/**
 * Narrows the choices to the objects that `agent` uses in a stage with `shift`: those prepared by the agent that many places after it.
 * Lanes divide objects by position, which gives that result only until a delete leaves gaps.
 * Null if the lanes should divide them anyway: all objects surely exist, other agents have written them, or an agent would get none
 * although `isExclusive` forbids two agents to use one object.
 */
export function shiftedTo(
  agent: string,
  choices: readonly Choice[],
  { shift = 0, isEpoch }: ExecuteWork,
  isExclusive: boolean,
): Choice[] | null {
  const some = choices.filter(({ numbers }) => numbers.count > 0)
  const followsMakers = some.every(
    ({ range, performers }) => range.hasOtherWriters !== true && range.makers.agents.join() === performers.join(),
  )
  if (!followsMakers || choices.every(({ range }) => range.state === 'there')) return null

  const deals = some.map((choice) => dealByMaker(choice, shift))
  const sure = deals.filter(({ range }) => range.state === 'there')
  const hasSome = (one: string): boolean => sure.some((deal) => (countsOf(deal)[deal.performers.indexOf(one)] ?? 0) > 0)
  if (isExclusive && !deals.every(({ performers }) => performers.every(hasSome))) return null

  // If the other agent's objects are all gone, a timed load needs others. The agent's own ones are the last choice.
  const ofOthers = (choice: Choice): Selection => without(choice.numbers, dealtTo(agent, dealByMaker(choice, 0)))
  const hasOthers = sure.some((deal) => ofOthers(deal).count > 0)
  const numbersOf = (deal: Deal): Selection => {
    if (isEpoch === true || hasSome(agent)) return dealtTo(agent, deal)
    return hasOthers ? ofOthers(deal) : deal.numbers
  }
  return deals.map((deal) => ({ ...deal, set: { ...deal.set, sharers: [agent] }, numbers: numbersOf(deal) }))
}

function dealByMaker(choice: Choice, shift: number): Deal {
  const { numbers, range } = choice
  const rotation = range.makers.rotation + shift
  const isRange = numbers.table === null && numbers.step === 1
  // Positions need no look at each object.
  if (isRange) return { ...choice, by: 'position', rotation: rotation - numberAt(numbers, 0) }
  return { ...choice, by: 'number', rotation }
}

/** Whether each agent gets what it needs, or at least what an even deal would give it. */
function isEnough(deals: readonly Deal[], needed: number): boolean {
  return [...Map.groupBy(deals, ({ performers }) => performers.join()).values()].every((same) => {
    const counts = same.map(countsOf).reduce((sums, more) => sums.map((sum, rank) => sum + (more[rank] ?? 0)))
    const even = Math.floor(counts.reduce((sum, count) => sum + count) / counts.length)
    const isEven = counts.every((count) => count === even || count === even + 1)
    return isEven || counts.every((count) => count >= needed)
  })
}

function rankOf({ by, rotation, performers }: Deal, number: number, position: number): number {
  return modulo((by === 'number' ? number : position) - rotation, performers.length)
}

/** Returns how many objects a deal gives to each of its agents, in the order of `performers`. */
export function countsOf(deal: Deal): number[] {
  const { by, numbers, performers, rotation } = deal
  const agents = performers.length
  if (by === 'position')
    return performers.map((_, agentIndex) => shareOf({ agentIndex, agents }, rotation, 0, numbers.count).count)

  const counts = countsByRemainder(numbers, agents)
  return performers.map((_, rank) => counts[modulo(rank + rotation, agents)] ?? 0)
}

/** Returns the numbers of the objects that a deal gives to one agent. */
export function dealtTo(agent: string, { by, set, numbers, performers, rotation }: Deal): Selection {
  if (by === 'number')
    return madeBy(agent, { set, numbers, makers: { agents: performers, rotation, arePresumed: false } })

  const agentIndex = performers.indexOf(agent)
  if (agentIndex < 0) return NO_NUMBERS
  return atPositions(numbers, shareOf({ agentIndex, agents: performers.length }, rotation, 0, numbers.count))
}

/**
 * Returns how many objects each agent of a deal has taken from it: its count in `left`, but at most what it was dealt. `left` has each
 * agent's total for this deal and the later ones, and is lowered by the result. An agent without a count has taken its whole share.
 */
export function takeFrom(deal: Deal, left: Map<string, number | undefined>): number[] {
  const counts = countsOf(deal)
  return deal.performers.map((agent, rank) => {
    const untold = left.get(agent) ?? Number.POSITIVE_INFINITY
    const count = Math.min(untold, counts[rank] ?? 0)
    left.set(agent, untold - count)
    return count
  })
}

/**
 * Returns the numbers of the objects that are taken once each agent of a deal has taken the first ones of its share. `taken` has their
 * counts in the order of `performers`; none may be more than was dealt.
 */
export function firstOf(deal: Deal, taken: readonly number[]): Selection {
  const { numbers, performers } = deal
  const total = taken.reduce((sum, count) => sum + count, 0)
  const isShort = (some: Selection): boolean =>
    some.count < numbers.count && countsOf({ ...deal, numbers: some }).some((count, rank) => count < (taken[rank] ?? 0))

  let reached = slice(numbers, 0, Math.max(...taken) * performers.length)
  while (isShort(reached)) reached = slice(numbers, 0, 2 * reached.count)
  if (total === 0 || total === reached.count) return slice(reached, 0, total)

  const left = [...taken]
  return filtered(reached, (number, position) => {
    const rank = rankOf(deal, number, position)
    left[rank] = (left[rank] ?? 0) - 1
    return left[rank] >= 0
  })
}
