/** Recognizes a plan that only deletes, as those of `--cleanup-run` and `--delete-data` do. Pure. */

import type { Wanted } from '../barrier/mod.ts'
import type { Outline } from '../criteria/mod.ts'
import { effectsOf } from '../work/kinds/effects.ts'
import type { LeftBehind } from '../work/kinds/table.ts'
import type { PlanStage } from './types.ts'

interface Facts {
  /** The plan has `cleanup_run`. */
  readonly isOfRun: boolean
  readonly left: LeftBehind | undefined
  readonly wanted: Wanted
  /** The types of the stages whose data the cleanup can't find. */
  readonly unnamed: readonly string[]
}

/**
 * Returns the outline's field `removal` for a plan that only deletes the data of an earlier run or a data set: which run it was, and which
 * agents are needed. Empty for any other plan.
 */
export function removalOf(stages: readonly PlanStage[], facts: Facts): Pick<Outline, 'removal'> {
  if (!stages.every(({ cleans, validates }) => cleans || validates)) return {}

  const { isOfRun, left, wanted, unnamed } = facts
  const hasDataSets = stages.some(({ workFor }) => effectsOf(workFor('')).cleans?.dataSets !== undefined)
  if (!isOfRun && left === undefined && !hasDataSets) return {}

  const { run, otherRuns, otherPlan, onOwnDisks, hostsWithData, untold, owners = [], absent = [] } = left ?? {}
  const needs = [...new Set([...(wanted.kind === 'names' ? wanted.names : []), ...owners, ...absent])]
  return {
    removal: {
      ...(run !== undefined && { run }),
      ...(otherRuns !== undefined && { otherRuns: [...otherRuns] }),
      ...(otherRuns !== undefined && stages.some(deletesAgentFolders) && { hasAgentFolders: true }),
      ...(needs.length > 0 && { needs }),
      ...(onOwnDisks !== undefined && { onOwnDisks: [...onOwnDisks] }),
      ...(hostsWithData !== undefined && { hostsWithData: [...hostsWithData] }),
      ...(otherPlan !== undefined && { otherPlan }),
      ...(untold !== undefined && { untold: [...untold] }),
      ...(unnamed.length > 0 && { unnamed: [...unnamed] }),
    },
  }
}

function deletesAgentFolders({ workFor }: PlanStage): boolean {
  const { cleans } = effectsOf(workFor(''))
  return cleans?.sharing === 'isolated' && cleans.objects.length + cleans.trees.length > 0
}
