/** Of all who create one name, at most one wins, and the contents are the winner's. */

import type { Rule } from '../round.ts'
import { broken, isDone, isLost, judgeRace, type Reply, undecided, type Verdict } from '../verdict.ts'

export const exclusiveCreate: Rule = {
  isRace: true,
  // Its calls are the shortest, so they meet in few rounds on a busy host.
  lanes: 3,
  async play(round) {
    const isFolder = round.table.storage === 'files' && round.number % 4 === 3
    if (isFolder) round.remover = 'rmdir'
    const attempts = await round.race((index) =>
      isFolder ? { op: 'mkdir' } : { op: 'create', contents: round.contents(`seat ${index}`) },
    )
    const [winner, second] = attempts.filter(isDone)
    const read = winner && !second && !isFolder ? await round.readBack(winner) : undefined
    round.table.judge(judge(attempts, read))
  },
}

function judge(attempts: readonly Reply[], read: Reply | undefined): Verdict {
  if (read !== undefined && !isDone(read)) return undecided([read])
  const winner = attempts.find(isDone)
  // A read may be late, and a winner may have failed to write. Both leave a beginning of the contents, or zeros.
  const found = read?.contents?.replace(/\0+$/, '') ?? ''
  if (!winner || !read || attempts.some((one) => !isLost(one) && one.sent.startsWith(found)))
    return judgeRace(attempts, 'created the same name')
  const loser = attempts.find(({ sent }) => sent === found)
  const whose = loser ? `those of ${loser.seat.agent}, which was told that the name exists` : 'not what it wrote'
  return broken(`${winner.seat.agent} created the name, but the contents are ${whose}`, [
    winner,
    ...(loser ? [loser] : []),
    read,
  ])
}
