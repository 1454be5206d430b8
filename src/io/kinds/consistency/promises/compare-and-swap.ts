/** Of all who replace one version of an object, one wins, and the others change nothing. */

import type { Round, Rule } from '../round.ts'
import { broken, isDone, isLost, judgeRace, type Reply, undecided, type Verdict } from '../verdict.ts'

export const compareAndSwap: Rule = {
  isRace: true,
  async play(round) {
    // All versions have one size, as those of a counter or a lease do: an ETag may be made from the size and the time.
    const first = round.contents('before')
    const reads = await round.setUp(first)
    if (reads === null) return
    // All contents differ, because an ETag may be their hash.
    const attempts = await round.race((index) => ({
      op: 'swap',
      version: reads[index]?.version ?? '',
      contents: round.contents(`seat ${index}`),
    }))
    if (attempts.every(({ is }) => is === 'lost' || is === 'missing'))
      return round.table.judge(await judgeRefusal(round, attempts, reads[0] as Reply))
    const [winner, second] = attempts.filter(isDone)
    const read = winner && !second ? await round.readBack(winner, first) : undefined
    round.table.judge(judge(attempts, read))
  },
}

/** `before`: the first participant's read of the version. If that has changed, a gateway may have repeated a request whose first attempt had won. */
async function judgeRefusal(round: Round, attempts: readonly Reply[], before: Reply): Promise<Verdict> {
  const read = await round.readBack(attempts[0] as Reply, before.contents)
  if (read.contents !== before.contents) return undecided(isDone(read) ? attempts : [read])
  const { participant, version = '' } = before
  const what = `every swap of the current version ${version} was refused, and the contents stayed the same`
  const calls = [...attempts, read]
  if (read.version !== version) return broken(`${what}: the version became ${read.version} without a write`, calls)
  if (!version.includes('"')) return broken(what, calls)
  const bare = await round.call(participant, {
    op: 'swap',
    version: version.replaceAll('"', ''),
    contents: round.contents('second'),
  })
  return isDone(bare)
    ? broken(`${what}: the storage only takes an ETag without its quotes`, [...calls, bare])
    : broken(what, calls)
}

function judge(attempts: readonly Reply[], read: Reply | undefined): Verdict {
  const winner = attempts.find(isDone)
  if (!winner || !read || read.contents === winner.sent) return judgeRace(attempts, 'replaced the same version')
  const loser = attempts.find((one) => isLost(one) && one.sent === read.contents)
  if (loser === undefined) return undecided([read, ...attempts])
  const whose = `those of ${loser.participant.agent}, which was told that the version had changed`
  return broken(`${winner.participant.agent} replaced the version, but the contents are ${whose}`, [
    winner,
    loser,
    read,
  ])
}
