/** The end of a run with any launcher: stops its peers, fetches their files, and removes only what has arrived. */

import { atMost } from '../../shared/system/at-most.ts'
import { type Aftermath, type Outcome, wholeFolder } from '../session/outcome.ts'
import { waitOrQuit } from '../terminal/spinner.ts'
import type { LooseEnds, PeerWithWork } from './loose-ends.ts'
import { nameHosts } from './remote/host-list.ts'
import type { Answer } from './remote/launcher.ts'
import { HostWarnings } from './remote/problems.ts'

/** Hosts don't answer any more if none has stopped its peer for this long. 1,000 hosts together may take much longer. */
const STOP_MS = 20_000
/** After a completed plan, a host is awaited as long as a barrier awaits a silent agent. */
export const HEALTHY_STOP_MS = 60_000
/** If the plan has already waited for an agent for longer than `STOP_MS`, its host only gets this time to show that it is there. */
const ANSWER_MS = 5000

export interface PeerToLeave extends PeerWithWork {
  /** Its host, as messages name it. */
  readonly target: string
  /** Rejects if the peer can't be stopped. Resolves to false if only a scheduler says that it has ended. */
  stop(): Promise<boolean>
  hasResults(): Promise<Answer>
  /** Copies what only this peer has into a result folder. Rejects unless all of it has arrived. */
  fetch(dir: string): Promise<void>
  /** Removes its logs and results. Rejects if they may still be there. */
  remove(): Promise<void>
}

export interface Leaving {
  /** Whether the plan has started. A plan may have been accepted although the answer was lost. */
  readonly started: Answer
  /** Null after an error. */
  readonly end: Outcome | null
  /** Ends the wait. */
  readonly quit?: AbortSignal | undefined
  /** Gets the work and the ends of the agents that have missed the end of the plan. */
  readonly looseEnds?: LooseEnds | null
  /** Gets what the last screen must tell. */
  readonly aftermath: Aftermath
}

/**
 * Stops each peer, fetches its files, and removes them from its host once they have arrived. Resolves to the peers whose results may not
 * have arrived; none if the plan never started. Their files stay, so their hosts must stay too.
 */
export async function leavePeers<Peer extends PeerToLeave>(peers: readonly Peer[], leaving: Leaving): Promise<Peer[]> {
  const kept = new Set(peers)
  const awaited = new Set(peers)
  const warnings = new HostWarnings()
  using patience = new Patience()
  const losses = lossesIn(leaving.end)
  const leaveAll = Promise.all(
    peers.map(async (peer) => {
      try {
        const isHealthy = leaving.end?.status === 'completed' && !losses.has(peer.agent)
        const limit = isHealthy ? patience.long : usualLimit(peer, patience, losses.get(peer.agent) ?? 0)
        const hasEnded = await Promise.race([peer.stop(), limit])
        if (hasEnded === 'late') {
          // The last screen tells of a lost agent, and how to fetch its files.
          if (losses.has(peer.agent)) return
          throw new Error(`${peer.target} does not answer`)
        }
        patience.renew()
        if (hasEnded) leaving.looseEnds?.noteStopped(peer.agent)
        if (await clearPeer(peer, leaving)) kept.delete(peer)
      } catch (error) {
        warnings.add(peer.target, error)
      } finally {
        awaited.delete(peer)
      }
    }),
  )
  const what = (): string => `waiting for ${nameHosts([...awaited].map(({ target }) => target))}`
  await (leaving.quit === undefined ? leaveAll : waitOrQuit(what, leaveAll, leaving.quit))
  warnings.tell()
  return leaving.started === 'no' ? [] : [...kept]
}

/** The time limits count from the last peer that has stopped. */
class Patience {
  readonly #timers: NodeJS.Timeout[] = []
  readonly usual = this.#after(STOP_MS)
  readonly long = this.#after(HEALTHY_STOP_MS)

  renew(): void {
    for (const timer of this.#timers) timer.refresh()
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers) clearTimeout(timer)
  }

  #after(ms: number): Promise<'late'> {
    return new Promise((resolve) => this.#timers.push(setTimeout(() => resolve('late'), ms)))
  }
}

/** By the name of each agent that was lost and didn't come back: for how long it hadn't answered, ms. */
export function lossesIn(end: Outcome | null): Map<string, number> {
  const losses = new Map<string, number>()
  for (const { excluded, returned = [] } of end?.summary?.stages ?? []) {
    for (const { name, reason, silentMs = 0 } of excluded)
      if (reason === 'dead' || reason === 'left') losses.set(name, silentMs)
    for (const name of returned) losses.delete(name)
  }
  return losses
}

/** An agent that is only cut off from the others needs some seconds to leave, but its host answers at once. */
async function usualLimit(peer: PeerToLeave, patience: Patience, silentMs: number): Promise<'late'> {
  if (silentMs > STOP_MS && (await atMost(ANSWER_MS, peer.hasResults())) === 'late') return 'late'
  return await patience.usual
}

/** False if its files stay. */
async function clearPeer(peer: PeerToLeave, { started, end, looseEnds }: Leaving): Promise<boolean> {
  await looseEnds?.fetchWork(peer)
  // The last screen says that the result folder can't be written.
  if (end?.unwritten !== undefined) return false

  if (end?.results != null) await peer.fetch(end.results.dir)
  const hasArrived = wholeFolder(end) !== null
  if (!hasArrived && (started === 'unknown' ? await peer.hasResults() : started) !== 'no') return false
  await peer.remove()
  return true
}
