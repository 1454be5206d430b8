/** Says which members a stage needn't wait for as its witnesses. */

import type { Member, PeerId } from '../../barrier/mod.ts'
import type { Mesh } from '../../mesh/mod.ts'
import { endedMembers } from '../control/leaderless.ts'

/** Under `best_effort`, an agent does without all others once it has had no leader for this long, ms. */
const ALONE_AFTER_MS = 60_000

/**
 * Returns a function that tells whether a member is lost, so that a stage needn't wait for it. With a leader, it is lost if the leader last
 * reported it as dead. Without one, it is lost if it is known to have ended, or if this agent is about to go on alone and has waited a
 * minute.
 */
export function watchLosses(
  mesh: Pick<Mesh, 'onEvent' | 'status'>,
): (member: Pick<Member, 'peer' | 'name'>) => boolean {
  let dead: readonly PeerId[] = []
  mesh.onEvent((event) => {
    if (event.type === 'progress') dead = event.digest.dead
    if (event.type === 'decided') dead = []
  })

  return ({ peer, name }) => {
    const { leaderless } = mesh.status()
    if (leaderless === null) return dead.includes(peer)

    // It may be this agent that is cut off, so the silence of the others isn't enough.
    const goesAlone = leaderless.next === 'unilateral' && leaderless.sinceMs >= ALONE_AFTER_MS
    return goesAlone || endedMembers(leaderless).includes(name)
  }
}
