/** Reads the stages of a plan: those in `distributed.stages`, or those that a plan without stages implies. */

import {
  expectationsIn,
  kinds,
  type PlanContext,
  type Reading,
  type StageDraft,
  type StageType,
  stageTypes,
  type WrittenRepeats,
} from '../../kinds/mod.ts'
import type { JobFiles } from '../../language/job-files.ts'
import type { Path } from '../../language/schema-walk.ts'
import type { PlanSource } from '../../language/source.ts'
import type { MetricExpectation } from '../../model/mod.ts'
import { type WrittenPlan, withoutInherited } from '../keys/schema.ts'
import { defaultsOf, type WrittenCommon, type WrittenConfig, type WrittenStage } from '../keys/schema-stages.ts'
import type { PlannedCommand } from '../types.ts'
import { readDuring } from './during.ts'
import { type Repeats, readRepeats } from './iterations.ts'

/** What the user wrote as one stage. */
export interface Stage extends StageDraft, Pick<Reading, 'name' | 'path' | 'keys' | 'timeoutMs'> {
  readonly type: StageType
  readonly common: WrittenCommon
  readonly repeats: Repeats
  readonly during: readonly PlannedCommand[]
  readonly expect: readonly MetricExpectation[]
}

type Surroundings = Pick<Reading, 'source' | 'plan' | 'jobFiles'>

const stagesPath: Path = ['distributed', 'stages']

/** In the order in which they run. */
export function readStages(source: PlanSource, written: WrittenPlan, plan: PlanContext, jobFiles: JobFiles): Stage[] {
  const { stages } = written.distributed
  const around = { source, plan, jobFiles }
  if (stages === undefined) return impliedStages(written, around)
  if (stages.length === 0) source.problem(stagesPath, 'is empty: add a stage, or remove the key')
  const seen = new Map<number, string>()
  const read = stages.map((one, at) => {
    const stage = readListed(one, [...stagesPath, at], around)
    const other = seen.get(one.order)
    if (other !== undefined)
      source.problem([...stage.path, 'order'], `: stage "${other}" already has order ${one.order}`)
    seen.set(one.order, stage.name)
    return { order: one.order, stage }
  })
  return read.sort((a, b) => a.order - b.order).map(({ stage }) => stage)
}

/** Validation, then prepare and the workload if there is something to do, then a cleanup if the plan asks for it. */
function impliedStages(written: WrittenPlan, around: Surroundings): Stage[] {
  const { source, plan } = around
  const onlyCleans = plan.prepare?.written.cleanup_only === true
  const hasWorkload = plan.workload.length > 0
  if (hasWorkload && written.duration === 0) source.notice(['duration'], 'is 0, so there is no execute stage')
  const { name: _, ...own } = withoutInherited(written)
  const hasLimit = source.has(['expected_tasks']) || source.has(['max_duration'])
  const type = hasLimit ? 'hybrid' : 'execute'
  for (const key of Object.keys(kinds.execute.keys)) {
    if (key in kinds[type].keys || !source.has([key])) continue
    source.problem([key], "can't be combined with expected_tasks or max_duration")
  }
  const config = { ...own, ...(source.has(['duration']) && hasLimit ? { duration: written.duration } : {}) }
  return [
    impliedStage('validation', around),
    ...(plan.prepare === null || onlyCleans ? [] : [impliedStage('prepare', around)]),
    ...(hasWorkload && written.duration > 0 && !onlyCleans ? [readStage(type, own, config, [], [], around)] : []),
    ...(onlyCleans || plan.prepare?.written.cleanup === true ? [impliedStage('cleanup', around)] : []),
  ]
}

/** A stage with the defaults of its kind. */
export function impliedStage(type: StageType, around: Surroundings): Stage {
  return readStage(type, { optional: false }, defaultsOf(type), [], [], around)
}

function readListed(stage: WrittenStage, path: Path, around: Surroundings): Stage {
  const { source } = around
  const config: WrittenConfig = 'config' in stage ? stage.config : stage
  const keys: Path = 'config' in stage ? [...path, 'config'] : path
  const type = stageTypes.find((one) => kinds[one].aliases?.includes(config.type)) ?? (config.type as StageType)
  const { completion, ends } = kinds[type]
  if (stage.completion === 'duration_or_tasks' && ends !== undefined) {
    source.notice([...path, 'completion'], `: this stage ends ${ends}`)
  } else if (stage.completion !== undefined && stage.completion !== completion) {
    source.problem([...path, 'completion'], `: a ${type} stage ends by ${completion}, not by ${stage.completion}`)
  }
  const timeout = stage.timeout_secs ?? config.timeout_secs
  if (config.timeout_secs !== undefined && config.timeout_secs !== timeout) {
    source.notice([...keys, 'timeout_secs'], 'has no effect: the timeout_secs beside config counts')
  }
  return readStage(type, { ...stage, timeout_secs: timeout }, config, path, keys, around)
}

function readStage(
  type: StageType,
  common: WrittenCommon & Pick<WrittenStage, 'name'>,
  config: WrittenRepeats,
  path: Path,
  keys: Path,
  around: Surroundings,
): Stage {
  const kind = kinds[type]
  const own = { name: common.name ?? type, path, keys, timeoutMs: common.timeout_secs ?? null }
  const at: Reading = { ...around, ...own, varied: Object.keys(config.steps ?? {}) }
  const draft = kind.read({ ...config }, at)
  const repeats = readRepeats(config, type, kind, at)
  const time = draft.parts[0]?.time
  const lengthMs = time === undefined ? null : (repeats.rounds?.ms ?? time.durationMs) + time.warmupMs
  return {
    ...draft,
    ...own,
    type,
    common,
    repeats,
    during: readDuring(around.source, common.during, [...path, 'during'], lengthMs),
    expect: expectationsIn(config),
  }
}
