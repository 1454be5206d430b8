/** Which causes of the earlier attempts of a resumed run count for a stage. Pure. */

import {
  type Cause,
  describeLimit,
  describeReached,
  type EndedAttempt,
  isCurve,
  isExpectation,
  type LimitValues,
  type StageOutline,
  type StageSummary,
} from '../../criteria/mod.ts'
import type { Checked } from '../checks/iteration.ts'

/**
 * Returns the causes of a resumed run's earlier attempts that count for this stage. An interrupted step of a curve is judged like its
 * repetition in `checked`: its missed limits only count if that is the chosen step, and its errors and pauses don't if that is overloaded.
 */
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

/**
 * Writes each limit that an earlier attempt broke for good into `expectations` of the `results`, where it takes the place of the
 * repetition's good value.
 */
export function showBrokenLimits(results: readonly StageSummary[], standing: readonly Cause[]): void {
  for (const cause of standing.filter(({ code }) => code === 'LIMIT_MISSED')) {
    const values = cause.values as unknown as LimitValues
    const broken = { text: describeLimit(values), value: describeReached(values), isMet: false }
    const isOfLimit = ({ text }: typeof broken): boolean => text === broken.text

    const into = results.findLast(({ expectations = [] }) => expectations.some(isOfLimit)) ?? results.at(-1)
    if (into === undefined) return

    // Several entries are of several parts or sizes, which each names. They stay.
    const isSingle = results.flatMap(({ expectations = [] }) => expectations).filter(isOfLimit).length === 1
    const own = into.expectations ?? []
    const at = isSingle ? own.findIndex((one) => isOfLimit(one) && one.isMet) : -1
    into.expectations = at < 0 ? [...own, broken] : own.with(at, broken)
  }
}
