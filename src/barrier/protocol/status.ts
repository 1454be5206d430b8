/** What a peer tells commands about its core. ../status.ts fills it in. */

import { z } from 'zod'
import { absentee } from './endings.ts'
import { digest } from './messages.ts'
import { member, members, plan, policy } from './plans.ts'
import { count, type Data, id, name, names, peers, sequence, term, time } from './values.ts'

export type PlanStatus = Data<typeof planStatus>
export const planStatus = z.enum(['completed', 'aborted', 'quorum_lost', 'excluded'])

/** A plan without a leader: an election is in progress, or a majority of the members is missing. */
export type Leaderless = Data<typeof leaderless>
export const leaderless = z.strictObject({
  plan,
  sinceMs: time,
  members: count,
  /** Members that do not answer this peer. */
  missing: z.array(absentee),
  /** When this peer stops waiting, from now; null while its stage can run to its end. */
  givesUpInMs: time.nullable(),
  /** What it does then. */
  next: z.enum(['quorum_lost', 'unilateral']),
})

const knownPeer = z.strictObject({
  member,
  connected: z.boolean(),
  lastHeardMs: time,
  /** Only if it has said that it was suspended: how long ago its last pause began and ended. */
  pause: z.strictObject({ fromMs: time, untilMs: time }).optional(),
})

export type CoreStatus = Data<typeof status>
export const status = z.strictObject({
  self: member,
  role: z.enum(['leader', 'candidate', 'follower']),
  term,
  leader: z.strictObject({ peer: id, name }).nullable(),
  plan: plan.nullable(),
  sequence,
  stage: z.string().nullable(),
  /** Of the open barrier. Missing if there is none. */
  policy: policy.optional(),
  members,
  ready: peers,
  /** Submissions that this peer accepted or is gathering agents for, and whose plans haven't begun. */
  submissions: z.array(id),
  unilateral: z.boolean(),
  /** Null if there is a leader, or no barrier left. */
  leaderless: leaderless.nullable(),
  /** The lost members that the barrier waits for (`rejoin`). Missing if there are none. */
  awaited: digest.shape.awaited,
  /** Only on a leader: the names of the start that no present member has. Missing if there are none. */
  vacant: names.optional(),
  peers: z.array(knownPeer),
  /**
   * The plan's clock minus the own one, and the round trip to the leader. Without a plan, the date of the leader's host takes the
   * place of the plan's clock, and the leader itself has 0. Null before the first measurement.
   */
  clock: z.strictObject({ offsetMs: time, roundTripMs: time }).nullable(),
  rejected: z.record(z.string(), count),
})
