/** Limits of the core. Times are in milliseconds. */

import { assert } from './assert.ts'

export const limits = {
  /** The payload of one report, in UTF-16 units. */
  payloadCharsMax: 4 * 1024 * 1024,
  /** All payloads of one decision, in encoded bytes, because it is sent as one message. */
  reportsCharsMax: 28 * 1024 * 1024,
  /** The number of reports in one decision. */
  reportsMax: 16_384,
  /** A leader waits this long for editions, and repeats its question at this interval. */
  collectMs: 1000,
  collectAgainMs: 250,
  /** A question about one more process gets at least this long. */
  collectLeastMs: 300,
  /** It names up to this many processes. A longer one has a bit for each member. */
  collectNamesMax: 16,
  /** The last release of a plan waits this much longer. With the default heartbeats, a silent witness is lost before that. */
  lastCollectMs: 5000,
  /** Before an abort, members have this long to stop and give their final reports. With `collectMs`, an abort waits for 15 s. */
  stopMs: 14_000,
  /** Meanwhile the leader repeats its order at this interval, which also shows that it is still collecting. */
  stopAgainMs: 1000,
  /** The payload of a ready that is sent along with a vote. */
  promisedReadyCharsMax: 64 * 1024,
  /** The leader sends a proposal up to this size to every member itself: that is faster than passing it on. */
  directCharsMax: 48 * 1024,
  /** It also sends larger ones on a crowded host, or if members can't. Up to this size at once, because the copies wait in its memory. */
  crowdDirectCharsMax: 128 * 1024 * 1024,
  /** Roughly what a member's ID and name add to a proposal. */
  memberChars: 300,
  /** Copies of a larger proposal that each member sends. */
  spreadCopies: 2,
  /** If no copy arrives for this long, plus the time for its size at this rate, other members send it. */
  spreadPatienceMs: 250,
  spreadCharsPerMs: 125_000,
  /** The first copies may take this many times as long. */
  spreadFirstPatience: 4,
  /** After this many copies for one member, or this many waits in vain, members ask the leader itself. */
  spreadTriesMax: 2,
  spreadStallsMax: 3,
  /** In a large run, each wait in vain doubles the later ones, up to this factor. */
  spreadPatienceMax: 8,
  /** The first in line to replace the leader. They get its own report at once, and all others keep a link to them. */
  successors: 7,
  /** Up to this many peers are all linked to each other. A larger run is large: its peers take turns, and put off their walks (pace.ts). */
  smallRunMax: 16,
  /** Above this many peers, heartbeats and queries slow down in proportion, so that a leader gets no more pings in a second. */
  usualPaceMax: 256,
  /** In a large run, news from a member waits this long for each member, until the leader walks them all: 50 ms for 1,000. */
  walkEachMs: 0.05,
  /** Roughly the time to send a small message to one more member. */
  announceEachMs: 0.2,
  /** In a large run, a candidate's turn and the longest pause between quick pings are this share of the heartbeat interval. */
  largeTurnShare: 0.5,
  /** A packed heartbeat rounds its times to a step between these two: the smallest that leaves at most so many different rows. */
  packedStepMs: 100,
  packedStepMaxMs: 3200,
  packedRowsMax: 24,
  planCharsMax: 1024 * 1024,
  /** With the plan, it must fit into one request of a client. */
  noteCharsMax: 3 * 1024 * 1024,
  membersMax: 4096,
  /** In one decision: the members that it excludes, and those that changes have replaced during its stage. */
  exclusionsMax: 16_384,
  stagesMax: 1000,
  /** Remembered peers. Connected peers and members of the plan are always remembered. */
  peersMax: 4096,
  /** Ended plans whose decisions are kept for members that were away. Abandoned starts have the same limit of their own. */
  archivedPlansMax: 3,
  refusedPlansMax: 256,
  joinedPlansMax: 256,
  closedSubmitsMax: 256,
  /** Heartbeat settings without a plan. */
  idleHeartbeatMs: 1000,
  idleMissedThreshold: 3,
  /** A fresh peer listens this long for a leader before it stands for election. */
  firstElectionMs: 600,
  firstElectionSpreadMs: 400,
  /** It waits again after each peer that it meets, longer if it knows many; `meetingMaxMs` bounds the total. */
  meetingMs: 400,
  meetingTurnMs: 5000,
  /** Peers that look for a group take shorter turns, because the first in line may belong to a group that is ending. */
  seekingTurnMs: 1000,
  meetingEachMs: 20,
  meetingCrowdMaxMs: 3000,
  meetingMaxMs: 20_000,
  /** On a crowded host, turns are this many times as long while peers start. */
  crowdMeetingTurns: 4,
  /** Candidates wait for their turn plus a random time. All candidates after `electionTurnsMax` share the last turn. */
  electionTurnMs: 20,
  electionTurnsMax: 3,
  electionSpreadMs: 6,
  /** After a pre-vote request a peer waits at least this long before it stands itself. */
  prevoteGraceMs: 60,
  /** Wait between two campaigns; doubles after each failure. */
  campaignRetryMs: 60,
  campaignRetryMaxMs: 1000,
  /** After voting, a peer gives the candidate at least this long to win. */
  candidateGraceMs: 250,
  /** The same without a plan. During this time it also turns down candidates with a lower ballot. */
  idleGraceMs: 1000,
  /** How long a candidate waits for answers if no plan is running. */
  idlePatienceMs: 1500,
  /** A new peer that none of its peers answers stands again this many times, before it takes their silence for a yes. */
  unansweredCampaignsMax: 2,
  /** On a crowded host it waits longer, by this share of the time that connecting to all peers takes. */
  crowdPatienceShare: 0.25,
  /** A candidate that lacks processor time waits up to this many times as long as others. */
  starvedPatience: 8,
  /** Readiness changes within this time are gossiped together, as each gossip costs every peer several signed messages. */
  digestDelayMs: 250,
  /** With many members the time is this per member. Each heartbeat has a digest anyway. */
  digestDelayEachMs: 20,
  /**
   * Time between the proposal of a decision and the start that it announces. It covers members that learn of the decision
   * late, because of garbage collection or a busy CPU, say. The first start uses the maximum.
   */
  startLeadMinMs: 25,
  startLeadUnknownMs: 50,
  startLeadMaxMs: 500,
  /** The same for a start that all members have prepared for. */
  startLeadArmedMs: 100,
  /** The lead time is at least this many times the slowest recent accept, or the roll call before a load. */
  startLeadAccepts: 3,
  startLeadRollCallMaxMs: 2000,
  /** After a long stage the lead time may be longer: this share of the stage, up to the maximum. */
  startLeadShare: 0.1,
  startLeadSharedMaxMs: 100,
  /** A member that needs longer to prepare for a plan accepts its start anyway. */
  armMsMax: 10_000,
  /** On a crowded host it may take this many times as long as connecting to all peers. */
  crowdArmTurns: 4,
  /** Reminders of an open proposal come after 1, 2, 4, ... heartbeat intervals, up to this many. */
  repeatIntervalsMax: 8,
  /** After this many holders failed to send a value, all members are asked again what they accepted. */
  recallsMax: 3,
  /** A leaving leader waits this long for its open proposal. */
  leaveWaitMs: 500,
  /** A member that leaves a group waits this long for the decision that drops it: enough to replace a silent leader. */
  departMs: 5000,
  /** The leader of the last decision waits this much longer for a member than a barrier does, up to the maximum. */
  reconnectMs: 2000,
  farewellMaxMs: 60_000,
  /** Interval at which it asks members whether they have the decision. */
  farewellAgainMs: 250,
  /** A member asks that leader this often whether it is still there, and then asks the other members itself. */
  farewellMakerAsks: 4,
  /** A leader that leaves a group waits this long for others that leave too. */
  lingerMs: 50,
  /** A peer whose majority has ended gives up after this time without a leader, in which a newer list of members may still arrive. */
  hopelessMs: 1000,
  /** Nobody waits longer for a process whose host refuses connections. A firewall that is being reloaded refuses too. */
  refusedMs: 20_000,
  /** Meanwhile the peer tries again at this interval. After a longer gap between two refusals, the time begins anew. */
  refusalAgainMs: 1000,
  refusalGapMs: 5000,
  /** A returning peer fetches decisions at this rate, half of what the mesh lets a peer send. */
  returnCharsPerMs: 8000,
  /** It gives up if the plan hasn't asked for its name for this much longer than a member may be silent. */
  returnPatienceMs: 5000,
  /** A member whose work waits for a lease asks at this interval. */
  leaseAgainMs: 100,
  /** It gives up after this time, unless the plan has written a timeout. */
  leaselessMs: 30 * 60_000,
  /** A leader waits this share of a lease longer: clocks differ in speed, and the last operations take a moment. */
  leaseMarginShare: 0.05,
  /** A leader only announces the start of a load if it has heard a majority at most this long before all were armed. */
  rollCallMs: 100,
  /** A member that was asked to abort leaves the plan this long after the request, or after it last heard a collecting leader. */
  stopAloneMs: 3000,
  /** Interval for sending a submission again until a leader answers. */
  submitRetryMs: 500,
  /** The first pings to a new leader come quickly, to measure the clock offset. */
  quickPings: 10,
  quickPingMs: 40,
  /** They are left out on a host so crowded that connecting takes longer than this: they would only wait for each other. */
  quickPingsCrowdMsMax: 2000,
  offsetSamples: 16,
  offsetAgeMaxMs: 120_000,
  /** Two clocks may drift by this share of the elapsed time plus `driftMsMin`. A larger change is a jump. */
  driftMax: 0.001,
  /** Typical drift between the clocks of two hosts. */
  driftUsual: 0.00001,
  driftMsMin: 1,
  /** A leader that heard no majority for this many heartbeat intervals assumes that its own network failed. */
  deafIntervals: 2,
  /** A new leader continues the waits for silent members, unless it has had no heartbeat for this many times the usual silence. */
  unwatchedSilences: 3,
  /** A member is lost if a message that a barrier needs makes no progress for this long, or as long as the barrier waits for silence. */
  stuckMs: 60_000,
  /** The time between two signs of life counts for at most this share of that: it may have been an outage, or a pause. */
  stuckGapShare: 0.25,
  /** A slow message counts as still arriving for this long after its last piece. */
  receivingMs: 3000,
  /** In a large run, this many successors of the leader also query the members that don't answer it. They query and name this many. */
  secondOpinions: 2,
  secondOpinionMembersMax: 8,
  /** A decision lists the longest silences above this time: up to so many of each member, and in all. */
  listedSilenceMs: 5000,
  silencesEachMax: 100,
  silencesMax: 4096,
  /** A member that is heard again gets a heartbeat interval and this time to report before it may count as late. */
  reportMs: 250,
  /** A member isn't given up before a majority was heard since it was first queried; checked again after this time. */
  evidenceMs: 50,
  /** A step that is this late means that the process isn't getting enough CPU time. */
  lateMs: 20,
  /** A step that is this late means that the process was suspended, not that the others were silent. */
  pauseMs: 900,
} as const

assert(
  limits.electionTurnMs * limits.electionTurnsMax + limits.electionSpreadMs < limits.idleHeartbeatMs,
  'an election must fit between two heartbeats',
)
assert(limits.startLeadMinMs < limits.startLeadMaxMs, 'start lead bounds')
