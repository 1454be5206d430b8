/** Members' reports, and the decisions about them. The times of a decision are in the clock of its `ballot.peer`. */

import { z } from 'zod'
import { limits } from '../limits.ts'
import { blamed, ending } from './endings.ts'
import { type Ballot, ballot, member, members, plan, policy, spec } from './plans.ts'
import {
  count,
  type Data,
  duration,
  id,
  mark,
  name,
  names,
  payload,
  peers,
  perMember,
  sequence,
  time,
} from './values.ts'

export type Exclusion = Data<typeof exclusion>
const exclusion = z.strictObject({
  peer: id,
  ...blamed.shape,
  /** Only if the drivers keep editions: it was lost without timely proof that its process had ended, so it may have worked on. */
  isSilent: mark,
  /** For each lost member, if the drivers keep editions: from the start of the stage's load to its last sign of life. */
  heardForMs: duration.optional(),
  /** With `rejoin`: its last sign of life. */
  lostAt: time.optional(),
  /** Only if a change has replaced it: when the new process was admitted, and when `rejoin` was over. */
  backAt: time.optional(),
  dueAt: time.optional(),
})
const excluded = z.array(exclusion).max(limits.exclusionsMax)

/** A time in which a member didn't answer the leader. */
export type Silence = Data<typeof silence>
const silence = z.strictObject({ peer: id, name, from: time, until: time })
const silences = z.array(silence).max(limits.silencesMax)

export type ReadyStatus = Data<typeof readyStatus>
export const readyStatus = z.enum(['ok', 'failed'])

/** One member's results of one stage, as part of a decision. */
export type StageReport = Data<typeof report>
const report = z.strictObject({
  peer: id,
  name,
  /** The stage that it reports: that of the decision, or an earlier one if a straggler reported late. */
  sequence,
  status: readyStatus,
  payload,
  /** The process that did the work. Only if the drivers keep editions. */
  incarnation: id.optional(),
  /** Only in an edition: a report of the work so far. A higher serial replaces it, and so does the final report, which has none. */
  serial: count.optional(),
  /** Only from a helper: the `pass` of its make-up. The report has all its work in the stage, and replaces those of earlier passes. */
  pass: count.optional(),
})
export const reports = z.array(report).max(limits.reportsMax)

/** Members that have finished their own share of a stage go back to work, for those that were excluded. */
export type MakeUp = Data<typeof makeUp>
const makeUp = z.strictObject({
  /** Counts the make-ups of one stage from 1. */
  pass: count,
  helpers: members.min(1),
})

/** A process that has taken the name of a lost member, and when it was admitted. */
export type Returned = Data<typeof returned>
const returned = member.extend({ at: time })

export type MeetingNote = Data<typeof meetingNote>
const meetingNote = z.strictObject({
  /** The label that counts; null if the members don't agree on one, so that none is in step. */
  label: payload.nullable(),
  joined: names,
  lost: perMember(z.strictObject({ name, reason: z.enum(['left', 'lost', 'late', 'out of step']) })),
})

/** The state of a group after a decision. With the decision's `members` it is complete, so earlier decisions can be forgotten. */
export type GroupNote = Data<typeof groupNote>
const groupNote = z.strictObject({
  /** Meetings so far. */
  meetings: count,
  /** The first sequence after the last meeting. A ready for it, or for a later one, counts for the next meeting. */
  since: count,
  /** The next meeting waits for them, and makes them members. Until then they don't vote. */
  newcomers: members,
  /** Members that were in step at the last meeting, sorted by name, and the names of those that have left since. */
  attended: perMember(z.strictObject({ peer: id, name })),
  left: names,
  /** Null if the decision only changes the members. */
  meeting: meetingNote.nullable(),
})

/** A member that hasn't ended its part in an aborted plan with a final report. */
export type Unreported = Data<typeof unreportedMember>
const unreportedMember = z.strictObject({
  peer: id,
  name,
  /** `stopped`: it has confirmed that its work is over, or its process has ended. `unknown`: it may still be working. */
  state: z.enum(['stopped', 'unknown']),
  /** Only if a lease or the common end limits the load of an unknown member: it ends this long after the decision's `at`. */
  forMs: duration.optional(),
  /** `best_effort` has excluded it before the running stage, and it may have gone on alone. */
  wasExcluded: mark,
})
export const unreported = z.array(unreportedMember).max(limits.exclusionsMax)

/** How the times of a decision become dates. Outside the core they are dates already: `dated` in plan/dating.ts lists every time. */
export type Dating = Pick<Decision, 'clock' | 'toDateMs'>

const ofEveryDecision = {
  plan,
  sequence,
  /** Ballot and name of the leader that first proposed this decision. */
  ballot,
  leader: name,
  /** The name of the agent on whose clock the dates are. Missing if that is the decision's leader. */
  clock: name.optional(),
  /** Add it to a time of the decision to get a date. Missing for 0. */
  toDateMs: time.optional(),
}

/** Sequence 0. Fixes the plan and its roster. */
export type StartDecision = Data<typeof start>
export const start = z.strictObject({
  kind: z.literal('start'),
  ...ofEveryDecision,
  spec,
  members,
  /** When stage 1 starts. The message `decided` may announce a later time. */
  startAt: time,
  /** How long a member may prepare for the plan before it accepts. */
  armMs: duration,
})

export type ReleaseDecision = Data<typeof release>
export const release = z.strictObject({
  kind: z.literal('release'),
  ...ofEveryDecision,
  policy,
  /** Members of the next sequence. */
  members,
  /** Members that were ready. Contains all of `members` under `all_or_nothing` and `majority`. */
  ready: peers,
  excluded,
  reports,
  /** The silences of over 5 s in this stage. Missing if there were none. */
  silences: silences.optional(),
  /** From the first ready to the proposal. */
  waitedMs: duration,
  /** The name of the member that came last, if most of that wait was for it. */
  waitedFor: name.optional(),
  /** When the next stage starts. The message `decided` may announce a later time. */
  startAt: time,
  /** The number of changes that the plan had before this decision; missing for none. */
  changes: sequence.optional(),
  /** A member didn't answer the question for editions in time, so later decisions may carry more work of dropped processes. */
  lacksWitness: mark,
  /**
   * Only in a change: for how long the stage of `sequence` had run at `startAt`. A change releases nothing. It admits `returned`,
   * drops `excluded`, and keeps the reports that these had given, and the editions of all lost members.
   */
  lateByMs: duration.optional(),
  /** Only in a change that takes the place of a release. It admits nobody, and its policy has chosen `ready` and `excluded`. */
  makeUp: makeUp.optional(),
  /** Only in a change, if the stage's load has its common start: how long after the stage it began. */
  loadAfterMs: time.optional(),
  /** With `returned`: when the stage began. */
  openedAt: time.optional(),
  /** If the leader was elected during the stage: when. */
  electedAt: time.optional(),
  /** In a barrier's release: the members that changes have admitted during its stage. It also repeats their `excluded` and `reports`. */
  returned: perMember(returned).optional(),
  /** Only in a group. */
  group: groupNote.optional(),
})

/** A field without a comment is as in a release. */
export type AbortDecision = Data<typeof abort>
const abort = z.strictObject({
  kind: z.literal('abort'),
  ...ofEveryDecision,
  policy,
  members,
  ending,
  excluded,
  reports,
  /** When it was proposed. Missing in older result folders. */
  at: time.optional(),
  electedAt: time.optional(),
  /** All other members have reported. Missing in the decisions of older result folders. */
  unreported: unreported.optional(),
  silences: silences.optional(),
  changes: sequence.optional(),
})

export type Decision = Data<typeof decision>
export const decision = z.discriminatedUnion('kind', [start, release, abort])

export interface Accepted {
  readonly ballot: Ballot
  readonly decision: Decision
}
