/** One line of text per input, output and message, for golden traces and replays. */

import { describeEnding } from '../../src/barrier/ending-words.ts'
import type { Input, Output } from '../../src/barrier/interface.ts'
import { showBallot } from '../../src/barrier/protocol/ballot.ts'
import type { Decision, Exclusion, StageReport } from '../../src/barrier/protocol/decisions.ts'
import type { AcceptedNote, Message, WantedEdition } from '../../src/barrier/protocol/messages.ts'
import type { Member, PeerId, PlanRef } from '../../src/barrier/protocol/plans.ts'
import { isChange } from '../../src/barrier/protocol/slots.ts'

/** Returns an input of the core as one line of text, for traces. */
export function showInput(input: Input): string {
  switch (input.type) {
    case 'tick':
    case 'leave':
    case 'keeps_editions':
    case 'join':
      return input.type
    case 'editions':
      return `editions #${input.nonce} ${showReports(input.reports)}`
    case 'connecting':
      return `connecting ${input.isConnecting}`
    case 'message':
      return `${input.from} says ${showMessage(input.message)}`
    case 'crowd':
      return `crowd ${input.crowd.connectMs}`
    case 'peer_up':
      return `peer_up ${input.member.peer}`
    case 'peer_down':
    case 'unreachable':
    case 'receiving':
      return `${input.type} ${input.peer}`
    case 'path_tried':
      return `path_tried ${input.peer} ${input.largePackets}`
    case 'evidence':
      return `evidence ${input.peer} ${input.evidence.kind}`
    case 'submit':
      return `submit ${input.spec.submission}`
    case 'abort':
      return `abort "${describeEnding(input.ending)}"`
    case 'withdraw':
      return `withdraw ${input.submission} "${describeEnding(input.ending)}"`
    case 'ready':
    case 'deposit':
      return `${input.type} ${at(input.plan, input.sequence)} ${input.status}`
    case 'load_armed':
    case 'working':
      return `${input.type} ${at(input.plan, input.sequence)}`
    case 'armed':
      return `armed ${input.plan.uid}`
  }
}

/** Returns an output of the core as one line of text, for traces. */
export function showOutput(output: Output): string {
  switch (output.type) {
    case 'send':
      return `to ${output.to}: ${showMessage(output.message)}`
    case 'broadcast':
      return `to all: ${showMessage(output.message)}`
    case 'probe':
      return `probe ${output.peer}`
    case 'plan_proposed':
    case 'plan_started':
      return `${output.type} ${output.plan.uid} ${names(output.decision.members)}`
    case 'plan_withdrawn':
      return `plan_withdrawn ${output.plan.uid}`
    case 'plan_elsewhere':
      return `plan_elsewhere ${output.plan.uid}${output.isReturning ? ' returning' : ''}`
    case 'run_stage':
      return `run_stage ${at(output.plan, output.sequence)} startAt=${ms(output.startAt)} ${names(output.members)}${showLate(output)}`
    case 'start_load':
      return `start_load ${at(output.plan, output.sequence)} startAt=${ms(output.startAt)}`
    case 'lease':
      return `lease ${at(output.plan, output.sequence)} until=${ms(output.until)}`
    case 'members_changed':
      return `members_changed ${showDecision(output.change)}`
    case 'editions_wanted':
      return `editions_wanted #${output.nonce} ${showWanted(output.wanted)}`
    case 'stop_stage':
    case 'cancel_stage':
      return `${output.type} ${at(output.plan, output.sequence)}: ${describeEnding(output.ending)}`
    case 'decided':
      return `decided ${showDecision(output.decision)}${output.unilateral ? ' unilateral' : ''}`
    case 'plan_finished': {
      const alone = output.unilateral ? ' unilateral' : ''
      return `plan_finished ${output.plan.uid} ${output.status}${alone}${output.ending ? `: ${describeEnding(output.ending)}` : ''}`
    }
    case 'submit_outcome':
      return `submit_outcome ${output.submission} ${showOutcome(output.outcome)}`
    case 'leader_elected':
      return `leader_elected ${showBallot(output.ballot)}`
    case 'leader_lost':
      return `leader_lost ${showBallot(output.ballot)}: ${output.reason}`
    case 'waiting':
    case 'deposited':
      return `${output.type} ${at(output.plan, output.sequence)}`
    case 'progress': {
      const { plan, sequence, ready, failed, waiting, dead } = output.digest
      const lists = [`ready=${list(ready)}`, `failed=${list(failed)}`, `waiting=${list(waiting)}`, `dead=${list(dead)}`]
      const awaited = output.digest.awaited?.map(({ name, forMs }) => `${name}:${ms(forMs)}`)
      if (awaited !== undefined) lists.push(`awaited=${list(awaited)}`)
      return `progress ${at(plan, sequence)} ${lists.join(' ')}`
    }
    case 'rejected':
      return `rejected ${output.reason}: ${output.message} of ${output.from} (expected ${output.expected}, got ${output.got})`
    case 'left':
      return 'left'
  }
}

function showLate({ late }: Extract<Output, { type: 'run_stage' }>): string {
  return late === undefined ? '' : ` late=${ms(late.byMs)}${late.mayWork ? '' : ' only waits'}`
}

/** Returns a message's type and main fields as one line of text, for traces. */
export function showMessage(message: Message): string {
  return [message.type, ...details(message)].join(' ')
}

function details(message: Message): string[] {
  switch (message.type) {
    case 'ping':
      return [at(message.plan, message.sequence), ...(message.stage?.isArmed ? ['armed'] : [])]
    case 'pong':
      return [showBallot(message.ballot), at(message.plan, message.sequence), message.readyKnown ? '' : 'wants-ready']
    case 'heartbeat': {
      const number = (message.digest ?? message.packed)?.digestSequence
      const digest = number === undefined ? [] : [`digest=${number}`]
      const vacant = message.vacant === undefined ? [] : [`vacant=${list(message.vacant)}`]
      return [showBallot(message.ballot), at(message.plan, message.sequence), ...digest, ...vacant]
    }
    case 'prevote':
      return [showBallot(message.ballot), at(message.plan, message.sequence)]
    case 'vote':
      return [showBallot(message.ballot), at(message.plan, message.sequence), ...(message.inFull ? ['in full'] : [])]
    case 'remind': {
      const { ballot, origin } = message
      return [showBallot(ballot), at(message.plan, message.sequence), `the value of ${showBallot(origin)}`]
    }
    case 'prevote_reply':
      return [showBallot(message.ballot), message.granted ? 'granted' : 'denied']
    case 'promise': {
      const ready = message.ready === null ? [] : [`ready=${message.ready.sequence}:${message.ready.status}`]
      return [showBallot(message.ballot), at(message.plan, message.sequence), showAccepted(message.accepted), ...ready]
    }
    case 'reject':
      return [showBallot(message.ballot), `promised=${showBallot(message.promised)}`]
    case 'pass':
      return [showBallot(message.ballot), at(message.plan, message.sequence), `to=${list(message.to)}`]
    case 'propose':
    case 'relay':
      return [showBallot(message.ballot), showDecision(message.decision)]
    case 'load_start':
    case 'decided':
      return [showBallot(message.ballot), at(message.plan, message.sequence), ...showStart(message.startAt)]
    case 'accept':
      return [showBallot(message.ballot), at(message.plan, message.sequence)]
    case 'refuse':
      return [showBallot(message.ballot), message.plan.uid, `"${message.reason}"`]
    case 'stop':
      return [showBallot(message.ballot), at(message.plan, message.sequence), `"${describeEnding(message.ending)}"`]
    case 'collect':
      return [showBallot(message.ballot), `#${message.nonce}`, showWanted(message.wanted)]
    case 'editions':
      return [`#${message.nonce}`, showReports(message.reports)]
    case 'deposit':
    case 'deposited':
    case 'catchup':
    case 'farewell':
    case 'farewell_reply':
      return [at(message.plan, message.sequence)]
    case 'decision':
      return [showDecision(message.decision), ...showStart(message.startAt)]
    case 'ready':
      return [at(message.plan, message.sequence), message.status, ...(message.stopped === undefined ? [] : ['stopped'])]
    case 'paused':
      return [`for ${Math.round(message.fromMs - message.untilMs)} ms`]
    case 'query':
      return [`#${message.nonce}`]
    case 'answer':
      return [`#${message.nonce}`, message.plan?.uid ?? 'idle']
    case 'leave':
    case 'name_taken':
      return []
    case 'join': {
      const { returning } = message
      if (returning === undefined) return message.isFree ? ['free'] : []
      return [at(returning.plan, returning.sequence), ...(returning.isArmed ? ['armed'] : [])]
    }
    case 'welcome':
      return [showDecision(message.latest ?? message.start)]
    case 'depart':
    case 'dissolve':
      return [message.plan.uid]
    case 'handover':
      return [showBallot(message.ballot)]
    case 'submit':
      return [message.spec.submission]
    case 'withdraw':
      return [message.submission, `"${describeEnding(message.ending)}"`]
    case 'submit_reply':
      return [message.submission, showOutcome(message.outcome)]
    case 'abort_request':
      return [message.plan.uid, `"${describeEnding(message.ending)}"`]
  }
}

/** Returns a decision as one line of text, for traces. */
export function showDecision(decision: Decision): string {
  const head = `${decision.kind} ${at(decision.plan, decision.sequence)} by ${showBallot(decision.ballot)}`
  if (decision.kind === 'start') return `${head} ${names(decision.members)}`
  const tail = `${showExclusions(decision.excluded)} reports=${showReports(decision.reports, decision.sequence)}`
  if (decision.kind === 'abort') return `${head} "${describeEnding(decision.ending)}"${tail}`
  if (decision.group !== undefined) {
    const { meeting, meetings, newcomers } = decision.group
    const what = meeting === null ? 'change' : `meeting ${meetings}`
    return `${head} ${what} next=${names(decision.members)} newcomers=${names(newcomers)}${tail}`
  }
  const returned = decision.returned === undefined ? '' : ` returned=${names(decision.returned)}`
  if (isChange(decision))
    return `${head} ${decision.makeUp ? 'make-up' : 'change'} next=${names(decision.members)}${returned}${tail}`
  return `${head} ${decision.policy} ready=${list(decision.ready)} next=${names(decision.members)}${returned}${tail}`
}

/** `b@2~7` is the edition with serial 7 of b's report of stage 2. The sequence `usual` isn't shown. */
function showReports(reports: readonly StageReport[], usual?: number): string {
  const shown = reports.map(({ name, sequence, status, serial }) => {
    const late = sequence === usual ? '' : `@${sequence}`
    return `${name}${late}${serial === undefined ? '' : `~${serial}`}${status === 'ok' ? '' : `:${status}`}`
  })
  return list(shown)
}

function showWanted(wanted: readonly WantedEdition[]): string {
  return list(wanted.map(({ name, sequence, after }) => `${name}@${sequence}>${after}`))
}

function showExclusions(excluded: readonly Exclusion[]): string {
  if (excluded.length === 0) return ''
  return ` excluded=[${excluded.map(({ name, reason }) => `${name}:${reason}`).join(' ')}]`
}

function showStart(startAt: number | null): string[] {
  return startAt === null ? [] : [`startAt=${ms(startAt)}`]
}

function showAccepted(accepted: AcceptedNote | null): string {
  if (accepted === null) return 'accepted=none'
  return `accepted=${showBallot(accepted.ballot)}:${accepted.decision?.kind ?? 'a value'}`
}

function showOutcome(outcome: Extract<Message, { type: 'submit_reply' }>['outcome']): string {
  if (outcome.status === 'accepted') return `accepted as ${outcome.plan.uid}`
  return `${outcome.status}: ${outcome.detail}`
}

function at(plan: PlanRef | null, sequence: number): string {
  return plan === null ? 'idle' : `${plan.uid}#${sequence}`
}

function names(members: readonly Member[]): string {
  return `[${members.map((member) => member.name).join(' ')}]`
}

function list(peers: readonly PeerId[]): string {
  return `[${peers.join(' ')}]`
}

function ms(time: number): string {
  return time.toFixed(1)
}
