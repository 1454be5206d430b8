/** The span above those of all peers. Every member derives the same IDs for it, and one of them sends it. */

import type { Decision, StartDecision } from '../../barrier/mod.ts'
import type { MeshEvent } from '../../mesh/mod.ts'
import { compareNames } from '../../shared/names.ts'
import { sha256 } from '../../shared/sha256.ts'
import { traceParentOf } from '../control/trace-parent.ts'
import type { SpanOptions } from './span.ts'
import type { TracingOptions } from './types.ts'

/** Derives the IDs of a plan's root span, which are the same on every member, and decides which member sends that span. */
export class RootSpan {
  readonly ids: Pick<SpanOptions, 'traceId' | 'id' | 'parentId'>
  readonly isSampled: boolean
  /** Whether this peer sends it; known when the plan has ended. */
  isOwn: boolean
  readonly #peerId: string
  readonly #gone = new Set<string>()
  #last: Decision

  constructor(start: StartDecision, { runId, peerId, env }: Omit<TracingOptions, 'log'>) {
    const { submission } = start.spec
    const hash = sha256(`${runId} ${start.plan.uid} ${submission}`)
    const parent = traceParentOf(submission, env)
    this.ids = { traceId: parent?.traceId ?? hash.slice(0, 32), id: hash.slice(-16), parentId: parent?.spanId }
    this.isSampled = parent?.isSampled !== false || env.OTEL_TRACES_SAMPLER === 'always_on'
    // A peer that is told to leave sees no end, and leaves the span to the others, if there are any.
    this.isOwn = start.members.length === 1
    this.#peerId = peerId()
    this.#last = start
  }

  take(event: MeshEvent): void {
    if (event.type === 'peer_left') this.#gone.add(event.peer.peerId)
    if (event.type === 'peer_joined') this.#gone.delete(event.peer.peerId)
    if (event.type === 'decided' && event.decision.plan.uid === this.#last.plan.uid) this.#last = event.decision
    if (event.type === 'plan_finished') this.isOwn = event.status !== 'excluded' && this.#sender() === this.#peerId
  }

  /** The first by name of the members that are left. An abort may blame all of them. */
  #sender(): string {
    const last = this.#last
    const blamed = new Set(last.kind === 'start' ? [] : last.excluded.map(({ peer }) => peer))
    const left = last.members.filter(({ peer }) => !blamed.has(peer) && !this.#gone.has(peer))
    return left.sort((a, b) => compareNames(a.name, b.name))[0]?.peer ?? last.ballot.peer
  }
}
