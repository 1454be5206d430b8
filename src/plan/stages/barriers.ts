/** Barrier settings come from the stage's `barrier`, then `barrier_sync.<type>`, then `barrier_sync`, then the plan's `barrier`, then our defaults. */

import type { BarrierSpec, LimitRule } from '../../barrier/mod.ts'
import type { WrittenPlan } from '../keys/schema.ts'
import { builtInBarrier, type WrittenBarrier } from '../keys/schema-stages.ts'
import { kinds, type StageType } from '../kinds/mod.ts'
import type { Path } from '../language/schema-walk.ts'
import type { PlanSource } from '../language/source.ts'
import { noteOtherNames } from '../pitfalls.ts'
import { listedStages, type ParsedStage } from './read-stages.ts'

type Setting = Partial<BarrierSpec & { readonly waitsForSilent: boolean }>

/** Waiting for a silent agent costs a minute, and a false abort costs hours. */
const LOST_AFTER_MS = 60_000

const SYNC: Path = ['distributed', 'barrier_sync']

/** All settings for a stage. Later ones win, so names with `default_` count before the plain ones. */
function givenFor(written: WrittenPlan, type: StageType, own: WrittenBarrier | undefined): Setting {
  const sync = written.distributed.barrier_sync
  const older = Object.entries(sync ?? {}).filter(([key]) => key.startsWith('default_'))
  const defaults = Object.fromEntries(older.map(([key, value]) => [key.slice('default_'.length), value]))
  const ofPlan = listedStages(written) === null ? forImplied(written.barrier, type) : written.barrier
  return [ofPlan, sync, defaults, sync?.[type], own].map(settingOf).reduce((given, next) => {
    // A stage that asks for all_or_nothing doesn't inherit the plan's `rejoin`.
    const { rejoinMs: _, ...strict } = given
    return { ...(next.policy === 'all_or_nothing' ? strict : given), ...next }
  })
}

/**
 * Without a list of stages, the plan's `barrier` is that of the stage that runs the workload. The prepare and the cleanup take its policy,
 * so that lost shares get finished, but not its time limits, which could end a healthy prepare.
 */
function forImplied(barrier: WrittenBarrier | undefined, stage: StageType): WrittenBarrier | undefined {
  if (barrier === undefined || !kinds[stage].isMadeUp) return undefined
  const type = barrier.type ?? barrier.policy
  return { type, rejoin: type && barrier.rejoin, wait_for_silent: barrier.wait_for_silent }
}

/**
 * Returns the barrier settings of a stage: its `own` win over those of the plan, and those over the defaults. The barrier's timeout and its
 * grace for stragglers each apply always if the plan sets them; otherwise `byDefault` says when they apply.
 */
export function resolveBarrier(
  written: WrittenPlan,
  type: StageType,
  own: WrittenBarrier | undefined,
  byDefault: LimitRule,
): BarrierSpec {
  const given = withLostAfter(givenFor(written, type, own))
  const timeoutRule = given.barrierTimeoutMs === undefined ? byDefault : 'always'
  const graceRule = given.stragglerGraceMs === undefined ? byDefault : 'always'
  if (timeoutRule === 'never' && graceRule === 'never') return { ...builtIn, ...given, untimed: true }
  return { ...builtIn, ...given, timeoutRule, graceRule }
}

/** A plan that writes its own heartbeats or queries has said when an agent is lost. */
function withLostAfter({ waitsForSilent, ...given }: Setting): Partial<BarrierSpec> {
  const { policy = builtIn.policy, heartbeatIntervalMs, missedThreshold, queryTimeoutMs, queryRetries } = given
  const hasOwnTimes = [heartbeatIntervalMs, missedThreshold, queryTimeoutMs, queryRetries].some(
    (one) => one !== undefined,
  )
  const waits = (waitsForSilent ?? policy === 'all_or_nothing') && policy !== 'majority' && !hasOwnTimes
  return waits ? { ...given, lostAfterMs: LOST_AFTER_MS } : given
}

/**
 * Reports a problem to `source` for each `rejoin` that applies to an `all_or_nothing` barrier, which aborts the plan when an agent is lost.
 */
export function checkRejoin(source: PlanSource, written: WrittenPlan, stages: readonly ParsedStage[]): void {
  const refused = new Map<string, Path>()
  for (const { type, common, path } of stages) {
    const { policy, rejoinMs } = resolveBarrier(written, type, common.barrier, 'always')
    if (rejoinMs === undefined || policy !== 'all_or_nothing') continue
    const own = common.barrier === undefined ? [] : [[...path, 'barrier']]
    const places = [...own, [...SYNC, type], SYNC, ['barrier']].map((place) => [...place, 'rejoin'])
    const place = places.find((one) => source.has(one)) ?? path
    refused.set(place.join('.'), place)
  }
  for (const place of refused.values()) {
    source.problem(place, 'needs type: majority or best_effort, because all_or_nothing aborts when an agent is lost')
  }
}

/** Adds notices about barrier settings that have no effect, such as one that is also given under another name. */
export function noteUnusedBarrierKeys(source: PlanSource, written: WrittenPlan): void {
  const { barrier_sync } = written.distributed
  const listed = listedStages(written)
  const path = SYNC
  if (barrier_sync?.enabled === false) {
    source.noEffect([...path, 'enabled'], 'has no effect: there is always a barrier after each stage')
  }
  for (const name of settingNames) noteOtherNames(source, path, [`default_${name}`, name])
  noteOtherNames(source, path, ['default_agent_barrier_timeout', ...timeoutNames])
  noteOtherNames(source, path, policyNames)
  const types = Object.keys(barrier_sync ?? {}).map((type) => [...path, type])
  const ofStages = listed?.list.map((_, at) => [...listed.path, at, 'barrier']) ?? []
  for (const place of [...types, ['barrier'], ...ofStages]) {
    noteOtherNames(source, place, timeoutNames)
    noteOtherNames(source, place, policyNames)
  }
}

const policyNames = ['type', 'policy']
const timeoutNames = ['agent_barrier_timeout', 'timeout_seconds']
/** They also have names that begin with `default_`. */
const settingNames = ['heartbeat_interval', 'missed_threshold', 'query_timeout', 'query_retries', 'straggler_grace']

/** Leaves out undefined settings, which would hide those from elsewhere. */
function settingOf(written: WrittenBarrier | undefined): Setting {
  if (written === undefined) return {}
  const setting: { [K in keyof Setting]: Setting[K] | undefined } = {
    policy: written.type ?? written.policy,
    heartbeatIntervalMs: written.heartbeat_interval,
    missedThreshold: written.missed_threshold,
    queryTimeoutMs: written.query_timeout,
    queryRetries: written.query_retries,
    barrierTimeoutMs: written.agent_barrier_timeout ?? written.timeout_seconds,
    stragglerGraceMs: written.straggler_grace,
    rejoinMs: written.rejoin,
    waitsForSilent: written.wait_for_silent,
  }
  return Object.fromEntries(Object.entries(setting).filter(([, value]) => value !== undefined))
}

const builtIn = settingOf(builtInBarrier) as BarrierSpec
