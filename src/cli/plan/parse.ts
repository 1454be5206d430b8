/** Turns YAML text into a plan. */

import { createHash } from 'node:crypto'
import { barrierLimits, type PlanSpec, type Wanted } from '../../barrier/mod.ts'
import type { SharingMode } from '../../io/mod.ts'
import type { JobFiles } from '../language/job-files.ts'
import { storeOptionsOf } from '../language/object-storage.ts'
import { alikeAmong, Places } from '../language/places.ts'
import { PlanSource } from '../language/source.ts'
import { isRelative, type OpTemplate, type PrepareTemplate, readPrepare, readWorkload } from '../language/storage.ts'
import { trainingFault } from './ai-loads.ts'
import { noteUnusedSettings, resolveBarrier } from './barriers.ts'
import { checkPlan } from './check.ts'
import type { StageDraft } from './draft.ts'
import { errorLimitsOf, retriesOf } from './error-handling.ts'
import { opLogName } from './op-log.ts'
import type { WrittenAgent, WrittenDistributed, WrittenPlan } from './schema.ts'
import { type StageType, stageTypes } from './schema-stages.ts'
import { impliedStage, impliedStages, readStages } from './stages.ts'
import type { AgentOverride, Plan, PlanStage } from './types.ts'
import { noteUnused } from './unused.ts'
import { wantedAgents } from './wanted.ts'
import { type PlanContext, timesOf, totalsOf, usedPlaces, workOf } from './work.ts'

/**
 * Throws PlanError with every problem as file:line:column. `file`: how messages name the text. `jobFiles`: texts of the fio jobs
 * it names. `skipped`: types of stages to leave out. The YAML of the result says so, and has the jobs.
 */
export function parsePlan(
  text: string,
  file = 'plan.yaml',
  jobFiles: JobFiles = new Map(),
  skipped: readonly StageType[] = [],
): Plan {
  const source = new PlanSource(text, file)
  const written = checkPlan(source)
  const { distributed } = written
  const prepare = written.prepare === undefined ? null : readPrepare(source, written.prepare, ['prepare'])
  const prefixShards = prepare?.prefixShards ?? 1
  const workload = readWorkload(source, written.workload, ['workload'], prefixShards)
  const agentEnv = new Set(distributed.agents.flatMap(({ env }) => Object.keys(env)))
  const all =
    distributed.stages === undefined
      ? impliedStages(source, written, prepare, executes(source, written, workload))
      : readStages(source, distributed.stages, { prefixShards, jobFiles, agentEnv })
  const agents = readAgents(source, distributed.agents)
  const skip = [...new Set([...written.skip, ...skipped])]
  const drafts = withoutSkipped(all, skip)
  if (drafts.length === 0 && all.length > 0) source.problem(['skip'], 'leaves no stage to run')
  if (drafts.length > barrierLimits.stagesMax) {
    source.problem(
      [],
      `this plan has ${drafts.length} stages with all its steps and runs; at most ${barrierLimits.stagesMax} are possible`,
    )
  }
  const whole = contextOf(source, written, { prepare, workload, agents, drafts: all })
  // Skipped stages have run before, so their objects exist.
  const context = {
    ...whole,
    drafts,
    ...totalsOf({ ...whole, drafts }),
    made: whole.made,
    puts: whole.puts,
    blockPuts: whole.blockPuts,
  }
  checkWork(source, whole)
  noteUnused(source, written, whole)
  const opLog = opLogName(source, written)
  noteUnusedSettings(source, distributed)
  source.finish()
  const skipKey = `skip: [${skip.join(', ')}]`
  if (skipped.length > 0 && source.has(['skip'])) source.replace(['skip'], () => skipKey)
  else if (skipped.length > 0) source.prepend(skipKey)
  const yaml = source.changed
  const placesOf = placesFor(context)
  return {
    yaml,
    hash: createHash('sha256').update(yaml).digest('hex'),
    stages: drafts.map((draft, at) => stageOf(context, placesOf, draft, at + 1, distributed.barrier_sync)),
    targetsFor: (agentName) => {
      const { endpoints, target } = placesOf([agentName]).placeOf(agentName)
      return endpoints ?? (target === null ? [] : [target])
    },
    placesFor: (agentName) => usedPlaces(context, placesOf([agentName]).placeOf(agentName)),
    wanted: wantedOf(agents),
    alike: (members) => alikeAmong(context, members),
    agentReadyTimeoutMs: distributed.agent_ready_timeout,
    opLog,
    store: context.settings.store ?? {},
    // sai3-bench's addresses have the port of its own agent.
    hosts: distributed.agents.flatMap(({ address }) => address?.replace(/:\d+$/, '') ?? []),
    ssh: sshOf(distributed),
    notices: source.notices,
  }
}

let lastRead: { readonly yaml: string; readonly plan: Plan | null } | null = null

/** Null if this version can't parse the plan of another one; its results still open. Summaries and pages ask for the same plan again and again. */
export function readablePlan(yaml: string): Plan | null {
  if (lastRead?.yaml !== yaml) lastRead = { yaml, plan: readOrNull(yaml) }
  return lastRead.plan
}

function readOrNull(yaml: string): Plan | null {
  try {
    return parsePlan(yaml, 'the plan')
  } catch {
    return null
  }
}

/** If everything but cleanup stages is left out, there is one in any case. */
function withoutSkipped(all: readonly StageDraft[], skipped: readonly StageType[]): readonly StageDraft[] {
  const drafts = all.filter(({ type }) => !skipped.includes(type))
  // Lists from earlier releases don't name checkpoints.
  const onlyCleans = stageTypes.every(
    (type) => type === 'checkpoint' || skipped.includes(type) === (type !== 'cleanup'),
  )
  return drafts.length === 0 && onlyCleans ? [impliedStage('cleanup')] : drafts
}

/** The part of a plan for the barrier core. `agents`: how many to wait for if the plan names none. */
export function toPlanSpec(plan: Plan, submission: string, agents: number | null = null): PlanSpec {
  return {
    submission,
    hash: plan.hash,
    yaml: plan.yaml,
    stages: plan.stages.map(({ spec }) => spec),
    wanted: wantedAgents(plan, agents),
    agentReadyTimeoutMs: plan.agentReadyTimeoutMs,
  }
}

/** Stages are asked for the work of one member after another, with the same list of members each time. */
function placesFor(context: PlanContext): (members: readonly string[]) => Places {
  const known = new WeakMap<readonly string[], Places>()
  return (members) => {
    const places = known.get(members) ?? new Places(context, members)
    known.set(members, places)
    return places
  }
}

function sshOf({ ssh }: WrittenDistributed): Plan['ssh'] {
  if (ssh === undefined) return null
  return { user: ssh.user ?? null, keyFile: ssh.key_path ?? null, knownHosts: ssh.known_hosts ?? null }
}

function stageOf(
  context: PlanContext,
  placesOf: (members: readonly string[]) => Places,
  draft: StageDraft,
  position: number,
  sync: WrittenDistributed['barrier_sync'],
): PlanStage {
  const { name, type, optional, timeoutMs } = draft
  const { durationMs, warmupMs } = timesOf(context, draft)
  const isTimed = (type === 'execute' || type === 'hybrid') && durationMs !== null
  const resolved = resolveBarrier(sync, type, draft.barrier, type === 'checkpoint' || draft.isEpoch === true)
  // One agent may have more files to lay out. The others wait for it, however long it takes.
  const barrier = draft.fio?.phase === 'layout' ? { ...resolved, untimed: true } : resolved
  return {
    position,
    type,
    name,
    spec: { barrierName: `stage-${position}-${name}`, name, optional, barrier },
    timeoutMs,
    workFor: (agentName, members = [agentName]) => workOf(context, draft, placesOf(members).placeOf(agentName)),
    dropsCache: draft.dropsCache,
    expectedSeconds: isTimed ? (warmupMs + durationMs) / 1000 : null,
    step: draft.step,
    expect: draft.expect,
  }
}

function contextOf(
  source: PlanSource,
  written: WrittenPlan,
  parts: Pick<PlanContext, 'prepare' | 'workload' | 'agents' | 'drafts'>,
): PlanContext {
  const { distributed, multi_endpoint, io_rate, error_handling } = written
  const store = storeOptionsOf(source, written)
  return {
    ...parts,
    ...totalsOf(parts),
    target: written.target ?? impliedTarget(source, written, parts.prepare),
    endpoints: multi_endpoint?.endpoints ?? null,
    endpointStrategy: multi_endpoint?.strategy ?? 'round_robin',
    durationMs: written.duration,
    concurrency: written.concurrency,
    warmupMs: written.warmup_period,
    endpointsShared: distributed.shared_filesystem === true,
    settings: {
      rate: { opsPerSecond: io_rate?.iops ?? null, arrivals: io_rate?.distribution ?? 'fixed' },
      verify: written.verify,
      ...(written.checksum === undefined ? {} : { checksum: written.checksum }),
      ...(store === undefined ? {} : { store }),
      dynamicPutPool: written.dynamic_put_pool,
      opTimeoutMs: written.op_timeout,
      errorLimits: errorLimitsOf(error_handling),
      errorShareMax: error_handling.max_error_share,
      retries: retriesOf(source, error_handling),
      perfLogIntervalMs: written.perf_log.interval,
      sharing: sharingOf(source, distributed),
      pathSelection: distributed.path_selection,
      partitionOverlap: distributed.partition_overlap,
    },
  }
}

/** As in sai3-bench, `shared_filesystem` decides. Only plans of ours may omit it. */
function sharingOf(source: PlanSource, distributed: WrittenDistributed): SharingMode {
  const { shared_filesystem: isShared, tree_creation_mode: mode } = distributed
  const path = ['distributed', 'tree_creation_mode']
  if (isShared === true && mode === 'isolated') {
    source.notice(path, 'has no effect: with shared_filesystem: true, agents share the objects')
  } else if (isShared === false && mode !== 'isolated' && source.has(path)) {
    source.notice(path, 'has no effect: with shared_filesystem: false, each agent creates its own objects')
  }
  return isShared === false || (isShared === undefined && mode === 'isolated') ? 'isolated' : 'concurrent'
}

/** Without a target, paths are relative to the folder of the first objects. */
function impliedTarget(source: PlanSource, written: WrittenPlan, prepare: PrepareTemplate | null): string | null {
  const bases = [prepare?.tree?.baseUri, ...(prepare?.objects.map(({ baseUri }) => baseUri) ?? [])]
  const base = bases.find((uri): uri is string => typeof uri === 'string' && !isRelative(uri)) ?? null
  if (base === null || written.multi_endpoint !== undefined) return null
  source.notice([], `there is no target, so paths are relative to the first prepared folder, ${base}`)
  return base
}

/** Whether a plan without stages gets an execute stage. */
function executes(source: PlanSource, written: WrittenPlan, workload: readonly OpTemplate[]): boolean {
  if (workload.length === 0 || written.duration > 0) return workload.length > 0
  source.notice(['duration'], 'is 0, so there is no execute stage')
  return false
}

function readAgents(source: PlanSource, written: readonly WrittenAgent[]): AgentOverride[] {
  const seen = new Set<string>()
  const named = written.filter(({ id }) => id !== undefined).length
  if (named > 0 && named < written.length) {
    const what = `: only ${named} of ${written.length} agents have an id, so any ${written.length} agents may be chosen, not necessarily the named ones`
    source.notice(['distributed', 'agents'], what)
  }
  return written.map(({ id, target_override, concurrency_override, multi_endpoint, env }, at) => {
    if (id !== undefined && seen.has(id))
      source.problem(['distributed', 'agents', at, 'id'], `: "${id}" is already the id of another agent`)
    const own = {
      target: target_override ?? null,
      concurrency: concurrency_override ?? null,
      endpoints: multi_endpoint?.endpoints ?? null,
      endpointStrategy: multi_endpoint?.strategy ?? null,
    }
    if (id !== undefined) seen.add(id)
    else if (Object.keys(env).length > 0 || Object.values(own).some((setting) => setting !== null)) {
      source.notice(['distributed', 'agents', at], 'needs an id: without one, its settings have no effect')
    }
    return { name: id ?? '', ...own, env }
  })
}

/** The named agents, if each has a name; otherwise their number; without a list, all peers present. */
function wantedOf(agents: readonly AgentOverride[]): Wanted {
  if (agents.length === 0) return { kind: 'all' }
  if (agents.every(({ name }) => name !== '')) return { kind: 'names', names: agents.map(({ name }) => name) }
  return { kind: 'count', count: agents.length }
}

/** Finds stages without work, or without a place for it. */
function checkWork(source: PlanSource, context: PlanContext): void {
  const placed = context.target !== null || context.endpoints !== null || context.agents.some(isPlaced)
  // Steps and runs of one stage have the same place in the plan.
  for (const draft of new Map(context.drafts.map((one) => [one.path, one])).values()) {
    const { type, path, step } = draft
    const name = step?.curve.name ?? draft.name
    if (type === 'execute' || type === 'hybrid' || type === 'checkpoint') {
      const workload = draft.workload ?? context.workload
      const fault = trainingFault(draft, workload, (draft.opsPerSecond ?? context.settings.rate.opsPerSecond) !== null)
      if (fault !== null) source.problem(path, `: stage "${name}": ${fault}`)
      if (workload.length === 0) source.problem(path, `: stage "${name}" needs a workload`)
      else if (workload.every(({ op }) => op.weight === 0)) {
        source.problem(path, `: stage "${name}": all weights are 0, so no operation would run`)
      }
      if (!placed && workload.some((op) => isRelative(op.path))) noPlace(source, draft, 'relative paths')
      const never = draft.expect.find((one) => one.op !== null && !workload.some(({ op }) => op.op === one.op))
      if (never !== undefined) source.problem(path, `: stage "${name}" expects ${never.op}s, but its workload has none`)
    }
    if (type !== 'prepare') continue
    const prepare = draft.prepare ?? context.prepare
    if (prepare === null)
      source.problem(path, `: stage "${name}" needs a prepare section, or ensure_objects of its own`)
    const made = [...(prepare?.objects ?? []), ...(prepare?.tree == null ? [] : [prepare.tree])]
    if (!placed && made.some(({ baseUri }) => baseUri === null || isRelative(baseUri))) {
      noPlace(source, draft, 'objects without base_uri')
    }
  }
}

/** Only a warning: sai3-bench's users often add the target later. */
function noPlace(source: PlanSource, { name, path }: StageDraft, what: string): void {
  source.notice(path, `: stage "${name}" will fail: ${what} need a target (target: file:///...)`)
}

function isPlaced({ target, endpoints }: AgentOverride): boolean {
  return target !== null || endpoints !== null
}
