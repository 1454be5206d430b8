/** Counters since the node started, for metrics. */

import type { MeshEvent } from '../../mesh/mod.ts'

/** Limit on label values; further reasons aren't counted. */
const REASONS_MAX = 64

/** Barriers and plans by how they ended, elections, rejected messages. */
export class Tally {
  readonly barriers = { released: 0, unilateral: 0, aborted: 0 }
  readonly plans = { completed: 0, aborted: 0, quorum_lost: 0, excluded: 0 }
  readonly rejected = new Map<string, number>()
  leadersElected = 0
  leadersLost = 0

  take(event: MeshEvent): void {
    switch (event.type) {
      case 'decided':
        if (event.decision.kind === 'abort') this.barriers.aborted += 1
        else if (event.unilateral) this.barriers.unilateral += 1
        else this.barriers.released += 1
        return
      case 'plan_finished':
        this.plans[event.status] += 1
        return
      case 'leader_elected':
        this.leadersElected += 1
        return
      case 'leader_lost':
        this.leadersLost += 1
        return
      case 'rejected':
      case 'refused':
        if (this.rejected.size >= REASONS_MAX && !this.rejected.has(event.reason)) return
        this.rejected.set(event.reason, (this.rejected.get(event.reason) ?? 0) + 1)
        return
      default:
        return
    }
  }
}
