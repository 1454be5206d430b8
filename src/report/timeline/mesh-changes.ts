/** Losses and takeovers, also those that only a peer has observed because no decision followed them. Pure. */

import { plannedFaultsIn, type RunSummary, type StageSummary } from '../../criteria/mod.ts'
import type { Observation } from '../../results/mod.ts'

export interface Takeover {
  readonly from: string
  readonly to: string
  /** The stage whose barrier the new leader decided first. Missing if it decided none. */
  readonly stage?: StageSummary | undefined
}

/** Tells whether a run had a loss, a takeover or a planned fault. */
export function hadMeshTrouble(summary: RunSummary, observed: readonly Observation[] = []): boolean {
  // The stragglers of an abort were simply still running.
  const hasLoss = ({ excluded, outcome }: StageSummary): boolean =>
    excluded.some(({ reason }) => reason !== 'failed' && (reason !== 'straggler' || outcome !== 'aborted'))

  return (
    plannedFaultsIn(summary).length > 0 ||
    summary.stages.some(hasLoss) ||
    takeoversIn(summary, observed).length > 0 ||
    lostAtLastBarrier(summary, observed).size > 0
  )
}

/** Returns each change of the leader, in order. A resume begins with its own election, so only the last attempt counts. */
export function takeoversIn({ leaders, stages, resumed }: RunSummary, observed: readonly Observation[]): Takeover[] {
  const firstSequence = resumed?.at(-1)?.sequence ?? 0
  const firstAt = leaders.findLastIndex(({ fromSequence }) => fromSequence <= firstSequence)
  const deciding = leaders.slice(Math.max(0, firstAt))
  const firstTerm = deciding[0]?.term ?? 0

  const byTerm = new Map<number, { name: string; fromSequence?: number }>(deciding.map((one) => [one.term, one]))
  // A successor may only announce what the former leader had proposed, or be lost before it decides.
  for (const { event, term, name } of observed) {
    if (event === 'leader.elected' && term !== null && term > firstTerm) byTerm.getOrInsert(term, { name })
  }

  const inOrder = [...byTerm].sort(([a], [b]) => a - b).map(([, leader]) => leader)
  return inOrder.flatMap(({ name, fromSequence }, at) => {
    const from = inOrder[at - 1]?.name ?? name
    return from === name ? [] : { from, to: name, stage: stages.find(({ sequence }) => sequence === fromSequence) }
  })
}

/**
 * Returns the agents whose connection closed between their last report and the end of a completed plan, each with that observation. The
 * last barrier doesn't wait for an answer of a ready agent, so its decision still lists them as members.
 */
export function lostAtLastBarrier(summary: RunSummary, observed: readonly Observation[]): Map<string, Observation> {
  const last = summary.stages.at(-1)
  if (last === undefined || summary.status !== 'completed') return new Map()

  const stayed = last.agents.filter(({ name }) => !last.excluded.some((one) => one.name === name))
  const reports = new Map(stayed.map((one) => [one.name, one]))
  const lost = new Map<string, Observation>()
  for (const one of observed) {
    // An observer that was excluded has lost its own connections.
    const [own, ofObserver] = [reports.get(one.name), reports.get(one.by)]
    if (own === undefined || ofObserver === undefined) continue

    const isAfterWork = one.at + ofObserver.offsetMs >= own.endedAt + own.offsetMs
    if (one.event === 'peer.left' && isAfterWork) lost.set(one.name, one)
    if (one.event === 'peer.joined') lost.delete(one.name)
  }
  return lost
}
