/** Bugs in policies, in a peer's way through its plan, and in how plans begin. */

import { edit, type Mutation } from '../mutation.ts'

export const liesOfPlans: readonly Mutation[] = [
  {
    name: 'half of an even number is a majority',
    edits: [edit('plan/policy.ts', 'Math.floor(count / 2) + 1', 'Math.floor((count + 1) / 2)')],
  },
  {
    name: 'an accepted value is not proposed again',
    edits: [edit('plan/leader.ts', '  if (carried !== null) return carried.decision\n', '')],
  },
  {
    name: 'a requested abort replaces an accepted value',
    from: 4110,
    edits: [
      edit(
        'plan/leader.ts',
        '  if (carried !== null) return carried.decision\n  if (plan.abortReason !== null) return abort(step, plan, lead, plan.abortReason, [])\n',
        '  if (plan.abortReason !== null) return abort(step, plan, lead, plan.abortReason, [])\n  if (carried !== null) return carried.decision\n',
      ),
    ],
  },
  {
    name: 'the members never change',
    from: 6640,
    edits: [edit('plan/course.ts', "  if (decision.kind !== 'abort') plan.members = decision.members\n", '')],
  },
  {
    name: 'a ready of an earlier stage counts for the open one',
    edits: [
      edit('plan/member.ts', ' && !isLateReport(plan, from, message.sequence)) {', ' && message.sequence < 0) {'),
      edit(
        'plan/member.ts',
        '  keepReport(step, plan, from, { ...message, sequence })\n}',
        '  keepReport(step, plan, from, { ...message, sequence: plan.openSequence })\n}',
      ),
    ],
  },
  {
    name: 'a straggler stays after its exclusion',
    edits: [
      edit(
        'plan/policy.ts',
        "return release(ready, ready, exclusions(standings, ['dead', 'left', 'failed', 'waiting']))",
        "return release(standings, ready, exclusions(standings, ['dead', 'left', 'failed', 'waiting']))",
      ),
    ],
  },
  {
    name: 'a leader drops a start that it must propose again',
    from: 5000,
    edits: [
      edit(
        'plan/leader.ts',
        "decision.kind !== 'start' || !sameBallot(ballot, decision.ballot)) return false",
        "decision.kind !== 'start') return false",
      ),
    ],
  },
  {
    name: 'majority does not wait for its stragglers',
    edits: [
      edit(
        'plan/policy.ts',
        'waiting.length === 0 || overdue || now >= graceEnd',
        'waiting.length === 0 || overdue || now >= 0',
      ),
    ],
  },
  {
    name: 'all_or_nothing counts a failed member as ready',
    edits: [
      edit(
        'plan/policy.ts',
        "const lost = exclusions(standings, ['dead', 'left', 'failed'])\n  if (lost.length > 0) return agentsOut(",
        "const lost = exclusions(standings, ['dead', 'left'])\n  if (lost.length > 0) return agentsOut(",
      ),
    ],
  },
  {
    name: 'best_effort waits for the dead',
    edits: [
      edit(
        'plan/policy.ts',
        "const live = standings.filter((member) => member.state !== 'dead' && member.state !== 'left')",
        'const live = standings',
      ),
    ],
  },
  {
    name: 'a member that waits gives up at once when it has no leader',
    edits: [
      edit(
        'plan/giving-up.ts',
        'Math.max(plan.waitingSince + timeoutMs, state.leaderlessSince',
        'Math.max(plan.waitingSince, state.leaderlessSince',
      ),
    ],
  },
  {
    name: 'a member that has waited long gives up as soon as it loses its leader',
    edits: [
      edit(
        'plan/giving-up.ts',
        'Math.max(plan.waitingSince + timeoutMs, state.leaderlessSince + Math.max(leaderlessMs, awaitedMs))',
        'plan.waitingSince + timeoutMs',
      ),
    ],
  },
  {
    name: 'a member uses the timeout of another stage',
    edits: [
      edit(
        'plan/giving-up.ts',
        'const timeoutMs = stage?.barrier.barrierTimeoutMs ??',
        'const timeoutMs = stageAt(plan, 1)?.barrier.barrierTimeoutMs ??',
      ),
    ],
  },
  {
    name: 'the others wait for a member that has left the plan',
    from: 3500,
    edits: [edit('plan/leader.ts', "(known?.verdict === 'left' || plan.gone.has(peer))", "known?.verdict === 'left'")],
  },
  {
    name: 'a requested abort is lost with the leader',
    story: '29-abort-request.txt',
    edits: [
      edit(
        'plan/member.ts',
        '  if (plan !== null && plan.abortReason !== null) askAbort(step, plan.abortReason)\n',
        '',
      ),
    ],
  },
  {
    name: "a peer outside the plan can't request its abort",
    story: '29-abort-request.txt',
    edits: [edit('plan/aborting.ts', '?? plan?.ref ?? state.leaderPlan', '?? plan?.ref ?? null')],
  },
  {
    name: 'a late ping makes a free peer look busy',
    story: '43-late-ping.txt',
    edits: [
      edit('plan/member.ts', 'known.plan = planUnderWay(state, from, message.plan)', 'known.plan = message.plan'),
    ],
  },
  {
    name: 'a busy peer needs a leader to say that it is busy',
    story: '44-busy-without-a-leader.txt',
    edits: [edit('plan/submission.ts', 'state.leader === null ? busyWith(state) : undefined', 'undefined')],
  },
  {
    name: 'a member of another plan without a leader counts as free',
    story: '44-busy-without-a-leader.txt',
    edits: [
      edit(
        'agreement/consensus.ts',
        'if (known !== undefined && plan === null) known.plan',
        'if (known?.plan) known.plan',
      ),
    ],
  },
  {
    name: 'a leader keeps gathering agents for a withdrawn plan',
    story: '45-withdrawn.txt',
    edits: [edit('plan/submission.ts', '  if (gathers) closeGathering(step, lead, outcome)\n', '')],
  },
  {
    name: 'a withdrawn plan keeps running if it has begun',
    story: '45-withdrawn.txt',
    edits: [
      edit('plan/submission.ts', '  if (plan?.spec.submission === submission) plan.abortReason ??= ending\n', ''),
      edit(
        'plan/submission.ts',
        '  if (state.plan?.spec.submission === submission) askAbort(step, ending, state.plan.ref)\n  else if (',
        '  if (',
      ),
    ],
  },
  {
    name: 'a leader never asks again for a ready that was lost',
    story: '28-lost-ready.txt',
    edits: [
      edit(
        'plan/member.ts',
        'lead.proposal !== null || isHeld\n',
        'lead.proposal !== null || isHeld || known.connected\n',
      ),
    ],
  },
  {
    name: 'the progress of another barrier is shown',
    edits: [
      edit('plan/member.ts', '  if (digest.sequence !== plan.openSequence) return\n  const held', '  const held'),
    ],
  },
  {
    name: 'an answer from the leader of another plan proves that the own leader is alive',
    story: '27-unknown-outcome.txt',
    edits: [
      edit(
        'plan/member.ts',
        'if (plan === null || samePlan(plan.ref, message.plan)) state.leaderHeardAt = now',
        'state.leaderHeardAt = now',
      ),
    ],
  },
  {
    name: 'without a quorum, peers continue alone under every policy',
    edits: [
      edit('plan/giving-up.ts', "stageAt(plan, plan.position)?.barrier.policy === 'best_effort'", 'plan.position > 0'),
      edit(
        'plan/course.ts',
        "  assert(stage?.barrier.policy === 'best_effort', 'only best_effort is released without the others')\n",
        '',
      ),
    ],
  },
  {
    name: 'the end of a plan hides that a peer continued alone',
    edits: [edit('plan/course.ts', 'ending, unilateral, reports,', 'ending, unilateral: false, reports,')],
  },
  {
    name: 'two decisions contain the same report',
    edits: [edit('plan/course.ts', '  dropCarried(plan, decision)\n  plan.waits', '  plan.waits')],
  },
  {
    name: 'a leader that cannot reach a majority keeps its place',
    edits: [edit('plan/leader.ts', 'if (!quorumReachable(step, plan)) {', 'if (state.left) {')],
  },
  {
    name: "members don't report again to a new leader",
    from: 1700,
    edits: [
      edit('core.ts', '      reportToNewLeader(step)\n', ''),
      edit(
        'plan/member.ts',
        '  if (!message.readyKnown && isLost(plan, plan.openSequence, message)) sendReady(step)\n',
        '',
      ),
      edit('leadership/voting.ts', 'ready: smallReady(step), planMax', 'ready: null, planMax'),
    ],
  },
  {
    name: 'a stage starts late because a clock jumped',
    edits: [
      edit('plan/course.ts', 'Math.min(startAt, now + limits.startLeadMaxMs), offsetToPlan', 'startAt, offsetToPlan'),
    ],
  },
  {
    name: 'messages of an older incarnation are accepted',
    edits: [edit('core.ts', 'known.member.incarnation !== incarnation', 'incarnation === null')],
  },
  {
    name: 'a peer without a leader waits for ever',
    edits: [edit('plan/giving-up.ts', ', patienceEndsAt(state, plan))', ', NEVER)')],
  },
  {
    name: 'a leader counts as silent as soon as heartbeats get shorter',
    from: 4700,
    edits: [
      edit(
        'plan/course.ts',
        '  if (silenceMs(state) >= silenceBeforeMs) return\n',
        '  if (silenceMs(state) >= 0) return\n',
      ),
    ],
  },
  {
    name: 'excluded members continue',
    edits: [
      edit(
        'plan/course.ts',
        'else if (!isNamed(decision.members, state.self)) ',
        'else if (decision.members.length === 0) ',
      ),
    ],
  },
  {
    name: 'agent_barrier_timeout is counted from the last ready',
    edits: [edit('plan/policy.ts', 'first === null || readyAt < first', 'first === null || readyAt > first')],
  },
  {
    name: 'an optional failure counts as a failure',
    edits: [
      edit('plan/leader.ts', "report?.status === 'failed' && stage?.optional !== true", "report?.status === 'failed'"),
    ],
  },
  {
    name: 'a plan is called accepted before its start is decided',
    edits: [edit('plan/submission.ts', " || plan.decisions[0]?.kind !== 'start') return", ') return')],
  },
  {
    name: 'a leader whose connection has closed is followed again by its last heartbeat',
    story: '32-late-heartbeat.txt',
    edits: [edit('core.ts', '  step.state.silentLeader = step.state.leader\n', '')],
  },
  {
    name: 'the last heartbeat of a dead peer revives it',
    story: '32-late-heartbeat.txt',
    edits: [edit('leadership/liveness.ts', '  if (!known.connected) return\n', '')],
  },
  {
    name: 'a leader that leaves begins its plan first',
    story: '34-leaves-while-proposing.txt',
    edits: [
      edit('core.ts', 'if (needsEverybody(lead, proposal)) giveUpOwnStart(step, lead.ballot, proposal)\n    else ', ''),
    ],
  },
  {
    name: 'a leader that leaves does not wait for its release',
    story: '34-leaves-while-proposing.txt',
    edits: [edit('core.ts', 'now < leaving.since + paced(state, limits.leaveWaitMs)', 'now < leaving.since')],
  },
  {
    name: 'a busy peer is chosen again and again',
    edits: [edit('agreement/consensus.ts', '  known.plan = message.busyWith\n', '')],
  },
  {
    name: 'a start that is only proposed counts as a running plan',
    edits: [
      edit(
        'plan/submission.ts',
        "plan?.decisions[0]?.kind !== 'start') return undefined",
        'plan === null) return undefined',
      ),
    ],
  },
  {
    name: 'a leader that hears late of a submission outwaits its submitter',
    story: '52-leader-hears-late.txt',
    edits: [edit('plan/submission.ts', 'agentReadyTimeoutMs: Math.max(0, deadlineAt - step.now)', '')],
  },
  {
    name: 'a member relies on its leader although that one stands for election',
    story: '53-leader-stands-again.txt',
    edits: [edit('leadership/voting.ts', ' && state.leader?.peer !== from', '')],
  },
  {
    name: 'a new leader starts a plan without the word of the leader that proposed it',
    story: '54-given-up-start.txt',
    edits: [
      edit('plan/leader.ts', 'awaitsProposer(step, plan, lead, carried) ? null : carried.decision', 'carried.decision'),
    ],
  },
  {
    name: 'a submission is accepted when another one is',
    edits: [edit('plan/submission.ts', ' && state.plan.spec.submission === submission) {', ') {')],
  },
  {
    name: 'an abandoned start counts as a started plan',
    edits: [
      edit(
        'plan/submission.ts',
        "ended.submission === submission && ended.decisions[0]?.kind === 'start')",
        'ended.submission === submission)',
      ),
    ],
  },
  {
    name: 'the outcome of a submission is reported repeatedly',
    edits: [
      edit('plan/submission.ts', 'if (step.state.submits.delete(submission)', 'if (step.state.submits.has(submission)'),
    ],
  },
  {
    name: 'a plan begins with one agent too few',
    edits: [edit('plan/submission.ts', 'present.length < wanted.count)', 'present.length < wanted.count - 1)')],
  },
  {
    name: 'a stage is run with the members of the start',
    edits: [
      edit(
        'plan/course.ts',
        '(plan.decisions[plan.position - 1]?.members ?? plan.members)',
        '(plan.decisions[0]?.members ?? [])',
      ),
    ],
  },
  {
    name: 'a working peer reports a waiting time',
    edits: [edit('plan/course.ts', 'const waited = !plan.running && ', 'const waited = ')],
  },
  {
    name: 'the stage of an excluded member keeps running',
    edits: [
      edit(
        'plan/course.ts',
        "    step.emit({ type: 'cancel_stage', plan: plan.ref, sequence: plan.position, ending })\n",
        '',
      ),
    ],
  },
  {
    name: 'a peer that continues alone repeats its reports',
    edits: [edit('plan/course.ts', '  dropCarried(plan, decision)\n  step.emit', '  step.emit')],
  },
  {
    name: 'results that no decision contains are dropped at the end',
    edits: [edit('plan/course.ts', 'heldReports(plan, Math.max(plan.openSequence, plan.position))', '[]')],
  },
  {
    name: 'a leader that lacks an accepted value chooses another one',
    edits: [
      edit(
        'plan/leader.ts',
        'return recall(step, plan, lead, ballot) ? false : doWithoutHolders(plan, lead, ballot) || callVote(step)',
        'recall(step, plan, lead, ballot)',
      ),
    ],
  },
  {
    name: 'a leader waits for a value that nobody has',
    edits: [
      edit(
        'plan/leader.ts',
        'recall(step, plan, lead, ballot) ? false : doWithoutHolders(plan, lead, ballot) || callVote(step)',
        'recall(step, plan, lead, ballot) && false',
      ),
    ],
  },
  {
    name: 'an abort names another policy than that of its stage',
    edits: [
      edit(
        'plan/leader.ts',
        "stageAt(plan, Math.max(1, plan.openSequence))?.barrier.policy ?? 'all",
        "undefined ?? 'all",
      ),
    ],
  },
  {
    name: 'a release does not say how long members have waited',
    edits: [edit('plan/waited.ts', 'Math.max(0, now - (firstReady(standings) ?? now))', '0')],
  },
  {
    name: 'a failed member is shown as ready',
    story: '30-progress.txt',
    edits: [edit('plan/leader.ts', "ready: inState('ready'),", "ready: inState('ready', 'failed'),")],
  },
  {
    name: "a member that left isn't shown as lost",
    story: '30-progress.txt',
    edits: [edit('plan/leader.ts', "dead: inState('dead', 'left'),", "dead: inState('dead'),")],
  },
  {
    name: 'readiness is only reported with the next heartbeat',
    story: '30-progress.txt',
    edits: [edit('plan/leader.ts', '[lead.digestAt, lead.recheckAt,', '[lead.recheckAt,')],
  },
  {
    name: 'a value that was proposed for one sequence is kept for the next',
    edits: [edit('plan/course.ts', '  plan.known = null\n', '')],
  },
  {
    name: 'a peer keeps what it prepared for an abandoned start',
    edits: [edit('plan/course.ts', " else step.emit({ type: 'plan_withdrawn', plan: plan.ref })\n", '\n')],
  },
]
