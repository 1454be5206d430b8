/** Turns a stage into iterations, each of which ends at a barrier: steps, rounds, runs, and the repeats of its own parts. */

import type { z } from 'zod'
import { axisRank, type IterationOutline } from '../../criteria/mod.ts'
import { durationText, parseByteRate, shortSizeText, sizeText } from '../../shared/quantities.ts'
import { COPIES_MAX } from '../../work/kinds/replay/data.ts'
import { THREADS_MAX } from '../../work/limits.ts'
import {
  acceleratorsMax,
  agentsMax,
  nameFrom,
  type Reading,
  type StageKind,
  type StagePart,
  type WrittenRepeats,
} from '../kinds/mod.ts'
import { blockSize, lanesMax } from '../language/schema-storage.ts'
import { anyRate, count, size } from '../language/schema-values.ts'
import type { Path } from '../language/schema-walk.ts'
import type { PlanSource } from '../language/source.ts'
import { checkPeakSteps } from './peak-steps.ts'
import type { ClassifiedSteps } from './step-kinds.ts'
import { readTurns, type Turns } from './turns.ts'

/** The conditions that end a sweep early: the remaining steps are left out if one of them is true for a step. Null: never. */
export interface StopRule {
  /** The p99 latency above which the sweep ends. */
  readonly p99AboveMs: number | null
  /** The gain below which the sweep ends: the share, 0..1, by which the rate grew over the highest one before. */
  readonly gainBelow: number | null
  /** The number of steps in a row whose gain must be too low. One slow step may be chance. */
  readonly gainSteps: number
  /** Whether the gain is that of the throughput, and not of the number of operations. */
  readonly gainsBytes?: true
  readonly steady?: SteadyRule
  /** The share of the time, 0..1, that the accelerators must compute. Below it, the sweep ends. */
  readonly busyBelow?: number
  /** The first rate of a search for the highest rate within `p99AboveMs`, in operations per second and agent. Missing in other sweeps. */
  readonly searchFrom?: number
  /** The unit of the rates, such as MiB/s, if the search counts bytes instead. */
  readonly searchUnit?: string
}

/** The last rounds are steady if their rates differ by at most `range`, and rise or fall by at most `slope`: shares of their mean. */
export interface SteadyRule {
  /** The number of most recent rounds that are compared. */
  readonly window: number
  readonly range: number
  readonly slope: number
}

/** How a stage asks to be repeated. */
export interface Repeats extends Omit<Turns, 'values'> {
  /**
   * The settings that `steps` varies. The first changes from step to step of a curve. With a second one, there is a curve for each of its
   * values.
   */
  readonly settings: readonly { readonly setting: string; readonly values: readonly string[]; readonly isTurn?: true }[]
  readonly stopWhen: StopRule | null
  readonly stepKind: ClassifiedSteps['kind']
  /** Whether the step with the highest rate is the stage's result, instead of the knee. */
  readonly isPeak: boolean
  /** Whether "busy" answers of the storage are tolerated, even in the first step. */
  readonly acceptsBusy: boolean
  /**
   * Whether an overloaded step may have any number of errors: the stage is a search or accepts "busy", and the plan writes no
   * `max_error_share`.
   */
  readonly mayOverload: boolean
  /** The rounds of `until_steady`: their maximum number, the length of each, and the rule that ends them. Null without that key. */
  readonly rounds: { readonly count: number; readonly ms: number; readonly steady: SteadyRule } | null
  /** The value of `repeat`; null without that key. */
  readonly runs: number | null
}

export interface Iteration extends Pick<IterationOutline, 'name' | 'part' | 'steps' | 'repeat' | 'role'> {
  /** The part of the stage that this iteration runs. */
  readonly of: StagePart
  /** The duration without the warm-up; null if no duration ends the iteration. */
  readonly durationMs: number | null
}

const roundMs = 60_000
/** `auto` doubles the lanes up to 256. More than that hardly ever helps, and each lane may need a thread. */
const autoValues = [1, 2, 4, 8, 16, 32, 64, 128, 256].map(String)
/** A search needs 15 steps to reach 1.6 million, 5 to close the gap, and a few to repeat. Its rates aren't known yet, so steps have numbers. */
const searchValues = Array.from({ length: 24 }, (_, before) => `step-${before + 1}`)
const searchFromDefault = 100
/** A search ends when the lowest rate outside the limit is at most this share above the highest one within it. */
export const SEARCH_GAP = 0.05
export const NEVER: StopRule = { p99AboveMs: null, gainBelow: null, gainSteps: 1 }
/** The most characters of a value in the name of an iteration, which is also a part of file names. */
const valueCharsMax = 40

/**
 * Returns the name of the load curve that an iteration belongs to: `part`, which is the name of its stage or of a phase of that stage. If
 * the steps vary two settings, each value of the second has its own curve, and is appended after a dash.
 */
export function curveName({ part, steps: [, other] }: Pick<Iteration, 'part' | 'steps'>): string {
  return other === undefined ? part : `${part}-${valueName(other.value)}`
}

/**
 * Reads the keys that make a stage run several times: `steps`, `stop_when`, `until_steady` and `repeat`. Reports problems to `at.source`.
 */
export function readRepeats(
  written: WrittenRepeats,
  type: string,
  kind: StageKind,
  at: Reading,
  { kind: stepKind, turns }: ClassifiedSteps,
): Repeats {
  const { source, keys } = at
  const { steps, stop_when: rule, repeat: runs = null } = written
  const isPeak = written.answer === 'peak'
  if (steps === undefined && rule !== undefined) source.problem([...keys, 'stop_when'], 'needs steps, which it ends')
  if (steps !== undefined && (at.varied.length < 1 || at.varied.length > 2)) {
    source.problem(
      [...keys, 'steps'],
      'must have one or two settings: concurrency, jobs, depth, threads, io_rate, size, block_size, agents, agent, endpoint or env.NAME',
    )
  }
  let ofAgents: Omit<Turns, 'values'> = {}
  const settings = Object.entries(steps ?? {}).map(([setting, listed]): Repeats['settings'][number] => {
    const path = [...keys, 'steps', setting]
    const possible = kind.varies ?? []
    const isTurn = turns.includes(setting)
    if (isTurn && stepKind === 'search') {
      const cure = isPeak ? 'remove answer: peak' : 'remove stop_when, and use lists instead of auto'
      source.problem(path, `must run for every value: ${cure}`)
    }

    if (
      (setting === 'agent' && possible.includes('agents')) ||
      (setting === 'endpoint' && possible.includes(setting))
    ) {
      const { values, ...more } = readTurns(setting, listed, at)
      ofAgents = { ...ofAgents, ...more }
      return { setting, values, isTurn: true }
    }
    if (typeof listed === 'string' && listed !== 'auto') {
      source.problem(path, `can't be ${listed} in a stage of type ${type}: use a list of values`)
      return { setting, values: [] }
    }
    if (isTurn && setting.startsWith('env.')) {
      return { setting, values: listed === 'auto' ? [] : readValues(source, setting, listed, path), isTurn }
    }
    if (!possible.includes(setting.replace(/\..*/, ''))) {
      const names = possible.flatMap((one) =>
        one === 'accelerators' || one === 'endpoint' ? [] : one.replace(/^env$/, 'env.NAME'),
      )
      const advice = [
        ...(names.length === 0 ? [] : [`use ${names.slice(0, -1).join(', ')} or ${names.at(-1)}`]),
        ...(setting.startsWith('env.') ? ['add commands that use the variable under during or before'] : []),
      ]
      source.problem(path, `has no effect on stages of type ${type}: ${advice.join(', or ')}`)
    } else if (setting === 'accelerators' && written.pace === undefined) {
      source.problem(path, 'needs an execute stage with a pace, such as pace: { batch: 7, compute: 162ms }')
    } else if (listed === 'auto' && !['concurrency', 'io_rate', 'accelerators'].includes(setting)) {
      source.problem(
        path,
        'must be a list of values: only concurrency and io_rate can be auto, and accelerators with a pace',
      )
    }
    if (listed !== 'auto') return { setting, values: readValues(source, setting, listed, path) }
    return { setting, values: setting === 'io_rate' ? searchValues : autoValues }
  })
  // A rule ends a curve, so the setting that is `auto` must be the one that changes along it.
  const rank = ({ setting }: (typeof settings)[number]): number =>
    steps?.[setting] === 'auto' ? 0 : 1 + axisRank(setting)
  settings.sort((a, b) => Number(a.isTurn ?? false) - Number(b.isTurn ?? false) || rank(a) - rank(b))
  if (Object.values(steps ?? {}).filter((listed) => listed === 'auto').length > 1) {
    source.problem([...keys, 'steps'], 'can have only one setting that is auto')
  }
  const most = Math.max(...(settings.find(({ setting }) => setting === 'agents')?.values.map(Number) ?? []))
  if (at.plan.agents.length > 0 && most > at.plan.agents.length) {
    source.problem(
      [...keys, 'steps', 'agents'],
      `goes up to ${most}, but distributed.agents has only ${at.plan.agents.length}`,
    )
  }
  if (isPeak) checkPeakSteps(written, settings[0], at)

  const acceptsBusy = isPeak || written.setup === true
  return {
    ...ofAgents,
    settings,
    stopWhen: steps?.io_rate === 'auto' ? searchRuleOf(written, at) : stopRuleOf(written, settings[0]?.setting),
    stepKind,
    isPeak,
    acceptsBusy,
    mayOverload: (stepKind === 'search' || acceptsBusy) && !source.has(['error_handling', 'max_error_share']),
    rounds: readRounds(written, at),
    runs,
  }
}

/**
 * Returns the rule that ends a sweep early: from `stop_when`, or the default of an `auto` setting. Null if all steps run. `axis`: the
 * setting that changes along a curve.
 */
function stopRuleOf({ steps, stop_when: rule, pace }: WrittenRepeats, axis: string | undefined): StopRule | null {
  const own = rule && { ...NEVER, p99AboveMs: rule.p99_above ?? null, gainBelow: rule.gain_below ?? null }
  if (own !== undefined && (axis === 'size' || axis === 'block_size')) return { ...own, gainsBytes: true }
  if (steps?.accelerators === 'auto') return { ...(own ?? NEVER), busyBelow: pace?.needed ?? 0 }
  return own ?? (steps?.concurrency === 'auto' ? { ...NEVER, gainBelow: 0.05, gainSteps: 2 } : null)
}

/** Returns the rule of `io_rate: auto`: its limit on p99, and its first rate. Reports a problem if the limit is missing. */
function searchRuleOf({ stop_when: rule, io_rate: own }: WrittenRepeats, { source, keys, plan }: Reading): StopRule {
  if (rule?.p99_above === undefined) {
    source.problem(
      [...keys, 'steps', 'io_rate'],
      ': auto needs a limit to search for. Add stop_when: { p99_above: 5ms }',
    )
  }

  const gain = [...keys, 'stop_when', 'gain_below']
  if (source.has(gain)) source.refuse(gain, 'has no effect on a stage with io_rate: auto. Remove it')

  const limit = { ...NEVER, p99AboveMs: rule?.p99_above ?? null }
  const { opsPerSecond, throughput } = own ?? plan.settings.rate
  if (throughput === undefined) return { ...limit, searchFrom: opsPerSecond ?? searchFromDefault }
  return { ...limit, searchFrom: throughput.amount, searchUnit: throughput.unit }
}

/** Reads `until_steady`; null if the stage doesn't have it. */
function readRounds({ until_steady: written, repeat }: WrittenRepeats, { source, keys }: Reading): Repeats['rounds'] {
  if (written === undefined) return null
  const { round: ms = roundMs, at_most: most, ...steady } = written
  if (steady.window > most) {
    source.problem(
      [...keys, 'until_steady', 'window'],
      `: at most ${most} rounds never fill a window of ${steady.window}`,
    )
  }
  if (repeat === undefined && source.has([...keys, 'duration'])) {
    const advice = 'Remove it, and set that time with until_steady.round'
    source.refuse([...keys, 'duration'], `has no effect: each round takes ${durationText(ms)}. ${advice}`)
  }
  return { count: most, ms, steady }
}

/**
 * Returns the values of one setting of `steps` in their standard spelling. Reports wrong values, duplicates, and rates with mixed units.
 */
function readValues(source: PlanSource, setting: string, written: readonly string[], path: Path): string[] {
  const values = written.map((text, at) => readValue(source, setting, text, [...path, at]))
  for (const [at, value] of values.entries()) {
    if (values.indexOf(value) < at) source.problem([...path, at], `: ${value} is in the list twice`)
  }

  // In [100MiB/s, 200], the unit was forgotten.
  const plain = values.findIndex((value) => /^\d+$/.test(value))
  if (setting === 'io_rate' && plain >= 0 && values.some((value) => parseByteRate(value) !== undefined)) {
    source.problem([...path, plain], 'is in operations, but other steps are in bytes: give all of them a unit, or none')
  }
  return values
}

/** Each value has one spelling: "1,000" is 1000, and 4096 bytes are 4KiB. A rate keeps its unit. */
const valuesOfSetting: Readonly<Record<string, z.ZodType<string>>> = {
  concurrency: count(1, lanesMax).transform(String),
  jobs: count(1, lanesMax).transform(String),
  depth: count(1, lanesMax).transform(String),
  threads: count(1, THREADS_MAX).transform(String),
  accelerators: count(1, acceleratorsMax).transform(String),
  copies: count(1, COPIES_MAX).transform(String),
  agents: count(1, agentsMax).transform(String),
  io_rate: anyRate(1).transform((rate) => (typeof rate === 'number' ? String(rate) : `${rate.amount}${rate.unit}`)),
  block_size: blockSize.transform(sizeText),
  size: size().transform(shortSizeText),
}

function readValue(source: PlanSource, setting: string, text: string, path: Path): string {
  const { data, error } = valuesOfSetting[setting]?.safeParse(text) ?? {}
  for (const { message } of error?.issues ?? []) source.problem(path, message)
  return data ?? text
}

/** One pass through some parts of a stage. */
interface Pass {
  readonly parts: readonly StagePart[]
  readonly repeat: Iteration['repeat']
  /** Whether its iterations count for the stage's result. False for rounds that only lead up to the runs. */
  readonly answers: boolean
}

/** Counts the iterations of a stage without making them, so that a plan with too many is refused early. */
export function countStageIterations(parts: readonly StagePart[], repeats: Repeats): number {
  const points = repeats.settings.reduce((product, { values }) => product * values.length, 1)
  const passes = passesOf(parts, repeats).flatMap((pass) => pass.parts)
  return points * passes.reduce((sum, { times, setup }) => sum + (times?.count ?? 1) * (setup === undefined ? 1 : 2), 0)
}

/** Yields the iterations of a stage in the order in which they run: one for each step, round or run, and part. `stage`: its name. */
export function* iterationsOf(stage: string, parts: readonly StagePart[], repeats: Repeats): Generator<Iteration> {
  for (const steps of pointsOf(repeats)) {
    for (const pass of passesOf(parts, repeats)) {
      for (const of of pass.parts) {
        const part = of.name ?? stage
        for (const repeat of of.times === undefined ? [pass.repeat] : numbered(of.times.word, of.times.count)) {
          const values = steps.toReversed().map(({ value }) => valueName(value))
          const suffix = repeat === null ? [] : [...(of.times?.isImplied ? [] : [repeat.word]), repeat.number]
          const name = [part, ...values, ...suffix].join('-')
          const ms = repeat?.word === 'round' ? repeats.rounds?.ms : of.time?.durationMs
          const durationMs = of.time === undefined ? null : (ms ?? null)
          const common = { of, part, steps, repeat, durationMs }
          if (of.setup !== undefined) yield { ...common, name: name + of.setup, role: 'setup' }
          const role = pass.answers && of.judged?.length !== 0 ? 'answer' : 'measured'
          yield { ...common, name, role: of.isSetup === true ? 'setup' : role }
        }
      }
    }
  }
}

/** Every combination of the values of the settings, one whole curve after another. */
function pointsOf({ settings }: Repeats): Iteration['steps'][] {
  return settings.reduce<Iteration['steps'][]>(
    (points, { values, ...setting }) =>
      values.flatMap((value) => points.map((point) => [...point, { ...setting, value }])),
    [[]],
  )
}

/**
 * Returns the passes of one step: its rounds, and then its runs. Only the last part runs in rounds: earlier ones prepare it. The runs that
 * follow begin in the steady state.
 */
function passesOf(parts: readonly StagePart[], { rounds, runs }: Repeats): Pass[] {
  const once = (own: readonly StagePart[]): Pass => ({ parts: own, repeat: null, answers: true })
  if (rounds === null && runs === null) return [once(parts)]
  const own = rounds === null ? parts : parts.slice(-1)
  return [
    once(parts.slice(0, -own.length)),
    ...numbered('round', rounds?.count ?? 0).map((repeat) => ({ parts: own, repeat, answers: runs === null })),
    ...numbered('run', runs ?? 0).map((repeat) => ({ parts: own, repeat, answers: true })),
  ]
}

function numbered(word: NonNullable<Iteration['repeat']>['word'], length: number): Iteration['repeat'][] {
  return Array.from({ length }, (_, before) => ({ word, number: before + 1 }))
}

/** Returns a step's value as it appears in the name of an iteration. */
function valueName(value: string): string {
  return nameFrom(value).slice(0, valueCharsMax)
}
