/** Finds a member in a list, in a time that doesn't grow with the list. */

import type { Member, PeerId } from './plans.ts'

/** A shorter list is searched faster than its index is built. */
const UNINDEXED_MAX = 8

/** Lists of members never change. */
const indexes = new WeakMap<readonly Member[], ReadonlyMap<PeerId, readonly Member[]>>()

/**
 * Returns the members that have this peer ID. Only a roster can have several: a process that came back may have the peer ID of the one that
 * it replaced.
 */
export function withPeerId(members: readonly Member[], peer: PeerId): readonly Member[] {
  if (members.length <= UNINDEXED_MAX) return members.filter((member) => member.peer === peer)

  let index = indexes.get(members)
  if (index === undefined) {
    index = Map.groupBy(members, (member) => member.peer)
    indexes.set(members, index)
  }
  return index.get(peer) ?? []
}

/** Returns the first member that has this peer ID, whatever its incarnation. */
export function memberOf(members: readonly Member[], peer: PeerId): Member | undefined {
  return withPeerId(members, peer)[0]
}
