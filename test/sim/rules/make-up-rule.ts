/** No share is left undone: a stage that is made up isn't released with a new exclusion while a member could help. */

import type { ReleaseDecision, StageSpec } from '../../../src/barrier/mod.ts'
import { showDecision } from '../../barrier/trace.ts'
import { idOf, newlyExcluded, type PlanBook, readyKey } from '../books.ts'
import { violated } from '../failure.ts'

/** For each chosen release and make-up. Call it last: after a make-up, its helpers aren't ready any more. */
export function checkMakeUp(book: PlanBook, decision: ReleaseDecision, { isMadeUp = false }: StageSpec): void {
  const { sequence, members, ready, reports, makeUp } = decision
  const isDue =
    isMadeUp && newlyExcluded(book, decision).length > 0 && members.every(({ peer }) => ready.includes(peer))
  const helpers = members.filter(({ peer }) => {
    const given = book.readies.get(readyKey(sequence, peer))
    return isDue && given?.status === 'ok' && !given.isIdle
  })
  if (helpers.map(idOf).join() !== (makeUp?.helpers ?? []).map(idOf).join()) {
    violated('4 policy', `${showDecision(decision)} should have the helpers [${helpers.map(idOf)}]`)
  }

  for (const { peer } of helpers) {
    const key = readyKey(sequence, peer)
    if (!reports.some(({ payload }) => payload === book.readies.get(key)?.payload)) {
      violated('6 nothing lost', `${showDecision(decision)} lacks the results of ${peer} so far`)
    }
    book.readies.delete(key)
  }
}
