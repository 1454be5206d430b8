/** Words a barrier and its release in one line each. The log of a node, commands and pages all use these lines. Pure. */

import type { ReleaseDecision } from './protocol/decisions.ts'
import type { ExclusionReason } from './protocol/endings.ts'
import { someOf } from './protocol/names.ts'
import type { Policy } from './protocol/plans.ts'

interface Barrier {
  readonly sequence: number
  /** The stage that it follows. */
  readonly stage: string
  readonly policy: Policy
}

/** A barrier that isn't decided yet. Agents are given by name. */
export interface OpenBarrier extends Barrier {
  readonly ready: readonly string[]
  readonly waiting: readonly string[]
  readonly failed?: readonly string[] | undefined
  readonly lost?: readonly string[] | undefined
}

/** A barrier that was released. Agents are given by name. */
export interface Release extends Barrier {
  readonly leader: string
  readonly term: number
  /** One agent released it without a quorum. */
  readonly unilateral: boolean
  /** The agents that go on. */
  readonly members: readonly string[]
  /** Those of `members` that weren't ready, which only `best_effort` allows. */
  readonly late?: readonly string[] | undefined
  readonly excluded: readonly { readonly name: string; readonly reason: string }[]
  /** Those of `excluded` that the user has asked to kill. A decision doesn't say that, but a command and the results know it. */
  readonly killed?: readonly string[] | undefined
  /** The agent that came last, and how long after the first one the barrier was released. */
  readonly last?: { readonly name: string; readonly afterMs: number } | undefined
}

const REASONS: Readonly<Record<string, string>> = {
  dead: 'lost',
  failed: 'failed',
  straggler: 'late',
  left: 'left',
  unreachable: 'not reachable',
} satisfies Record<ExclusionReason, string>

/** Returns a line such as "barrier 2 (prepare): 4 of 5 ready, waiting for b (all_or_nothing)". */
export function describeOpenBarrier(barrier: OpenBarrier): string {
  const { sequence, stage, policy, ready, waiting, failed = [], lost = [] } = barrier
  const count = `${ready.length} of ${ready.length + waiting.length + failed.length + lost.length} ready`
  const whom = waiting.length === 0 ? '' : `, waiting for ${someOf(waiting)}`
  return [
    `barrier ${sequence} (${stage}): ${count}${whom} (${policy})`,
    ...(failed.length > 0 ? [`failed: ${someOf(failed)}`] : []),
    ...(lost.length > 0 ? [`lost: ${someOf(lost)}`] : []),
  ].join('; ')
}

/** Returns a line such as "barrier 2 (prepare) released by d in term 1: all 5 ready (majority), after waiting 3.0 s for b". */
export function describeRelease(release: Release): string {
  const { sequence, stage, policy, leader, term, unilateral, members, late = [], killed = [], last } = release
  // An agent that has come back is excluded as its former process, and a member as its new one.
  const excluded = release.excluded.filter(({ name }) => !members.includes(name))
  const why = (name: string, reason: string): string => (killed.includes(name) ? 'killed' : (REASONS[reason] ?? reason))
  const missing = [
    ...new Map(excluded.map(({ name, reason }) => [name, `${name} (${why(name, reason)})`])).values(),
    ...late.map((name) => `${name} (late)`),
  ]

  const ready = members.length - late.length
  const count = missing.length === 0 ? `all ${ready}` : `${ready} of ${ready + missing.length}`
  const parts = [
    `${count} ready (${policy})`,
    ...(last === undefined ? [] : [`after waiting ${(last.afterMs / 1000).toFixed(1)} s for ${last.name}`]),
    ...(missing.length > 0 ? [`without ${someOf(missing)}`] : []),
  ]
  const by = unilateral ? `by ${leader} alone, without a quorum` : `by ${leader} in term ${term}`
  return `barrier ${sequence} (${stage}) released ${by}: ${parts.join(', ')}`
}

/** Returns what the line of a release says. `stage`: the name of the stage that it follows. */
export function releaseOf(decision: ReleaseDecision, stage: string, unilateral: boolean): Release {
  const { sequence, policy, leader, ballot, members, excluded, waitedFor, waitedMs } = decision
  const ready = new Set(decision.ready)
  const late = members.filter(({ peer }) => !ready.has(peer)).map(({ name }) => name)
  return {
    sequence,
    stage,
    policy,
    leader,
    term: ballot.term,
    unilateral,
    members: members.map(({ name }) => name),
    excluded: excluded.map(({ name, reason }) => ({ name, reason })),
    ...(late.length > 0 && { late }),
    ...(waitedFor !== undefined && { last: { name: waitedFor, afterMs: waitedMs } }),
  }
}
