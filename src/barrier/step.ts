/** One call of the core: the state it changes, the time, a random number, and the outputs. */

import type { Output, RejectReason } from './interface.ts'
import type { Message, MessageType } from './protocol/messages.ts'
import type { PeerId } from './protocol/plans.ts'
import type { CoreState } from './state.ts'

/** Holds what one call of the core works with: the state that it changes, the time and a random number. It collects the outputs. */
export class Step {
  readonly outputs: Output[] = []
  readonly state: CoreState
  readonly now: number
  readonly dice: number
  /** The wall clock minus `now`, ms. */
  readonly wallAheadMs: number

  constructor(state: CoreState, now: number, dice: number, wallAheadMs = 0) {
    this.state = state
    this.now = now
    this.dice = dice
    this.wallAheadMs = wallAheadMs
  }

  emit(output: Output): void {
    this.outputs.push(output)
  }

  /** Adds an output that sends the message. A message to this peer itself is dropped. */
  send(to: PeerId, message: Message): void {
    if (to !== this.state.self.peer) this.outputs.push({ type: 'send', to, message })
  }

  sendEach(peers: Iterable<PeerId>, message: Message): void {
    for (const peer of peers) this.send(peer, message)
  }

  broadcast(message: Message): void {
    this.outputs.push({ type: 'broadcast', message })
  }

  /** Counts and reports an ignored message. */
  reject(reason: RejectReason, from: PeerId, message: MessageType, expected: string, got: string): void {
    const { rejected } = this.state
    rejected.set(reason, (rejected.get(reason) ?? 0) + 1)
    this.outputs.push({ type: 'rejected', reason, from, message, expected, got })
  }
}
