/**
 * Adds up the growths of one file system. Pure.
 *
 * A growth is what one agent writes, so each total must decide for how many agents it counts. A growth's `others` says what the rest do:
 *
 * - `alike`: each agent adds as much to the same folder, as with a put that all perform.
 * - `together`: they fill the same files, so `least` and `most` include their shares already.
 * - `apart`: they may write elsewhere, or nothing.
 *
 * `agentsOnHost` agents surely use this file system. `sharers` agents may use it: those of this host, or all.
 */

import { sum } from '../../../shared/numbers.ts'
import type { Growth } from '../../../work/lanes/growth.ts'
import { RESOURCES, type Space, spaceOf } from '../../../work/safeguards.ts'

/** Tells whether this agent may take any bytes or inodes. */
export function addsAnything(growths: readonly Growth[]): boolean {
  return growths.some(({ most }) => RESOURCES.some((resource) => most[resource] > 0))
}

/** What is sure to be added. A stage is refused for it, so other agents only count if they surely write the same here. */
export function leastAdded(growths: readonly Growth[], agentsOnHost: number): Space {
  const agentsOf = ({ others }: Growth): number => (others === 'alike' ? agentsOnHost : 1)
  return spaceOf((resource) => sum(growths, (growth) => agentsOf(growth) * growth.least[resource]))
}

/** What is added at most. The lanes never wait if it fits, so every agent counts that may write here. */
export function mostAdded(growths: readonly Growth[], sharers: number): Space {
  const agentsOf = ({ others }: Growth): number => (others === 'together' ? 1 : sharers)
  return spaceOf((resource) => sum(growths, (growth) => agentsOf(growth) * growth.most[resource]))
}

/** The most that this host adds in a ms, which its CPUs limit to `hostPerSecond`. The writes of other hosts only show in the readings. */
export function addedPerMs(growths: readonly Growth[], agentsOnHost: number, hostPerSecond: Space): Space {
  return spaceOf((resource) => {
    const ofLanes = sum(growths, ({ perSecond }) => agentsOnHost * perSecond[resource])
    return Math.min(ofLanes, hostPerSecond[resource]) / 1000
  })
}

/** What the usual writes in flight still add after the lanes have stopped. Every agent that may write here has its own. */
export function addedInFlight(growths: readonly Growth[], sharers: number): Space {
  return spaceOf((resource) => sum(growths, ({ atOnce }) => sharers * atOnce[resource]))
}

/** What is in flight beyond `addedInFlight` while `busyShare` of the lanes are busy. The other agents are taken to be as busy. */
export function addedByBacklog(growths: readonly Growth[], sharers: number, busyShare: number): Space {
  return spaceOf((resource) =>
    sum(growths, ({ atOnce, inBacklog = atOnce }) => {
      const ofOneAgent = Math.max(0, busyShare * inBacklog[resource] - atOnce[resource])
      return sharers * ofOneAgent
    }),
  )
}
