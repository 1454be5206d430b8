/** A step that lacks an agent had less load than the others, so a sweep can't compare it with them. Pure. */

import type { AnswerPoint, StageSummary } from '../../criteria/mod.ts'
import type { Measurement } from './measurement.ts'

/** Returns how many members work in a step of `steps: { agents }`, from the first member on. Undefined for a step without that setting. */
export function agentsOfStep(steps: AnswerPoint['steps']): number | undefined {
  const step = steps.find(({ setting }) => setting === 'agents')
  return step === undefined ? undefined : Number(step.value)
}

/**
 * Sets `lacksAgents` in the steps that lack the whole work of an agent. `sweep`: the iterations of all steps of their sweep. An agent that
 * was lost before it is in none of them, so they can still be compared.
 */
export function markLackingSteps(steps: readonly Measurement[], sweep: readonly StageSummary[]): void {
  const everybody = [...new Set(sweep.flatMap(({ members }) => members))]
  for (const step of steps) {
    const wanted = agentsOfStep(step.steps)
    const lacking = step.results.flatMap((result) => {
      // A person has stopped this step, for all agents.
      if (!step.isWhole && result.excluded.length === 0) return []

      const expected = wanted === undefined ? everybody : [...result.members, ...result.absent].slice(0, wanted)
      return expected.filter((name) => !result.counted.includes(name))
    })
    if (lacking.length > 0) step.lacksAgents = [...new Set(lacking)]
  }
}

/** Tells whether a curve may name this candidate: no step lacks an agent, or a complete later step has shown that it is the answer. */
export function isConfirmed(candidate: Measurement | undefined, curve: readonly Measurement[]): boolean {
  if (curve.every(({ lacksAgents }) => lacksAgents === undefined)) return true

  const later = candidate === undefined ? [] : curve.slice(curve.indexOf(candidate) + 1)
  return later.some(({ isWhole, lacksAgents }) => isWhole && lacksAgents === undefined)
}
