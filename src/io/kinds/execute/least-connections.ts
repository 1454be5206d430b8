/** `least_connections`: each operation goes to the gateway at which this agent has the fewest operations under way. */

import { causeOf } from '../../../work/results/causes.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import type { GatewayLoads } from '../../lanes/jobs.ts'
import type { LaneContext } from '../../lanes/lane.ts'
import type { Balance } from '../../stores/operation.ts'
import type { Store } from '../../stores/types.ts'

interface Gateway {
  readonly store: Store
  /** Position in `hosts`. */
  readonly at: number
}

const hostOf = (uri: string): string => uri.split('/')[2] ?? ''

/** Allocates the shared counters of the operations in flight at each gateway. Undefined unless the strategy is `least_connections`. */
export function newGatewayLoads(work: Pick<ExecuteWork, 'endpointStrategy' | 'ops'>): GatewayLoads | undefined {
  if (work.endpointStrategy !== 'least_connections') return undefined

  const hosts = [...new Set(work.ops.flatMap(({ uris }) => uris.map(hostOf)))]
  const shared = (length: number): Int32Array => new Int32Array(new SharedArrayBuffer(4 * length))
  return { hosts, active: shared(hosts.length), lastTicket: shared(hosts.length), tickets: shared(1) }
}

export interface BalanceOptions extends Pick<LaneContext, 'alternativesTo' | 'warn'> {
  readonly agentIndex: number
  /** False: the operations stay at their gateway, and only count for it. */
  readonly mayMove: boolean
}

/** Sends each operation to the gateway at which this agent has the fewest in flight. Each op of each lane has its own instance. */
export class LeastConnections implements Balance {
  readonly #loads: GatewayLoads
  readonly #options: BalanceOptions
  readonly #gateways = new Map<Store, readonly Gateway[]>()
  #entered: Gateway | null = null

  constructor(loads: GatewayLoads, options: BalanceOptions) {
    this.#loads = loads
    this.#options = options
  }

  enter(store: Store): Store {
    const gateways = this.#gateways.get(store) ?? this.#findGateways(store)
    if (gateways.length === 0) return store

    let chosen = this.#tryEnter(gateways)
    while (chosen === null) chosen = this.#tryEnter(gateways)
    this.#entered = chosen
    return chosen.store
  }

  leave(): void {
    if (this.#entered !== null) Atomics.sub(this.#loads.active, this.#entered.at, 1)
    this.#entered = null
  }

  /** Of equally busy gateways, the one that has waited longest wins. Null if another thread has changed its count meanwhile. */
  #tryEnter(gateways: readonly Gateway[]): Gateway | null {
    const { active, lastTicket, tickets } = this.#loads
    const ticket = Atomics.load(tickets, 0)
    let best: Gateway | null = null
    let fewest = Number.POSITIVE_INFINITY
    let longest = 0

    // Plain reads are cheaper than atomic ones, and the exchange below notices an outdated count.
    for (const gateway of gateways) {
      const count = active[gateway.at] ?? 0
      const waited = (ticket - (lastTicket[gateway.at] ?? 0)) >>> 0
      if (count > fewest || (count === fewest && waited <= longest)) continue

      best = gateway
      fewest = count
      longest = waited
    }
    if (best === null || Atomics.compareExchange(active, best.at, fewest, fewest + 1) !== fewest) return null

    lastTicket[best.at] = Atomics.add(tickets, 0, 1) + 1
    return best
  }

  #findGateways(store: Store): readonly Gateway[] {
    const { mayMove, agentIndex, alternativesTo, warn } = this.#options
    const all = (mayMove ? alternativesTo(store) : [store])
      .map((one) => ({ store: one, at: this.#loads.hosts.indexOf(hostOf(one.base)) }))
      .filter(({ at }) => at >= 0)
      .sort((a, b) => a.at - b.at)
    if (mayMove && all.length <= 1) warn(causeOf('ONLY_ONE_ENDPOINT', { uri: store.base }))

    // Each agent begins with another gateway.
    const first = agentIndex % Math.max(1, all.length)
    const gateways = [...all.slice(first), ...all.slice(0, first)]
    this.#gateways.set(store, gateways)
    return gateways
  }
}
