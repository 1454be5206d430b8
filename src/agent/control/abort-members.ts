/** Aborts the running plan for a client that doesn't follow it, and finds out which members have stopped. */

import type { CoreStatus, PeerId, Unreported } from '../../barrier/mod.ts'
import type { Mesh } from '../../mesh/mod.ts'
import { atMost } from '../../shared/system/at-most.ts'
import { type AskedMesh, askPeers, type PeerRow } from './ask-peers.ts'
import type { NodeDocument } from './client-protocol.ts'
import { isDecided } from './follow.ts'
import { AgentStopper, hasStoppedAlone, type StopAnswer, stopPatienceMs } from './stop-agents.ts'

type Finished = Extract<NodeDocument, { type: 'finished' }>
type StillWorking = Pick<Unreported, 'name' | 'forMs' | 'wasExcluded'>

interface Unconfirmed {
  readonly agent: string
  /** Unix time in ms; null if unknown. */
  readonly until: number | null
  /** It was lost in an earlier stage. */
  readonly wasExcluded?: true
}

export type AbortOutcome =
  | { readonly kind: 'idle' }
  | { readonly kind: 'withdrawn' }
  | {
      readonly kind: 'ended'
      readonly plan: number
      readonly status: string
      readonly reason: string
      /** The agents that haven't confirmed the abort, and may still be working. Missing if there are none. */
      readonly mayStillWork?: readonly Unconfirmed[]
    }
  /** There was no decision. The members that were reached have stopped. */
  | { readonly kind: 'stopped'; readonly plan: number; readonly mayGoOn: readonly string[] }
  /** `silent`: peers that didn't answer and may be running a plan. */
  | { readonly kind: 'unknown'; readonly silent: readonly string[] }

/** If an abort takes longer, the caller is told whom it waits for. */
const TELL_AFTER_MS = 2000
/** Once one member has the decision, the others get this long to answer. The decision says enough about those that don't. */
const OTHERS_MS = 2000

/** Returns the field `mayStillWork` for these members, whose `forMs` count from now. */
export function unconfirmedOf(members: readonly StillWorking[]): { mayStillWork?: Unconfirmed[] } {
  const now = Date.now()
  const mayStillWork = members.map(({ name, forMs, wasExcluded }) => ({
    agent: name,
    until: forMs === undefined ? null : now + forMs,
    ...(wasExcluded && { wasExcluded }),
  }))
  return mayStillWork.length === 0 ? {} : { mayStillWork }
}

/**
 * Asks the members of the running plan to abort it, waits for their answers, and returns the outcome. Only members know about a plan, so it
 * first asks all peers for their status, and asks each member to abort as soon as it has answered. `onWaiting`: gets the names of the
 * members that hold up the abort for more than a moment.
 */
export async function askMembers(
  mesh: AskedMesh & Pick<Mesh, 'crowdedMs'>,
  reason: string,
  onWaiting: (names: readonly string[]) => void = () => {},
): Promise<AbortOutcome> {
  const abort = new MemberAbort(mesh, reason)
  const outcome = abort.run()
  try {
    const awaited = (await atMost(TELL_AFTER_MS, outcome)) === 'late' ? abort.awaited() : []
    if (awaited.length > 0) onWaiting(awaited)
    return await outcome
  } finally {
    abort.close()
  }
}

class MemberAbort {
  readonly #mesh: AskedMesh & Pick<Mesh, 'crowdedMs'>
  readonly #reason: string
  readonly #stopper: AgentStopper
  readonly #answers = new Map<PeerId, StopAnswer>()
  readonly #decided = Promise.withResolvers<void>()
  /** The status of a member of the running plan. Null until one has answered. */
  #running: CoreStatus | null = null
  /** The members that the leader last waited for. Null if no leader was heard. */
  #awaited: readonly PeerId[] | null = null
  /** The peers that have told their status. */
  readonly #heard = new Set<PeerId>()

  constructor(mesh: AskedMesh & Pick<Mesh, 'crowdedMs'>, reason: string) {
    this.#mesh = mesh
    this.#reason = reason
    this.#stopper = new AgentStopper(mesh)
  }

  async run(): Promise<AbortOutcome> {
    const rows = await askPeers(this.#mesh, (peer, { core }) => {
      this.#heard.add(peer.peerId)
      if (core.sequence === 0) return
      this.#running ??= core
      void this.#ask(peer.peerId, peer.addrs)
    })

    const members = rows.filter(({ status }) => status !== null && status.core.plan !== null)
    if (this.#running === null) {
      // A start that is only proposed would be tried again while its submission is waiting.
      const waiting = rows.filter(({ status }) => status !== null && status.core.submissions.length > 0)
      for (const row of [...waiting, ...members]) {
        if ((await this.#askRow(row))?.type === 'withdrawn') return { kind: 'withdrawn' }
      }
      return this.#outcome(rows)
    }

    // A member that was too busy for its status may still answer. So may one whose plan has ended in the meantime.
    const ofPlan = new Set(this.#running.members.map(({ peer }) => peer))
    const others = rows.filter(({ peerId, gone }) => ofPlan.has(peerId) && !gone)
    const answers = Promise.all([...members, ...others].map((row) => this.#askRow(row)))
    await Promise.race([answers, this.#decided.promise])
    await atMost(OTHERS_MS, answers)
    return this.#outcome(rows)
  }

  /** The names of the members that the abort waits for. */
  awaited(): string[] {
    const isAwaited = (peer: PeerId): boolean => this.#awaited?.includes(peer) ?? !this.#heard.has(peer)
    const members = this.#running?.members ?? []
    return members.flatMap(({ peer, name }) => (isAwaited(peer) && !this.#answers.get(peer) ? name : []))
  }

  close(): void {
    this.#stopper.close()
  }

  /** The plan may have ended on a peer that hasn't told its status. If the request names the plan, that peer says how. */
  #askRow({ peerId, address, status }: PeerRow): Promise<StopAnswer> {
    return this.#ask(peerId, address === '' ? [] : [address], status === null ? this.#running?.plan?.uid : undefined)
  }

  async #ask(peerId: PeerId, addrs: readonly string[], uid?: string): Promise<StopAnswer> {
    const answer = await this.#stopper.ask(
      { peerId, addrs },
      {
        request: { type: 'abort', reason: this.#reason, ...(uid !== undefined && { uid }) },
        patienceMs: stopPatienceMs(this.#running?.members.length ?? 1, this.#mesh.crowdedMs?.()),
        onDocument: (document) => {
          if (document.type === 'digest') this.#awaited = document.digest.waiting
        },
      },
    )
    this.#answers.set(peerId, answer)
    if (answer?.type === 'finished' && isDecided(answer)) this.#decided.resolve()
    return answer
  }

  #outcome(rows: readonly PeerRow[]): AbortOutcome {
    const answers = [...this.#answers.values()]
    const ends = answers.filter((answer) => answer?.type === 'finished')
    const end = ends.find(isDecided) ?? ends.find(hasStoppedAlone) ?? ends.find(({ status }) => status !== 'excluded')
    if (end === undefined) {
      const silent = rows.filter(({ status, gone }) => status === null && !gone).map(({ name }) => name)
      // The plan may have ended since the members reported their status.
      const isIdle = silent.length === 0 && ends.length === 0 && !answers.includes(null)
      return isIdle ? { kind: 'idle' } : { kind: 'unknown', silent }
    }

    const { plan, status, reason } = end
    const stillWorking = this.#stillWorking(end, ends, rows)
    if (hasStoppedAlone(end))
      return { kind: 'stopped', plan: plan.number, mayGoOn: stillWorking.map(({ name }) => name) }
    return { kind: 'ended', plan: plan.number, status, reason, ...unconfirmedOf(stillWorking) }
  }

  /** Returns the members that `end` lists as still working, unless their own answer or that of another member says otherwise. */
  #stillWorking(end: Finished, ends: readonly Finished[], rows: readonly PeerRow[]): Unreported[] {
    const idle = new Set(rows.flatMap(({ peerId, status }) => (status?.core.plan === null ? peerId : [])))
    const lists = ends.flatMap(({ stillWorking }) =>
      stillWorking ? new Set(stillWorking.map(({ peer }) => peer)) : [],
    )
    const hasStopped = (peer: PeerId): boolean =>
      idle.has(peer) || Boolean(this.#answers.get(peer)) || lists.some((list) => !list.has(peer))
    return (end.stillWorking ?? []).filter(({ peer }) => !hasStopped(peer))
  }
}
