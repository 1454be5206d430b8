/** The stages of a plan: those in `distributed.stages`, or the default ones. */

import type { JobFiles } from '../language/job-files.ts'
import { prepareKeys } from '../language/schema-storage.ts'
import type { Path } from '../language/schema-walk.ts'
import type { PlanSource } from '../language/source.ts'
import { type PrepareTemplate, readPrepare, readWorkload } from '../language/storage.ts'
import { blockPuts, readCheckpoints, readTraining } from './ai-loads.ts'
import type { StageDraft } from './draft.ts'
import { layoutSuffix, nameFrom, phasesOfGroup, readFio } from './fio.ts'
import { expectationsIn, isRepeat, readRepeats, type Series, type WrittenRepeats } from './repeats.ts'
import type { WrittenTraining } from './schema-ai.ts'
import type { StageType, WrittenConfig, WrittenStage } from './schema-stages.ts'
import { readSteps, type Steps, stepVariables, type WrittenSteps } from './steps.ts'
import type { Expectation, LoadCurve } from './types.ts'

const completions: Readonly<Record<StageType, string>> = {
  validation: 'validation_passed',
  prepare: 'tasks_done',
  execute: 'duration',
  hybrid: 'duration_or_tasks',
  cleanup: 'tasks_done',
  custom: 'script_exit',
  fio: 'script_exit',
  replay: 'tasks_done',
  checkpoint: 'tasks_done',
}

/** Other types accept `duration_or_tasks` too, as sai3-bench does. This is what ends them. */
const endings: Readonly<Partial<Record<StageType, string>>> = {
  execute:
    ': this stage ends after its duration; to end after a number of operations, use type: hybrid with expected_tasks',
  prepare: ': this stage ends when all objects exist, however long that takes',
  cleanup: ': this stage ends when all objects are deleted, however long that takes',
  custom: ': this stage ends with its command; to limit the time, use timeout',
  fio: ': this stage ends with fio; to limit the time, set runtime in the job',
  replay: ': this stage ends with the log, however long that takes',
}

const stagesPath: Path = ['distributed', 'stages']

export interface StageSurroundings {
  /** From the plan's prepare section, for the objects that stages put. */
  readonly prefixShards: number
  readonly jobFiles: JobFiles
  /** Names of variables that agents set. */
  readonly agentEnv: ReadonlySet<string>
}

/** Sorted by `order`. */
export function readStages(
  source: PlanSource,
  written: readonly WrittenStage[],
  surroundings: StageSurroundings,
): StageDraft[] {
  if (written.length === 0) source.problem(stagesPath, 'is empty: add a stage, or remove the key')
  const seen = new Map<number, string>()
  const drafts = written.map((stage, at) => {
    const path = [...stagesPath, at]
    const own = readStage(source, stage, path, surroundings)
    const [draft] = own
    const other = seen.get(stage.order)
    if (other !== undefined) source.problem([...path, 'order'], `: stage "${other}" already has order ${stage.order}`)
    seen.set(stage.order, draft?.name ?? '')
    return { order: stage.order, own }
  })
  return drafts.sort((a, b) => a.order - b.order).flatMap(({ own }) => own)
}

/** For a plan without stages: validation, prepare and execute if there is something to do, cleanup if wanted. */
export function impliedStages(
  source: PlanSource,
  written: WrittenSteps & WrittenRepeats & WrittenTraining,
  prepare: PrepareTemplate | null,
  hasWorkload: boolean,
): StageDraft[] {
  const types: StageType[] = ['validation']
  const onlyCleans = prepare?.cleanupOnly === true
  if (prepare !== null && !onlyCleans) types.push('prepare')
  if (hasWorkload && !onlyCleans) types.push('execute')
  if (prepare?.cleanup === true) types.push('cleanup')
  return types.flatMap((type) => {
    const draft = impliedStage(type)
    return type === 'execute' ? readTraining(source, written, [], repeated(source, written, [], [draft])) : [draft]
  })
}

export function impliedStage(type: StageType): StageDraft {
  return { ...nothing, type, name: type, path: [] }
}

const nothing = {
  optional: false,
  barrier: undefined,
  timeoutMs: null,
  durationMs: null,
  opsMax: null,
  concurrency: null,
  opsPerSecond: null,
  warmupMs: null,
  dropsCache: false,
  prepare: null,
  workload: null,
  custom: null,
  fio: null,
  replay: null,
  step: null,
  expect: [],
}

/** Several for a fio job and for a load curve. */
function readStage(
  source: PlanSource,
  stage: WrittenStage,
  path: Path,
  { prefixShards, jobFiles: files, agentEnv }: StageSurroundings,
): StageDraft[] {
  const nested = 'config' in stage
  const config: WrittenConfig = nested ? stage.config : stage
  const within: Path = nested ? [...path, 'config'] : path
  const type = config.type === 'preflight' ? 'validation' : config.type
  checkCompletion(source, type, stage.completion, [...path, 'completion'])
  const ownTimeout = 'timeout_secs' in config ? config.timeout_secs : undefined
  const timeoutMs = stage.timeout_secs ?? ownTimeout ?? null
  if (nested && ownTimeout !== undefined && ownTimeout !== timeoutMs) {
    source.notice([...within, 'timeout_secs'], 'has no effect: the timeout_secs beside config counts')
  }
  const { optional, barrier } = stage
  const common = { ...nothing, type, name: stage.name ?? type, optional, barrier, timeoutMs, path }
  const concurrency = 'concurrency' in config ? (config.concurrency ?? null) : null
  switch (config.type) {
    case 'prepare':
      return [{ ...common, concurrency, prepare: readOwnPrepare(source, config, within) }]
    case 'execute':
    case 'hybrid': {
      const longest = config.type === 'hybrid' ? config.max_duration : undefined
      if (longest !== undefined && config.duration !== undefined) {
        source.notice([...within, 'duration'], 'has no effect: max_duration counts')
      }
      const workload = config.workload ?? null
      const own = {
        ...common,
        concurrency,
        durationMs: longest ?? config.duration ?? null,
        opsMax: config.type === 'hybrid' ? (config.expected_tasks ?? null) : null,
        warmupMs: config.warmup_period ?? null,
        dropsCache: config.cache === 'drop',
        workload: workload === null ? null : readWorkload(source, workload, [...within, 'workload'], prefixShards),
      }
      return readTraining(source, config, within, repeated(source, config, within, [own]))
    }
    case 'custom': {
      const { command, args, env, timeout } = config
      const custom = { type: 'custom', command, args, env, timeoutMs: timeout ?? null } as const
      return repeated(source, config, within, [{ ...common, custom }])
    }
    case 'fio': {
      const setLater = new Set([...agentEnv, ...stepVariables(config)])
      const phases = readFio(source, config, { name: common.name, at: within, files, setLater }).map((fio) => {
        const isLayout = fio.phase === 'layout'
        const dropsCache = !isLayout && config.cache === 'drop'
        return { ...common, name: fio.name, fio, dropsCache, timeoutMs: isLayout ? null : timeoutMs }
      })
      return repeated(source, config, within, phases)
    }
    case 'replay': {
      const { log, speed, target, from } = config
      if (!log.startsWith('/')) source.problem([...within, 'log'], `must be a full path, such as /data/${log}`)
      if (from !== undefined && target === undefined) source.problem([...within, 'from'], 'needs a target')
      const replay = { log, speed, target: target ?? null, from: from ?? null }
      const puts = blockPuts(replay, config.cache_blocks !== undefined || source.has([...within, 'block_size']))
      const kvCache = { puts, blockBytes: config.block_size, memoryBlocks: config.cache_blocks ?? null }
      return [{ ...common, concurrency, replay, kvCache, expect: expectationsIn(config) }]
    }
    case 'checkpoint':
      return readCheckpoints(source, config, within, common)
    default:
      return [{ ...common, concurrency }]
  }
}

/** Of a value in the name of its stage, which is also a part of file names. */
const stepNameCharsMax = 40

/** The stages of all steps and runs; `drafts` for a stage that runs once. */
function repeated(
  source: PlanSource,
  written: WrittenSteps & WrittenRepeats,
  within: Path,
  drafts: StageDraft[],
): StageDraft[] {
  const type = drafts[0]?.type ?? ''
  const steps = readSteps(source, written, within, type)
  if (steps === null) return repeatedAlike(readRepeats(source, written, within, type), drafts, expectationsIn(written))
  for (const key of ['repeat', 'until_steady', 'expect'] as const) {
    if (written[key] !== undefined) source.problem([...within, key], "can't be combined with steps")
  }
  if (steps.setting === 'concurrency' && drafts.some(({ concurrency }) => concurrency !== null)) {
    source.notice([...within, 'concurrency'], 'has no effect: steps sets it')
  }
  return inTurn(drafts, steps)
}

/** Of a fio job with several groups, the first ones may only prepare the disk: `expect` and rounds are about the last one. */
function repeatedAlike(
  series: readonly Series[],
  drafts: readonly StageDraft[],
  expect: readonly Expectation[],
): StageDraft[] {
  const all = drafts.map((draft, at) => (at === drafts.length - 1 ? { ...draft, expect } : draft))
  if (series.length === 0) return all
  const first = series[0]?.setting === 'round' && all[0]?.type === 'fio' ? all.length - phasesOfGroup : 0
  const own = all.slice(first)
  const runs = series.flatMap((one) => {
    const isLast = one === series.at(-1)
    const changed = own.map((draft) => ({
      ...draft,
      durationMs: one.durationMs ?? draft.durationMs,
      expect: isLast ? draft.expect : [],
    }))
    return inTurn(changed, one)
  })
  return [...all.slice(0, first), ...runs]
}

/** The same for both phases of a fio job. */
function plainName({ name, fio }: StageDraft): string {
  return fio?.phase === 'layout' ? name.slice(0, -layoutSuffix.length) : name
}

/** All drafts with the first value, then with the next one. */
function inTurn(drafts: readonly StageDraft[], { setting, values, stopWhen }: Steps): StageDraft[] {
  // Each group of a fio job has a curve of its own, to which both phases belong.
  const curves = new Map<string, LoadCurve>()
  return values.flatMap((value) =>
    drafts.map((draft) => {
      const name = plainName(draft)
      const curve = curves.get(name) ?? { name, setting, stopWhen }
      curves.set(name, curve)
      const step = isRepeat(curve) ? `${setting}-${value}` : nameFrom(value).slice(0, stepNameCharsMax)
      return {
        ...draft,
        name: `${name}-${step}${draft.fio?.phase === 'layout' ? layoutSuffix : ''}`,
        step: { curve, value },
        ...(setting === 'concurrency' ? { concurrency: Number(value) } : {}),
        ...(setting === 'io_rate' ? { opsPerSecond: Number(value) } : {}),
      }
    }),
  )
}

function checkCompletion(source: PlanSource, type: StageType, completion: string | undefined, path: Path): void {
  if (completion === undefined || completion === completions[type]) return
  const ending = completion === 'duration_or_tasks' ? endings[type] : undefined
  if (ending !== undefined) source.notice(path, ending)
  else source.problem(path, `: a ${type} stage ends by ${completions[type]}, not by ${completion}`)
}

/** Null for a prepare stage without objects of its own: it creates those of the plan's prepare section. */
function readOwnPrepare(
  source: PlanSource,
  config: Extract<WrittenConfig, { type: 'prepare' }>,
  path: Path,
): PrepareTemplate | null {
  if (config.ensure_objects.length > 0 || config.directory_structure !== undefined) {
    return readPrepare(source, config, path)
  }
  for (const key of Object.keys(prepareKeys)) {
    if (source.has([...path, key])) source.problem([...path, key], 'needs ensure_objects in the same stage')
  }
  return null
}
