/** What `status` shows of a core. No side effects. */

import { bestSample } from './leadership/offset.ts'
import { nameOf, stageAt } from './membership.ts'
import { awaitedNote, vacantNames } from './plan/absence.ts'
import { planClockIn } from './plan/dating.ts'
import { leaderless } from './plan/giving-up.ts'
import { standingsOf } from './plan/leader.ts'
import { waitingSubmissions } from './plan/submission.ts'
import type { CoreStatus } from './protocol/status.ts'
import type { CoreState } from './state.ts'

/** Returns the status of a core: its role, leader, plan, members and known peers. */
export function describe(state: CoreState, now: number): CoreStatus {
  const { plan, leader } = state
  const vacant = plan === null || state.lead === null ? [] : vacantNames(plan, standingsOf({ state, now }, plan))
  const policy = plan === null ? undefined : stageAt(plan, plan.openSequence)?.barrier.policy
  return {
    self: state.self,
    role: state.lead !== null ? 'leader' : state.campaign !== null ? 'candidate' : 'follower',
    term: state.promised.term,
    leader: leader === null ? null : { peer: leader.peer, name: nameOf(state, leader.peer) },
    plan: plan?.ref ?? null,
    sequence: plan?.openSequence ?? 0,
    stage: plan === null ? null : (stageAt(plan, plan.position)?.name ?? null),
    ...(policy !== undefined && { policy }),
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
    clock: clockOf(state),
    rejected: Object.fromEntries(state.rejected),
  }
}

function clockOf({ plan, leader, lead, peers }: CoreState): CoreStatus['clock'] {
  const followed = leader === null || lead !== null ? undefined : peers.get(leader.peer)
  const sample = lead === null ? bestSample(followed?.offsets ?? []) : { offsetMs: 0, roundTripMs: 0 }
  if (sample === undefined) return null

  // Until a new leader has decided something, the earlier measurement is all that leads to the plan's clock.
  const last = plan?.log.at(-1)
  const clock =
    last !== undefined && last.ballot.peer === leader?.peer ? planClockIn(last, sample.offsetMs) : plan?.clock
  return { offsetMs: clock?.aheadMs ?? sample.offsetMs + (followed?.toDateMs ?? 0), roundTripMs: sample.roundTripMs }
}
