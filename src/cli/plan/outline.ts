/** The outline of a plan: what results need to know about its stages. */

import type { IterationOutline, MetricExpectation, MetricName, Outline, StageOutline } from '../model/mod.ts'
import { layoutSuffix } from './fio.ts'
import { isRepeat } from './repeats.ts'
import type { Expectation, Plan, PlanStage } from './types.ts'

export function outlineOf({ stages }: Plan): Outline {
  const groups: PlanStage[][] = []
  for (const stage of stages) {
    const last = groups.at(-1)
    const before = last?.at(-1)
    const isPart =
      before !== undefined && (before.step !== null || isLayout(before)) && nameOf(before) === nameOf(stage)
    if (isPart) last?.push(stage)
    else groups.push([stage])
  }
  return { name: '', stages: groups.map(stageOf) }
}

function isLayout({ type, name }: PlanStage): boolean {
  return type === 'fio' && name.endsWith(layoutSuffix)
}

function partOf(stage: PlanStage): string {
  return stage.step?.curve.name ?? (isLayout(stage) ? stage.name.slice(0, -layoutSuffix.length) : stage.name)
}

function nameOf(stage: PlanStage): string {
  return stage.type === 'checkpoint' && stage.dropsCache ? partOf(stage).slice(0, -'-read'.length) : partOf(stage)
}

function stageOf(own: readonly PlanStage[]): StageOutline {
  const [first] = own as [PlanStage]
  const expect = new Map(own.flatMap((one) => one.expect).map((one) => [JSON.stringify(one), expectationOf(one)]))
  const hasRuns = own.some(({ step }) => step?.curve.setting === 'run')
  return {
    name: nameOf(first),
    type: first.type,
    description: '',
    metrics: metricsOf(first),
    steady: first.step?.curve.stopWhen?.steady ?? null,
    expect: [...expect.values()],
    iterations: own.map((one): IterationOutline => {
      const { position, name, spec, step } = one
      const repeats = step !== null && isRepeat(step.curve)
      return {
        sequence: position,
        name,
        optional: spec.optional,
        policy: spec.barrier.policy,
        part: partOf(one),
        steps: step === null || repeats ? [] : [{ setting: step.curve.setting, value: step.value }],
        repeat: repeats ? { word: step.curve.setting, number: Number(step.value) } : null,
        role: isLayout(one) ? 'setup' : hasRuns && step?.curve.setting === 'round' ? 'measured' : 'answer',
      }
    }),
  }
}

function metricsOf({ type, step }: PlanStage): MetricName[] {
  if (type === 'validation' || type === 'prepare' || type === 'cleanup') return []
  if (type === 'checkpoint') return ['checkpoint', 'throughput']
  const training: MetricName[] = step?.curve.setting === 'accelerators' ? ['accelerators', 'busy'] : ['busy']
  return [...training, 'prefix_load', 'ops', 'throughput', 'p99']
}

function expectationOf({ op, measure, limit }: Expectation): MetricExpectation {
  if (measure === 'ops_above') return { metric: 'ops', op, side: 'above', limit }
  if (measure === 'p99_below') return { metric: 'p99', op, side: 'below', limit: limit * 1000 }
  return { metric: 'errors', op, side: 'below', limit: limit * 100 }
}
