/** Refuses a plan whose prepared objects have the sizes that an earlier release read from it. */

import { sizeOfObject } from '../io/mod.ts'
import { formerObjectsOf, type Plan } from '../plan/mod.ts'
import { IoError } from '../shared/io-errors.ts'
import type { Containment } from '../work/types.ts'

/** Throws IoError FORMER_SIZE if this agent finds such an object within `ms`. Most plans have no such sizes, and send no request. */
export async function refuseFormerObjects(
  plan: Plan,
  agent: string,
  access: { readonly containment: Containment; readonly endpoint: string | null },
  ms: number,
): Promise<void> {
  const objects = formerObjectsOf(plan, agent)
  const sizes = await Promise.all(objects.map((one) => sizeOfObject(one, access, plan.store, ms)))

  const found = objects.find(({ bytes }, at) => sizes[at] === bytes)
  if (found !== undefined) throw new IoError('FORMER_SIZE', found.refusal)
}
