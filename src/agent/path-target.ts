/** A folder that is written as a path means direct I/O where it is possible. Each agent finds that out on its own host. */

import { untilAnswering, whyNotDirect } from '../io/mod.ts'
import type { Plan } from '../plan/mod.ts'
import { causeOf, withCauses } from '../work/results/causes.ts'
import type { ArmedStage, Containment } from '../work/types.ts'

export type NoDirect = { readonly path: string; readonly reason: string }

/**
 * Returns the first of an agent's target paths that doesn't support direct I/O, with the reason. Null if all support it, or if a mount
 * doesn't answer within `ms`.
 */
export async function findNoDirect(
  plan: Plan,
  agent: string,
  containment: Containment,
  ms: number,
): Promise<NoDirect | null> {
  const paths = plan.pathsFor?.(agent) ?? []

  for (const place of plan.placesFor(agent)) {
    const path = paths.find((one) => place.uri.startsWith(`direct://${one.replace(/\/?$/, '/')}`))
    if (path === undefined) continue

    // If the mount hangs, the first stage that uses it says so.
    const isAnswering = await untilAnswering([place.uri], ms).then(
      () => true,
      () => false,
    )
    if (!isAnswering) return null
    const reason = whyNotDirect(place, containment)
    if (reason !== null) return { path, reason }
  }
  return null
}

/**
 * Wraps a stage so that its result says that it ran without direct I/O (DIRECT_NOT_USED), if it worked on files. Returns the stage
 * unchanged if `found` is null.
 */
export function withNoDirect(stage: ArmedStage, found: NoDirect | null): ArmedStage {
  if (found === null) return stage
  return {
    run: async (options) => {
      const result = await stage.run(options)
      return result.reach?.on === 'files' ? withCauses(result, [causeOf('DIRECT_NOT_USED', found)]) : result
    },
  }
}
