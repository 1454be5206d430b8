/** Makes the next inventory. Planning gives it ideal outcomes, and agents those of each decision. Pure. */

import { placeOf } from '../../shared/uri.ts'
import { withUnknownFileAuthors } from './authors.ts'
import { afterDeviceIds } from './common-devices.ts'
import { afterMarkers, withCommonFolders } from './common-folders.ts'
import type { Effects, Outcome } from './effects.ts'
import { type Inventory, isGone, joinRanges, withSuspect } from './inventory.ts'
import { afterLoad } from './loading.ts'
import { afterCleanup, afterPrepare } from './preparing.ts'
import { afterRefill, withWritten } from './puts.ts'
import { withComparedFolders, withSameFolders } from './twins.ts'

/** Returns the inventory after a stage, from what the stage does to objects and what its agents have reported. */
export function afterStage(inventory: Inventory, effects: Effects, outcome: Outcome): Inventory {
  const { isUnknown, fills = [], loads } = effects
  const { crew, receipts, late } = outcome

  const sameFolders = [...receipts.values()].flatMap(({ forInventory }) => forInventory?.sameFolders ?? [])
  const proven = withSameFolders(afterMarkers(afterDeviceIds(inventory, outcome), effects, outcome), sameFolders)
  const worked = afterWork(withComparedFolders(proven, effects, outcome), effects, outcome)
  const next = afterRefill(worked, isUnknown || loads?.loggedOps != null ? null : fills.map(placeOf), crew)
  const seeing = crew.agents.filter((agent) => receipts.get(agent)?.forInventory?.seesLocks === true)

  const hasAbsence = late.length > 0 || crew.agents.some((agent) => !receipts.has(agent))
  const attended = hasAbsence ? withSuspect(next, 'agent') : next

  return {
    ...(isUnknown ? afterCommand(withSuspect(attended, 'command')) : attended),
    seeingLocks: [...new Set([...inventory.seeingLocks, ...seeing])],
    late,
  }
}

/** All objects stay expected: finding missing or wrong ones is the purpose of a failover test. */
function afterCommand(inventory: Inventory): Inventory {
  const ranges = joinRanges(inventory.ranges.map((range) => ({ ...range, mayRemain: isGone(range) })))
  return { ...inventory, ranges }
}

function afterWork(inventory: Inventory, effects: Effects, outcome: Outcome): Inventory {
  const { prepares, loads, scripts, cleans, hasOwnContents } = effects
  if (hasOwnContents) return withUnknownFileAuthors(inventory)
  if (prepares !== undefined) return afterPrepare(inventory, withCommonFolders(prepares, inventory), outcome)
  if (loads !== undefined) return afterLoad(inventory, withCommonFolders(loads, inventory), outcome)
  if (cleans !== undefined)
    return { ...afterCleanup(inventory, cleans, outcome), cleanedAt: outcome.crew.sequence ?? 0 }

  const puts = scripts?.ops.filter(({ op }) => op === 'put') ?? []
  return puts.reduce((known, op) => withWritten(known, op, outcome.crew.agents, false), inventory)
}
