/** Which causes of the earlier attempts of a resumed run count for a stage. Pure. */

import { type Cause, type EndedAttempt, isCurve, isExpectation, type StageOutline } from '../../model/mod.ts'
import type { Checked } from '../checks/iteration.ts'

/** An interrupted step of a curve is judged like its repetition: only the answer has limits, and an overload may have errors. */
export function standingIn(
  stage: StageOutline,
  attempts: readonly EndedAttempt[],
  checked: readonly Checked[],
): Cause[] {
  return attempts
    .flatMap(({ causes }) => causes)
    .flatMap(({ sequence, ...cause }) => {
      const planned = stage.iterations.find((one) => one.sequence === sequence)
      if (planned === undefined) return []

      const repetition = checked.find(({ result }) => result.sequence === sequence)
      if (isExpectation({ name: cause.check })) return !isCurve(planned.steps) || repetition?.isChosen ? cause : []

      const mayBeOverload = cause.check === 'no_errors' || cause.check === 'no_pause'
      return mayBeOverload && repetition?.overload !== undefined ? [] : cause
    })
}
