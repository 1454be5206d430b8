/**
 * Estimates from the results of a run how many of its prepared and put objects are still on the storage. Objects stay in two ways:
 * - They were written after the last cleanup that did all its work (`describeLeftByAttempts`).
 * - That cleanup couldn't reach them, because their agents took no part in it (`describeMissed`).
 *
 * A `StageSummary` is one iteration, and `plan.stages[sequence - 1]` is what the plan says about it. Pure.
 */

import { someOf } from '../../barrier/mod.ts'
import { kinds } from '../../plan/kinds/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import type { RunSummary, StageSummary } from '../../results/mod.ts'
import { formatBytes, plural } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { isRemote } from '../../shared/uri.ts'
import { possibleSources } from '../../work/inventory/outlook.ts'
import { effectsOf } from '../../work/kinds/effects.ts'
import { leavesOf } from './own-data.ts'
import { hasCleaned, lacksReports, mayWorkOn, unreachedAgents } from './unreached.ts'

const UNKNOWN = 'may have left objects'

/** Returns what follows "This run", such as "has left about 120 objects (1.2 GiB)". Null if nothing is left that wasn't meant to stay. */
export function amountLeft(plan: Plan, summary: RunSummary, isCompleted: boolean): string | null {
  // The plan has announced that these writes stay, or `ownDataLeft` names them.
  const isKept = (stage: StageSummary): boolean => {
    const planned = plan.stages[stage.sequence - 1]
    if (planned === undefined) return false
    return leavesOf(planned, summary) !== undefined || kinds[planned.type].keepsWrites?.(stage) === true
  }
  const isCleanup = ({ sequence }: StageSummary): boolean => plan.stages[sequence - 1]?.cleans === true
  // -1 if no cleanup has done all its work. Then all stages count.
  const cleanupAt = summary.stages.findLastIndex((stage) => isCleanup(stage) && hasCleaned(stage))
  const sinceCleanup = summary.stages.slice(cleanupAt + 1).filter((stage) => !isKept(stage))

  // A completed plan may leave what it has written since then, unless it has a later cleanup that didn't do all its work.
  const hasUnfinishedCleanup = plan.stages.slice(cleanupAt + 1).some(({ cleans }) => cleans)
  if (!isCompleted || hasUnfinishedCleanup) {
    if (sinceCleanup.some((stage) => isCleanup(stage) && lacksDeletes(stage))) return UNKNOWN
    if (mayHaveWritten(plan, summary, sinceCleanup)) return describeLeftByAttempts(plan, summary, sinceCleanup)
  }
  return cleanupAt < 0 ? null : describeMissed(plan, summary, cleanupAt)
}

function mayHaveWritten(plan: Plan, summary: RunSummary, stages: readonly StageSummary[]): boolean {
  // Without a quorum, the stage that was running may be missing from the results.
  if (summary.status === 'quorum_lost' && summary.stages.length > 0) return true

  const isFirstAttempt = plan.cleanupRun === undefined && plan.resumesAt === undefined
  return stages.some((stage) => mayWriteObjects(plan, stage) && !(isFirstAttempt && hasWrittenNothing(stage, summary)))
}

/** Says what the finished cleanup at `cleanupAt` has missed, because some agents took no part in it. Null if it has reached all. */
function describeMissed(plan: Plan, summary: RunSummary, cleanupAt: number): string | null {
  const unreached = unreachedAgents(plan, summary, cleanupAt)
  if (unreached.length === 0) return null

  // An agent that went on alone has run its own cleanup. If agents may have one storage, the others may have deleted everything.
  const wentOn = unreached.some((agent) => summary.stages.some((stage) => mayWorkOn(agent, stage)))
  const isKnown = hasOwnFiles(plan, summary.agents) && !wentOn && !lacksReports(summary.stages[cleanupAt])
  return `${isKnown ? describeAmount(plan, summary.stages, unreached, { hasGaps: true }) : UNKNOWN} of ${someOf(unreached)}`
}

/** Tells whether a cleanup's figures may lack deletes. An agent that was cut off may still reach the storage, and delete without a report. */
function lacksDeletes(cleanup: StageSummary): boolean {
  const { absent, excluded } = cleanup
  return lacksReports(cleanup) || absent.length > 0 || excluded.some(({ reason }) => reason !== 'failed')
}

/** A validation removes its probes, and no cleanup deletes what a command has written. */
function mayWriteObjects({ stages }: Plan, { sequence }: StageSummary): boolean {
  const planned = stages[sequence - 1]
  return planned?.validates !== true && planned?.isCommand !== true
}

/** A stage gets these errors before it writes. With IN_USE, the objects there are another run's, and a cleanup would delete them. */
const BEFORE_WRITING = ['IN_USE', 'NOT_MOUNTED']
/** After these, nobody knows what the lanes have done. */
const WITHOUT_FIGURES = ['LANE_LOST', 'FAILED']

/** Tells whether each agent has failed before its first write, or has only had writes that never reached the storage. */
function hasWrittenNothing(stage: StageSummary, { storage }: RunSummary): boolean {
  const { agents, failures } = stage
  if (lacksReports(stage) || agents.length === 0) return false

  const failedBeforeWriting = agents.every(({ status, code = '', ops, lanes }) => {
    const hadNoLanes = status === 'failed' && lanes === 0 && !WITHOUT_FIGURES.includes(code)
    return ops.length === 0 && (BEFORE_WRITING.includes(code) || hadNoLanes)
  })
  if (failedBeforeWriting) return true

  // On a file system, a write that fails may have created its file.
  const isRemoteOnly = storage.every(({ uri }) => isRemote(uri))
  const hasOnlyErrors = agents.every(
    ({ ops, warmup }) => !warmup?.ops && ops.every(({ count, unanswered }) => count === 0 && !unanswered),
  )
  const wereTurnedAway = failures.every(({ classes }) =>
    classes.every((one) => one === 'unreachable' || one === 'denied'),
  )
  return isRemoteOnly && hasOnlyErrors && failures.length > 0 && wereTurnedAway
}

/** Says what all agents have left in these iterations, including what earlier attempts of a resumed run did in them. */
function describeLeftByAttempts(plan: Plan, summary: RunSummary, stages: readonly StageSummary[]): string {
  const { resumed = [], agents, status } = summary
  const interrupted = resumed
    .flatMap(({ interrupted, isClean }) => interrupted.map((one) => ({ ...one, isClean })))
    .filter(({ sequence }) => stages.some((stage) => stage.sequence === sequence))

  // An attempt that didn't end in an agreed abort may lack reports.
  const unclean = interrupted.filter(({ isClean }) => !isClean)
  if (unclean.some(({ sequence }) => plan.stages[sequence - 1]?.cleans)) return UNKNOWN

  // Only an interrupted cleanup, or a prepare that is continued, still counts. A resume undoes a workload, and a prepare that overwrites
  // creates the same objects again.
  const earlier = interrupted.flatMap(({ sequence, ops }) => {
    const { prepares, cleans } = effectsAt(plan, sequence, agents)
    return cleans !== undefined || prepares?.forceOverwrite === false ? ops : []
  })
  return describeAmount(plan, stages, agents, { hasGaps: status === 'quorum_lost' || unclean.length > 0, earlier })
}

function effectsAt({ stages }: Plan, sequence: number, agents: readonly string[]): ReturnType<typeof effectsOf> {
  const work = stages[sequence - 1]?.workFor(agents[0] ?? '', agents)
  return work === undefined ? {} : effectsOf(work)
}

/** Puts into a prepared tree replace its files, and add none. */
function onlyReplaces(plan: Plan, { sequence, members }: StageSummary): boolean {
  const { loads } = effectsAt(plan, sequence, members)
  if (loads === undefined || loads.loggedOps != null) return false
  return loads.ops.every((op) => op.op !== 'put' || possibleSources(op, loads).sets.length > 0)
}

/** Says what the agents `names` created and didn't delete. `hasGaps`: some work is in no result. `earlier`: that of earlier attempts. */
function describeAmount(
  plan: Plan,
  stages: readonly StageSummary[],
  names: readonly string[],
  { hasGaps, earlier = [] }: { readonly hasGaps: boolean; readonly earlier?: StageSummary['ops'] },
): string {
  const figures = stages.flatMap((stage) => {
    const all = stage.agents.filter(({ name }) => names.includes(name)).flatMap(({ ops }) => ops)
    return onlyReplaces(plan, stage) ? all.filter(({ op }) => op !== 'put') : all
  })
  const total = (ops: readonly string[], field: 'count' | 'bytes'): number =>
    sum([...earlier, ...figures], (one) => (ops.includes(one.op) ? one[field] : 0))
  const created = total(['put', 'copy'], 'count')
  const objects = created - total(['delete'], 'count')
  if (objects <= 0) return UNKNOWN

  // The remaining objects are taken to have the mean size.
  const bytes = (total(['put', 'copy'], 'bytes') * objects) / created
  const isLowerBound =
    hasGaps ||
    stages.some((stage) => lacksReports(stage) || stage.agents.some(({ lateByMs }) => lateByMs !== undefined))
  return `has left ${isLowerBound ? 'at least' : 'about'} ${plural(objects, 'object')} (${formatBytes(bytes)})`
}

/** Tells whether each agent has its own storage, so that no other agent can delete its objects. */
export function hasOwnFiles(plan: Plan, [agent = '']: readonly string[]): boolean {
  return plan.claimFor(agent).sharing === 'isolated'
}
