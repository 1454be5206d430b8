/** What the results know about the release of a barrier, and about each agent's time before and after it. Pure. */

import type { Release } from '../../barrier/mod.ts'
import { isReleased, type StageSummary } from '../../criteria/mod.ts'
import { HIT_BY } from '../../shared/deeds.ts'
import { sum } from '../../shared/numbers.ts'
import { durationText } from '../../shared/quantities.ts'
import type { Span } from '../types.ts'
import type { Moments } from './moments.ts'

/** Returns the release of a stage's barrier in the form that `describeRelease` takes. Null if the barrier wasn't released. */
export function releaseIn(stage: StageSummary, moments: Moments): Release | null {
  if (!isReleased(stage)) return null

  const { sequence, name, policy, leader, term, unilateral, excluded, returned = [], waitedFor, waitedMs } = stage
  const gone = new Set(excluded.map((one) => one.name))
  const members = [...new Set([...stage.members.filter((one) => !gone.has(one)), ...returned])]
  const isLate = (agent: string): boolean =>
    stage.missing.includes(agent) ||
    stage.agents.some((one) => one.name === agent && one.late) ||
    (heldMsOf(agent, stage) > 0 && heldUntil(agent, stage, moments) > moments.endOf(sequence))

  return {
    ...{ sequence, stage: name, policy, leader, term, unilateral, members, excluded, killed: stage.killed },
    // The other policies exclude an agent that isn't ready.
    late: policy === 'best_effort' ? members.filter((one) => !returned.includes(one) && isLate(one)) : [],
    ...(waitedFor !== undefined && { last: { name: waitedFor, afterMs: waitedMs } }),
  }
}

/** How long planned faults kept an agent from becoming ready, ms. An agent that is cut off runs on. */
function heldMsOf(agent: string, { delayed = [] }: StageSummary): number {
  return sum(delayed, (one) => (one.agent === agent && one.kind !== 'cut' ? one.ms : 0))
}

function heldUntil(agent: string, stage: StageSummary, moments: Moments): number {
  return (moments.workOf(stage.sequence, agent)?.to ?? 0) + heldMsOf(agent, stage) / 1000
}

/**
 * Divides an agent's time between two stages into its planned delays, its barrier wait, and getting ready. A release only says when the
 * first agent was ready and which came last, so the wait of the others is an upper bound. `endedAt`: when its work ended. `goneAt`: when it
 * was lost; null if it wasn't.
 */
export function spansAfterWork(
  agent: string,
  stage: StageSummary,
  moments: Moments,
  endedAt: number,
  goneAt: number | null,
): Span[] {
  const { sequence, name, delayed = [], waitedMs, waitedFor } = stage
  const decidedAt = moments.endOf(sequence)
  // Nobody was getting ready during the interruption before a resumed stage.
  const next = moments.startOf(sequence + 1) === decidedAt ? moments.workOf(sequence + 1, agent) : undefined
  const until = goneAt ?? next?.from ?? decidedAt

  const spans: Span[] = []
  let from = endedAt
  const add = (kind: Span['kind'], end: number, text: string): void => {
    // Times have a resolution of 0.1 ms.
    const to = Math.round(1e4 * Math.min(end, until)) / 1e4
    if (to <= from) return
    spans.push({ kind, sequence, from, to, text })
    from = to
  }

  for (const { kind, ms } of delayed.filter((one) => one.agent === agent))
    add('delayed', Math.min(from + ms / 1000, decidedAt), `${HIT_BY[kind]} for ${durationText(ms)}`)

  // An abort doesn't say when anybody was ready.
  if (isReleased(stage)) {
    const readyAt = agent === waitedFor ? decidedAt : decidedAt - waitedMs / 1000
    add('readying', readyAt, `reporting ${name}, and getting ready for what follows`)
  }
  add('wait', decidedAt, `waiting for ${waitedFor ?? 'the others'} after ${name}`)
  add('readying', until, 'getting the next load ready')
  return spans
}
