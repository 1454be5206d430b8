/** Says whose objects a finished cleanup may have missed. What is unknown counts as missed. Pure. */

import { type DescribedAgent, haveStorageOf } from '../../io/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import type { RunSummary, StageSummary } from '../../results/mod.ts'
import { effectsOf } from '../../work/kinds/effects.ts'
import { foldersOf } from '../../work/objects/ownership.ts'

/**
 * Returns the agents whose objects a finished cleanup may have missed: they didn't complete it themselves, and either the agents that did
 * aren't known to share their storage, or they may still be writing. `cleanupAt`: the position of that cleanup in the summary's stages.
 */
export function unreachedAgents(plan: Plan, summary: RunSummary, cleanupAt: number): string[] {
  const stages = summary.stages.slice(0, cleanupAt + 1)
  const rows = stages.at(-1)?.agents ?? []
  const cleaners = rows.filter(({ status, partial }) => status === 'ok' && !partial).map(({ name }) => name)
  const writing = stages.filter(({ sequence }) => {
    const planned = plan.stages[sequence - 1]
    return !planned?.cleans && !planned?.validates
  })

  return summary.agents
    .filter((agent) => !cleaners.includes(agent))
    .filter((agent) => writing.some((stage) => mayWorkOn(agent, stage)) || !isReached(agent, cleaners, plan, summary))
}

/** Nothing holds an agent that `best_effort` has lost without a proof of its end. */
export function mayWorkOn(name: string, { policy, unseen = [] }: StageSummary): boolean {
  return (
    policy === 'best_effort' &&
    unseen.some(({ agent, why }) => agent === name && ['worked_on', 'no_report'].includes(why))
  )
}

/**
 * Tells whether the agents `others` are known to use the same storage as `agent`, so that their cleanup also deletes its objects. The plan
 * may show that, or what the agents have reported about their hosts and devices.
 */
export function isReached(agent: string, others: readonly string[], plan: Plan, summary: RunSummary): boolean {
  const cleanup = plan.stages.findLast(({ cleans }) => cleans)
  if (cleanup !== undefined && effectsOf(cleanup.workFor(agent)).cleans?.isShared === true) return true

  // The helpers of a prepare have checked that they have one storage.
  const prepares = summary.stages.filter(({ sequence }) => !plan.stages[sequence - 1]?.cleans)
  if (prepares.some(({ madeUp }) => madeUp?.includes(agent))) return true

  const described = (name: string): DescribedAgent => ({
    host: summary.machines.find((one) => one.name === name)?.host,
    folders: foldersOf(plan.claimFor(name)),
    devices: summary.storage.filter(({ agents }) => agents.includes(name)).map(({ device }) => device),
  })
  return haveStorageOf(described(agent), others.map(described), plan.claimFor(agent).sharing === 'isolated')
}

/**
 * Tells whether an agent has no report for the stage, or only an edition (its results so far), so that it may have done more than the
 * results say. True for a missing stage.
 */
export function lacksReports(stage: StageSummary | undefined): boolean {
  if (stage === undefined || stage.missing.length > 0) return true
  return stage.agents.some(({ processes }) => processes?.at(-1)?.isFinal === false)
}

/** Causes of a cleanup that another one may mend. */
const LEFT_OVER = [
  'OBJECTS_LEFT',
  'OBJECTS_NOT_DELETED',
  'CLEANUP_UNCHECKED',
  'LISTING_LAGS',
  'UPLOADS_LEFT',
  'VERSIONS_LEFT',
]

/** Missing puts without examples were only counted. They may still exist, and be listed later. */
function mayLeaveObjects({ code, values }: StageSummary['causes'][number]): boolean {
  return LEFT_OVER.includes(code) || (code === 'PUTS_MISSING' && values.examples === undefined)
}

/**
 * Tells whether a cleanup stage has done all its work: it left nothing over, and each agent finished without errors, or the others did its
 * share.
 */
export function hasCleaned({ outcome, agents, missing, causes, madeUp = [] }: StageSummary): boolean {
  if (outcome === 'aborted' || outcome === 'failed' || causes.some(mayLeaveObjects)) return false

  const unfinished = agents
    .filter(({ status, partial, ops }) => status !== 'ok' || partial || ops.some(({ errors }) => errors > 0))
    .map(({ name }) => name)
  return [...missing, ...unfinished].every((name) => madeUp.includes(name))
}
