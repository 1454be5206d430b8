/**
 * Follows one plan for a person, from its submission to its end:
 * 1. `followPlan` submits the plan, and passes on what the agents tell. That goes to the display, the results and the plan's commands.
 * 2. The first stop of the command asks the agents to abort the plan, and the session goes on listening. The second ends the session.
 * 3. heard-end.ts completes the results, and turns the end into the outcome of the run.
 */

import { addAbortListener } from 'node:events'
import type { NodeDocument } from '../../agent/control/client-protocol.ts'
import { Contact } from '../../agent/control/contact.ts'
import { type FollowEnd, followPlan } from '../../agent/control/follow.ts'
import { FollowedPeers } from '../../agent/control/followed-peers.ts'
import { TimedCommands } from '../../agent/control/timed-commands.ts'
import { newSubmissionId } from '../../agent/control/trace-parent.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import type { Decided } from '../../results/mod.ts'
import { atMost, untilAborted } from '../../shared/system/at-most.ts'
import { ownVersion } from '../../shared/system/version.ts'
import { printable } from '../../shared/width.ts'
import { say } from '../terminal/say.ts'
import { endAfterSilence, type Followed, outcomeAfterEnd, outcomeAfterQuit } from './heard-end.ts'
import { HeardResults } from './heard-results.ts'
import { lostHostNotice } from './lost-host.ts'
import { type Heard, stopRequest } from './outcome.ts'
import { SessionDisplay } from './session-display.ts'
import type { SessionOptions } from './session-options.ts'
import { longestRunMs } from './session-options.ts'
import type { Stopped } from './stop.ts'
import { describeAwaitedStop, stillAtWork, TELL_AWAITED_MS } from './unconfirmed.ts'

/** A session that ends without results waits this long for the file of the servers, ms. */
const QUIT_SERVERS_MS = 1000

/** Submits a plan or attaches to one, shows its progress, and writes its result folder. Resolves to the outcome as it was heard. */
export async function followSession(options: SessionOptions): Promise<Heard> {
  if (options.attachedTo === null) {
    const notice = await lostHostNotice({ ...options, origin: options.noted?.note.origin })
    if (notice !== null) say(`note: ${notice}`)
  }

  await using session = new Session(options)
  return { ...(await session.run()), ...session.results.aboutPlan(), source: options.plan }
}

class Session implements Followed {
  readonly options: SessionOptions
  readonly submission: string
  readonly display: SessionDisplay
  readonly results: HeardResults
  readonly followedPeers = new FollowedPeers()
  /** 0 until the plan is accepted. */
  planNumber = 0
  /** Tells the plan's commands whether the agents still hear this process. */
  readonly #contact: Contact
  /** The commands of `before` and `during` that run on this machine. */
  readonly #commands: TimedCommands
  /** Asks the agents to abort the plan. */
  readonly #abort = new AbortController()
  /** Ends the wait for the plan, because the user doesn't want to hear its end. */
  readonly #quit = new AbortController()
  /** While it is `closing`, the plan has ended, and its results are completed. */
  #state: 'following' | 'closing' | 'closed' = 'following'

  constructor(options: SessionOptions) {
    this.options = options
    this.submission = options.attachedTo ?? newSubmissionId(process.env)
    this.#contact = new Contact(options.mesh)
    this.#commands = new TimedCommands(options.plan, options.runId, this.#contact, (text) =>
      this.display.print(printable(text)),
    )
    this.display = new SessionDisplay(options, (view) => this.#commands.viewed(view))
    this.results = new HeardResults(options, (line) => this.display.announce(line))
  }

  get abortPlan(): AbortSignal {
    return this.#abort.signal
  }

  async run(): Promise<Heard> {
    const { mesh, stop, servers, watcher } = this.options
    using _onStop = addAbortListener(stop.orderly, () => this.#onStop(stop.orderly.reason))
    using _onSecondStop = addAbortListener(stop.atOnce, () => this.#quit.abort())
    servers?.follow({ mesh, watcher, folder: () => this.results.dir, tell: (line) => this.display.announce(line) })

    const end = await this.#waitForEnd()
    if (end.kind === 'quit') return await outcomeAfterQuit(this, stop.orderly.reason)

    await Promise.all([this.results.flush(), this.#commands.finish()])
    this.#state = 'closing'
    return await outcomeAfterEnd(this, end)
  }

  /** Waits until the plan ends, the user quits, or the hosts give up. Throws if a peer fails to start first. */
  async #waitForEnd(): Promise<FollowEnd | { readonly kind: 'quit' }> {
    const { peers, failed } = this.options
    const hostsGaveUp = peers.are === 'on_hosts' ? peers.gaveUp : undefined
    const signals = [this.#quit.signal, failed, hostsGaveUp].filter((signal) => signal !== undefined)
    const end = await untilAborted(AbortSignal.any(signals), this.#followPlan())
    if (end !== 'late') return end

    // One of the three signals has ended the wait.
    if (this.#quit.signal.aborted) return { kind: 'quit' }
    failed?.throwIfAborted()
    return endAfterSilence(this, hostsGaveUp?.reason)
  }

  /** Submits the plan unless the session is attached to it, and listens to the agents until they tell its end. */
  #followPlan(): Promise<FollowEnd> {
    const { mesh, plan, agents, detach, attachedTo, noted, peers } = this.options
    const note = JSON.stringify(noted?.note ?? { origin: { version: ownVersion() } })
    return followPlan({
      mesh,
      peers: this.followedPeers,
      plan: { yaml: plan.yaml, note, agents, submission: this.submission, isAccepted: attachedTo !== null },
      // Agents that can outlive the command are sought for as long as the plan can run.
      ...(peers.are !== 'children' && { patienceMs: longestRunMs(plan) }),
      mustWait: (isAccepted) => this.#waitsForSilentAgents(isAccepted),
      detach,
      abortPlan: this.abortPlan,
      watchCommands: (tell) => this.#commands.watch(tell),
      isUnwanted: () => this.#state === 'closed',
      onDocument: (document, from) => this.#take(document, from),
      onOverruled: (sequence) => this.#rewind(sequence),
      onSilent: (names) => this.display.tellSilence(names),
      onWaiting: (name) =>
        this.display.print(`${name} is still running the plan; waiting for the results of its group`),
    })
  }

  /** Tells whether to go on waiting for silent agents, because the command would learn of their end from their processes or hosts. */
  #waitsForSilentAgents(isAccepted: boolean): boolean {
    const { peers } = this.options
    // A stalled child may go on at any time. But a user who has stopped the plan doesn't want to wait for that.
    if (peers.are === 'children') return peers.isAnyAlive() && !this.abortPlan.aborted
    return peers.are === 'on_hosts' && isAccepted
  }

  /** Passes a document of an agent to all parts that need it. */
  #take(document: NodeDocument, from: PeerInfo): void {
    if (this.#state === 'closed') return
    const { peers, watcher, servers } = this.options
    this.#contact.heard(from.peerId)
    if (peers.are === 'on_hosts') peers.heard()

    if (document.type === 'outcome' && document.outcome.status === 'accepted') {
      this.planNumber = document.outcome.plan.number
      this.options.onStarted?.()
    }
    if (document.type === 'progress') this.#commands.progressed(document.sequence, document.progress)
    this.display.take(document)
    if (document.type === 'decision') this.#takeDecision(document)
    else this.results.take(document)

    watcher?.take(document, from)
    servers?.take(document, from)
  }

  #takeDecision(decided: Decided): void {
    const { decision } = decided
    this.planNumber = decision.plan.number

    // The results hold the decisions of a resumed plan back until its agents have checked the storage.
    const isHeldBack = !this.results.addDecision(decided)
    if (isHeldBack && decision.kind === 'start') this.display.show({ ...this.display.view, isResuming: true })
    if (isHeldBack) return

    // After `--attach`, the process that submitted the plan may have run some of its commands already.
    if (this.options.attachedTo === null) this.#commands.decided(decision)
    this.display.showDecision(decided, this.results.decisions)
  }

  /** Discards what one peer decided alone after `sequence`. */
  #rewind(sequence: number): void {
    this.options.watcher?.overruled(sequence)
    this.results.rewind(sequence)
    this.display.rewind(this.results.decisions)
  }

  /** Answers the first stop of the command: it aborts the plan, and quits if there is no end to wait for. */
  #onStop({ by }: Stopped): void {
    const { attachedTo, peers } = this.options
    // A command that only watches leaves the plan alone.
    if (attachedTo !== null) return this.#quit.abort()

    const again = by === 'SIGINT' ? 'press Ctrl-C again to quit at once' : 'a second signal quits at once'
    if (this.#state === 'following') this.display.print(`aborting the plan; ${again}`)
    this.#commands.cancel()
    this.#abort.abort(stopRequest(by))
    setTimeout(() => this.#tellAwaited(), TELL_AWAITED_MS).unref()

    // The user's nodes would still start a waiting plan, so the session stays until they have withdrawn it. Other peers end with the command.
    if (peers.are !== 'nodes' && !this.#hasStarted()) this.#quit.abort()
  }

  /** Tells whether a stage may be running. That is so from the plan's acceptance, but a resumed plan first only checks the storage. */
  #hasStarted(): boolean {
    const { sequence, isResuming } = this.display.view
    const isChecking = isResuming === true && sequence === 0
    return this.planNumber !== 0 && !isChecking
  }

  /** Names the agents that haven't confirmed the abort yet. */
  #tellAwaited(): void {
    const names = this.results.isOver ? [] : stillAtWork(this.display.view, this.results, this.followedPeers)
    if (names.length === 0) return
    this.display.print(describeAwaitedStop(names, this.display.view.agents.length, this.options.mesh.crowdedMs?.()))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#state = 'closed'
    this.#commands.cancel()

    // The servers may still have a warning for the display, so these two go last.
    using _results = this.results
    using _display = this.display
    const { servers } = this.options
    if (servers) await atMost(QUIT_SERVERS_MS, servers.finish(AbortSignal.abort()))
  }
}
