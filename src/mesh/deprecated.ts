/** Released names and forms of `paceline/mesh` that Paceline itself no longer uses. */

import { limits } from './limits.ts'

export const meshLimits = Object.assign(limits, {
  /** @deprecated Use `progressToAllAgentsMax`. */
  progressGossipAgentsMax: limits.progressToAllAgentsMax,
})
