/** Peers, ballots, and submitted plans with their barriers. */

import { z } from 'zod'
import { limits } from '../limits.ts'
import { count, type Data, duration, id, name, names, perMember, term } from './values.ts'

/** A libp2p peer ID in its text form. Opaque to the core. */
export type PeerId = string

/** One running `paceline node`. `incarnation` is new at each start; `name` is for people. */
export type Member = Data<typeof member>
export const member = z.strictObject({ peer: id, name, incarnation: id })
export const members = perMember(member)

/** Names one process. */
export type ProcessId = Data<typeof processId>
export const processId = member.omit({ name: true })

export type Policy = Data<typeof policy>
export const policy = z.enum(['all_or_nothing', 'majority', 'best_effort'])

/** An election's number and its candidate: no two leaders ever share a ballot. Ordered by term, then peer. */
export type Ballot = Data<typeof ballot>
export const ballot = z.strictObject({ term, peer: z.string().max(128) })

/** `number` counts plans of a run for people; `uid` is unique even if two halves of a split mesh both start plan 1. */
export type PlanRef = Data<typeof plan>
export const plan = z.strictObject({ number: count, uid: z.string().min(1).max(300) })

/**
 * When a time limit of a barrier applies. `unless_working`: only to a member that has shown no work for that long. With a grace of
 * 10 s, a member whose last operation takes five minutes is late 10 s after that operation.
 */
export type LimitRule = Data<typeof limitRule>
const limitRule = z.enum(['always', 'unless_working', 'never'])

/** The barrier settings of one stage. */
export type BarrierSpec = Data<typeof barrier>
const barrier = z.strictObject({
  policy,
  heartbeatIntervalMs: duration,
  /** Heartbeats missed before a silent member is asked. */
  missedThreshold: count,
  queryTimeoutMs: duration,
  queryRetries: count,
  /**
   * A member that is only silent isn't lost before this time has passed since its last sign of life. Until then, barriers
   * and common starts wait for it. Not for `majority` or groups. Default: it is lost when its queries have failed.
   */
  lostAfterMs: duration.optional(),
  /** `agent_barrier_timeout`, counted from the first ready member. */
  barrierTimeoutMs: duration,
  /** How long to wait for the others after a majority is ready (policy `majority`). */
  stragglerGraceMs: duration,
  /** When each of these two limits applies. Default: always. */
  timeoutRule: limitRule.optional(),
  graceRule: limitRule.optional(),
  /** Neither limit applies, whatever their rules say. */
  untimed: z.boolean().optional(),
  /** `rejoin`: how long to wait for a lost member, or for a new process with its name. Not for `all_or_nothing`. */
  rejoinMs: duration.optional(),
})

export type StageSpec = Data<typeof stage>
const stage = z.strictObject({
  /** `stage-<i>-<name>`. */
  barrierName: z.string().max(300),
  name: z.string().max(256),
  /** A failure counts as ready and is marked degraded. */
  optional: z.boolean(),
  barrier,
  /** Only under `majority`: the driver begins operations only while it has a lease. See the output `lease`. */
  isLeased: z.boolean().optional(),
  /** Only under `majority`, for other work: every driver ends its load this long after the common start. */
  loadMs: duration.optional(),
  /** Before its barrier is released, the others do the work of the members that it excludes. Only if the drivers keep editions. */
  isMadeUp: z.boolean().optional(),
})

const memberCount = z.number().int().min(1).max(limits.membersMax)

/** Who should take part: by name, by number, or everybody present. */
export type Wanted = Data<typeof wanted>
const wanted = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('names'), names }),
  z.strictObject({ kind: z.literal('count'), count: memberCount }),
  z.strictObject({ kind: z.literal('all') }),
])

const group = z.strictObject({
  /** Peers that are needed to found the group. */
  size: memberCount,
  /** False: it takes no newcomers. They wait for the next group. */
  isOpen: z.boolean(),
})

/** The parts of a submitted plan that the core needs. */
export type PlanSpec = Data<typeof spec>
export const spec = z.strictObject({
  /** Unique ID of the submission. Submitting the same one twice starts one plan. */
  submission: id,
  hash: id,
  /** Opaque to the core. It travels with the start decision. */
  yaml: z.string().max(limits.planCharsMax),
  stages: z.array(stage).max(limits.stagesMax),
  wanted,
  /** The names on the roster, in order. Chosen peers with other names take the free ones. Default: the peers' own names. */
  formerNames: names.optional(),
  /** More that the submitter tells the members. It is opaque too. */
  note: z.string().max(limits.noteCharsMax).optional(),
  /** How long to wait for the requested peers. */
  agentReadyTimeoutMs: duration,
  /** Makes the plan a group: its only stage repeats without an end, and peers join and leave. */
  group: group.optional(),
})
