/** Nobody may give up on the others or continue alone before an election had time to finish, unless no majority is left. */

import type { Output } from '../../src/barrier/mod.ts'
import type { Books } from './books.ts'
import type { Cluster } from './cluster.ts'
import { violated } from './failure.ts'
import type { Proc, Watcher } from './proc.ts'

export class PatienceRule implements Watcher {
  readonly #cluster: Cluster
  readonly #books: Books
  /** Since when each peer has no leader, on its own clock. */
  readonly #leaderless = new Map<Proc, number>()
  /** The plan in which each peer continues alone. */
  readonly #alone = new Map<Proc, string>()

  constructor(cluster: Cluster, books: Books) {
    this.#cluster = cluster
    this.#books = books
  }

  booted(proc: Proc): void {
    this.#leaderless.set(proc, this.#ownNow(proc))
  }

  fed(): void {}

  carried(proc: Proc, output: Output): void {
    if (output.type === 'leader_elected') this.#leaderless.delete(proc)
    if (output.type === 'leader_lost') this.#leaderless.set(proc, this.#ownNow(proc))
    if (output.type === 'plan_finished' && output.status === 'quorum_lost') this.#givesUp(proc, output.plan.uid)
    // A peer that is left alone may finish the shares of the others before it releases itself.
    const { plan: uid, unilateral } = this.#books.ofPeer(proc)
    if (!unilateral || uid === null) return
    if (this.#alone.get(proc) !== uid) this.#givesUp(proc, uid)
    this.#alone.set(proc, uid)
  }

  #givesUp(proc: Proc, uid: string): void {
    if (this.#alone.get(proc) === uid || this.#books.isDoomed(proc, uid)) return
    const { stages } = this.#books.ofPlan(uid)
    const waitsFor = stages[this.#books.ofPeer(proc).position - 1]?.barrier
    const open = (stages[this.#books.openAt(proc) - 1] ?? stages[0])?.barrier
    if (waitsFor === undefined || open === undefined) return
    const since = this.#leaderless.get(proc)
    const needed = Math.min(waitsFor.barrierTimeoutMs, open.heartbeatIntervalMs * open.missedThreshold)
    const waited = since === undefined ? 0 : this.#ownNow(proc) - since
    if (waited >= needed - 1) return
    violated('4 policy', `${proc.member.peer} gave up ${waited.toFixed(0)} ms after it lost its leader, not ${needed}`)
  }

  #ownNow(proc: Proc): number {
    return proc.clock.at(this.#cluster.now)
  }
}
