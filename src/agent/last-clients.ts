import { setTimeout as sleep } from 'node:timers/promises'
import { barrierLimits } from '../barrier/mod.ts'
import type { Mesh } from '../mesh/mod.ts'
import type { KeptPlan } from './control/feed.ts'
import { isDecided } from './control/plan-ends.ts'
import type { Observers } from './observer.ts'

const LOOK_MS = 50
/** A client that has its results needs less time to write them and end. */
const TELL_AFTER_MS = 10_000

/**
 * Waits until the clients that have followed the plan on this node have disconnected, for a minute at most, or until `stop`. It returns at
 * once unless a quorum has decided the plan's end.
 * Having sent the results isn't enough, because they may still wait in the socket. A silent client counts until its last connection ends.
 */
export async function untilClientsLeft(
  mesh: Pick<Mesh, 'peers'>,
  plan: Pick<KeptPlan, 'clients' | 'finished'> | null,
  stop: AbortSignal,
  log: Observers['log'],
): Promise<void> {
  // After any other end, clients go on with the remaining agents.
  if (plan?.finished == null || !isDecided(plan.finished)) return

  const message =
    'The command that follows the plan may be cut off. This node waits up to a minute to give it the results'
  using _telling = setTimeout(() => log({ event: 'node.warning', code: 'CLIENT_AWAITED', message }), TELL_AFTER_MS)

  const until = performance.now() + barrierLimits.farewellMaxMs
  const isFollowed = (): boolean => mesh.peers().some(({ peerId }) => plan.clients.has(peerId))
  while (performance.now() < until && !stop.aborted && isFollowed()) await sleep(LOOK_MS)
}
