/** Of all who create one name, one wins, and the contents are the winner's. That also holds after the name was deleted. */

import type { Rule } from '../round.ts'
import { broken, isDone, isLost, judgeRace, type Reply, undecided, type Verdict } from '../verdict.ts'

export const exclusiveCreate: Rule = {
  isRace: true,
  // Its calls are the shortest, so they meet in few rounds on a busy host.
  lanes: 3,
  async play(round, kind) {
    const isFolder = kind === 'folder'
    if (isFolder) round.remover = 'rmdir'
    const old = kind === 'deleted_name' ? round.contents('former') : undefined
    if (old !== undefined) {
      if ((await round.setUp(old)) === null) return
      const remove = await round.call(round.participants[0], { op: 'delete' })
      if (!isDone(remove)) return round.table.judge(undecided([remove]))
    }
    const attempts = await round.race((index) =>
      isFolder ? { op: 'mkdir' } : { op: 'create', contents: round.contents(`seat ${index}`) },
    )
    const [winner, second] = attempts.filter(isDone)
    const reader = attempts.every(isLost) ? attempts[0] : winner
    const read = reader && !second && !isFolder ? await round.readBack(reader, old) : undefined
    // Deleted contents that stay, or a cache of them, are a matter for other promises.
    if (old !== undefined && read?.contents === old) return round.table.judge(undecided([read]))
    round.table.judge(read && !winner ? judgeRefusal(attempts, read, old !== undefined) : judge(attempts, read))
  },
}

/** If the name exists, a gateway may have repeated a request whose first attempt had won. */
function judgeRefusal(attempts: readonly Reply[], read: Reply, wasDeleted: boolean): Verdict {
  if (read.is !== 'missing') return undecided(isDone(read) ? attempts : [read])
  const truth = wasDeleted ? 'it had been deleted' : 'nobody had created it'
  return broken(`every attempt was told that the name exists, although ${truth}`, [...attempts, read])
}

function judge(attempts: readonly Reply[], read: Reply | undefined): Verdict {
  if (read !== undefined && !isDone(read)) return undecided([read])
  const winner = attempts.find(isDone)
  // A read may be late, and a winner may have failed to write. Both leave a beginning of the contents, or zeros.
  const found = read?.contents?.replace(/\0+$/, '') ?? ''
  if (!winner || !read || attempts.some((one) => !isLost(one) && one.sent.startsWith(found)))
    return judgeRace(attempts, 'created the same name')
  const loser = attempts.find(({ sent }) => sent === found)
  const whose = loser ? `those of ${loser.participant.agent}, which was told that the name exists` : 'not what it wrote'
  return broken(`${winner.participant.agent} created the name, but the contents are ${whose}`, [
    winner,
    ...(loser ? [loser] : []),
    read,
  ])
}
