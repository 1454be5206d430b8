/** Finds a missing `--allow` before the start of a plan that has no validation stage. It changes nothing on the storage. */

import { codeOf } from '../../../shared/io-errors.ts'
import { devicePath } from '../../../shared/system/paths.ts'
import { crewOf } from '../../../work/crew.ts'
import { isOwnOp } from '../../../work/lanes/lane-plan.ts'
import type { Resumption } from '../../../work/types.ts'
import { untilAnswering } from '../../system/answering.ts'
import { checkAllowed } from '../../system/containment.ts'
import type { PlanRuntime } from './runtime.ts'

/** A slower mount is left to the stage that uses it, ms. */
const ANSWER_MS = 1000

/**
 * Checks before a plan starts that this node allows what its stages will use and destroy. Throws IoError NOT_ALLOWED. Any other problem
 * ends the check: its stage reports it.
 */
export async function checkAllowedAhead(stages: Resumption['later'], runtime: PlanRuntime): Promise<void> {
  try {
    for (const { work, context } of stages) {
      const own = 'ops' in work ? { ...work, ops: work.ops.filter((op) => isOwnOp(op, context)) } : work
      const uris = runtime.runnerOf(work).needsAnswer?.(own).uris ?? []
      await untilAnswering(uris, ANSWER_MS, runtime.closing)
      await runtime.checkConsent(work, context, false)

      const { agentIndex, agents } = crewOf(context)
      if (agentIndex >= agents.length) continue
      // A device has its own rules, which apply when it is held.
      for (const uri of uris) if (devicePath(uri) === null) checkAllowed(uri, runtime.containment)
    }
  } catch (error) {
    if (codeOf(error) === 'NOT_ALLOWED') throw error
  }
}
