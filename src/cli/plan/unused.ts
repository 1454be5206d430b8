/** Warns about parts of a valid plan that have no effect. */

import type { PlanSource } from '../language/source.ts'
import { isBelow } from '../language/storage.ts'
import type { StageDraft } from './draft.ts'
import type { WrittenPlan } from './schema.ts'
import type { PlanContext } from './work.ts'

export function noteUnused(source: PlanSource, written: WrittenPlan, context: PlanContext): void {
  noteObjects(source, context)
  if (written.distributed.stages !== undefined) {
    noteSections(source, context)
    for (const key of ['steps', 'repeat', 'until_steady', 'expect', 'pace', 'epochs'] as const) {
      if (written[key] !== undefined) source.notice([key], 'has no effect: put it into a stage')
    }
  } else if (context.drafts.length === 1) {
    source.notice([], 'this plan does nothing: add a workload, or objects to prepare')
  }
  noteEndpoints(source, written)
  noteWarmup(source, context.drafts, written)
}

/** Warns about objects in the prepare section that no stage creates. */
function noteObjects(source: PlanSource, { prepare, drafts }: PlanContext): void {
  const stages = drafts.filter(({ type }) => type === 'prepare')
  if (prepare === null || stages.length === 0 || stages.some((draft) => draft.prepare === null)) return
  if (prepare.objects.length > 0 || prepare.tree !== null)
    source.notice(['prepare'], 'has no effect: each prepare stage has its own objects')
}

/** A plan with stages does only what they say. Warns if other sections ask for more. */
function noteSections(source: PlanSource, { prepare, workload, drafts }: PlanContext): void {
  const cleans = drafts.some(({ type }) => type === 'cleanup')
  const noCleanup = 'has no effect: the plan has stages, but no cleanup stage'
  if (prepare?.cleanupOnly === true) {
    source.notice(['prepare', 'cleanup_only'], 'has no effect: the plan has stages, and all of them run')
  } else if (!cleans && prepare?.cleanup === true) source.notice(['prepare', 'cleanup'], noCleanup)
  for (const draft of drafts) {
    if (!cleans && draft.prepare?.cleanup === true) source.notice([...draft.path, 'cleanup'], noCleanup)
  }
  const works = drafts.some((draft) => draft.workload === null && /^(execute|hybrid)$/.test(draft.type))
  // A cleanup stage deletes what an earlier plan has put there.
  if (workload.length > 0 && !works && !cleans) source.notice(['workload'], 'has no effect: no stage runs it')
}

/** sai3-bench counts the warm-up as part of the duration. */
function noteWarmup(source: PlanSource, drafts: readonly StageDraft[], { warmup_period }: WrittenPlan): void {
  const working = drafts.filter(({ type }) => type === 'execute' || type === 'hybrid')
  const warm = working.find((draft) => (draft.warmupMs ?? warmup_period) > 0)
  if (warm === undefined) return
  const path = warm.warmupMs === null ? ['warmup_period'] : warm.path
  source.notice(path, ': the warm-up comes before the duration and is not measured; in sai3-bench it is a part of both')
}

/** Warns about endpoints or strategies that are not used. */
function noteEndpoints(source: PlanSource, { target, multi_endpoint, distributed }: WrittenPlan): void {
  if (target !== undefined && multi_endpoint?.endpoints.every((endpoint) => !isBelow(target, endpoint)) === true) {
    source.notice(
      ['multi_endpoint'],
      'has no effect on paths below the target, which is not below any of the endpoints',
    )
  }
  const agents = distributed.agents.map((agent, at) => ({
    endpoints: agent.multi_endpoint,
    path: ['distributed', 'agents', at, 'multi_endpoint', 'strategy'],
  }))
  for (const { endpoints, path } of [{ endpoints: multi_endpoint, path: ['multi_endpoint', 'strategy'] }, ...agents]) {
    if (endpoints?.strategy !== 'least_connections') continue
    if (endpoints.endpoints.every((uri) => uri.startsWith('s3:'))) continue
    source.notice(path, ': least_connections only works for S3; other endpoints are used round-robin')
  }
}
