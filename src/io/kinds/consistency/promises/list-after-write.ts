/** Whoever has heard of a new name finds it in a listing. All rounds use one folder, so the readers' caches know it. */

import type { Rule } from '../round.ts'

export const listAfterWrite: Rule = {
  isRace: false,
  async play(round, kind) {
    if (kind === 'early_look') await round.lookEarly('list')
    const write = await round.call(round.participants[0], { op: 'write', contents: round.contents('listed') })
    await round.watch(write, 'list', ({ names }) =>
      names?.includes(write.name) ? null : 'got a listing without the name',
    )
  },
}
