/**
 * Progress within a time limit: once there are no more faults and a majority of the members is there, the barrier must
 * be decided soon after the last necessary member became ready.
 */

import { barrierLimits } from '../../src/barrier/mod.ts'
import { majority } from './ballots.ts'
import { isSame, membersAt, type PlanBook, readyKey } from './books.ts'
import type { Checker } from './checker.ts'
import type { Cluster } from './cluster.ts'
import { SimFailure } from './failure.ts'
import type { Proc } from './proc.ts'

/** Time to reconnect, for an election with a few collisions, and for the messages. */
const SLACK_MS = 8000
/**
 * This long after the repair the dead members are known and there is a leader, so a decision only takes a few messages.
 */
const REST_MS = 15_000
const REST_SLACK_MS = 1000

/** Checks every running plan. Throws if a decision is overdue. */
export function checkProgress(cluster: Cluster, checker: Checker): void {
  for (const book of checker.books.plans.values()) {
    const open = openBarrier(book)
    if (open === undefined) continue
    const due = dueOf(cluster, checker, book, open)
    if (due === undefined) continue
    const waited = cluster.now - Math.max(due.since + (due.rejoinMs ?? 0), book.collectedAt + barrierLimits.stopAgainMs)
    const isAtRest = due.since >= checker.books.healedAt + REST_MS
    const bound =
      (isAtRest ? REST_SLACK_MS : boundMs(book, open)) + leaseMs(book, open) + silentMs(checker, book, open, due)
    if (waited > bound) {
      const detail = `${book.uid}#${open} could be decided ${waited.toFixed(0)} ms ago, ${bound} ms are allowed`
      throw new SimFailure('liveness', `5 progress: ${detail}`)
    }
  }
}

function openBarrier(book: PlanBook): number | undefined {
  if (!book.chosen.has(0)) return undefined
  let sequence = 0
  while (book.chosen.has(sequence)) sequence += 1
  const before = book.chosen.get(sequence - 1)?.decision
  return before?.kind === 'abort' || sequence > book.stages.length ? undefined : sequence
}

interface Due {
  /** Since when all live members are ready or the timeout has passed. */
  readonly since: number
  /** The wait for a lost member. It only begins once a leader knows of the loss, so it doesn't count as rest. */
  readonly rejoinMs?: number
}

/** Undefined while the barrier waits for live members, or without a majority. */
function dueOf(cluster: Cluster, checker: Checker, book: PlanBook, sequence: number): Due | undefined {
  const members = membersAt(book, sequence) ?? []
  const there = cluster.procs.filter(
    (proc) => takesPart(checker, book, proc) && members.some((member) => isSame(member, proc.member)),
  )
  if (there.length < majority(members.length)) return undefined
  const readies = there.map((proc) => book.readies.get(readyKey(sequence, proc.member.peer)))
  const times = readies.filter((ready) => ready !== undefined).map(({ at }) => at)
  if (times.length === 0) return undefined
  const timeoutMs = book.stages[sequence - 1]?.barrier.barrierTimeoutMs ?? 0
  const firstReadyAt = Math.min(...readies.flatMap((ready) => (ready?.isIdle === false ? ready.at : [])))
  // A make-up starts the timer anew, on each member when that learns of it.
  const last = book.slots.get(book.slots.size - 1)
  const reopenedAt = last !== undefined && 'makeUp' in last.decision ? Math.max(last.at, checker.books.healedAt) : 0
  const timeoutAt = Math.max(firstReadyAt, reopenedAt) + timeoutMs
  const allReady = times.length === there.length
  if (!allReady && cluster.now < timeoutAt) return undefined
  const due = allReady ? Math.min(timeoutAt, Math.max(...times)) : timeoutAt
  const since = Math.max(checker.books.healedAt, book.slots.get(book.slots.size - 1)?.at ?? 0, due)
  const { rejoinMs, heartbeatIntervalMs = 0 } = book.stages[sequence - 1]?.barrier ?? {}
  if (rejoinMs === undefined) return { since }
  // The timeout stands still during each wait for a lost member, and a late member must be heard after it.
  if (!allReady) return { since: since + members.length * rejoinMs + heartbeatIntervalMs }
  return { since: Math.max(since, ...times), rejoinMs: there.length < members.length ? rejoinMs : 0 }
}

function takesPart(checker: Checker, book: PlanBook, proc: Proc): boolean {
  return proc.state === 'up' && !book.ended.has(proc) && !book.gaveUp.has(proc) && !checker.isAlone(proc)
}

function boundMs(book: PlanBook, sequence: number): number {
  const barrier = book.stages[sequence - 1]?.barrier
  if (barrier === undefined) return SLACK_MS
  const silence = barrier.heartbeatIntervalMs * barrier.missedThreshold
  // Others notice that the leader is gone, then that a member is gone, then query it in vain.
  return 2 * silence + (barrier.queryRetries + 1) * barrier.queryTimeoutMs + SLACK_MS
}

/** What is left of the wait for a member that fell silent. After an outage, it begins anew with the next leader. */
function silentMs(checker: Checker, book: PlanBook, sequence: number, { since }: Due): number {
  const lostAfterMs = book.stages[sequence - 1]?.barrier.lostAfterMs
  if (lostAfterMs === undefined) return 0
  return Math.max(0, checker.books.healedAt + boundMs(book, sequence) + lostAfterMs - since)
}

/** A new leader may have to wait for a lease of its predecessor. */
function leaseMs(book: PlanBook, sequence: number): number {
  const stage = book.stages[sequence - 1]
  if (stage?.isLeased !== true) return 0
  const { heartbeatIntervalMs, missedThreshold, queryRetries, queryTimeoutMs } = stage.barrier
  return 2.1 * (heartbeatIntervalMs * (missedThreshold + 1) + Math.max(1, queryRetries) * queryTimeoutMs)
}
