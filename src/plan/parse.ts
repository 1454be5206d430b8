/** Turns YAML text into a plan. */

import { isDeepStrictEqual } from 'node:util'
import type { PlanSpec, Wanted } from '../barrier/mod.ts'
import { orElse } from '../shared/io-errors.ts'
import { sha256 } from '../shared/sha256.ts'
import { effectsOf } from '../work/kinds/effects.ts'
import { type LeftBehind, leftBehindSchema } from '../work/kinds/table.ts'
import type { DirectUnits } from '../work/paths.ts'
import type { ErrorLimitSpec, RetrySpec, SharingMode } from '../work/types.ts'
import { checkBuckets } from './buckets.ts'
import { checkCuts } from './cuts.ts'
import { storedPlan } from './inherited.ts'
import { checkInterfacesUsed } from './interfaces.ts'
import { checkPlan, checkPlanWithUris } from './keys/check-keys.ts'
import { foldersAmong, pathsOfAgent, withRootsAlike } from './keys/full-paths.ts'
import type { WrittenAgent, WrittenDistributed, WrittenErrorHandling, WrittenPlan } from './keys/schema.ts'
import { checkDevices, claimOf, cleanupOf, kinds, type PlanContext, type StageType, usedPlaces } from './kinds/mod.ts'
import type { JobFiles } from './language/job-files.ts'
import { storeOptionsOf } from './language/object-storage.ts'
import { groupByOwnSettings } from './language/places.ts'
import { safeguardsOf } from './language/safeguards.ts'
import { type ChangedFrom, PlanSource } from './language/source.ts'
import { isRelative, type PrepareTemplate, readPrepare, readWorkload } from './language/storage.ts'
import { neededAgents } from './needed-agents.ts'
import { objectFaults, reportFaults } from './object-faults.ts'
import { noteFallingDedup, noteLargeCopies, noteOtherNames } from './pitfalls.ts'
import { removalOf } from './removal.ts'
import { noteEqualShifts } from './shifts.ts'
import { shownPlan } from './shown.ts'
import { checkSkews } from './skews.ts'
import { checkRejoin, noteUnusedBarrierKeys } from './stages/barriers.ts'
import { impliedStage, readStages } from './stages/read-stages.ts'
import { Schedule } from './stages/schedule.ts'
import { onlyPrepares, skipOf } from './stages/skip.ts'
import type { AgentOverride, Plan } from './types.ts'
import { checkLimitsJudged, noteUnused } from './unused.ts'
import { noteUnusedThreads } from './unused-threads.ts'
import { checkSomethingToVerify, mustVerify } from './verifying.ts'
import { mostAgents, wantedAgents } from './wanted.ts'

/**
 * Parses and checks the YAML of a plan, and returns the plan with all its iterations. Throws PlanError with every problem as
 * file:line:column.
 * `file`: how messages name the text. `jobFiles`: texts of the fio jobs it names. `skipped`: types of stages to leave out. `cleanupRun`:
 * replaces `cleanup_run`. The YAML of the result includes all three.
 * `units`: what this host has found out about direct I/O in the plan's paths.
 */
export function parsePlan(
  text: string,
  file: string | ChangedFrom = 'plan.yaml',
  jobFiles: JobFiles = new Map(),
  skipped: readonly StageType[] = [],
  cleanupRun: string | null = null,
  units: DirectUnits = new Map(),
): Plan {
  const source = new PlanSource(text, file)
  const { written, paths } = checkPlanWithUris(source, units)
  const { distributed } = written
  const context = contextOf(source, written, withRootsAlike(units, paths))
  const all = readStages(source, written, context, jobFiles)
  const cleaned = cleanupRun ?? written.cleanup_run ?? null
  const { skip, implied } = skipOf(written.skip, skipped, cleaned)
  const stages = all.filter(({ type }) => !skip.includes(type))
  if (stages.length === 0 && implied !== null) stages.push(impliedStage(implied, { source, plan: context, jobFiles }))
  if (stages.length === 0 && all.length > 0) source.problem(['skip'], 'leaves no stage to run')
  const left = context.leftBehind
  const unnamed = implied === 'cleanup' && (left === undefined || left.lacksNames === true) ? unnamedIn(all) : []
  if (unnamed.length > 0) {
    const types = unnamed.join(' and ')
    source.notice([], `the data of ${types} stages is only found with the plan.yaml in the run's result folder`)
  }
  checkDevices(source, context, all)
  const schedule = new Schedule(source, context, stages, all)
  noteUnused(source, written, context, all)
  if (implied !== 'cleanup') checkLimitsJudged(source, written, all, skip)
  noteLargeCopies(source, schedule.whole)
  noteFallingDedup(source, schedule.whole)
  const opLog = opLogName(source, written)
  noteUnusedBarrierKeys(source, written)
  checkRejoin(source, written, all)
  // Only a plan without problems has works to look at.
  if (source.problems.length === 0) checkBuckets(source, context, schedule)
  if (source.problems.length === 0) checkSkews(source, context, stages, schedule)
  source.finish()
  noteUnusedThreads(source, written, stages, schedule)
  if (implied !== 'cleanup') checkInterfacesUsed(source, written, stages, schedule)
  noteEqualShifts(source, context, stages, schedule)
  checkCuts(source, context, stages, schedule)
  const verifies = mustVerify(context, stages, all)
  if (verifies) checkSomethingToVerify(source, context, stages, schedule)
  if (skipped.length > 0) setKey(source, 'skip', `[${skip.join(', ')}]`)
  if (cleanupRun !== null) setKey(source, 'cleanup_run', JSON.stringify(cleanupRun))
  const yaml = source.changed
  const stored = storedPlan(yaml)
  const pathsFor = (agent: string): string[] => foldersAmong(pathsOfAgent(paths, distributed.agents, agent))
  const iterations = schedule.iterations(written)
  const wanted = wantedOf(context.agents, mostAgents(iterations))
  const removal = removalOf(iterations, { isOfRun: cleaned !== null, left, wanted, unnamed })
  const plan: Plan = {
    yaml,
    hash: sha256(stored),
    shownHash: sha256(shownPlan(stored)),
    stages: iterations,
    outline: { ...schedule.outline(written), ...(verifies && { mustVerify: true }), ...removal },
    targetsFor: (agentName) => {
      const { endpoints, target } = schedule.placeOf(agentName)
      return endpoints ?? (target === null ? [] : [target])
    },
    pathsFor,
    placesFor: (agentName) => usedPlaces(context, schedule.whole, schedule.placeOf(agentName)),
    claimFor: (agentName) => claimOf(context, schedule.whole, schedule.placeOf(agentName)),
    objects: {
      beforeRun: (agentName, members) => schedule.preparedSets.beforeRun(schedule.placeOf(agentName, members)),
      cleanupFor: (agentName, members) =>
        cleanupOf({ plan: context, whole: schedule.whole, place: schedule.placeOf(agentName, members), steps: {} }),
      faultsWith: (members) => objectFaults(plan, schedule, source, members),
      report: (faults) => reportFaults(faults, text, file),
    },
    wanted,
    neededAgents: neededAgents(written, context, all),
    ...(stages.some(({ repeats }) => repeats.needsNames) ? { needsNames: true } : {}),
    alike: (members) => groupByOwnSettings(context, members),
    agentReadyTimeoutMs: distributed.agent_ready_timeout,
    opLog,
    ...(source.has(['perf_log', 'interval']) && { keptIntervalMs: written.perf_log.interval }),
    ...(cleaned === null ? {} : { cleanupRun: cleaned }),
    ...(onlyPrepares(skip) && { onlyPrepares: true }),
    store: context.settings.store ?? {},
    safeguards: safeguardsOf(written),
    // sai3-bench's addresses have the port of its own agent.
    hosts: distributed.agents.flatMap(({ address }) => address?.replace(/:\d+$/, '') ?? []),
    ssh: sshOf(distributed),
    notices: source.notices,
  }
  return plan
}

/** The types of the stages whose data only the result folder can name. */
function unnamedIn(stages: ReturnType<typeof readStages>): string[] {
  const unnamed = stages.filter(({ type, mayPut = [] }) => kinds[type].leaves !== undefined && mayPut.length === 0)
  return [...new Set(unnamed.map(({ type }) => type))]
}

/** Sets a top-level key in the text of `source`. `value` is YAML. */
function setKey(source: PlanSource, key: string, value: string): void {
  if (source.has([key])) source.replace([key], () => `${key}: ${value}`)
  else source.prepend(`${key}: ${value}`)
}

/** Returns the YAML of a plan with these facts merged into its key `left_behind`, which tells a cleanup what an earlier run has left. */
export function withLeftBehind(yaml: string, facts: Partial<LeftBehind>): string {
  const source = new PlanSource(yaml, 'the plan')
  const left = { folders: [], files: [], ...readLeftBehind(source, checkPlan(source)), ...facts }
  setKey(source, 'left_behind', JSON.stringify(JSON.stringify(left)))
  return source.changed
}

/** Parses the JSON in the key `left_behind`. Returns undefined if the key is missing, or if it is invalid, which it reports. */
function readLeftBehind(source: PlanSource, { left_behind: text }: WrittenPlan): LeftBehind | undefined {
  if (text === undefined) return undefined

  const left = orElse(() => leftBehindSchema.parse(JSON.parse(text)), undefined)
  if (left === undefined) source.problem(['left_behind'], 'is not what --cleanup-run has written: remove it')
  return left
}

/**
 * Checks a plan for a run with these agents, and returns it with notices about objects that may be missing. If its steps let each agent
 * work alone and need the names for that, the result has those iterations. Throws PlanError if a stage would have no objects to work on.
 */
export function withAgents(plan: Plan, names: readonly string[]): Plan {
  const named = withNames(plan, names)
  const notices = plan.objects.report(named.objects.faultsWith(names))
  return notices.length === 0 ? named : { ...named, notices: [...named.notices, ...notices] }
}

/**
 * Returns `withAgents` for a single agent, to check a plan whose agents aren't known yet: more agents would only delete more. It returns
 * the plan unchecked if a step needs several agents, or if an operation is limited to certain agents.
 */
export function withAnyAgents(plan: Plan): Plan {
  const first = 'agent-1'
  const needsOthers = plan.stages.some(
    ({ agents = 1, workFor }) =>
      agents > 1 || effectsOf(workFor(first)).loads?.ops.some((op) => op.agents !== undefined),
  )
  return needsOthers ? plan : withAgents(plan, [first])
}

/** The plan with a turn for each of these agents, if it needs their names. Iterations must be known before the agents start. */
function withNames(plan: Plan, names: readonly string[]): Plan {
  if (plan.needsNames !== true) return plan
  const source = new PlanSource(plan.yaml, 'the plan')
  if (isDeepStrictEqual(checkPlan(source).agent_names, names)) return plan
  setKey(source, 'agent_names', JSON.stringify(names))
  return { ...parsePlan(source.changed, 'the plan'), notices: plan.notices }
}

let lastRead: { readonly yaml: string; readonly plan: Plan | null } | null = null

/**
 * Parses the plan of a past run. Returns null instead of throwing if that fails, so that the results of another version still open. It
 * caches the last plan, because summaries and pages ask for the same one again and again.
 */
export function readablePlan(yaml: string): Plan | null {
  if (lastRead?.yaml !== yaml) lastRead = { yaml, plan: orElse(() => parsePlan(yaml, 'the plan'), null) }
  return lastRead.plan
}

/**
 * Returns the part of a plan that the barrier core needs. `submission`: the ID of this submission. `agents`: how many to wait for if the
 * plan names none.
 */
export function toPlanSpec(plan: Plan, submission: string, agents: number | null = null): PlanSpec {
  return {
    submission,
    hash: plan.shownHash,
    yaml: plan.yaml,
    stages: plan.stages.map(({ spec }) => spec),
    wanted: wantedAgents(plan, agents),
    agentReadyTimeoutMs: plan.agentReadyTimeoutMs,
  }
}

function sshOf({ ssh }: WrittenDistributed): Plan['ssh'] {
  if (ssh === undefined) return null
  return { user: ssh.user ?? null, keyFile: ssh.key_path ?? null, knownHosts: ssh.known_hosts ?? null }
}

/** Reads the settings of a plan outside its stages, and reports their problems to `source`. */
function contextOf(source: PlanSource, written: WrittenPlan, directUnits: DirectUnits): PlanContext {
  const { distributed, multi_endpoint, io_rate, error_handling } = written
  const prepare = written.prepare === undefined ? null : readPrepare(source, written.prepare, ['prepare'])
  const workload = readWorkload(source, written.workload, ['workload'], prepare?.prefixShards ?? 1)
  const store = storeOptionsOf(source, written)
  noteOtherNames(source, [], ['op_timeout', 'op_timeout_secs'])
  return {
    directUnits,
    region: regionOf(source, written),
    prepare,
    workload,
    agents: readAgents(source, distributed.agents),
    target: written.target ?? impliedTarget(source, written, prepare),
    endpoints: multi_endpoint?.endpoints ?? null,
    endpointStrategy: multi_endpoint?.strategy ?? 'round_robin',
    leftBehind: readLeftBehind(source, written),
    agentNames: written.agent_names ?? null,
    durationMs: written.duration,
    concurrency: written.concurrency,
    threads: written.threads ?? null,
    interfaces: written.interfaces ?? null,
    warmupMs: written.warmup_period,
    endpointsShared: distributed.shared_filesystem === true,
    settings: {
      rate: io_rate ?? { opsPerSecond: null, arrivals: 'fixed' },
      verify: written.verify,
      ...(written.checksum === undefined ? {} : { checksum: written.checksum }),
      ...(store === undefined ? {} : { store }),
      ...(!written.huge_pages && { hugePages: false }),
      ...(!written.check_puts && { checksPuts: false }),
      dynamicPutPool: written.dynamic_put_pool,
      opTimeoutMs: written.op_timeout ?? written.op_timeout_secs,
      errorLimits: errorLimitsOf(source, error_handling),
      errorShareMax: error_handling.max_error_share,
      ...(error_handling.measure_throttling && {
        throttling: { isLimited: source.has(['error_handling', 'max_error_share']) },
      }),
      retries: retriesOf(source, error_handling),
      perfLogIntervalMs: written.perf_log.interval,
      sharing: sharingOf(source, distributed),
      pathSelection: distributed.path_selection,
      partitionOverlap: distributed.partition_overlap,
    },
  }
}

/** Returns the part of a raw device that the plan may use, from `offset`, `size` and `max_size`. */
function regionOf(source: PlanSource, { offset, size, max_size: most }: WrittenPlan): PlanContext['region'] {
  if (size !== undefined && most !== undefined) source.problem(['max_size'], "can't be combined with size")

  return { offset, bytes: size ?? null, ...(most !== undefined && { endMax: offset + most }) }
}

/**
 * Decides whether the agents share their objects or each have their own. As in sai3-bench, `shared_filesystem` decides. Only plans of ours
 * may omit it, and then `tree_creation_mode` decides.
 */
function sharingOf(source: PlanSource, distributed: WrittenDistributed): SharingMode {
  const { shared_filesystem: isShared, tree_creation_mode: mode } = distributed
  const path = ['distributed', 'tree_creation_mode']
  if (isShared === true && mode === 'isolated') {
    source.refuse(path, 'contradicts shared_filesystem: true, with which agents share the objects. Remove one')
  } else if (isShared === false && mode !== 'isolated' && source.has(path)) {
    source.noEffect(path, 'has no effect: with shared_filesystem: false, each agent creates its own objects')
  }
  return isShared === false || (isShared === undefined && mode === 'isolated') ? 'isolated' : 'concurrent'
}

/**
 * Returns the target of a plan that names none: the folder of the first prepared objects that have a URI. Null if there is none, or if the
 * plan has `multi_endpoint`.
 */
function impliedTarget(source: PlanSource, written: WrittenPlan, prepare: PrepareTemplate | null): string | null {
  const bases = [prepare?.tree?.baseUri, ...(prepare?.objects.map(({ baseUri }) => baseUri) ?? [])]
  const base = bases.find((uri): uri is string => typeof uri === 'string' && !isRelative(uri)) ?? null
  if (base === null || written.multi_endpoint !== undefined) return null
  source.notice([], `there is no target, so paths are relative to the first prepared folder, ${base}`)
  return base
}

/** Reads the own settings of each item of `distributed.agents`. An item without an id gets an empty name. */
function readAgents(source: PlanSource, written: readonly WrittenAgent[]): AgentOverride[] {
  const seen = new Set<string>()
  const named = written.filter(({ id }) => id !== undefined).length
  if (named > 0 && named < written.length) {
    const what = `: only ${named} of ${written.length} agents have an id, so any ${written.length} agents may be chosen, not necessarily the named ones. Give each an id`
    source.refuse(['distributed', 'agents'], what)
  }
  return written.map((agent, at) => {
    const { id, target_override, concurrency_override, threads, accelerators, interfaces, multi_endpoint, env } = agent
    if (id !== undefined && seen.has(id))
      source.problem(['distributed', 'agents', at, 'id'], `: "${id}" is already the id of another agent`)
    const own = {
      target: target_override ?? null,
      concurrency: concurrency_override ?? null,
      threads: threads ?? null,
      ...(accelerators === undefined ? {} : { accelerators }),
      ...(interfaces === undefined ? {} : { interfaces }),
      endpoints: multi_endpoint?.endpoints ?? null,
      endpointStrategy: multi_endpoint?.strategy ?? null,
    }
    if (id !== undefined) seen.add(id)
    else if (Object.keys(env).length > 0 || Object.values(own).some((setting) => setting !== null)) {
      source.refuse(['distributed', 'agents', at], 'needs an id: without one, its settings have no effect')
    }
    return { name: id ?? '', ...own, env }
  })
}

/**
 * Says which agents the plan waits for: the listed names, if each item has one; otherwise their number. Without a list, it is as many as
 * its steps need (`needed`), or all peers present.
 */
function wantedOf(agents: readonly AgentOverride[], needed: number): Wanted {
  if (agents.length === 0) return needed === 0 ? { kind: 'all' } : { kind: 'count', count: needed }
  if (agents.every(({ name }) => name !== '')) return { kind: 'names', names: agents.map(({ name }) => name) }
  return { kind: 'count', count: agents.length }
}

/** No other result file has this ending, so the log can't replace one. */
const ending = '.tsv.zst'
const nameDefault = `op_log${ending}`
const nameCharsMax = 80

/**
 * Returns the file name of the operation log; null for no log. A plan may come from someone else, so it can choose the name but not the
 * folder.
 */
function opLogName(source: PlanSource, { op_log, op_log_path }: WrittenPlan): string | null {
  if (op_log_path === undefined) return op_log ? nameDefault : null
  const file = op_log_path.slice(op_log_path.lastIndexOf('/') + 1)
  const stem = file
    .replace(/(\.tsv)?(\.zst)?$/, '')
    .replace(/[^A-Za-z0-9._-]+/g, '_')
    .replace(/^\.+/, '')
    .slice(0, nameCharsMax)
  const name = stem === '' ? nameDefault : `${stem}${ending}`
  if (name !== op_log_path) {
    source.notice(['op_log_path'], `: the log is written to agents/<name>/${name} in the result folder`)
  }
  return name
}

/** Keys that only count with `retry_on_error: true`. */
const RETRY_KEYS = [
  'max_retries',
  'initial_retry_delay_ms',
  'max_retry_delay_ms',
  'retry_backoff_multiplier',
  'retry_jitter_factor',
] as const

/** Returns the limits on the number and the rate of errors. Null if the plan sets neither, so that errors are only counted. */
function errorLimitsOf(source: PlanSource, written: WrittenErrorHandling): ErrorLimitSpec | null {
  const { max_total_errors: total = null, error_rate_threshold: perSecond = null } = written
  for (const key of perSecond === null ? ['backoff_duration', 'error_rate_window'] : []) {
    const path = ['error_handling', key]
    if (source.has(path))
      source.refuse(path, 'has no effect without error_rate_threshold. Add that, or remove this key')
  }

  if (total === null && perSecond === null) return null
  return { total, perSecond, windowMs: written.error_rate_window * 1000, backoffMs: written.backoff_duration }
}

/** Returns the settings for retries. Without `retry_on_error` it returns null, and refuses the other keys for retries, unless the plan writes `false`. */
function retriesOf(source: PlanSource, written: WrittenErrorHandling): RetrySpec | null {
  if (!written.retry_on_error) {
    const why = 'has no effect without retry_on_error: true'
    for (const key of RETRY_KEYS) {
      const path = ['error_handling', key]
      if (!source.has(path)) continue
      if (source.has(['error_handling', 'retry_on_error'])) source.noEffect(path, why)
      else source.refuse(path, `${why}. Add that, or remove this key`)
    }
    return null
  }
  return {
    max: written.max_retries,
    firstMs: written.initial_retry_delay_ms,
    factor: written.retry_backoff_multiplier,
    longestMs: written.max_retry_delay_ms,
    jitter: written.retry_jitter_factor,
  }
}
