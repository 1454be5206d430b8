/** Reads the stages of a plan: those that it lists, or those that a plan without stages implies. */

import { isNarrow, type MetricExpectation, pathOfLimit } from '../../criteria/mod.ts'
import { type WrittenPlan, withoutInherited } from '../keys/schema.ts'
import { defaultsOf, type WrittenCommon, type WrittenConfig, type WrittenStage } from '../keys/schema-stages.ts'
import {
  expectationsIn,
  kinds,
  type PlanContext,
  type Reading,
  type StageDraft,
  type StageType,
  stageTypes,
  type WrittenRepeats,
} from '../kinds/mod.ts'
import type { JobFiles } from '../language/job-files.ts'
import type { Path } from '../language/schema-walk.ts'
import type { PlanSource } from '../language/source.ts'
import { readCommands, type StageCommands } from './commands.ts'
import { type Repeats, readRepeats } from './iterations.ts'
import { classifySteps } from './step-kinds.ts'

/** What the user wrote as one stage. */
export interface ParsedStage extends StageDraft, StageCommands, Pick<Reading, 'name' | 'path' | 'keys' | 'timeoutMs'> {
  readonly type: StageType
  readonly common: WrittenCommon & Pick<WrittenStage, 'sweep'>
  readonly repeats: Repeats
  /** The limits on the whole stage. */
  readonly expect: readonly MetricExpectation[]
  /** All limits, in the order of the plan. */
  readonly limits: readonly MetricExpectation[]
}

type Surroundings = Pick<Reading, 'source' | 'plan' | 'jobFiles'>

/** Returns the plan's list of stages and its path in the YAML: at the top, or in `distributed`. Null if the plan has none. */
export function listedStages(written: WrittenPlan): { readonly list: WrittenStage[]; readonly path: Path } | null {
  const { stages, distributed } = written
  if (stages !== undefined) return { list: stages, path: ['stages'] }
  return distributed.stages === undefined ? null : { list: distributed.stages, path: ['distributed', 'stages'] }
}

/** Returns the type of each listed stage and its path in the YAML, in the order in which they run. Null if the plan lists none. */
export function placesOfStages(written: WrittenPlan): { readonly type: StageType; readonly path: Path }[] | null {
  const listed = listedStages(written)
  if (listed === null) return null

  const all = listed.list.map((one, at) => ({
    order: one.order ?? at,
    type: typeOf('config' in one ? one.config : one),
    path: [...listed.path, at],
  }))
  return all.sort((a, b) => a.order - b.order)
}

/**
 * Returns the stages of a plan in the order in which they run: those that it lists, or else those that its sections imply. Reports problems
 * to `source`.
 */
export function readStages(
  source: PlanSource,
  written: WrittenPlan,
  plan: PlanContext,
  jobFiles: JobFiles,
): ParsedStage[] {
  const listed = listedStages(written)
  const around = { source, plan, jobFiles }
  if (listed === null) return impliedStages(written, around)
  const { list, path } = listed
  if (written.stages !== undefined && written.distributed.stages !== undefined) {
    source.keyProblem(['distributed', 'stages'], 'the plan has both stages and distributed.stages: keep one list')
  }
  if (list.length === 0) source.problem(path, 'is empty: add a stage, or remove the key')
  const hasOrder = list.some(({ order }) => order !== undefined)
  const seen = new Map<number, string>()
  // Results of released plans are compared by the names of their stages, so numbered stages keep the plain type.
  const read = (hasOrder && written.stages === undefined ? list : withNames(list)).map((one, at) => {
    const stage = readListed(one, [...path, at], around)
    const { order } = one
    const other = order === undefined ? undefined : seen.get(order)
    if (other !== undefined) source.problem([...stage.path, 'order'], `: stage "${other}" already has order ${order}`)
    if (order !== undefined) seen.set(order, stage.name)
    else if (hasOrder) source.problem([...stage.path, 'order'], 'is missing: give every stage an order, or none')
    return { order: order ?? at, stage }
  })
  return read.sort((a, b) => a.order - b.order).map(({ stage }) => stage)
}

function withNames(list: readonly WrittenStage[]): WrittenStage[] {
  const names = namesOfStages(list.map((one) => ({ name: one.name, type: ('config' in one ? one.config : one).type })))
  return list.map((stage, at) => ({ ...stage, name: names[at] }))
}

/** Returns the name of each stage. A stage without a name gets its type, with a number if that name is taken: execute, execute-2. */
export function namesOfStages(list: readonly { readonly name: string | undefined; readonly type: string }[]): string[] {
  const taken = new Set(list.map(({ name }) => name))
  return list.map((stage) => {
    if (stage.name !== undefined) return stage.name
    const type = typeOf(stage)
    let name: string = type
    for (let number = 2; taken.has(name); number++) name = `${type}-${number}`
    taken.add(name)
    return name
  })
}

function typeOf({ type }: Pick<WrittenConfig, 'type'>): StageType {
  return stageTypes.find((one) => kinds[one].aliases?.includes(type)) ?? (type as StageType)
}

/** Validation, then prepare and the workload if there is something to do, then a cleanup if the plan asks for it. */
function impliedStages(written: WrittenPlan, around: Surroundings): ParsedStage[] {
  const { source, plan } = around
  const onlyCleans = plan.prepare?.written.cleanup_only === true
  const hasWorkload = plan.workload.length > 0
  if (hasWorkload && written.duration === 0) source.notice(['duration'], 'is 0, so there is no execute stage')
  const { name: _, ...own } = withoutInherited(written)
  const limits = ['expected_tasks', 'versioned_tasks', ...(source.has(['epochs']) ? [] : ['max_duration'])]
  const hasLimit = limits.some((key) => source.has([key]))
  const type = hasLimit ? 'hybrid' : 'execute'
  for (const key of Object.keys(kinds.execute.keys)) {
    if (key in kinds[type].keys || !source.has([key])) continue
    const others = source.has(['versioned_tasks'])
      ? 'versioned_tasks'
      : limits.filter((one) => one !== 'versioned_tasks').join(' or ')
    source.problem([key], `can't be combined with ${others}`)
  }
  const config = { ...own, ...(source.has(['duration']) && hasLimit ? { duration: written.duration } : {}) }
  return [
    impliedStage('validation', around),
    ...(plan.prepare === null || onlyCleans ? [] : [impliedStage('prepare', around)]),
    ...(hasWorkload && written.duration > 0 && !onlyCleans ? [readStage(type, own, config, [], [], around)] : []),
    ...(onlyCleans || plan.prepare?.written.cleanup === true ? [impliedStage('cleanup', around)] : []),
  ]
}

/** Returns a stage that the plan doesn't list, with the defaults of its type. */
export function impliedStage(type: StageType, around: Surroundings): ParsedStage {
  return readStage(type, { optional: false }, defaultsOf(type), [], [], around)
}

function readListed(stage: WrittenStage, path: Path, around: Surroundings): ParsedStage {
  const { source } = around
  const config: WrittenConfig = 'config' in stage ? stage.config : stage
  const keys: Path = 'config' in stage ? [...path, 'config'] : path
  const type = typeOf(config)
  const { completion, ends } = kinds[type]
  if (stage.completion === 'duration_or_tasks' && ends !== undefined) {
    source.notice([...path, 'completion'], `: this stage ends ${ends}`)
  } else if (stage.completion !== undefined && stage.completion !== completion) {
    source.problem([...path, 'completion'], `: a ${type} stage ends by ${completion}, not by ${stage.completion}`)
  }
  const timeout = stage.timeout_secs ?? config.timeout_secs
  if (config.timeout_secs !== undefined && config.timeout_secs !== timeout) {
    source.noEffect([...keys, 'timeout_secs'], 'has no effect: the timeout_secs beside config counts')
  }
  return readStage(type, { ...stage, timeout_secs: timeout }, config, path, keys, around)
}

function readStage(
  type: StageType,
  common: WrittenCommon & Pick<WrittenStage, 'name' | 'sweep'>,
  config: WrittenRepeats,
  path: Path,
  keys: Path,
  around: Surroundings,
): ParsedStage {
  const kind = kinds[type]
  const own = { name: common.name ?? type, path, keys, timeoutMs: common.timeout_secs ?? null }
  const at: Reading = { ...around, ...own, varied: Object.keys(config.steps ?? {}) }
  const draft = kind.read({ ...config }, at)
  const steps = classifySteps(config, {
    hasCommands: [...(common.before ?? []), ...(common.during ?? [])].length > 0,
    takesVariables: kind.varies?.includes('env') === true,
    variables: draft.variables ?? [],
  })
  const repeats = readRepeats(config, type, kind, at, steps)
  const time = draft.parts[0]?.time
  const lengthMs = time === undefined ? null : (repeats.rounds?.ms ?? time.durationMs) + time.warmupMs
  return {
    ...draft,
    ...own,
    type,
    common,
    repeats,
    ...readCommands(around.source, common, path, lengthMs),
    ...readLimits(config, at),
  }
}

/** Marks the expectation that the plan has first, because its metric is the headline. */
function readLimits(config: WrittenRepeats, { source, keys }: Reading): Pick<ParsedStage, 'expect' | 'limits'> {
  const pathOf = (one: MetricExpectation): Path => [...keys, 'expect', ...pathOfLimit(one)]
  const placeOf = (one: MetricExpectation) => source.placeOf(pathOf(one), 'key')
  const all = expectationsIn(config)
  for (const one of all.filter(({ metric }) => metric === 'efficiency')) {
    if (one.op !== null) source.problem(pathOf(one), 'is about all operations: put it directly below expect')
    else if ((config.steps?.agents?.length ?? 0) < 2)
      source.problem(pathOf(one), 'needs steps such as agents: [1, 2, 4]')
  }
  const limits = all.toSorted((a, b) => placeOf(a).line - placeOf(b).line || placeOf(a).column - placeOf(b).column)
  const first = limits.find((one) => !isNarrow(one))
  const whole = all.filter((one) => !isNarrow(one))
  return { expect: whole.map((one, at) => (one === first && at > 0 ? { ...one, isFirst: true } : one)), limits }
}
