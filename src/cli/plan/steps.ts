/** The steps of a load curve: a stage runs once for each value of one setting. */

import { parseCount } from '../language/quantities.ts'
import { lanesMax } from '../language/schema-storage.ts'
import { rateMax } from '../language/schema-values.ts'
import type { Path } from '../language/schema-walk.ts'
import type { PlanSource } from '../language/source.ts'
import { acceleratorsMax, type WrittenTraining } from './schema-ai.ts'
import type { CurveStep, LoadCurve, StopRule } from './types.ts'

export interface WrittenSteps extends Pick<WrittenTraining, 'pace'> {
  readonly steps?: Readonly<Record<string, 'auto' | readonly string[]>> | undefined
  readonly stop_when?: { readonly p99_above?: number | undefined; readonly gain_below?: number | undefined } | undefined
}

export interface Steps extends Omit<LoadCurve, 'name'> {
  readonly values: readonly string[]
}

/** `auto` doubles the lanes up to 256. More than that hardly ever helps, and each lane may need a thread. */
const autoLanes = [1, 2, 4, 8, 16, 32, 64, 128, 256].map(String)
const autoRule: StopRule = { p99AboveMs: null, gainBelow: 0.05, gainSteps: 2 }

const variable = /^env\./

/** The variable that a step sets for a command or a fio job. */
export function stepEnvironment(step: CurveStep | null): Readonly<Record<string, string>> {
  const setting = step?.curve.setting ?? ''
  return step === null || !variable.test(setting) ? {} : { [setting.replace(variable, '')]: step.value }
}

/** Names of the variables that the steps set. */
export function stepVariables({ steps }: WrittenSteps): string[] {
  return Object.keys(steps ?? {}).flatMap((key) => (variable.test(key) ? [key.replace(variable, '')] : []))
}

/** Null without steps, and if something is wrong with them. `at`: the mapping that has them. */
export function readSteps(source: PlanSource, written: WrittenSteps, at: Path, type: string): Steps | null {
  const { steps, stop_when: rule } = written
  if (steps === undefined) {
    if (rule !== undefined) source.problem([...at, 'stop_when'], 'needs steps, which it ends')
    return null
  }
  const [setting, ...others] = Object.keys(steps)
  if (setting === undefined || others.length > 0) {
    source.problem([...at, 'steps'], 'must have one setting: concurrency, io_rate, accelerators or env.NAME')
    return null
  }
  const path = [...at, 'steps', setting]
  const isLoad = type === 'execute' || type === 'hybrid'
  if (isLoad === variable.test(setting)) {
    const possible = isLoad ? 'concurrency or io_rate' : 'env.NAME, a variable of the stage'
    source.problem(path, `has no effect on stages of type ${type}: use ${possible}`)
    return null
  }
  if (setting === 'accelerators' && written.pace === undefined) {
    source.problem(path, 'needs an execute stage with a pace, such as pace: { batch: 7, compute: 162ms }')
  }
  const listed = steps[setting] ?? []
  const own =
    rule === undefined ? null : { p99AboveMs: rule.p99_above ?? null, gainBelow: rule.gain_below ?? null, gainSteps: 1 }
  if (listed !== 'auto') return { setting, values: readValues(source, setting, listed, path), stopWhen: own }
  if (setting === 'accelerators') {
    const stopWhen = { ...(own ?? { ...autoRule, gainBelow: null }), busyBelow: written.pace?.needed ?? 0 }
    return { setting, values: autoLanes, stopWhen }
  }
  if (setting !== 'concurrency')
    source.problem(path, 'must be a list of values: only concurrency can be auto, and accelerators with a pace')
  return { setting, values: autoLanes, stopWhen: own ?? autoRule }
}

function readValues(source: PlanSource, setting: string, written: readonly string[], path: Path): string[] {
  const values = written.map((text, at) => readValue(source, setting, text, [...path, at]))
  for (const [at, value] of values.entries()) {
    if (values.indexOf(value) < at) source.problem([...path, at], `: ${value} is in the list twice`)
  }
  return values
}

/** Numbers without separators: "1,000" is 1000. */
function readValue(source: PlanSource, setting: string, text: string, path: Path): string {
  if (variable.test(setting)) return text
  const max = { concurrency: lanesMax, accelerators: acceleratorsMax }[setting] ?? rateMax
  const value = parseCount(text) ?? 0
  if (value < 1 || value > max) source.problem(path, `must be a whole number from 1 to ${max}, not ${text}`)
  return String(value)
}
