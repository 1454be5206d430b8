/**
 * All that results need of the parser of plans: to write a folder's plan, and to read an old or damaged folder. It is only loaded on
 * demand, so mod.ts leaves it out.
 */

import { NO_OUTLINE, type Outline } from '../../criteria/mod.ts'
import { describedOutline, readablePlan } from '../../plan/mod.ts'

export { withFormerSizes } from '../../plan/former-sizes.ts'
export { storedPlan } from '../../plan/inherited.ts'
export { privatePartsOf, runsCommand, shownPlan, type WrittenCommand } from '../../plan/shown.ts'

/** Parses the YAML of a plan, and returns its outline for these members. NO_OUTLINE if this version can't read the plan. */
export function outlineIn(yaml: string, members: readonly { readonly name: string }[] = []): Outline {
  const plan = readablePlan(yaml)
  return plan === null ? NO_OUTLINE : describedOutline(plan, members)
}
