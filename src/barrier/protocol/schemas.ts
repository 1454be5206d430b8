/**
 * The one schema for the types of the agreement: plans, decisions, messages, status. Whatever reads them from outside uses it:
 * the mesh, the commands, the result files. It refuses unknown fields, so a new field can't get lost on the way unnoticed.
 */

import { z } from 'zod'
import type { CoreStatus, Leaderless, PlanStatus } from '../interface.ts'
import { limits } from '../limits.ts'
import type { Decision, PathFault, StageReport, Unreported } from './decisions.ts'
import { NO_EDITION } from './editions.ts'
import { absentee, blamed, ending, exclusionReason, pathFault, policy, stopRequest } from './endings.ts'
import type { Message, ReadinessDigest, SubmitOutcome } from './messages.ts'
import type { Member, PlanRef } from './plans.ts'

const id = z.string().min(1).max(128)
const name = z.string().min(1).max(80)
const text = z.string().max(4096)
const time = z.number().finite()
const duration = z.number().finite().min(0)
const count = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER)
const term = z
  .number()
  .int()
  .min(0)
  .max(2 ** 48)
// A group has no last sequence, but never gets this far.
const sequence = term

const ballot = z.strictObject({ term, peer: z.string().max(128) })
const plan = z.strictObject({ number: count, uid: z.string().min(1).max(300) })
const member = z.strictObject({ peer: id, name, incarnation: id })
const members = z.array(member).max(limits.membersMax)
const packedMembers = z.string().max(limits.membersMax)
const peers = z.array(id).max(limits.membersMax)
const readyStatus = z.enum(['ok', 'failed'])
const payload = z.string().max(limits.payloadCharsMax)

const limitRule = z.enum(['always', 'unless_working', 'never']).optional()
const barrier = z.strictObject({
  policy,
  heartbeatIntervalMs: duration,
  missedThreshold: count,
  queryTimeoutMs: duration,
  queryRetries: count,
  lostAfterMs: duration.optional(),
  barrierTimeoutMs: duration,
  stragglerGraceMs: duration,
  timeoutRule: limitRule,
  graceRule: limitRule,
  untimed: z.boolean().optional(),
  rejoinMs: duration.optional(),
})
const stage = z.strictObject({
  barrierName: z.string().max(300),
  name: z.string().max(256),
  optional: z.boolean(),
  barrier,
  isLeased: z.boolean().optional(),
  loadMs: duration.optional(),
  isMadeUp: z.boolean().optional(),
})
const wanted = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('names'), names: z.array(name).max(limits.membersMax) }),
  z.strictObject({ kind: z.literal('count'), count: z.number().int().min(1).max(limits.membersMax) }),
  z.strictObject({ kind: z.literal('all') }),
])
const spec = z.strictObject({
  submission: id,
  hash: id,
  yaml: z.string().max(limits.planCharsMax),
  stages: z.array(stage).max(limits.stagesMax),
  wanted,
  formerNames: z.array(name).max(limits.membersMax).optional(),
  note: z.string().max(limits.noteCharsMax).optional(),
  agentReadyTimeoutMs: duration,
  group: z.strictObject({ size: z.number().int().min(1).max(limits.membersMax), isOpen: z.boolean() }).optional(),
})
const exclusion = z.strictObject({
  peer: id,
  ...blamed.shape,
  isSilent: z.literal(true).optional(),
  heardForMs: duration.optional(),
  lostAt: time.optional(),
  backAt: time.optional(),
  dueAt: time.optional(),
})
const report = z.strictObject({
  peer: id,
  name,
  sequence,
  status: readyStatus,
  payload,
  incarnation: id.optional(),
  serial: count.optional(),
  pass: count.optional(),
})
const reports = z.array(report).max(limits.reportsMax)
const silences = z
  .array(z.strictObject({ peer: id, name, from: time, until: time }))
  .max(limits.silencesMax)
  .optional()
const unreported = z
  .array(
    z.strictObject({
      peer: id,
      name,
      state: z.enum(['stopped', 'unknown']),
      forMs: duration.optional(),
      wasExcluded: z.literal(true).optional(),
    }),
  )
  .max(limits.exclusionsMax)
const decisionBase = { plan, sequence, ballot, leader: name, clock: name.optional(), toDateMs: time.optional() }
const names = z.array(name).max(limits.membersMax)
const lost = z.strictObject({ name, reason: z.enum(['left', 'lost', 'late', 'out of step']) })
const groupNote = z.strictObject({
  meetings: count,
  since: count,
  newcomers: members,
  attended: z.array(z.strictObject({ peer: id, name })).max(limits.membersMax),
  left: names,
  meeting: z
    .strictObject({ label: payload.nullable(), joined: names, lost: z.array(lost).max(limits.membersMax) })
    .nullable(),
})
const start = z.strictObject({
  kind: z.literal('start'),
  ...decisionBase,
  spec,
  members,
  startAt: time,
  armMs: duration,
})
const release = z.strictObject({
  kind: z.literal('release'),
  ...decisionBase,
  policy,
  members,
  ready: peers,
  excluded: z.array(exclusion).max(limits.exclusionsMax),
  reports,
  silences,
  waitedMs: duration,
  waitedFor: name.optional(),
  startAt: time,
  changes: sequence.optional(),
  lacksWitness: z.literal(true).optional(),
  lateByMs: duration.optional(),
  makeUp: z.strictObject({ pass: count, helpers: z.array(member).min(1).max(limits.membersMax) }).optional(),
  loadAfterMs: time.optional(),
  openedAt: time.optional(),
  electedAt: time.optional(),
  returned: z
    .array(member.extend({ at: time }))
    .max(limits.membersMax)
    .optional(),
  group: groupNote.optional(),
})
const decision = z.discriminatedUnion('kind', [
  start,
  release,
  z.strictObject({
    kind: z.literal('abort'),
    ...decisionBase,
    policy,
    members,
    ending,
    excluded: z.array(exclusion).max(limits.exclusionsMax),
    reports,
    at: time.optional(),
    electedAt: time.optional(),
    unreported: unreported.optional(),
    silences,
    changes: sequence.optional(),
  }),
])
const accepted = z.strictObject({ ballot, decision: decision.nullable() })
const readyNote = {
  sequence,
  status: readyStatus,
  payload,
  waitedMs: duration,
  stopped: ending.optional(),
  pass: count.optional(),
}
const awaited = z
  .array(z.strictObject({ peer: id, name, forMs: duration }))
  .max(limits.membersMax)
  .optional()
const digest = z.strictObject({
  plan,
  sequence,
  digestSequence: count,
  ready: peers,
  failed: peers,
  waiting: peers,
  dead: peers,
  awaited,
  silent: z
    .array(z.strictObject({ peer: id, forMs: duration, lostInMs: duration.optional() }))
    .max(limits.membersMax)
    .optional(),
  ended: peers.optional(),
})
const packedDigest = z.strictObject({
  digestSequence: count,
  stepMs: duration,
  rows: z.array(z.array(z.number().int().min(-1)).max(5)).max(limits.membersMax),
  codes: z.string().max(limits.membersMax),
})
const outcome = z.discriminatedUnion('status', [
  z.strictObject({ status: z.literal('accepted'), plan }),
  z.strictObject({ status: z.literal('busy'), plan: plan.nullable(), detail: text }),
  z.strictObject({
    status: z.literal('refused'),
    detail: text,
    gathered: z.strictObject({ leader: member, peers }).exactOptional(),
  }),
])

const electionMessages = [
  z.strictObject({
    type: z.literal('prevote'),
    ballot,
    plan: plan.nullable(),
    sequence,
    unanswered: packedMembers.optional(),
  }),
  z.strictObject({
    type: z.literal('prevote_reply'),
    ballot,
    granted: z.boolean(),
    leader: ballot.nullable(),
    promised: ballot,
    known: count,
  }),
  z.strictObject({
    type: z.literal('vote'),
    ballot,
    plan: plan.nullable(),
    sequence,
    inFull: z.boolean(),
  }),
  z.strictObject({
    type: z.literal('promise'),
    ballot,
    plan: plan.nullable(),
    sequence,
    accepted: accepted.nullable(),
    ready: z.strictObject(readyNote).nullable(),
    sinceLoadMs: time.optional(),
    planMax: count,
  }),
  z.strictObject({ type: z.literal('reject'), ballot, promised: ballot }),
  z.strictObject({ type: z.literal('handover'), ballot }),
  z.strictObject({ type: z.literal('leave'), stopped: z.strictObject({ plan, ending: stopRequest }).optional() }),
] as const

const consensusMessages = [
  z.strictObject({ type: z.literal('propose'), ballot, decision }),
  z.strictObject({ type: z.literal('remind'), ballot, plan, sequence, origin: ballot }),
  z.strictObject({ type: z.literal('pass'), ballot, plan, sequence, to: z.array(id).max(limits.spreadCopies) }),
  z.strictObject({ type: z.literal('relay'), ballot, decision }),
  z.strictObject({ type: z.literal('accept'), ballot, plan, sequence }),
  z.strictObject({
    type: z.literal('refuse'),
    ballot,
    plan,
    reason: text,
    accepted: z.boolean(),
    leftAt: sequence.optional(),
    path: pathFault.optional(),
    stopped: ending.optional(),
    busyWith: plan.nullable(),
    planMax: count,
  }),
  z.strictObject({ type: z.literal('decided'), ballot, plan, sequence, startAt: time.nullable() }),
  z.strictObject({ type: z.literal('catchup'), plan, sequence }),
  z.strictObject({ type: z.literal('decision'), decision, startAt: time.nullable() }),
] as const

const stageNote = z.strictObject({
  sequence,
  isArmed: z.boolean(),
  sinceLoadMs: time.optional(),
  idleMs: duration.optional(),
})

const memberMessages = [
  z.strictObject({
    type: z.literal('ping'),
    sentAt: time,
    plan: plan.nullable(),
    sequence,
    planMax: count,
    stage: stageNote.optional(),
    echo: z.strictObject({ ballot, sentAt: time }).optional(),
    stopped: ending.optional(),
    isReady: z.literal(true).optional(),
    receivedMs: duration.optional(),
    hears: peers.optional(),
  }),
  z.strictObject({ type: z.literal('load_start'), ballot, plan, sequence, startAt: time }),
  z.strictObject({
    type: z.literal('pong'),
    ballot,
    pingSentAt: time,
    receivedAt: time,
    sentAt: time,
    toDateMs: time.optional(),
    plan: plan.nullable(),
    sequence,
    planMax: count,
    readyKnown: z.boolean(),
    lateKnown: z.array(sequence).max(limits.stagesMax),
    lease: z.strictObject({ forMs: duration, outlastMs: duration }).optional(),
  }),
  z.strictObject({
    type: z.literal('heartbeat'),
    ballot,
    plan: plan.nullable(),
    sequence,
    planMax: count,
    digest: digest.nullable(),
    clock: z.strictObject({ peer: id, offsetMs: time, errorMs: duration }).nullable(),
    foundedAt: time.optional(),
    vacant: names.optional(),
    changes: sequence.optional(),
    silentMs: z.array(duration).max(limits.membersMax).optional(),
    packed: packedDigest.optional(),
  }),
  z.strictObject({ type: z.literal('ready'), plan, ...readyNote }),
  z.strictObject({ type: z.literal('paused'), fromMs: duration, untilMs: duration }),
  z.strictObject({ type: z.literal('query'), nonce: count }),
  z.strictObject({ type: z.literal('answer'), nonce: count, plan: plan.nullable() }),
  z.strictObject({ type: z.literal('submit'), spec }),
  z.strictObject({ type: z.literal('withdraw'), submission: id, ending: stopRequest }),
  z.strictObject({ type: z.literal('submit_reply'), submission: id, outcome }),
  z.strictObject({ type: z.literal('abort_request'), plan, ending }),
] as const

const wantedEditions = z
  .array(member.extend({ sequence, after: count.or(z.literal(NO_EDITION)) }))
  .max(limits.reportsMax)

const ended = z
  .array(member.omit({ name: true }))
  .max(limits.membersMax)
  .optional()

const editionMessages = [
  z.strictObject({ type: z.literal('stop'), ballot, plan, sequence, ending }),
  z.strictObject({
    type: z.literal('collect'),
    ballot,
    plan,
    nonce: count,
    wanted: wantedEditions,
    packed: z
      .array(z.strictObject({ sequence, members: packedMembers }))
      .max(limits.stagesMax)
      .optional(),
  }),
  z.strictObject({ type: z.literal('editions'), plan, nonce: count, reports, ended }),
  z.strictObject({
    type: z.literal('deposit'),
    plan,
    sequence,
    serial: count.optional(),
    pass: count.optional(),
    status: readyStatus,
    payload,
  }),
  z.strictObject({ type: z.literal('deposited'), plan, sequence }),
] as const

const groupMessages = [
  z.strictObject({
    type: z.literal('join'),
    isFree: z.boolean(),
    returning: z.strictObject({ plan, sequence, isArmed: z.boolean(), ended }).optional(),
  }),
  z.strictObject({ type: z.literal('welcome'), start, latest: release.nullable() }),
  z.strictObject({ type: z.literal('name_taken') }),
  z.strictObject({ type: z.literal('farewell'), plan, sequence }),
  z.strictObject({ type: z.literal('farewell_reply'), plan, sequence }),
  z.strictObject({ type: z.literal('depart'), plan }),
  z.strictObject({ type: z.literal('dissolve'), plan }),
] as const

const message: z.ZodType<Message> = z.discriminatedUnion('type', [
  ...electionMessages,
  ...consensusMessages,
  ...memberMessages,
  ...editionMessages,
  ...groupMessages,
])

const leaderless = z.strictObject({
  plan,
  sinceMs: time,
  members: count,
  missing: z.array(absentee),
  unheard: names.optional(),
  givesUpInMs: time.nullable(),
  next: z.enum(['quorum_lost', 'unilateral']),
})

const status = z.strictObject({
  self: member,
  role: z.enum(['leader', 'candidate', 'follower']),
  term,
  leader: z.strictObject({ peer: id, name }).nullable(),
  plan: plan.nullable(),
  sequence,
  stage: z.string().nullable(),
  policy: policy.optional(),
  members,
  ready: peers,
  submissions: z.array(id),
  unilateral: z.boolean(),
  leaderless: leaderless.nullable(),
  awaited,
  vacant: names.optional(),
  peers: z.array(
    z.strictObject({
      member,
      connected: z.boolean(),
      lastHeardMs: time,
      pause: z.strictObject({ fromMs: time, untilMs: time }).optional(),
    }),
  ),
  clock: z.strictObject({ offsetMs: time, roundTripMs: time }).nullable(),
  rejected: z.record(z.string(), count),
})

/** Each is checked against the type that it stands for. */
interface Schemas {
  readonly plan: z.ZodType<PlanRef>
  readonly members: z.ZodType<readonly Member[]>
  readonly policy: typeof policy
  readonly exclusionReason: typeof exclusionReason
  readonly pathFault: z.ZodType<PathFault>
  readonly ending: typeof ending
  readonly stopRequest: typeof stopRequest
  readonly report: z.ZodType<StageReport>
  readonly decision: z.ZodType<Decision>
  readonly unreported: z.ZodType<readonly Unreported[]>
  readonly digest: z.ZodType<ReadinessDigest>
  readonly outcome: z.ZodType<SubmitOutcome>
  readonly planStatus: z.ZodType<PlanStatus>
  readonly leaderless: z.ZodType<Leaderless>
  readonly status: z.ZodType<CoreStatus>
  readonly message: z.ZodType<Message>
}

export const schemas: Schemas = {
  plan,
  members,
  policy,
  exclusionReason,
  pathFault,
  ending,
  stopRequest,
  report,
  decision,
  unreported,
  digest,
  outcome,
  planStatus: z.enum(['completed', 'aborted', 'quorum_lost', 'excluded']),
  leaderless,
  status,
  message,
}
