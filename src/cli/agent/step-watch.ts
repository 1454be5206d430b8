/**
 * Decides which steps of a load curve, or rounds of a stage, are left out. It only reads reports that decisions contain, so all
 * members come to the same result, also under a new leader.
 */

import type { ReleaseDecision } from '../../barrier/mod.ts'
import { type ArmedStage, plainResult } from '../../io/mod.ts'
import { isRepeat, type LoadCurve, type PlanStage } from '../plan/mod.ts'
import { loadIn, medianOf, reasonToStop, type StepRate, stepRateOf } from '../results/mod.ts'
import { plural } from '../shared/format.ts'

export class StepWatch {
  readonly #stages: readonly PlanStage[]
  readonly #rates = new Map<LoadCurve, readonly StepRate[]>()
  /** The runs or epochs of the current step. A step is judged when all of them are done. */
  readonly #runs = new Map<LoadCurve, readonly StepRate[]>()
  /** The last step of a curve that ended early, and why. */
  readonly #ended = new Map<LoadCurve, { readonly sequence: number; readonly reason: string }>()
  readonly #members = new Map<number, number>()

  constructor(stages: readonly PlanStage[]) {
    this.#stages = stages
  }

  /** Call for each release, in order. */
  note({ sequence, reports }: ReleaseDecision): void {
    const step = this.#stages[sequence - 1]?.step ?? null
    if (step === null || step.curve.stopWhen === null || this.#ended.has(step.curve)) return
    const { curve, value } = step
    const own = reports.filter((report) => report.sequence === sequence)
    const loads = own.flatMap(({ payload }) => loadIn(payload) ?? [])
    const each = stepRateOf(loads)
    // If the number of agents is the setting, the rate of all of them must grow, not that of each.
    const rate =
      each !== null && curve.setting === 'agents' ? { ...each, opsPerSecond: each.opsPerSecond * loads.length } : each
    const runs = [...(this.#runs.get(curve) ?? []), ...(rate === null ? [] : [rate])]
    const goesOn = this.#stages
      .slice(sequence)
      .some((later) => later.step?.curve === curve && later.step.value === value)
    this.#runs.set(curve, goesOn ? runs : [])
    if (goesOn || runs.length === 0) return
    const rates = [...(this.#rates.get(curve) ?? []), medianRate(runs)]
    this.#rates.set(curve, rates)
    const reason = reasonToStop(step.curve.stopWhen, rates)
    if (reason === null) return
    const where = isRepeat(curve) ? ` after ${value} rounds` : `, at ${curve.setting} ${value}`
    this.#ended.set(curve, { sequence, reason: `${reason}${where}` })
  }

  /** Call when a stage is armed. If it is armed again, the last call counts. */
  noteMembers(sequence: number, count: number): void {
    this.#members.set(sequence, count)
  }

  /** Whether a rule reads what this stage reaches. */
  mayEndAfter(sequence: number): boolean {
    return (this.#stages[sequence - 1]?.step?.curve.stopWhen ?? null) !== null
  }

  /** Why a stage is left out; undefined if it runs. */
  reasonToSkip(sequence: number): string | undefined {
    const { step = null, agents = 0 } = this.#stages[sequence - 1] ?? {}
    const members = this.#members.get(sequence) ?? agents
    if (members < agents) return `the run had only ${plural(members, 'agent')}`
    const end = step === null ? undefined : this.#ended.get(step.curve)
    // An agent that is late may report a step after the curve has ended.
    return end === undefined || sequence <= end.sequence ? undefined : end.reason
  }
}

/** Accelerators must be busy in every run, so the lowest share counts. */
function medianRate(runs: readonly StepRate[]): StepRate {
  const busy = runs.flatMap((run) => run.busy ?? [])
  return {
    opsPerSecond: medianOf(runs.map(({ opsPerSecond }) => opsPerSecond)),
    p99Ns: medianOf(runs.map(({ p99Ns }) => p99Ns)),
    ...(busy.length === 0 ? {} : { busy: Math.min(...busy) }),
  }
}

/** A stage that does nothing. */
export const skippedStage: ArmedStage = {
  run: ({ startAt }) => Promise.resolve(plainResult({ startedAt: startAt, endedAt: startAt })),
}
