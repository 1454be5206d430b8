/** While a file or object is replaced, readers see the old or the new version, and nothing of the other one. */

import { lengthOf } from '../long-contents.ts'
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
import { partOfOther, versionsFor } from './versions.ts'

const READS_MAX = 8

export const atomicReplace: Rule = {
  isRace: true,
  async play(round, kind) {
    const [old, next] = (await versionsFor(round, kind)) ?? []
    if (old === undefined) return
    const [writer, firstReader = writer, ...others] = round.participants
    const write = await round.call(writer, { op: 'write', ...old })
    if ((await round.awaitReads(write)) === null) return

    const at = await round.moment()
    let isOver = false
    const looks: Reply[] = []
    const keepReading = async (participant: Participant): Promise<void> => {
      for (let n = 0; n < READS_MAX && !isOver; n++) looks.push(await round.call(participant, { op: 'read', at }))
    }
    const list = async (): Promise<number> => looks.push(await round.call(firstReader, { op: 'list', at }))
    const isOnObjects = round.table.storage === 'objects'

    const replacing = round.call(writer, { op: 'replace', ...next, at })
    const looking = [...[firstReader, ...others].map(keepReading), isOnObjects && round.until(list, () => isOver)]
    const replace = await replacing
    isOver = true
    // A server may bring the headers up to date just after the body.
    if (isOnObjects) looks.push(await round.call(firstReader, { op: 'read' }))
    await Promise.all(looking)
    round.table.judge(judge(write, replace, looks))
  },
}

/** Every reader had seen the `old` version before. */
function judge(old: Reply, replace: Reply, looks: readonly Reply[]): Verdict {
  const reads = looks.filter((look) => look.op === 'read' && isAnswered(look))
  if (!isDone(replace) || reads.length === 0) return undecided([replace, ...looks])

  for (const look of looks.filter(isAnswered)) {
    const fault = look.op === 'read' ? faultOfRead(look, old, replace) : faultOfListing(look, old, replace)
    if (fault !== null)
      return broken(`${look.participant.agent} ${fault} while ${replace.participant.agent} replaced it`, [
        replace,
        look,
      ])
  }
  return held(pairsOf([replace], reads).filter(overlap))
}

function faultOfRead(read: Reply, old: Reply, replace: Reply): string | null {
  const { contents = '' } = read
  if (!isDone(read)) return 'found nothing'

  const isNew = firstLineOf(contents) === firstLineOf(replace.sent)
  const [own, other] = isNew ? [replace, old] : [old, replace]
  const part = firstLineOf(contents) === firstLineOf(own.sent) ? partOfOther(read, own, other) : null
  if (part !== null) return `read the ${isNew ? 'new' : 'old'} contents with the ${part} of the other version`
  return contents === own.sent
    ? null
    : `read ${lengthOf(contents)} bytes that were neither the old nor the new contents`
}

/** A listing that is only late is the business of list_after_write. */
function faultOfListing(listing: Reply, old: Reply, replace: Reply): string | null {
  const isMixed = partOfOther(listing, old, replace) !== null && partOfOther(listing, replace, old) !== null
  return isMixed ? 'got a listing with the length of one version and the ETag of the other' : null
}

function firstLineOf(contents: string): string {
  return contents.slice(0, contents.indexOf('\n'))
}
