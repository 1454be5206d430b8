/** A measurement without an operation is no evidence, so its stage has failed. Pure. */

import { type Cause, causeOf, FINDINGS, isReleased, ofMainLoad, turnsIn } from '../../criteria/mod.ts'
import { pointKeyOf } from '../figures/points.ts'
import type { Checked } from './iteration.ts'

/** With these, an iteration says already why it has no operation. */
const EXPLANATIONS = ['NONE_SUCCEEDED', 'OBJECTS_RAN_OUT']

/**
 * Returns a cause for each part or step of a stage in whose runs or rounds no operation succeeded. If an agent is lost or hangs in its own
 * turn, or a search overloads the storage, the other steps still have results. Such a step only counts if the whole stage has no operation.
 */
export function nothingMeasured(iterations: readonly Checked[]): Cause[] {
  const measured = iterations.filter(({ isMeasured, stage }) => isMeasured && stage.metrics.length > 0)
  const isStageEmpty = !measured.some(hasOperation)

  return [...Map.groupBy(measured, ({ planned }) => pointKeyOf(planned)).values()].flatMap((runs) => {
    const [first] = runs
    if (first === undefined || runs.some(hasOperation) || !runs.every(needsOperation)) return []
    if (!isStageEmpty && runs.some((run) => dependsOnOneAgent(run) || isOverloaded(run))) return []

    const iteration = first.result.name
    return causeOf('NOTHING_MEASURED', { iteration }, { iterations: [iteration] })
  })
}

function hasOperation({ result }: Checked): boolean {
  return ofMainLoad(result).ops.some(({ count }) => count > 0)
}

/** A step of a curve with a limit is outside of that limit without an operation, and the check `within_limit` judges it. */
function needsOperation({ planned, stage, result }: Checked): boolean {
  if (planned.optional || stage.limit !== undefined) return false
  // Without its plan, a stage has no type, and may be a command.
  if (stage.type === '' || FINDINGS.some((kind) => kind.mayBeEmpty?.(stage.type, planned.load ?? {}))) return false

  const hasEnded = isReleased(result) && result.outcome !== 'failed'
  return hasEnded && !result.causes.some(({ code, excuse }) => EXPLANATIONS.includes(code) && excuse !== 'fault')
}

function isOverloaded({ stage, result }: Checked): boolean {
  return stage.stepKind === 'search' || result.causes.some(({ excuse }) => excuse === 'overload')
}

function dependsOnOneAgent({ planned, result }: Checked): boolean {
  return turnsIn(planned.steps).length > 0 || result.missing.length + result.partial.length + result.absent.length > 0
}
