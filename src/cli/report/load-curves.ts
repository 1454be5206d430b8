/** Load curves: how rate and latency depend on the setting that a stage's steps change. Pure. */

import { isRepeat, type LoadCurve, type PlanStage } from '../plan/mod.ts'
import type { CurvePoint, CurveReport, OpFigures, StageTotal } from './types.ts'

/** Fewer steps have no shape. */
const KNEE_STEPS_MIN = 3

export type PlannedStep = Pick<PlanStage, 'step'>

export interface StepStage {
  readonly sequence: number
  readonly skipped: string
  readonly ops: readonly OpFigures[]
  readonly total: StageTotal | null
  readonly counted: readonly string[]
  readonly partial: readonly string[]
}

/** `planned`: all stages of the plan, in order. */
export function loadCurvesOf(stages: readonly StepStage[], planned: readonly Partial<PlannedStep>[]): CurveReport[] {
  const curves = new Map<LoadCurve, { readonly points: CurvePoint[]; ended: string }>()
  for (const { sequence, skipped, ops, total, counted, partial } of stages) {
    const step = planned[sequence - 1]?.step ?? null
    // Accelerators are judged by how busy they are, not by a knee.
    if (step === null || isRepeat(step.curve) || step.curve.setting === 'accelerators') continue
    const known = curves.get(step.curve) ?? { points: [], ended: '' }
    curves.set(step.curve, known)
    if (skipped !== '') known.ended = skipped
    if (total !== null && total.count > 0) {
      const agents = counted.length + partial.length
      known.points.push({ sequence, value: step.value, agents, ...total, meanUs: meanOf(ops) })
    }
  }
  return [...curves].flatMap(([{ name, setting }, { points, ended }]) =>
    points.length === 0 ? [] : [{ name, setting, points, knee: kneeOf(points), ended }],
  )
}

function meanOf(ops: StepStage['ops']): number {
  const count = ops.reduce((sum, figures) => sum + figures.count, 0)
  return ops.reduce((sum, figures) => sum + figures.meanUs * figures.count, 0) / count
}

/**
 * The step that gets most of the highest rate with little of the highest latency: the largest difference between the two shares.
 * Rates are those of one agent, because a lost agent takes its load with it.
 * Null if it is the last step, because a higher load might be better still.
 */
function kneeOf(points: readonly CurvePoint[]): number | null {
  const rates = points.map(({ opsPerSecond, agents }) => opsPerSecond / Math.max(1, agents))
  const fastest = Math.max(...rates)
  const slowest = Math.max(...points.map(({ meanUs }) => meanUs))
  const gains = points.map(({ meanUs }, at) => (rates[at] ?? 0) / fastest - meanUs / slowest)
  const knee = gains.indexOf(Math.max(...gains))
  return points.length < KNEE_STEPS_MIN || knee === points.length - 1 ? null : (points[knee]?.sequence ?? null)
}
