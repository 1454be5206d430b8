/** The core must reject messages from strangers and older incarnations. */

import type { Decision, Input, Output, PeerId } from '../../src/barrier/mod.ts'
import { returnedBy } from './books.ts'
import { violated } from './failure.ts'
import type { Proc, Watcher } from './proc.ts'

export class IncarnationRule implements Watcher {
  readonly #known = new Map<Proc, Map<PeerId, string>>()
  /** It got such a message and hasn't rejected it yet. */
  #due: Proc | null = null

  booted(proc: Proc): void {
    this.#known.set(proc, new Map())
  }

  fed(proc: Proc, input: Input): void {
    // A crash in the middle of a step discards its outputs.
    if (this.#due?.state === 'up') {
      violated('3 order', `${this.#due.member.peer} heard a stranger or an older incarnation of a peer`)
    }
    this.#due = null
    const known = this.#known.get(proc)
    if (input.type === 'peer_up') known?.set(input.member.peer, input.member.incarnation)
    if (input.type === 'message' && known?.get(input.from) !== input.incarnation) this.#due = proc
  }

  carried(proc: Proc, output: Output): void {
    if (output.type === 'decided' && mayNameStrangers(output.decision)) this.#introduce(proc, output.decision)
    if (output.type === 'members_changed') this.#introduce(proc, output.change)
    if (proc !== this.#due || output.type !== 'rejected') return
    if (output.reason === 'stranger' || output.reason === 'stale_incarnation') this.#due = null
  }

  /** A change of the members names peers that a restarted member may not have met yet. So do some decisions. */
  #introduce(proc: Proc, decision: Decision): void {
    const known = this.#known.get(proc)
    const group = decision.kind === 'release' ? decision.group : undefined
    for (const { peer, incarnation } of [...decision.members, ...(group?.newcomers ?? [])]) {
      if (known?.has(peer) === false) known.set(peer, incarnation)
    }
  }
}

/** True for the decisions of a group, and for those that admit returned members. */
function mayNameStrangers(decision: Decision): boolean {
  if (decision.kind === 'start') return decision.spec.group !== undefined
  return (decision.kind === 'release' && decision.group !== undefined) || returnedBy(decision).length > 0
}
