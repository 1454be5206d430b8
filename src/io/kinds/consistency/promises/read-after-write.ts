/** Whoever has heard of a write reads its data. */

import type { Rule } from '../round.ts'
import { isDone, undecided } from '../verdict.ts'

export const readAfterWrite: Rule = {
  isRace: false,
  async play(round, kind) {
    // Caches only have something old if the readers have been there before: the old contents, or that the name is missing.
    const old = round.contents('old')
    const hasOldContents = kind !== 'new_name' && kind !== 'early_look'
    if (hasOldContents && (await round.setUp(old)) === null) return
    if (kind === 'early_look') await round.lookEarly('read')

    // The record of a deletion may hide the name when it returns.
    if (kind === 'deleted_name') {
      const remove = await round.call(round.participants[0], { op: 'delete' })
      if (!isDone(remove)) return round.table.judge(undecided([remove]))
      round.deletedContents = old
    }

    // A cache that only compares sizes misses a version of equal size, and one that keeps sizes cuts a longer version short.
    const contents = round.contents(kind === 'longer' ? 'newer' : 'new')
    const write = await round.call(round.participants[0], { op: 'write', contents })
    await round.watch(write, 'read', ({ contents }) => faultOf(contents, write.sent, old))
  },
}

function faultOf(found: string | undefined, sent: string, old: string): string | null {
  if (found === sent) return null
  if (found === undefined) return 'found nothing'
  if (found === old) return 'read old data'
  return sent.startsWith(found)
    ? `read only ${found.length} of ${sent.length} bytes`
    : `read ${found.length} bytes that were neither the old nor the new contents`
}
