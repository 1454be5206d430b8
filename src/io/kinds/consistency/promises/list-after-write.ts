/**
 * Whoever has heard of a write finds it in a listing: a new name, or the length and ETag of a new version. All rounds use one folder, so the
 * readers' caches know it.
 */

import type { Round, Rule } from '../round.ts'
import { isDone, type Reply, undecided } from '../verdict.ts'
import { partOfOther, versionsFor } from './versions.ts'

export const listAfterWrite: Rule = {
  isRace: false,
  async play(round, kind) {
    const [writer] = round.participants
    if (kind === 'new_name' || kind === 'early_look') {
      if (kind === 'early_look') await round.lookEarly('list')
      return await watch(round, await round.call(writer, { op: 'write', contents: round.contents('listed') }))
    }

    const [old, next] = (await versionsFor(round, kind)) ?? []
    if (old === undefined) return
    const first = await round.call(writer, { op: 'write', ...old })
    if (!isDone(first)) return round.table.judge(undecided([first]))
    await watch(round, await round.call(writer, { op: 'write', ...next }), first)
  },
}

/** `replaced`: the write of the version before. */
async function watch(round: Round, write: Reply, replaced?: Reply): Promise<void> {
  await round.watch(write, 'list', (listing) => {
    if (!listing.names?.includes(write.name)) return 'got a listing without the name'

    const part = replaced === undefined ? null : partOfOther(listing, write, replaced)
    return part === null ? null : `got a listing with the ${part} of the old version`
  })
}
