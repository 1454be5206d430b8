/** Aborts the running plan for a client that doesn't follow it, and finds out which members have stopped. */

import { type CoreStatus, describeEnding, type PeerId, type Unreported } from '../../barrier/mod.ts'
import type { Mesh } from '../../mesh/mod.ts'
import { atMost } from '../../shared/system/at-most.ts'
import { Scope } from '../../shared/system/scope.ts'
import { type AskedMesh, askPeers, type PeerRow } from './ask-peers.ts'
import { hasStoppedAlone, isDecided } from './plan-ends.ts'
import { AgentStopper, type StopAnswer, type StopOrder, stopPatienceMs } from './stop-agents.ts'

type StillWorking = Pick<Unreported, 'name' | 'forMs' | 'wasExcluded'>

interface Unconfirmed {
  readonly agent: string
  /** Unix time in ms; null if unknown. */
  readonly until: number | null
  /** It was lost in an earlier stage. */
  readonly wasExcluded?: true
}

export type AbortOutcome =
  /** No plan was running. */
  | { readonly kind: 'idle' }
  /** A plan was still waiting for its agents, and is cancelled. */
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
const NAME_AWAITED_AFTER_MS = 2000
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
  using over = new Scope()
  const abort = new MemberAbort(mesh, reason, over.signal)
  const outcome = abort.run()

  // Busy peers may need longer than this to say who the members are.
  let awaited: string[] = []
  while (awaited.length === 0 && (await atMost(NAME_AWAITED_AFTER_MS, outcome)) === 'late') awaited = abort.awaited()
  if (awaited.length > 0) onWaiting(awaited)
  return await outcome
}

/** One abort: it asks each member once, and joins their answers into one outcome. */
class MemberAbort {
  readonly #mesh: AskedMesh & Pick<Mesh, 'crowdedMs'>
  readonly #reason: string
  readonly #stopper: AgentStopper
  /** Null for a peer that has died, or hasn't answered in time. */
  readonly #answers = new Map<PeerId, StopAnswer>()
  /** Resolves with the first answer that has the group's decision. */
  readonly #decided = Promise.withResolvers<void>()
  /** The status of a member of the running plan. Null until one has answered. */
  #memberStatus: CoreStatus | null = null
  /** The members that the leader last waited for. Null if no leader was heard. */
  #awaitedByLeader: readonly PeerId[] | null = null
  /** The members that may still be working, by all answers so far. Null before the first answer. */
  #stillWorking: ReadonlySet<PeerId> | null = null
  /** The peers that have told their status. */
  readonly #withStatus = new Set<PeerId>()

  constructor(mesh: AskedMesh & Pick<Mesh, 'crowdedMs'>, reason: string, over: AbortSignal) {
    this.#mesh = mesh
    this.#reason = reason
    this.#stopper = new AgentStopper(mesh, over)
  }

  /** Asks all peers for their status, and each member to abort. If no plan runs, it withdraws one that waits for agents. */
  async run(): Promise<AbortOutcome> {
    const rows = await askPeers(this.#mesh, (peer, { core }) => {
      this.#withStatus.add(peer.peerId)
      const isInRunningPlan = core.sequence !== 0
      if (!isInRunningPlan) return
      this.#memberStatus ??= core
      void this.#ask(peer.peerId, peer.addrs)
    })

    const members = rows.filter(({ status }) => status !== null && status.core.plan !== null)
    if (this.#memberStatus === null) {
      // A start that is only proposed would be tried again while its submission is waiting.
      const waiting = rows.filter(({ status }) => status !== null && status.core.submissions.length > 0)
      for (const row of [...waiting, ...members]) {
        if ((await this.#ask(row.peerId, addrsOf(row)))?.type === 'withdrawn') return { kind: 'withdrawn' }
      }
      return this.#outcome(rows)
    }

    // Members that are starved of CPU time tell no status, and the others take them for gone. They may still wake up and decide.
    const addresses = new Map(rows.map((row) => [row.peerId, addrsOf(row)]))
    const withoutStatus = this.#memberStatus.members.filter(
      ({ peer }) => !this.#withStatus.has(peer) && !this.#hasStopped(peer),
    )
    const answers = Promise.all([
      ...members.map((row) => this.#ask(row.peerId, addrsOf(row))),
      ...withoutStatus.map(({ peer }) => this.#ask(peer, addresses.get(peer) ?? [])),
    ])
    // Wait for all answers, but only a little longer once one has the decision.
    await Promise.race([answers, this.#decided.promise])
    await atMost(OTHERS_MS, answers)
    return this.#outcome(rows)
  }

  /** Returns the names of the members that hold up the abort: by the leader's word, or else those that haven't told their status. */
  awaited(): string[] {
    const isAwaited = (peer: PeerId): boolean => this.#awaitedByLeader?.includes(peer) ?? !this.#withStatus.has(peer)
    const members = this.#memberStatus?.members ?? []
    return members.flatMap(({ peer, name }) => (isAwaited(peer) && !this.#answers.get(peer) ? name : []))
  }

  /** Asks one peer to abort, and records its answer. A second call for a peer sends nothing, and gets the same answer. */
  async #ask(peerId: PeerId, addrs: readonly string[]): Promise<StopAnswer> {
    const hasToldStatus = this.#withStatus.has(peerId)
    // The plan may have ended on a peer that hasn't told its status. If the request names the plan, that peer says how.
    const uid = hasToldStatus ? undefined : this.#memberStatus?.plan?.uid
    const ending = { code: 'stopped', by: 'abort', text: this.#reason } as const
    const order: StopOrder = {
      request: { type: 'abort', ending, uid },
      patienceMs: stopPatienceMs(this.#memberStatus?.members.length ?? 1, this.#mesh.crowdedMs()),
      mayAnswer: () => !hasToldStatus && !this.#hasStopped(peerId),
      onDocument: (document) => {
        if (document.type === 'digest') this.#awaitedByLeader = document.digest.waiting
      },
    }
    const answer = await this.#stopper.ask({ peerId, addrs }, order)

    this.#answers.set(peerId, answer)
    if (answer?.type === 'finished' && answer.stillWorking !== undefined) {
      // A member has stopped if any answer says so.
      const peers = answer.stillWorking.map(({ peer }) => peer)
      this.#stillWorking = new Set(peers.filter((peer) => this.#stillWorking?.has(peer) ?? true))
    }
    if (answer?.type === 'finished' && isDecided(answer)) this.#decided.resolve()
    return answer
  }

  /** Joins the answers. The group's decision counts most, then the end of a member that has stopped alone. */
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

    const { plan, status } = end
    const reason = describeEnding(end.ending)
    const idle = new Set(rows.flatMap(({ peerId, status }) => (status?.core.plan === null ? peerId : [])))
    const stillWorking = (end.stillWorking ?? []).filter(({ peer }) => !idle.has(peer) && !this.#hasStopped(peer))
    if (hasStoppedAlone(end))
      return { kind: 'stopped', plan: plan.number, mayGoOn: stillWorking.map(({ name }) => name) }
    return { kind: 'ended', plan: plan.number, status, reason, ...unconfirmedOf(stillWorking) }
  }

  /** Whether the member's own answer or that of another one says that it has stopped. */
  #hasStopped(peer: PeerId): boolean {
    return Boolean(this.#answers.get(peer)) || this.#stillWorking?.has(peer) === false
  }
}

function addrsOf({ address }: PeerRow): string[] {
  return address === '' ? [] : [address]
}
