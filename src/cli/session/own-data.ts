/** Says what may be left of the data that kinds name themselves: see `StageKind.leaves`. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { kinds, type StageKind } from '../../plan/kinds/mod.ts'
import { type Plan, type PlanStage, withLeftBehind } from '../../plan/mod.ts'
import type { RunSummary } from '../../results/mod.ts'
import { localPath } from '../../shared/schemes.ts'
import { lacksObjects, type Outcome } from './outcome.ts'
import { hasCleaned, unreachedAgents } from './unreached.ts'

export interface Left {
  readonly sentence: string
  readonly places: readonly string[]
  readonly isEvidence?: boolean | undefined
}

type Leaves = NonNullable<StageKind['leaves']>
type Run = Pick<Outcome, 'summary' | 'planId'>

/**
 * Returns the `leaves` of a stage's kind: the description of data that the stage may leave on the storage under names that only the result
 * folder knows, such as fio's files. Undefined if this stage has no such data.
 */
export function leavesOf(stage: PlanStage, summary: RunSummary | null): Leaves | undefined {
  const { leaves } = kinds[stage.type]
  return leaves?.appliesTo?.(stage.workFor(summary?.agents[0] ?? '', summary?.agents)) === false ? undefined : leaves
}

/**
 * Returns a sentence, with its places, for each kind of stage whose own data may still be on the storage after this end. `outlives` tells
 * whether a place still exists after the run.
 */
export function ownDataLeft(plan: Plan, end: Outcome, outlives: (place: string) => boolean): Left[] {
  const { summary } = end
  // Only the agents know which names are devices on their hosts.
  const devices = summary?.storage.filter(({ fileSystem, device }) => fileSystem === '' && device.startsWith('/')) ?? []
  const isDevice = (place: string): boolean => devices.some(({ uri }) => localPath(uri) === place)
  const byKind = Map.groupBy(begunStages(plan, end), (stage) => leavesOf(stage, summary))

  return [...byKind].flatMap(([leaves, stages]) => {
    if (leaves === undefined) return []

    const all = stages.filter((stage) => mayStay(stage, leaves, plan, end)).flatMap((stage) => placesOf(stage, end))
    const places = [...new Set(all)].filter((place) => outlives(place) && !isDevice(place))
    if (places.length === 0) return []

    const isUnknown = leaves.folder === undefined && end.results === null && !lacksObjects(end)
    const unknown = isUnknown ? " Without a result folder, the command below can't find these files." : ''
    return { sentence: `${leaves.what} may stay: ${someOf(places)}.${unknown}`, places, isEvidence: leaves.isEvidence }
  })
}

/** Without a quorum, the stage that was running may be missing from the results. */
function begunStages({ stages, resumesAt }: Plan, end: Outcome): readonly PlanStage[] {
  const { summary } = end
  if (summary === null) return lacksObjects(end) ? stages.slice(0, resumesAt) : stages
  return stages.slice(0, summary.stages.length + (summary.status === 'quorum_lost' ? 1 : 0))
}

/** False if the data is known to be gone, or stays as the plan has announced. */
function mayStay({ position }: PlanStage, leaves: Leaves, plan: Plan, { summary, status }: Outcome): boolean {
  if (summary === null) return true

  const cleanupAt = plan.stages.findIndex((stage) => stage.cleans && stage.position > position)
  if (cleanupAt < 0) return status !== 'completed'

  const cleanup = summary.stages[cleanupAt]
  if (cleanup === undefined || !hasCleaned(cleanup)) return true
  if (leaves.causes === undefined) return unreachedAgents(plan, summary, cleanupAt).length > 0
  if (cleanup.causes.some(({ code }) => leaves.causes?.includes(code))) return true

  // The next iteration checks the evidence, and an optional one may have failed.
  if (leaves.isEvidence && summary.stages[position]?.agents.some(({ status }) => status === 'failed')) return true

  const cleaners = cleanup.agents.filter(({ status, partial }) => status === 'ok' && !partial)
  if (cleaners.length === summary.agents.length) return false

  // Those causes are only complete if the lost agents have stopped, and a majority has seen everything.
  const since = summary.stages.slice(position - 1, cleanupAt + 1)
  const hasSeenAll = (name: string): boolean =>
    since.every(({ agents }) => agents.some((one) => one.name === name && one.lateByMs === undefined))
  const mayWorkOn = since.some(({ policy }) => policy === 'best_effort')
  return mayWorkOn || 2 * cleaners.length <= summary.agents.length || !cleaners.every(({ name }) => hasSeenAll(name))
}

function basesOf(stage: PlanStage, summary: RunSummary | null): string[] {
  const agents = summary?.agents ?? ['']
  const leaves = leavesOf(stage, summary)
  return [...new Set(agents.flatMap((agent) => leaves?.places(stage.workFor(agent, agents)) ?? []))]
}

function placesOf(stage: PlanStage, run: Run): string[] {
  const bases = basesOf(stage, run.summary)
  const folders = foldersOf(stage, run)
  return folders.length === 0 ? bases : bases.flatMap((base) => folders.map((folder) => base + folder))
}

/**
 * Returns the names of the folders that an iteration makes for itself below its targets, one for each attempt of the run that may have run
 * it. Empty if its kind makes none, or the plan's ID is unknown. The caller must check that the iteration has begun.
 */
export function foldersOf(stage: PlanStage, { planId, summary }: Run): string[] {
  if (planId === undefined || basesOf(stage, summary).length === 0) return []

  const { position, type } = stage
  return plansThatRan(position, planId, summary).flatMap((id) => kinds[type].leaves?.folder?.(id, position) ?? [])
}

/** Their IDs. In a resumed run, several attempts may have begun one iteration. */
function plansThatRan(position: number, planId: string, summary: RunSummary | null): string[] {
  const resumed = summary?.resumed ?? []
  const attempts = [...resumed, { id: planId, sequence: Number.POSITIVE_INFINITY }]
  const ran = attempts.filter(
    ({ sequence }, at) => (resumed[at - 1]?.sequence ?? 1) <= position && position <= sequence,
  )
  return ran.map(({ id }) => id)
}

/**
 * Returns the plan's YAML with the folders that its begun stages have made added as `left_behind`, so that `--cleanup-run` finds them
 * without the result folder.
 */
export function withOwnFolders(yaml: string, end: Outcome): string {
  const { source: plan, summary } = end
  if (plan === undefined || plan.stages.every((stage) => leavesOf(stage, summary) === undefined)) return yaml

  const stages = begunStages(plan, end)
  const folders = stages.flatMap((stage) => foldersOf(stage, end))
  const lacksNames = stages.some((stage) => {
    const leaves = leavesOf(stage, summary)
    return leaves !== undefined && leaves.folder === undefined
  })
  return withLeftBehind(yaml, { folders, lacksNames })
}
