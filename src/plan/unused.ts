/** Finds parts of a valid plan that have no effect. */

import { supports } from '../shared/schemes.ts'
import { stageKeys, type WrittenPlan } from './keys/schema.ts'
import { expectationsIn, type PlanContext, type StageType } from './kinds/mod.ts'
import type { PlanSource } from './language/source.ts'
import { isBelow, isRelative } from './language/storage.ts'
import { listedStages, type ParsedStage } from './stages/read-stages.ts'
import { onlyPrepares } from './stages/skip.ts'

/** Refuses parts of a valid plan that nothing would do, such as a workload that no stage runs. */
export function noteUnused(
  source: PlanSource,
  written: WrittenPlan,
  plan: PlanContext,
  stages: readonly ParsedStage[],
): void {
  noteObjects(source, plan, stages)
  if (listedStages(written) !== null) {
    noteSections(source, plan, stages)
    for (const key of Object.keys(stageKeys)) {
      if (key !== 'barrier' && source.has([key])) source.refuse([key], 'has no effect: put it into a stage')
    }
  } else if (stages.length === 1) {
    source.notice([], 'this plan does nothing: add a workload, or objects to prepare')
  }
  if (written.target !== undefined) noteEndpoints(source, written, plan.target, stages)
  noteStrategies(source, written)
  noteWarmup(source, stages)
  noteAccelerators(source, plan, stages)
}

/**
 * Refuses a plan that has limits, but no stage that would judge one, because its run would pass without a measurement. `stages`: also
 * those of the types in `skip`. A run that is asked only to prepare claims nothing about its limits.
 */
export function checkLimitsJudged(
  source: PlanSource,
  written: WrittenPlan,
  stages: readonly ParsedStage[],
  skip: readonly StageType[],
): void {
  const limited = stages.filter(({ limits }) => limits.length > 0)
  if (onlyPrepares(skip) || limited.some(({ type }) => !skip.includes(type))) return

  if (limited.length > 0) {
    source.refuse(['skip'], 'leaves out every stage that has limits. Remove their expect, or use --prepare-only')
  } else if (listedStages(written) === null && expectationsIn(written).length > 0) {
    const needs = 'a workload, a duration above 0, and no cleanup_only'
    source.refuse(['expect'], `can't be checked: the plan measures nothing. That needs ${needs}`)
  }
}

function noteAccelerators(source: PlanSource, { agents }: PlanContext, stages: readonly ParsedStage[]): void {
  const first = agents.findIndex(({ accelerators }) => accelerators !== undefined)
  if (first < 0 || stages.some(({ keys }) => source.has([...keys, 'pace']))) return
  source.refuse(['distributed', 'agents', first, 'accelerators'], 'has no effect: no stage has a pace')
}

/** Refuses objects in the prepare section that no stage creates. */
function noteObjects(source: PlanSource, { prepare }: PlanContext, stages: readonly ParsedStage[]): void {
  const prepared = stages.flatMap(({ prepares }) => prepares ?? [])
  if (prepare === null || prepared.length === 0 || prepared.includes(prepare)) return
  if (prepare.objects.length > 0 || prepare.tree !== null)
    source.refuse(['prepare'], 'has no effect: each prepare stage has its own objects')
}

/** A plan with stages does only what they say. Refuses other sections that ask for more. */
function noteSections(source: PlanSource, { prepare, workload }: PlanContext, stages: readonly ParsedStage[]): void {
  const cleans = stages.some((stage) => stage.cleans)
  const noCleanup = 'has no effect: the plan has stages, but no cleanup stage'
  if (prepare?.written.cleanup_only === true) {
    source.refuse(['prepare', 'cleanup_only'], 'has no effect: the plan has stages, and all of them run')
  } else if (!cleans && prepare?.written.cleanup === true) source.refuse(['prepare', 'cleanup'], noCleanup)
  for (const { prepares, path } of stages) {
    const asks = prepares !== prepare && (prepares?.written.cleanup || prepares?.written.cleanup_only)
    if (!cleans && asks) source.refuse([...path, 'cleanup'], noCleanup)
  }
  const isRun = stages.some(({ ops }) => ops?.some((op) => workload.includes(op)))
  // A cleanup stage deletes what an earlier plan has put there.
  if (workload.length > 0 && !isRun && !cleans) source.refuse(['workload'], 'has no effect: no stage runs it')
}

/** sai3-bench counts the warm-up as part of the duration. Its plans have no `stages` at their top. */
function noteWarmup(source: PlanSource, stages: readonly ParsedStage[]): void {
  const warm = stages.find(({ parts }) => parts.some(({ time }) => (time?.warmupMs ?? 0) > 0))
  if (warm === undefined || source.has(['stages'])) return
  const path = warm.path.length > 0 && source.has([...warm.keys, 'warmup_period']) ? warm.path : ['warmup_period']
  source.notice(path, ': the warm-up comes before the duration and is not measured; in sai3-bench it is a part of both')
}

/** Refuses endpoints that no load would use. If only the entries that ask for them use them, it adds a notice. */
function noteEndpoints(
  source: PlanSource,
  { multi_endpoint, distributed }: WrittenPlan,
  target: string | null,
  stages: readonly ParsedStage[],
): void {
  if (target === null || multi_endpoint === undefined) return

  const isSpread = (uri: string): boolean => multi_endpoint.endpoints.some((endpoint) => isBelow(uri, endpoint))
  if (isSpread(target)) return

  if (stages.some(asksForEndpoints)) {
    const why = 'because the target is not below any of the endpoints'
    source.notice(['multi_endpoint'], `only applies below the target with use_multi_endpoint: true, ${why}`)
    return
  }

  const paths = stages.flatMap(({ ops = [] }) => ops.map(({ path }) => path))
  const ofAgents = distributed.agents.flatMap(({ target_override }) => target_override ?? [])
  const why = 'has no effect on paths below the target, which is not below any of the endpoints'
  if ([...paths, ...ofAgents].some(isSpread)) source.notice(['multi_endpoint'], why)
  else source.refuse(['multi_endpoint'], `${why}. Remove the target, or add it to them`)
}

/** With `use_multi_endpoint: true`, a relative path leads to the endpoints instead of the target. */
function asksForEndpoints({ ops = [], prepares }: ParsedStage): boolean {
  const sets = [...(prepares?.objects ?? []), ...(prepares?.tree ? [prepares.tree] : [])]
  const entries = [...ops, ...sets.map(({ baseUri, spread }) => ({ path: baseUri ?? '', spread }))]
  return entries.some(({ path, spread }) => spread === true && isRelative(path))
}

/** Plans of sai3-bench have least_connections on any storage, and must still run. */
function noteStrategies(source: PlanSource, { multi_endpoint, distributed }: WrittenPlan): void {
  const agents = distributed.agents.map((agent, at) => ({
    endpoints: agent.multi_endpoint,
    path: ['distributed', 'agents', at, 'multi_endpoint', 'strategy'],
  }))
  for (const { endpoints, path } of [{ endpoints: multi_endpoint, path: ['multi_endpoint', 'strategy'] }, ...agents]) {
    if (endpoints?.strategy !== 'least_connections') continue
    if (endpoints.endpoints.every((uri) => supports(uri, 'hosts'))) continue
    source.notice(path, ': least_connections only works for S3; other endpoints are used round-robin')
  }
}
