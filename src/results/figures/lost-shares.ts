/** What has become of the shares of agents that didn't finish a prepare or a cleanup. Pure. */

import { type Cause, causeOf, type IterationOutline, type RunSummary, type StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { figuredProcesses, type PlanRecord, type StageRecord } from '../reports/plan-record.ts'

/**
 * Returns the summary of a prepare or cleanup with two more facts: which lost agents' shares the other agents have finished, and how many
 * objects a run with `--prepare-only` lacks.
 */
export function withLostShares(
  summary: StageSummary,
  stage: StageRecord,
  dueObjects: IterationOutline['dueObjects'],
  run: { readonly record: PlanRecord; readonly status: RunSummary['status'] },
): StageSummary {
  const parts = lastMakeUp(stage)
  const madeUp = parts.every(({ isDone }) => isDone) ? reachedIn(parts) : []
  // Agents that are lost at the barrier leave nothing undone.
  const finished = new Set(
    figuredProcesses(stage).flatMap(({ agent, result }) => (result.status === 'ok' && !result.soFar ? agent : [])),
  )
  const values = madeUp.every((name) => finished.has(name)) ? { lostAt: 'barrier' } : {}
  const causes = madeUp.length === 0 ? [] : [causeOf('SHARE_MADE_UP', values, { agents: madeUp })]

  // A run that a person has stopped is unfinished, and hasn't failed.
  const { decision } = stage
  const isOver =
    decision === null ? run.status === 'quorum_lost' : decision.kind === 'release' || decision.excluded.length > 0
  if (dueObjects !== undefined && isOver) causes.push(...missingObjects(stage, dueObjects, run.record))

  if (causes.length === 0) return summary
  return { ...summary, ...(madeUp.length > 0 && { madeUp }), causes: [...summary.causes, ...causes] }
}

type HelperReport = NonNullable<StageRecord['reports'][number]['result']['madeUp']>

/** One for each helper. None unless all of them have reported. */
function lastMakeUp(stage: StageRecord): HelperReport[] {
  const all = figuredProcesses(stage).flatMap(({ result }) => result.madeUp ?? [])
  // A helper that was lost in a later pass has left its report of an earlier one.
  const mostLost = Math.max(0, ...all.map(({ lost }) => lost.length))
  const parts = all.filter(({ lost }) => lost.length === mostLost)
  return parts.every(({ helpers }) => helpers === parts.length) ? parts : []
}

function reachedIn(parts: readonly HelperReport[]): string[] {
  return [...new Set(parts.flatMap(({ reached }) => reached))]
}

function missingObjects(
  stage: StageRecord,
  due: NonNullable<IterationOutline['dueObjects']>,
  record: PlanRecord,
): Cause[] {
  const parts = lastMakeUp(stage)
  const reached = reachedIn(parts)
  const results = new Map(figuredProcesses(stage).map(({ agent, result }) => [agent, result]))
  const groups = due.map((group) => ({ ...group, began: group.agents.filter((one) => stage.members.includes(one)) }))

  let sure = sum(parts, ({ objectsToDo = 0 }) => objectsToDo)
  let unsure = 0
  for (const agent of stage.members.filter((name) => !reached.includes(name))) {
    const { objectsToDo, soFar } = results.get(agent) ?? {}
    const share = sum(groups, ({ began, objects }) => (began.includes(agent) ? Math.ceil(objects / began.length) : 0))
    if (objectsToDo !== undefined && soFar === undefined) sure += objectsToDo
    else unsure += objectsToDo ?? share
  }

  for (const { agents, began, objects } of groups) {
    if (began.length === 0 && !shareStorage(agents, stage.members, record)) unsure += objects
  }

  const count = Math.min(
    sure + unsure,
    sum(due, ({ objects }) => objects),
  )
  return count === 0 ? [] : [causeOf('OBJECTS_NOT_PREPARED', { count, unsure })]
}

/** Whether a marker has shown that one of `some` has the storage of one of `others`. */
function shareStorage(some: readonly string[], others: readonly string[], { stages }: PlanRecord): boolean {
  return stages.flatMap(figuredProcesses).some(({ agent, result }) => {
    const linked = [agent, ...(result.forInventory?.sees ?? [])]
    return linked.some((name) => some.includes(name)) && linked.some((name) => others.includes(name))
  })
}
