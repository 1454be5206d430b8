/** Barrier settings come from the stage's `barrier`, then `barrier_sync.<type>`, then `barrier_sync`, then the plan's `barrier`, then our defaults. */

import type { BarrierSpec } from '../../../barrier/mod.ts'
import type { StageType } from '../../kinds/mod.ts'
import type { PlanSource } from '../../language/source.ts'
import type { WrittenDistributed, WrittenPlan } from '../keys/schema.ts'
import { builtInBarrier, type WrittenBarrier } from '../keys/schema-stages.ts'
import { noteOtherNames } from '../pitfalls.ts'
import { listedStages } from './read-stages.ts'

type WrittenSync = NonNullable<WrittenDistributed['barrier_sync']>
type Setting = Partial<BarrierSpec>

/** The settings in `barrier_sync` for a type of stage. Names with `default_` count first. */
function syncBarrier(sync: WrittenSync | undefined, type: StageType): Setting {
  const older = Object.entries(sync ?? {}).filter(([key]) => key.startsWith('default_'))
  const defaults = Object.fromEntries(older.map(([key, value]) => [key.slice('default_'.length), value]))
  return { ...settingOf(sync), ...settingOf(defaults), ...settingOf(sync?.[type]) }
}

/** `isUneven`: members may finish far apart, so the others wait for them unless the plan sets a time. */
export function resolveBarrier(
  written: WrittenPlan,
  type: StageType,
  own: WrittenBarrier | undefined,
  isUneven: boolean,
): BarrierSpec {
  // Without a list of stages, the plan's `barrier` is that of the stage that runs the workload.
  const ofPlan = listedStages(written) === null ? {} : settingOf(written.barrier)
  const given = { ...ofPlan, ...syncBarrier(written.distributed.barrier_sync, type), ...settingOf(own) }
  const isUntimed = isUneven && given.barrierTimeoutMs === undefined && given.stragglerGraceMs === undefined
  return { ...builtIn, ...given, ...(isUntimed ? { untimed: true } : {}) }
}

/** Warns about settings that have no effect. */
export function noteUnusedSettings(source: PlanSource, written: WrittenPlan): void {
  const { barrier_sync } = written.distributed
  const listed = listedStages(written)
  const path = ['distributed', 'barrier_sync']
  if (barrier_sync?.enabled === false) {
    source.notice([...path, 'enabled'], 'has no effect: there is always a barrier after each stage')
  }
  for (const name of settingNames) noteOtherNames(source, path, [`default_${name}`, name])
  noteOtherNames(source, path, ['default_agent_barrier_timeout', ...timeoutNames])
  const types = Object.keys(barrier_sync ?? {}).map((type) => [...path, type])
  const ofStages = listed?.list.map((_, at) => [...listed.path, at, 'barrier']) ?? []
  for (const place of [...types, ['barrier'], ...ofStages]) {
    noteOtherNames(source, place, timeoutNames)
  }
}

const timeoutNames = ['agent_barrier_timeout', 'timeout_seconds']
/** They also have names that begin with `default_`. */
const settingNames = ['heartbeat_interval', 'missed_threshold', 'query_timeout', 'query_retries', 'straggler_grace']

/** Leaves out undefined settings, which would hide those from elsewhere. */
function settingOf(written: WrittenBarrier | undefined): Setting {
  if (written === undefined) return {}
  const setting: { [K in keyof BarrierSpec]: BarrierSpec[K] | undefined } = {
    policy: written.type,
    heartbeatIntervalMs: written.heartbeat_interval,
    missedThreshold: written.missed_threshold,
    queryTimeoutMs: written.query_timeout,
    queryRetries: written.query_retries,
    barrierTimeoutMs: written.agent_barrier_timeout ?? written.timeout_seconds,
    stragglerGraceMs: written.straggler_grace,
  }
  return Object.fromEntries(Object.entries(setting).filter(([, value]) => value !== undefined))
}

const builtIn = settingOf(builtInBarrier) as BarrierSpec
