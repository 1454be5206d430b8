/** Counts the peers of the run on this host, and tells the core how much they slow each other down. */

import { availableParallelism } from 'node:os'
import type { Input } from '../barrier/mod.ts'
import { limits } from './limits.ts'

/** Keeps the IDs of the run's other peers on this host, and gives the core a `crowd` input at each change. */
export class CrowdWatch {
  readonly #peers = new Set<string>()
  readonly #cores = availableParallelism()
  readonly #tell: (input: Input) => void

  constructor(tell: (input: Input) => void) {
    this.#tell = tell
  }

  add(peer: string): void {
    if (this.#peers.has(peer)) return
    this.#peers.add(peer)
    this.#report()
  }

  remove(peer: string): void {
    if (this.#peers.delete(peer)) this.#report()
  }

  has(peer: string): boolean {
    return this.#peers.has(peer)
  }

  /** How long one peer needs to connect to all others; 0 if the host isn't crowded. */
  get connectMs(): number {
    const count = this.#peers.size + 1
    return count > limits.uncrowdedMax ? count * (count / this.#cores) * limits.crowdedDialMs : 0
  }

  #report(): void {
    this.#tell({ type: 'crowd', crowd: { peers: [...this.#peers], connectMs: this.connectMs } })
  }
}
