/** Finds out before the start of a plan whether this host can use the plan's `interfaces`. It sends no request to the storage. */

import { interfacesOf, isLaneWork, replayTargetOf } from '../../../work/lanes/lane-plan.ts'
import type { StageWork } from '../../../work/types.ts'
import { storeUsesOf } from '../../lanes/tenants.ts'
import { type InterfaceUse, tryInterfaces } from '../../stores/interfaces.ts'

/** `works`: those of one agent, which has the same interfaces in all. Throws IoError BAD_INTERFACE or NOT_REACHABLE. */
export async function checkInterfacesAhead(
  works: readonly StageWork[],
  access: InterfaceUse['access'],
  ms: number,
): Promise<void> {
  const spread = works.filter(isLaneWork).filter((work) => interfacesOf(work) !== undefined)
  const names = spread[0] && interfacesOf(spread[0])
  if (names === undefined) return

  const uses = spread.flatMap((work) => {
    const replayed = replayTargetOf(work)
    return replayed == null ? storeUsesOf(work) : { uris: [replayed], options: work.store ?? {} }
  })
  await tryInterfaces({ names, uses, access, ms })
}
