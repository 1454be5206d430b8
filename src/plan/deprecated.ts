/** Released forms of plans that Paceline itself no longer uses. They are made from the outline. */

import type { IterationOutline, MetricExpectation } from '../criteria/mod.ts'
import type { MeasuredOp } from '../work/operations.ts'
import { curveName, type Iteration, NEVER, type Repeats, type StopRule } from './stages/iterations.ts'

/** @deprecated Use `iterations` in the `outline` of a plan. */
export interface LoadCurve {
  /** Name of the stage in the plan. */
  readonly name: string
  /** `concurrency`, `io_rate`, `accelerators` or `env.NAME`; `round`, `run`, `epoch` or `checkpoint` if all settings stay the same. */
  readonly setting: string
  /** Null: all steps run. */
  readonly stopWhen: StopRule | null
}

/** @deprecated Use `iterations` in the `outline` of a plan. */
export interface CurveStep {
  /** The same object for all steps of a curve. */
  readonly curve: LoadCurve
  readonly value: string
}

/** @deprecated Use `expect` in the `outline` of a plan. */
export interface Expectation {
  /** Null: all operations together. */
  readonly op: MeasuredOp | null
  readonly measure: 'ops_above' | 'p99_below' | 'errors_below'
  /** Operations per second, ms, or a share from 0 to 1. */
  readonly limit: number
}

/**
 * Tells whether a curve only repeats a load with the same settings, instead of varying a setting.
 * @deprecated Use `repeat` of an iteration.
 */
export function isRepeat({ setting }: Pick<LoadCurve, 'setting'>): boolean {
  return ['round', 'run', 'epoch', 'checkpoint'].includes(setting)
}

const curvesOf = new WeakMap<Repeats, Map<string, LoadCurve>>()

/**
 * Builds the deprecated field `step` of an iteration: its load curve, and its value on that curve. Returns null if the iteration is neither
 * a step nor a repeat.
 */
export function releasedStep(
  one: Pick<IterationOutline, 'part' | 'steps' | 'repeat'>,
  repeats: Repeats,
): CurveStep | null {
  const { setting = one.repeat?.word, value = String(one.repeat?.number) } = one.steps[0] ?? {}
  if (setting === undefined) return null
  const steady = setting === 'round' ? repeats.rounds?.steady : undefined
  const fresh = {
    name: curveName(one),
    setting,
    stopWhen: steady === undefined ? repeats.stopWhen : { ...NEVER, steady },
  }
  const [curves, key] = [curvesOf.get(repeats) ?? new Map<string, LoadCurve>(), `${setting} ${fresh.name}`]
  const curve = curves.get(key) ?? fresh
  curvesOf.set(repeats, curves.set(key, curve))
  return { curve, value }
}

/** What limits are divided by: an `Expectation` has ms and shares. */
const UNITS: Readonly<Record<string, number>> = { ops_above: 1, p99_below: 1000, errors_below: 100 }

/**
 * Builds the deprecated field `expect` of an iteration from the limits of its stage. It keeps only the three limits that the old form
 * knows, and only for the operations that this iteration is judged by. Empty for an iteration that no limit judges, such as a set-up.
 */
export function releasedExpectations({ of, role }: Iteration, expect: readonly MetricExpectation[]): Expectation[] {
  return expect.flatMap(({ metric, side, op, limit }) => {
    const measure = `${metric}_${side}`
    const unit = UNITS[measure]
    if (unit === undefined || role !== 'answer' || (op !== null && of.judged?.includes(op) === false)) return []
    return { op, measure, limit: limit / unit } as Expectation
  })
}
