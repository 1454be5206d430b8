/**
 * Names some members of a plan with a bit for each. A message to all members that lists most of them would otherwise grow with the square
 * of their number.
 */

import { isNamed } from '../invariants.ts'
import { limits } from '../limits.ts'
import { NO_EDITION } from '../protocol/editions.ts'
import type { Message, WantedEdition } from '../protocol/messages.ts'
import type { Member, PeerId } from '../protocol/plans.ts'
import type { PlanState } from '../state.ts'

type Question = Pick<Extract<Message, { type: 'collect' }>, 'wanted' | 'packed'>

const BITS_PER_DIGIT = 4

/** All members have this list, even those that are behind. */
function firstMembers({ log, roster }: PlanState): readonly Member[] {
  return log[0]?.members ?? roster
}

/** Returns hexadecimal digits with a bit for each member of the plan's start, which is set if the member is among `peers`. */
export function packMembers(plan: PlanState, peers: ReadonlySet<PeerId>): string {
  const members = firstMembers(plan)
  let digits = ''
  for (let at = 0; at < members.length; at += BITS_PER_DIGIT) {
    const bits = members.slice(at, at + BITS_PER_DIGIT).map(({ peer }, bit) => (peers.has(peer) ? 1 << bit : 0))
    digits += bits.reduce((sum, one) => sum + one).toString(16)
  }
  return digits
}

/** Returns the members whose bits are set in the digits of `packMembers`. */
export function unpackMembers(plan: PlanState, digits: string): Member[] {
  return firstMembers(plan).filter((_, at) => {
    const digit = Number.parseInt(digits.charAt(Math.floor(at / BITS_PER_DIGIT)), 16)
    return (digit & (1 << (at % BITS_PER_DIGIT))) !== 0
  })
}

/**
 * Returns the part of a `collect` that says whose editions the leader wants. A long list is packed, except for processes that have joined
 * later. It then lacks the serials that the leader has, so each member sends the few editions that it keeps.
 */
export function packWanted(plan: PlanState, wanted: readonly WantedEdition[]): Question {
  if (wanted.length <= limits.collectNamesMax) return { wanted }

  const isFirst = (one: WantedEdition): boolean => isNamed(firstMembers(plan), one)
  const packed = [...Map.groupBy(wanted.filter(isFirst), ({ sequence }) => sequence)].map(([sequence, some]) => ({
    sequence,
    members: packMembers(plan, new Set(some.map(({ peer }) => peer))),
  }))
  return { wanted: wanted.filter((one) => !isFirst(one)), packed }
}

/** Returns all that a `collect` asks for. */
export function unpackWanted(plan: PlanState, { wanted, packed = [] }: Question): readonly WantedEdition[] {
  const unpacked = packed.flatMap(({ sequence, members }) =>
    unpackMembers(plan, members).map((member) => ({ ...member, sequence, after: NO_EDITION })),
  )
  return [...wanted, ...unpacked].slice(0, limits.reportsMax)
}
