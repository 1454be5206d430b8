/** Remembers the processes that a node didn't let into its run, so that a plan that lacks agents can name them. */

import { z } from 'zod'
import type { MeshEvent } from '../../mesh/mod.ts'

const TURNED_AWAY_MAX = 32
/** A node that is turned away tries again every few seconds. After this time without a try, it has ended. */
const FORGOTTEN_AFTER_MS = 60_000
const TEXT_MAX = 200

export const turnedAwaySchema = z.object({
  /** The agent's name, or its host if the handshake failed before it could say its name. */
  who: z.string().max(TEXT_MAX),
  why: z.enum(['secret', 'version', 'run']),
  /** With `version` or `run`: what it has in place of this node's, such as "run demo". */
  got: z.string().max(TEXT_MAX),
})

export type TurnedAway = z.infer<typeof turnedAwaySchema>

/** Remembers the processes that this node has refused within the last minute, because of their secret, version or run ID. */
export class TurnedAwayList {
  readonly #latest = new Map<string, { readonly entry: TurnedAway; readonly at: number }>()

  note(event: MeshEvent, now: number = performance.now()): void {
    if (event.type === 'peer_joined' && event.peer.role === 'agent') {
      // The operator has mended it.
      for (const who of [event.peer.name, ...event.peer.addrs.map(hostIn)]) this.#latest.delete(who)
    }
    const entry = event.type === 'refused' ? entryOf(event) : null
    if (entry === null) return

    this.#latest.delete(entry.who)
    this.#latest.set(entry.who, { entry, at: now })
    const [oldest = ''] = this.#latest.keys()
    if (this.#latest.size > TURNED_AWAY_MAX) this.#latest.delete(oldest)
  }

  recent(now: number = performance.now()): TurnedAway[] {
    return [...this.#latest.values()].filter(({ at }) => now - at < FORGOTTEN_AFTER_MS).map(({ entry }) => entry)
  }
}

function entryOf(event: Extract<MeshEvent, { type: 'refused' }>): TurnedAway | null {
  const { reason, from, got, agent, isOtherRelease } = event
  if (reason === 'handshake') return { who: hostIn(from).slice(0, TEXT_MAX), why: 'secret', got: '' }
  if (agent === undefined) return null
  return { who: agent, why: isOtherRelease ? 'version' : 'run', got: got.slice(0, TEXT_MAX) }
}

/** "10.0.0.7" of "/ip4/10.0.0.7/tcp/4001". */
function hostIn(address: string): string {
  return address.split('/')[2] ?? address
}
