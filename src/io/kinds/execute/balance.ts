/** `least_connections`: each operation goes to the endpoint with the fewest running operations. */

import type { LaneContext } from '../../lanes/lane.ts'
import { diagnostic } from '../../shared/results/diagnostics.ts'
import type { Store } from '../../stores/types.ts'

export class LeastConnections {
  readonly #lane: LaneContext
  readonly #alternatives = new Map<Store, readonly Store[]>()

  constructor(lane: LaneContext) {
    this.#lane = lane
  }

  /** `store` is next by round robin. It is also chosen if others are equally busy, so that all get their share. */
  choose(store: Store): Store {
    let best = store
    for (const other of this.#alternativesTo(store)) if ((other.active ?? 0) < (best.active ?? 0)) best = other
    return best
  }

  #alternativesTo(store: Store): readonly Store[] {
    let stores = this.#alternatives.get(store)
    if (stores === undefined) {
      stores = this.#lane.alternativesTo(store)
      if (stores.length === 1) {
        this.#lane.warn(diagnostic('ONLY_ONE_ENDPOINT', { uri: store.base }))
      }
      this.#alternatives.set(store, stores)
    }
    return stores
  }
}
