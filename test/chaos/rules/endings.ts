/** Every process ends, for a valid reason and with the right exit code (invariant 5). */

import { type Client, type Evidence, isFinal, type Peer, type Violation } from '../evidence.ts'
import {
  abortOf,
  type Execution,
  endOf,
  eventsOf,
  finishOf,
  type Part,
  partOf,
  partsOf,
  releaseOf,
  releasesOf,
} from '../parts.ts'
import { STAGES } from '../plan.ts'
import { isOverloaded, majorityOf, mayBeMissed, READY_SLACK_MS } from '../troubles.ts'

const EXITS = { completed: 0, aborted: 1, quorum_lost: 3, excluded: 5 } as const
const LOST_OR_BUSY = 4
const INTERRUPTED = 130

export function endings(evidence: Evidence, executions: readonly Execution[]): Violation[] {
  const hung = evidence.hung.map((text) => ({ rule: 'hang', text: `${text} did not end` }))
  const peers = evidence.peers.flatMap((peer) =>
    peerFaults(peer).map((text) => ({ rule: 'exit', text: `${peer.id} ${text}` })),
  )
  const parts = executions.flatMap((execution) =>
    execution.parts.flatMap((part) =>
      [...reasonFaults(evidence, execution, part), ...aloneFaults(evidence, execution, part)].map((text) => ({
        rule: 'reason',
        text: `${part.peer.id} ${text}`,
      })),
    ),
  )
  const clients = evidence.clients.flatMap((client) =>
    clientFaults(evidence, client, executions).map((text) => ({ rule: 'exit', text: `client ${client.id} ${text}` })),
  )
  return [...hung, ...peers, ...parts, ...clients]
}

function peerFaults(peer: Peer): string[] {
  const { end, once, troubles, stderr } = peer
  const faults = stderr === '' ? [] : [`wrote to standard error: ${stderr.slice(0, 300)}`]
  if (end === null) return faults
  if (troubles.some(({ kind }) => kind === 'killed')) return faults
  const ends = partsOf(peer).map(endOf)
  for (const event of ends) {
    if (event !== undefined && event.exit !== EXITS[event.status])
      faults.push(`says ${event.status}, exit ${event.exit}`)
  }
  const last = ends.at(-1)
  const told = troubles.some(({ kind }) => kind === 'told to leave')
  if (!told && !once) faults.push(`ended with ${end.code ?? end.signal}, though nobody told it to`)
  if (!told && last === undefined) faults.push(`ended with ${end.code ?? end.signal} without a plan that ended`)
  // It was told to leave while it was ending by itself: either code is right.
  const right = [...(told ? [0] : []), ...(once && last !== undefined ? [last.exit] : [])]
  if (end.code === null || (right.length > 0 && !right.includes(end.code))) {
    faults.push(`ended with ${end.code ?? end.signal} instead of ${right.join(' or ')}`)
  }
  return faults
}

/** Checks that the plan's outcome at this process is justified. */
function reasonFaults(evidence: Evidence, execution: Execution, part: Part): string[] {
  const end = endOf(part)
  const leaves = part.peer.troubles.some(isFinal)
  if (end === undefined) return leaves || part.peer.end === null ? [] : ['ended without saying how its plan ended']
  switch (end.status) {
    case 'completed': {
      const last = releasesOf(part).at(-1)?.sequence
      return last === STAGES ? [] : [`says completed after barrier ${last}`]
    }
    case 'aborted': {
      const abort = eventsOf(part, 'barrier.aborted')[0]
      if (abort === undefined) return ['says aborted without a decision']
      return abortIsFounded(evidence, execution, abort.time) ? [] : [`aborted without a valid reason: ${abort.reason}`]
    }
    case 'excluded': {
      const named = releasesOf(part)
        .at(-1)
        ?.excluded.some(({ name }) => name === part.peer.name)
      const isMadeUp = eventsOf(part, 'share.taken').some(({ excluded }) => excluded.includes(part.peer.name))
      return named === true || isMadeUp || leaves ? [] : ['says excluded, but no release names it']
    }
    case 'quorum_lost':
      return quorumWasLost(evidence, execution, part, end.time) ? [] : [`says quorum_lost, but there was a majority`]
  }
}

/** Checks that it was right to continue alone: the policy allows it, it has waited if a majority could return, and there was none. */
function aloneFaults(evidence: Evidence, execution: Execution, part: Part): string[] {
  const first = releasesOf(part).find(({ unilateral }) => unilateral)
  if (first === undefined) return []
  const { sequence, policy, time } = first
  if (policy !== 'best_effort') return [`released barrier ${sequence} alone under ${policy}`]
  const waitedMs = time - (finishOf(execution, part.peer.name, sequence)?.time ?? time)
  if (waitedMs < evidence.options.barrierTimeoutMs - READY_SLACK_MS && !hasMajorityEnded(execution, part, time)) {
    return [`released barrier ${sequence} alone after ${waitedMs.toFixed(0)} ms`]
  }
  return quorumWasLost(evidence, execution, part, time) ? [] : [`continued alone, but there was a majority`]
}

function abortIsFounded(evidence: Evidence, execution: Execution, before: number): boolean {
  if (evidence.aborts.some((at) => at <= before)) return true
  if (evidence.clients.some(({ signals }) => signals.some(({ signal, at }) => signal === 'SIGINT' && at <= before)))
    return true
  if (execution.roster.some((name) => mayBeMissed(evidence, execution, name, before))) return true
  const sequence = abortOf(execution)?.sequence ?? 0
  const finishes = execution.roster.map((name) => finishOf(execution, name, sequence))
  if (finishes.some((finish) => finish?.status === 'failed')) return true
  const first = Math.min(...finishes.map((finish) => finish?.time ?? Number.POSITIVE_INFINITY))
  return before - first >= evidence.options.barrierTimeoutMs
}

function lastMembers(execution: Execution, part: Part): string[] {
  const agreed = releasesOf(part).filter(({ unilateral }) => !unilateral)
  const dropped = eventsOf(part, 'share.taken').flatMap(({ excluded }) => excluded)
  return (agreed.at(-1)?.members ?? execution.roster).filter((name) => !dropped.includes(name))
}

/** So many of the last known members had ended, or left the plan, that no majority could come about. */
function hasMajorityEnded(execution: Execution, part: Part, at: number): boolean {
  const members = lastMembers(execution, part)
  const remaining = members.filter((name) => {
    const other = partOf(execution, name)
    if (other === undefined || other === part) return other === part
    const hasLeft = [endOf(other), releasesOf(other).find(({ unilateral }) => unilateral)].some(
      (one) => one && one.time <= at,
    )
    return !hasLeft && !other.peer.troubles.some((one) => isFinal(one) && one.since <= at)
  })
  return remaining.length < majorityOf(members.length)
}

/** So many of the last known members were missing that the rest was no majority. */
function quorumWasLost(evidence: Evidence, execution: Execution, part: Part, at: number): boolean {
  const members = lastMembers(execution, part)
  const goneAlone = (name: string) => {
    const other = partOf(execution, name)
    return other !== undefined && releasesOf(other).some(({ unilateral, time }) => unilateral && time <= at)
  }
  const isThere = (name: string) => !mayBeMissed(evidence, execution, name, at) && !goneAlone(name)
  const there = members.filter((name) => name === part.peer.name || isThere(name))
  // A peer that was paused or cut off itself finds the others gone.
  return there.length < majorityOf(members.length) || mayBeMissed(evidence, execution, part.peer.name, at - 1)
}

function clientFaults(evidence: Evidence, client: Client, executions: readonly Execution[]): string[] {
  const { end, signals, mustComplete } = client
  if (end === null || signals.some(({ signal }) => signal === 'SIGKILL')) return []
  const execution = executions.find(({ hash }) => hash === client.hash)
  if (signals.length > 0) {
    if (end.code === INTERRUPTED || end.code === 0) return []
    // The signal ends a program that is still loading. A shell reports this as 130 too.
    if (end.signal === 'SIGINT' && execution === undefined) return []
    return [`was interrupted and ended with ${end.code ?? end.signal}`]
  }
  const words = `${client.stderr}${client.stdout}`.trim().slice(-300)
  if (mustComplete && end.code !== 0 && !isOverloaded(evidence))
    return [`ended with ${end.code} after all faults were over: ${words}`]
  if (execution === undefined) {
    return end.code === LOST_OR_BUSY || end.code === 1
      ? []
      : [`ended with ${end.code}, though no plan was started: ${words}`]
  }
  // A submitter gives up peers that can't answer for seconds.
  const right = [...rightCodes(execution), ...(isOverloaded(evidence) ? [LOST_OR_BUSY] : [])]
  if (end.code !== null && right.includes(end.code)) return []
  return [`ended with ${end.code ?? end.signal} instead of ${right.join(' or ')}: ${words}`]
}

/** The exit codes that a submitter may have, given how the plan ended for the peers that saw its end. */
function rightCodes(execution: Execution): number[] {
  const ends = execution.parts.flatMap((part) => {
    const gone = part.peer.troubles.some(isFinal)
    const end = endOf(part)
    return end === undefined || gone ? [] : [end]
  })
  const statuses = new Set(ends.map(({ status }) => status))
  // The peers that knew the outcome died before they could report it, or only just managed to.
  const untold = ends.length === 0 ? [0, 1, 3, LOST_OR_BUSY] : []
  if (abortOf(execution) !== undefined) return [1, ...(oneFoundAllGone(execution) ? [3] : []), ...untold]
  if (releaseOf(execution, STAGES) !== undefined) return [0, ...(statuses.has('completed') ? [] : untold)]
  if (statuses.has('completed')) return [0, ...(statuses.has('quorum_lost') ? [3] : [])]
  if (statuses.has('quorum_lost')) return [3]
  return [...untold, LOST_OR_BUSY]
}

/**
 * A peer was paused while the others decided, and returned after their processes had ended. Its followers can't learn
 * the decision either.
 */
function oneFoundAllGone({ parts }: Execution): boolean {
  return parts.some((part) => {
    const end = endOf(part)
    if (end?.status !== 'quorum_lost') return false
    return parts.every(({ peer }) => peer === part.peer || (peer.end !== null && peer.end.at <= end.time))
  })
}
