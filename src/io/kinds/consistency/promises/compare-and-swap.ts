/** Of all who replace one version of an object, at most one wins, and the others change nothing. */

import type { Rule } from '../round.ts'
import { broken, isDone, isLost, judgeRace, type Reply, undecided, type Verdict } from '../verdict.ts'

export const compareAndSwap: Rule = {
  isRace: true,
  async play(round) {
    const first = round.contents('first')
    const reads = await round.setUp(first)
    if (reads === null) return
    // All contents differ, because an ETag may be their hash.
    const attempts = await round.race((index) => ({
      op: 'swap',
      version: reads[index]?.version ?? '',
      contents: round.contents(`seat ${index}`),
    }))
    const [winner, second] = attempts.filter(isDone)
    const read = winner && !second ? await round.readBack(winner, first) : undefined
    round.table.judge(judge(attempts, read))
  },
}

/** Without a winner there is no read: a gateway may have repeated a loser's request, whose first attempt had won. */
function judge(attempts: readonly Reply[], read: Reply | undefined): Verdict {
  const winner = attempts.find(isDone)
  if (!winner || !read || read.contents === winner.sent) return judgeRace(attempts, 'replaced the same version')
  const loser = attempts.find((one) => isLost(one) && one.sent === read.contents)
  if (loser === undefined) return undecided([read, ...attempts])
  const whose = `those of ${loser.seat.agent}, which was told that the version had changed`
  return broken(`${winner.seat.agent} replaced the version, but the contents are ${whose}`, [winner, loser, read])
}
