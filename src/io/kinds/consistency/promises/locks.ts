/** At most one holds a lock, and a free lock is granted: flock, or a range of fcntl. */

import type { LockKind } from '../access/access.ts'
import { LATE_MS, type Round, type Rule } from '../round.ts'
import { broken, held, isDone, isLost, nameAgentsOf, pairsOf, type Reply, undecided, type Verdict } from '../verdict.ts'

/** Returns the rule that tests one kind of file lock: all participants race for a lock, and exactly one must get it. */
export function lockRule(op: LockKind): Rule {
  return {
    isRace: true,
    async play(round) {
      if ((await round.setUp(round.contents('lock'))) === null) return
      const attempts = await round.race(() => ({ op }))
      if (attempts.every(isLost)) return round.table.judge(await judgeRefusal(round, op, attempts))
      const withEachLock = (op: 'write under lock' | 'unlock') =>
        Promise.all(attempts.filter(isDone).map(({ participant, id }) => round.call(participant, { op, lock: id })))
      round.table.judge(judge(attempts, await withEachLock('write under lock')))
      await withEachLock('unlock')
    },
  }
}

/** Attempts that meet may all lose. So one participant tries alone for a while. */
async function judgeRefusal(round: Round, op: LockKind, attempts: readonly Reply[]): Promise<Verdict> {
  const [participant] = round.participants
  const [alone] = await round.until(
    () => round.call(participant, { op }),
    (one) => !isLost(one),
    LATE_MS,
  )
  if (isDone(alone)) await round.call(participant, { op: 'unlock', lock: alone.id })
  if (!isLost(alone)) return undecided([...attempts, alone])
  return broken(`${participant.agent} was refused the lock for ${LATE_MS / 1000} s, although nobody held it`, [
    ...attempts,
    alone,
  ])
}

/** The writes began after all attempts had ended. A winner whose write fails may have lost its lease, and left the lock to another. */
function judge(attempts: readonly Reply[], writes: readonly Reply[]): Verdict {
  const proofs = writes.filter(isDone)
  const holders = attempts.filter(({ participant }) => proofs.some((write) => write.participant === participant))
  const [first, second] = holders
  if (first !== undefined && second !== undefined)
    return broken(`${nameAgentsOf(first, second)} held the same lock, and both could write through it`, [
      ...holders,
      ...proofs,
    ])
  // Nobody releases a lock during the attempts, so each loser has met it.
  const rivals = pairsOf(holders, attempts.filter(isLost))
  return rivals.length === 0 ? undecided([...attempts, ...writes]) : held(rivals)
}
