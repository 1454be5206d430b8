/** Makes the next inventory. Planning gives it ideal outcomes, and agents those of each decision. Pure. */

import { placeOf } from '../../shared/uri.ts'
import type { Effects, Outcome } from './effects.ts'
import { type Inventory, isGone, joined } from './inventory.ts'
import { afterLoad } from './loading.ts'
import { afterCleanup, afterPrepare } from './preparing.ts'
import { refilled, withWritten } from './puts.ts'

export function after(inventory: Inventory, effects: Effects, outcome: Outcome): Inventory {
  const { isUnknown, fills = [], loads } = effects
  const { crew, receipts, late } = outcome

  const worked = afterWork(inventory, effects, outcome)
  const next = refilled(worked, isUnknown || loads?.replay != null ? null : fills.map(placeOf), crew)
  const seeing = crew.agents.filter((agent) => receipts.get(agent)?.forInventory?.seesLocks === true)

  return {
    ...next,
    // Prepared objects stay expected after a command: finding missing or wrong ones is the purpose of a failover test.
    ...(isUnknown && { lots: joined(next.lots.map((lot) => ({ ...lot, mayRemain: isGone(lot) }))) }),
    seeingLocks: [...new Set([...inventory.seeingLocks, ...seeing])],
    late,
  }
}

function afterWork(inventory: Inventory, { prepares, loads, scripts, cleans }: Effects, outcome: Outcome): Inventory {
  if (prepares !== undefined) return afterPrepare(inventory, prepares, outcome)
  if (loads !== undefined) return afterLoad(inventory, loads, outcome)
  if (cleans !== undefined) return afterCleanup(inventory, cleans, outcome)

  const puts = scripts?.ops.filter(({ op }) => op === 'put') ?? []
  return puts.reduce((known, op) => withWritten(known, op, outcome.crew.agents, false), inventory)
}
