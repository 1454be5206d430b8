/** What is left of a plan that is resumed, for its announcement. Pure. */

import type { StageOutline } from '../../criteria/mod.ts'
import { plural } from '../../shared/format.ts'
import { effectsOf } from '../../work/kinds/effects.ts'
import { kinds, type Shares } from '../kinds/mod.ts'
import type { Plan } from '../types.ts'

/**
 * Returns the stages and iterations that a resumed plan still has to run; all of them if it isn't resumed. A stage that is half done keeps
 * its set-up, which says what its other iterations write.
 */
export function stagesLeft({ outline, resumesAt = 1 }: Plan): StageOutline[] {
  return outline.stages
    .filter(({ iterations }) => iterations.some(({ sequence }) => sequence >= resumesAt))
    .map((stage) => ({
      ...stage,
      iterations: stage.iterations.filter(({ sequence, role }) => sequence >= resumesAt || role === 'setup'),
    }))
}

/**
 * Returns the sentences that announce a resume: where it starts, what it keeps, and which commands run. Empty unless the plan is resumed.
 * `shares`: for each iteration.
 */
export function describeResumedPlan(
  { stages, resumesAt, aboutResume = [] }: Plan,
  shares: readonly Shares[],
): string[] {
  const first = resumesAt === undefined ? undefined : stages[resumesAt - 1]
  if (first === undefined) return []

  const { position, name, before = [], during = [] } = first
  const { prepares, cleans } = effectsOf(shares[position - 1]?.[0]?.work ?? first.workFor(''))
  const doesRest = cleans !== undefined || prepares?.forceOverwrite === false
  const how = doesRest
    ? 'does what is left'
    : `starts again${before.length + during.length === 0 ? '' : ', with its commands'}`
  const kept = position === 1 ? '' : ` It keeps the results of ${plural(position - 1, 'stage')}.`

  const commands = stages.slice(position - 1).flatMap((stage) => {
    const kind = kinds[stage.type]
    const all = kind.isCommand ? (shares[stage.position - 1] ?? []) : []
    return all.map(
      ({ work }) => `Stage "${stage.name}" runs${stage === first ? ' again' : ''}: ${kind.describe(work, all)}`,
    )
  })
  return [
    `This resumes the run at stage ${position} of ${stages.length} (${name}), which ${how}.${kept}`,
    ...aboutResume,
    ...new Set(commands),
  ]
}
