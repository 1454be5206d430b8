/**
 * The judge of hosts and endpoints, for every run. It reads all iterations of one load, and says who is suspected and how surely. A run
 * warns of what is evident (causes.ts), and a diagnosis blames what is confirmed (../../diagnosis). Pure.
 */

import type { Suspect } from './compare.ts'
import { type Failing, failingIn } from './failing.ts'
import { type FullLink, fullLinksIn } from './full-links.ts'
import { isComparable, type LoadIteration } from './load-iterations.ts'
import { type SlowEndpoint, slowEndpointsIn } from './slow-endpoints.ts'
import { type JudgedHost, judgeHosts } from './slow-hosts.ts'

export interface Judgement {
  /** Hosts, endpoints and paths. */
  readonly failing: readonly Failing[]
  /** Endpoints and paths. */
  readonly slowEndpoints: readonly SlowEndpoint[]
  readonly hosts: readonly JudgedHost[]
  readonly fullLinks: readonly FullLink[]
}

/**
 * Compares the hosts and endpoints in the iterations of one load, and returns which fail, which are slow, and which links are full.
 * Errors make an endpoint look slow, and a slow endpoint its hosts. So each step leaves out what the steps before it explain.
 */
export function judgeLoad(all: readonly LoadIteration[]): Judgement {
  const iterations = all.filter(isComparable)

  const failing = failingIn(iterations).filter(isNamed)
  const slowEndpoints = slowEndpointsIn(iterations, failing)

  // The client soon avoids an address that fails, so that holds no host back.
  const unavoidable = failing.filter(({ attempts }) => attempts.some(({ server }) => server === ''))
  const hosts = judgeHosts(iterations, unavoidable, slowEndpoints.filter(isNamed))

  return { failing, slowEndpoints, hosts, fullLinks: all.flatMap(fullLinksIn) }
}

function isNamed({ isEvident, isConfirmed }: Suspect): boolean {
  return isEvident || isConfirmed
}
