/** While a file or object is replaced, readers see the old or the new contents. */

import type { Rule } from '../round.ts'
import {
  broken,
  held,
  isAnswered,
  isDone,
  overlap,
  type Participant,
  pairsOf,
  type Reply,
  undecided,
  type Verdict,
} from '../verdict.ts'

/** More than two pages of 4 KiB. */
const BYTES = 8200
const READS_MAX = 8

export const atomicReplace: Rule = {
  isRace: true,
  async play(round) {
    // Both have one size, so a size from a cache doesn't cut a read short.
    const lines = Math.ceil(BYTES / round.contents('old').length)
    const old = round.contents('old', lines)
    if ((await round.setUp(old)) === null) return
    const [writer, ...readers] = round.participants
    const at = await round.moment()
    let isOver = false
    const reads: Reply[] = []
    const keepReading = async (participant: Participant): Promise<void> => {
      for (let n = 0; n < READS_MAX && !isOver; n++) reads.push(await round.call(participant, { op: 'read', at }))
    }
    const replacing = round.call(writer, { op: 'replace', contents: round.contents('new', lines), at })
    const reading = Promise.all(readers.map(keepReading))
    const replace = await replacing
    isOver = true
    await reading
    round.table.judge(judge(old, replace, reads))
  },
}

/** Every reader had seen the old contents before. */
function judge(old: string, replace: Reply, reads: readonly Reply[]): Verdict {
  const seen = reads.filter(isAnswered)
  if (!isDone(replace) || seen.length === 0) return undecided([replace, ...reads])
  const wrong = seen.find(({ contents }) => contents !== old && contents !== replace.sent)
  if (wrong === undefined) return held(pairsOf([replace], seen).filter(overlap))
  const found = isDone(wrong)
    ? `read ${wrong.contents?.length} bytes that were neither the old nor the new contents`
    : 'found nothing'
  return broken(`${wrong.participant.agent} ${found} while ${replace.participant.agent} replaced it`, [replace, wrong])
}
