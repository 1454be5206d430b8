/** What `status` shows of a core. No side effects. */

import type { CoreStatus } from './interface.ts'
import { bestSample } from './leadership/offset.ts'
import { nameOf, stageAt } from './membership.ts'
import { awaitedNote, vacantNames } from './plan/absence.ts'
import { leaderless } from './plan/giving-up.ts'
import { standingsOf } from './plan/leader.ts'
import { waitingSubmissions } from './plan/submission.ts'
import type { CoreState } from './state.ts'

/** Returns the status of a core: its role, leader, plan, members and known peers. */
export function describe(state: CoreState, now: number): CoreStatus {
  const { plan, leader } = state
  const leaderPeer = leader === null ? undefined : state.peers.get(leader.peer)
  const best = bestSample(leaderPeer?.offsets ?? [])
  const own = state.lead === null ? null : { offsetMs: 0, roundTripMs: 0 }
  const vacant = plan === null || own === null ? [] : vacantNames(plan, standingsOf({ state, now }, plan))
  return {
    self: state.self,
    role: state.lead !== null ? 'leader' : state.campaign !== null ? 'candidate' : 'follower',
    term: state.promised.term,
    leader: leader === null ? null : { peer: leader.peer, name: nameOf(state, leader.peer) },
    plan: plan?.ref ?? null,
    sequence: plan?.openSequence ?? 0,
    stage: plan === null ? null : (stageAt(plan, plan.position)?.name ?? null),
    members: plan?.members ?? [],
    ready: plan === null ? [] : [...(plan.reports.get(plan.openSequence)?.keys() ?? [])],
    submissions: waitingSubmissions(state),
    unilateral: plan?.unilateral ?? false,
    leaderless: leaderless(state, now),
    ...(plan && awaitedNote(plan, now)),
    ...(vacant.length > 0 && plan?.group === null && { vacant }),
    peers: [...state.peers.values()].map(({ member, connected, lastHeardAt, pause }) => ({
      member,
      connected,
      lastHeardMs: now - lastHeardAt,
      ...(pause && { pause: { fromMs: now - pause.from, untilMs: now - pause.until } }),
    })),
    clock: own ?? (best === undefined ? null : { offsetMs: best.offsetMs, roundTripMs: best.roundTripMs }),
    rejected: Object.fromEntries(state.rejected),
  }
}
