/** Warns if `threads` has no effect, or less than it says. Other tools use the word for what a plan calls `concurrency`. */

import { plural } from '../shared/format.ts'
import { isLaneWork, mayRequest, mostLanes } from '../work/lanes/lane-plan.ts'
import type { StageWork } from '../work/types.ts'
import type { WrittenPlan } from './keys/schema.ts'
import type { Path } from './language/schema-walk.ts'
import type { PlanSource } from './language/source.ts'
import type { ParsedStage } from './stages/read-stages.ts'
import type { Schedule } from './stages/schedule.ts'

const ADVICE = 'For the operations in progress on each agent, use concurrency'

/** Adds a notice for each key `threads` that applies to no object storage, or that exceeds the number of lanes. */
export function noteUnusedThreads(
  source: PlanSource,
  written: WrittenPlan,
  stages: readonly ParsedStage[],
  schedule: Schedule,
): void {
  const { agents } = written.distributed
  const named = agents.flatMap(({ id }) => id ?? [])
  const names = named.length > 0 && named.length === agents.length ? named : ['', ...named]
  const worksOf = (some: readonly ParsedStage[], who = names): StageWork[] =>
    some.flatMap((stage) => who.flatMap((name) => schedule.worksOf(stage, name)))
  if (source.has(['threads'])) note(source, ['threads'], worksOf(stages))
  for (const stage of stages) {
    // Stages that a plan doesn't list have no keys of their own, but the plan's steps belong to the one that runs the workload.
    const own = stage.keys.length === 0 ? [] : [[...stage.keys, 'threads']]
    const stepped = stage.repeats.settings.some(({ setting }) => setting === 'threads')
    for (const path of stepped ? [[...stage.keys, 'steps', 'threads']] : own) {
      if (source.has(path)) note(source, path, worksOf([stage]))
    }
  }
  for (const [at, { id, threads }] of agents.entries()) {
    if (id === undefined || threads === undefined) continue
    note(source, ['distributed', 'agents', at, 'threads'], worksOf(stages, [id]))
  }
}

/** `works`: all that the setting at `path` may apply to. */
function note(source: PlanSource, path: Path, works: readonly StageWork[]): void {
  const requesting = works.filter(isLaneWork).filter(mayRequest)
  const [threads, lanes] = [requesting.map(({ threads = 0 }) => threads), requesting.map(mostLanes)].map((all) =>
    all.reduce((most, one) => Math.max(most, one), 0),
  ) as [number, number]
  if (requesting.length === 0) {
    source.noEffect(
      path,
      `has no effect: it only applies to workloads, prepares and cleanups on object storage. ${ADVICE}`,
    )
  } else if (threads > lanes) {
    source.notice(
      path,
      `: an agent has only ${plural(lanes, 'lane')}, so it uses ${lanes} and not ${threads}. ${ADVICE}`,
    )
  }
}
