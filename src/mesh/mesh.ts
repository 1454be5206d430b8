/** One peer of the mesh: libp2p below, the barrier core inside, the command line above. */

import { randomBytes } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import type { Stream } from '@libp2p/interface'
import {
  barrierLimits,
  type CoreStatus,
  type Evidence,
  type Member,
  type Message,
  type Output,
  type PlanRef,
  type PlanSpec,
  type ProcessId,
  type ReadyStatus,
  rosterOf,
  type StartDecision,
  type StopRequest,
} from '../barrier/mod.ts'
import { atMost } from '../shared/system/at-most.ts'
import { steadyNow } from '../shared/system/clock.ts'
import { runtimeName } from '../shared/system/version.ts'
import { allMessages } from './all-messages.ts'
import { clientChannel, requestBudget } from './client.ts'
import { AddressBook, type FailedAddress } from './discovery/address-book.ts'
import { describeUnreached, LARGE_PACKETS_LOST } from './discovery/dial-errors.ts'
import { Finder } from './discovery/finder.ts'
import type { Acquaintance } from './discovery/introductions.ts'
import { Successors } from './discovery/successors.ts'
import { type Carrier, Driver } from './driver.ts'
import { EditionDesk } from './editions.ts'
import { MeshError } from './errors.ts'
import { limits, protocols } from './limits.ts'
import { CoreLinks } from './links/core-links.ts'
import { showVersion } from './links/greeting.ts'
import { Peers } from './links/peers.ts'
import type { PeersParts } from './links/peers-types.ts'
import { GossipTopic } from './messages/gossip.ts'
import { gossipLinks } from './messages/gossip-links.ts'
import { answeredAtOnce, needsExistingLink } from './messages/handling.ts'
import { PostOffice } from './messages/posts.ts'
import { Progress } from './messages/progress.ts'
import { Subscribers } from './messages/subscribers.ts'
import { checkAcquaintance, checkMessage, checkOwn, checkProgress, isOfType } from './messages/wire.ts'
import { checkOptions } from './options.ts'
import { listenWhenFree } from './transport/busy-port.ts'
import { Gate } from './transport/connection-gate.ts'
import { askListener, runEchoKey } from './transport/echo.ts'
import { type Node, startNode } from './transport/libp2p-node.ts'
import { resolveListen } from './transport/listen.ts'
import { normalizeSecret } from './transport/secret.ts'
import { keepFresh, type UserKey, userKey } from './transport/user-key.ts'
import type {
  ClientChannel,
  Mesh,
  MeshEvent,
  MeshOptions,
  Mismatch,
  PathTrial,
  PeerInfo,
  RefuseReason,
} from './types.ts'

/** Joins the mesh of a run. Throws MeshError if an option is wrong, there is no key, or the node can't listen. */
export async function createMesh(options: MeshOptions): Promise<Mesh> {
  checkOptions(options)
  const key = options.secret === null ? userKey() : { secret: normalizeSecret(options.secret) }
  const { secret } = key
  const gate = new Gate(secret)
  const book = new AddressBook()
  const { addresses: listen, warning } = await resolveListen(options.listen)
  for (const address of listen) book.named.add(address)

  const node = await startNode({ ...options, listen }, secret, gate, book)
  const mesh = new RunningMesh({ node, gate, book, secret }, options)
  try {
    await mesh.open(warning)
    if ('file' in key) mesh.keep(key)
  } catch (error) {
    await mesh.close()
    throw error
  }
  return mesh
}

/** Implements `Mesh`: passes the peers' messages to the core, and the core's outputs to the peers and to the listeners. */
class RunningMesh implements Mesh {
  readonly peerId: string
  readonly name: string
  readonly incarnation = randomBytes(8).toString('hex')
  readonly posts: PostOffice
  readonly editions = new EditionDesk((input) => this.#agent().feed(input))
  readonly #node: Node
  readonly #options: MeshOptions
  readonly #peers: Peers
  readonly #successors: Successors
  readonly #book: AddressBook
  #connectingTimer: NodeJS.Timeout | undefined
  /** The driver of the barrier core; undefined in a client. */
  readonly #driver: Driver | undefined
  #gossip: GossipTopic | undefined
  readonly #listeners = new Set<(event: MeshEvent) => void>()
  #clientHandler: ((channel: ClientChannel) => void) | undefined
  #proposedHandler: (start: StartDecision) => Promise<void> = async () => undefined
  /** The number of open requests of clients. */
  #clients = 0
  /** Whether the last plan has ended. Clients then only collect results, and need no progress. */
  #isAfterPlan = false
  readonly #coreLinks: CoreLinks
  readonly #finder: Finder
  readonly #subscribers = new Subscribers({
    agents: () => this.#peers.directory.agents,
    isLinked: (peer) => this.#peers.isLinked(peer),
    isWatching: () => this.#options.watchesProgress === true || (this.#clients > 0 && !this.#isAfterPlan),
    announce: () => this.#gossip?.watching(),
    crowdedMs: () => this.crowdedMs(),
    slowness: () => this.#peers.directory.slowness(),
  })
  readonly #progress = new Progress({
    receivers: () => this.#subscribers.receivers(),
    send: (peer, data) => this.#peers.send(peer, { type: 'progress', data }),
    gossip: (data) => this.#gossip?.progress(data),
    slowness: () => this.#peers.directory.slowness(),
  })
  readonly #closing = new AbortController()
  /** When a refusal was last reported, by reason and sender. */
  readonly #refusedAt = new Map<string, number>()
  /** Resolves when the core has left the run cleanly. */
  readonly #left = Promise.withResolvers<void>()
  /** Events from before the first listener was added: all listeners of the same turn get them. */
  #early: MeshEvent[] | undefined = []

  constructor(parts: PeersParts, options: MeshOptions) {
    const { node } = parts
    this.#node = node
    this.#book = parts.book
    this.#options = options
    this.peerId = node.peerId.toString()
    this.name = options.name
    setMaxListeners(0, this.#closing.signal)
    const { runId: run, name, role, version } = options
    const self = { run, name, incarnation: this.incarnation, role, version, runtime: runtimeName() }
    this.#peers = new Peers(parts, self, {
      onUp: (peer) => this.#onUp(peer),
      onDown: (peer) => this.#onDown(peer),
      onFrame: (peer, document, at, bytes) => this.#onFrame(peer, document, at, bytes),
      onHearsay: (peer) => this.#finder.lookFor(peer),
      onBadLine: (peer, dropouts) => this.#onBadLine(peer, dropouts),
      onUnreachable: (peer, isProven) => this.#driver?.feed({ type: 'unreachable', peer, isProven }),
      onPath: (news) => {
        if (!this.#peers.isCut()) this.#driver?.feed(news)
      },
      onEnded: ({ peerId, incarnation }) => this.noteEvidence({ peer: peerId, incarnation }, { kind: 'gone' }),
      onUnreached: (address, why, name) => {
        // A client needs only one peer, and often has no route to the others.
        if (role === 'agent' || why.kind === 'large_packets') this.#finder.warnUnreached(address, why, name)
      },
      onRefused: (...refusal) => this.#refused(...refusal),
      onOtherRelease: (other) => this.#emit({ type: 'other_release', ...other }),
      onLook: () => {
        this.#coreLinks.look()
        this.#successors.look()
      },
      slowness: () => this.#driver?.slowness() ?? 1,
      isCrowded: () => this.crowdedMs() > 0,
    })
    this.posts = new PostOffice(this.#peers, this.#peers.directory.agents)
    this.#coreLinks = new CoreLinks(this.#peers.kept, () => this.#driver?.successors() ?? [])
    this.#finder = new Finder({ ...parts, peers: this.#peers, closing: this.#closing.signal }, options, {
      emit: (event) => this.#emit(event),
      onCrowd: (input) => this.#driver?.feed(input),
      onRefused: (...refusal) => this.#refused(...refusal),
    })
    const key = runEchoKey(parts.secret, run)
    this.#successors = new Successors({
      peers: () => this.#peers.list(),
      agents: () => this.#peers.directory.agents.size + 1,
      isOwn: (address) => this.#peers.where.isOwn(address),
      ask: (address) => askListener(address, key, this.#closing.signal),
      join: (address) => this.#peers.dialer.join(address),
    })
    const member: Member = { peer: this.peerId, name, incarnation: this.incarnation }
    const carrier: Carrier = {
      carry: (output) => this.#carry(output),
      fault: (error) => this.#emit({ type: 'fault', error }),
    }
    if (role === 'agent') this.#driver = new Driver(member, carrier)
  }

  /** Keeps the user's key from being removed as an old file while this peer runs. */
  keep(key: UserKey): void {
    keepFresh(key, this.#closing.signal)
  }

  /** Starts to accept and find peers, and in an agent starts the core. `warning` is reported as `trouble`. */
  async open(warning: MeshError | undefined): Promise<void> {
    if (warning !== undefined) this.#emit({ type: 'trouble', error: warning })
    if (this.#driver !== undefined) {
      this.#peers.neighbours.gossip = gossipLinks(this.#node, (peer) => this.#peers.neighbours.connectionTo(peer))
    }
    await this.#peers.open()
    if (this.#driver !== undefined) await this.#openAgent()
    await this.#finder.open()
    const { listenLater } = this.#options
    if (listenLater !== undefined) void listenWhenFree(this.#node, listenLater, this.#closing.signal)
    if (this.#driver !== undefined) {
      this.#emit({ type: 'listening', addrs: this.addrs() })
      if (this.#options.group !== undefined) this.#driver.feed({ type: 'join', spec: this.#options.group })
      this.#watchConnecting(this.#driver)
      this.#driver.start()
    }
  }

  /** Keeps telling the core whether a peer is still connecting. That peer may have a leader, or be a busy member of a running group. */
  #watchConnecting(driver: Driver): void {
    let wasConnecting = false
    const look = (): void => {
      const isConnecting = this.#book.handshakes > 0 || this.#peers.directory.isConnecting()
      if (isConnecting !== wasConnecting) driver.feed({ type: 'connecting', isConnecting })
      wasConnecting = isConnecting
    }
    this.#connectingTimer = setInterval(look, limits.connectingLookMs)
    look()
  }

  addrs(): readonly string[] {
    return this.#peers.where.own()
  }

  peers(): readonly PeerInfo[] {
    const { wire: _, run: __, ...identity } = this.#peers.identity
    const self: PeerInfo = { peerId: this.peerId, ...identity, addrs: this.addrs(), connected: true }
    return [self, ...this.#peers.list()]
  }

  unreached(): readonly FailedAddress[] {
    return this.#finder.unreached()
  }

  networkProblems(): readonly string[] {
    const lossy = this.#peers.list().flatMap(({ name, addrs, connected }) => {
      const address = connected ? addrs.find((one) => this.#book.losesLargePackets(one)) : undefined
      return address === undefined ? [] : describeUnreached(address, LARGE_PACKETS_LOST, name)
    })
    // A refusal is the usual answer while a node starts.
    const blocked = this.#finder.unjoined().filter(({ why }) => why.kind !== 'refused')
    return [...lossy, ...blocked.map(({ address, why }) => describeUnreached(address, why))].filter(
      (text) => text !== undefined,
    )
  }

  joinNow(): void {
    this.#finder.joinNow()
  }

  async tryPaths(peers: readonly Acquaintance[]): Promise<PathTrial[]> {
    for (const peer of peers) {
      const checked = checkAcquaintance(peer)
      if (!checked.ok) throw new MeshError('MESH_VALUE', `Wrong value: ${checked.fault}`)
    }
    this.#peers.neighbours.choose()
    this.#coreLinks.keepSuccessors()
    const kept = this.#peers.directory.isLarge() ? this.#peers.kept.all() : []
    const others = kept.filter((id) => id !== this.peerId && !peers.some(({ peer }) => peer === id))
    const all = [...peers, ...others.map((peer) => ({ peer, addrs: [] }))]
    return await Promise.all(all.map((peer) => this.#peers.tryPath(peer)))
  }

  awaitsBusyPeer(): boolean {
    return this.#book.handshakes > 0 || this.#peers.directory.isConnecting(true)
  }

  sharesHost(peerId: string): boolean {
    return this.#finder.crowd.has(peerId)
  }

  crowdedMs(): number {
    return this.#finder.crowd.connectMs
  }

  noteEvidence({ peer, incarnation }: ProcessId, evidence: Evidence): void {
    this.#driver?.feed({ type: 'evidence', peer, incarnation, evidence })
  }

  cut(ms: number): void {
    this.#peers.cut(ms)
  }

  status(): CoreStatus {
    return this.#agent().status()
  }

  onEvent(listener: (event: MeshEvent) => void): () => void {
    this.#listeners.add(listener)
    for (const event of this.#early ?? []) listener(event)
    queueMicrotask(() => {
      this.#early = undefined
    })
    return () => this.#listeners.delete(listener)
  }

  onProposed(handler: (start: StartDecision) => Promise<void>): void {
    this.#proposedHandler = handler
  }

  submit(spec: PlanSpec): void {
    const agent = this.#agent()
    checkOwn({ type: 'submit', spec })
    this.#isAfterPlan = false
    this.#subscribers.announceSoon(true)
    agent.feed({ type: 'submit', spec })
  }

  abort(ending: StopRequest): void {
    this.#agent().feed({ type: 'abort', ending })
  }

  withdraw(submission: string, ending: StopRequest): void {
    this.#agent().feed({ type: 'withdraw', submission, ending })
  }

  ready(plan: PlanRef, sequence: number, status: ReadyStatus, payload: string): void {
    const agent = this.#agent()
    checkOwn({ type: 'ready', plan, sequence, status, payload, waitedMs: 0 })
    agent.feed({ type: 'ready', plan, sequence, status, payload })
  }

  loadArmed(plan: PlanRef, sequence: number): void {
    this.#agent().feed({ type: 'load_armed', plan, sequence })
  }

  working(plan: PlanRef, sequence: number): void {
    this.#agent().feed({ type: 'working', plan, sequence })
  }

  publishProgress(data: unknown, isForAll = false): void {
    if (isForAll) this.#gossip?.progress(data)
    else this.#progress.publish(data)
  }

  onClient(handler: (channel: ClientChannel) => void): void {
    this.#clientHandler = handler
  }

  async openClient(peerId: string, signal: AbortSignal, addrs: readonly string[] = []): Promise<ClientChannel> {
    try {
      const record = this.#peers.records.of(peerId)
      if (record.addrs.length === 0) record.addrs = addrs
      const stream = await this.#peers.dialer.openRequest(record, signal)
      return clientChannel(stream, { peer: peerId, bytesMax: limits.clientFrameBytesMax })
    } catch (error) {
      throw new MeshError('MESH_CHANNEL', `Cannot connect to peer ${peerId}: ${allMessages(error)}`, error)
    }
  }

  async leave(timeoutMs: number = limits.leaveMs, { isPatient = false } = {}): Promise<void> {
    if (this.#driver !== undefined && !this.#closing.signal.aborted) {
      this.#driver.feed({ type: 'leave', isPatient })
      await atMost(timeoutMs + (isPatient ? barrierLimits.farewellMaxMs : 0), this.#left.promise)
      await atMost(limits.streamOpenMs, this.#peers.flush())
    }
    await this.close()
  }

  async close(): Promise<void> {
    if (this.#closing.signal.aborted) return
    this.#closing.abort()
    clearInterval(this.#connectingTimer)
    this.#driver?.stop()
    this.#peers.close()
    this.#gossip?.close()
    this.#subscribers.close()
    this.#progress.close()
    await this.#finder.close()
    // libp2p waits for slow peers; connections that are still open then end with the process.
    await atMost(limits.leaveMs, Promise.resolve(this.#node.stop()))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Starts what only an agent has: the gossip topic, and the protocol for clients. */
  async #openAgent(): Promise<void> {
    this.#gossip = new GossipTopic(this.#node, this.#options.runId, this.incarnation, {
      onMessage: (from, incarnation, message, at) => this.#take(from, incarnation, message, at),
      onProgress: (from, incarnation, data) => this.#onProgress(from, incarnation, data),
      onRefused: (reason, from, expected, got) => this.#peers.receiver.refuse(from, reason, expected, got),
      onWatching: (from) => this.#subscribers.add(from),
      knows: (peer, incarnation) => this.#peers.records.agentOf(peer, incarnation) !== undefined,
      guardOf: (peer) => this.#peers.guardOf(peer),
      isCut: () => this.#peers.isCut(),
    })
    this.#subscribers.announceSoon()
    const bounds = { maxInboundStreams: limits.clientStreamsPerConnection }
    await this.#node.handle(
      protocols.client,
      (stream, connection) => this.#openChannel(stream, connection.remotePeer.toString()),
      bounds,
    )
  }

  /** Gives a client's new stream to the handler, or aborts it if there is no handler or too many clients. */
  #openChannel(stream: Stream, peer: string): void {
    // The client gave up while the protocol was negotiated.
    if (stream.status !== 'open') return
    const handler = this.#clientHandler
    if (handler === undefined || this.#clients >= limits.clientsMax) {
      stream.abort(new Error('too many clients'))
      if (handler !== undefined) this.#refused('clients', peer, `at most ${limits.clientsMax} at once`, 'one more')
      return
    }
    this.#clients += 1
    this.#subscribers.announceSoon()
    stream.addEventListener('close', () => {
      this.#clients -= 1
    })
    const onRefused = (expected: string, got: string) => this.#peers.receiver.refuse(peer, 'request', expected, got)
    handler(clientChannel(stream, { peer, bytesMax: limits.requestBytesMax, budget: requestBudget(), onRefused }))
  }

  /** Carries out one output of the core. */
  #carry(output: Output): void {
    if (output.type === 'send') {
      const { to, message } = output
      if (message.type === 'join' && message.returning !== undefined && this.#refusesRelease(to)) return
      if (!needsExistingLink(message) || this.#peers.isLinked(to)) this.#peers.send(to, message)
      if (answeredAtOnce.has(message.type)) this.#peers.upkeep.expectAnswer(to)
    } else if (output.type === 'broadcast') {
      this.#gossip?.message(output.message)
      this.#successors.seek(output.message)
    } else if (output.type === 'probe') void this.#peers.probe(output.peer)
    else this.#act(output)
    this.#coreLinks.hear(output)
  }

  /** Reports an output that isn't for the network to the listeners, and updates the mesh's own state. */
  #act(output: Exclude<Output, { type: 'send' | 'broadcast' | 'probe' }>): void {
    // Listeners may take long or wait for a start, so first send what others are waiting for.
    this.#peers.outbox.writeOut()
    this.#emit(output)
    this.editions.hear(output)
    if (output.type === 'plan_proposed') void this.#arm(output.decision)
    if (output.type === 'plan_started' || output.type === 'plan_finished') {
      this.#isAfterPlan = output.type === 'plan_finished'
      this.#subscribers.announceSoon()
    }
    if (output.type === 'leader_lost' && output.ballot.peer === this.peerId) this.#peers.dialer.dropWaiting()
    if (output.type === (this.#options.group === undefined ? 'leader_elected' : 'decided'))
      clearInterval(this.#connectingTimer)
    if (output.type === 'decided' && this.#options.group !== undefined) {
      this.#peers.receiver.fellows = new Set(rosterOf(output.decision).map(({ peer }) => peer))
    }
    if (output.type === 'left') this.#left.resolve()
  }

  /** Prepares for a proposed plan: waits for the handler, and in a large run for the links, and then tells the core `armed`. */
  async #arm(start: StartDecision): Promise<void> {
    await Promise.allSettled([this.#proposedHandler(start)])
    const { directory, kept } = this.#peers
    const others = start.members.flatMap(({ peer }) => (peer === this.peerId ? [] : peer))
    // A process that comes back may never hear of the members that were lost before.
    const awaited = others.length < start.members.length ? others : []
    // Handshakes would otherwise fall into the first stage. Members must also know each other, to go on without the leader.
    if (directory.isLarge() || start.members.length > barrierLimits.smallRunMax)
      await kept.settled(awaited, this.#subscribers.receivers() ?? [], start.armMs)
    this.#driver?.feed({ type: 'armed', plan: start.plan })
  }

  #onUp(peer: PeerInfo): void {
    this.#emit({ type: 'peer_joined', peer })
    if (peer.role !== 'agent') return
    this.#successors.onArrived(peer)
    const { peerId, name, incarnation, version } = peer
    if (version !== this.#options.version) this.#emit({ type: 'other_release', name, version: showVersion(version) })
    this.#driver?.feed({ type: 'peer_up', member: { peer: peerId, name, incarnation } })
  }

  /**
   * Tells whether the leader has another release of Paceline, and reports that. Another release may measure differently, so this process
   * doesn't ask for a place in its running plan.
   */
  #refusesRelease(leader: string): boolean {
    const own = this.#options.version
    const theirs = this.#peers.list().find(({ peerId }) => peerId === leader)?.version ?? own
    if (theirs !== own)
      this.#refused('hello', leader, `Paceline ${own}`, `a plan of Paceline ${showVersion(theirs)}`, {
        isOtherRelease: true,
      })
    return theirs !== own
  }

  #onDown(peer: PeerInfo): void {
    this.#subscribers.remove(peer.peerId)
    this.posts.forget(peer.peerId)
    this.#emit({ type: 'peer_left', peer: { ...peer, connected: false } })
    if (peer.role !== 'agent' || this.#driver === undefined) return
    this.#driver.feed({ type: 'peer_down', peer: peer.peerId })
    this.#successors.onLost(peer, this.#peers.directory.formerAddresses(peer.peerId))
  }

  /** Warns that the connection to a peer keeps failing and recovering. */
  #onBadLine({ name }: PeerInfo, dropouts: number): void {
    const message =
      `The connection between ${this.name} and ${name} is unreliable: it failed ${dropouts} times within 5 minutes and recovered. ` +
      'Check the network between these hosts for packet loss, and both for overload'
    this.#emit({ type: 'trouble', error: new MeshError('MESH_BAD_LINE', message) })
  }

  /** Checks a document from a linked peer, and passes it on as progress, posts or a message for the core. */
  #onFrame(peer: PeerInfo, document: unknown, at: number, bytes: number): void {
    if (peer.role === 'agent' && isOfType(document, 'progress')) return this.#onDirectProgress(peer, document, bytes)
    if (peer.role === 'agent' && isOfType(document, 'posts')) return this.posts.receive(peer, document, bytes)
    const checked = checkMessage(document)
    if (!checked.ok)
      this.#peers.receiver.refuse(peer.peerId, 'malformed', 'a message of the protocol', checked.fault, bytes)
    else if (peer.role === 'agent') this.#take(peer.peerId, peer.incarnation, checked.value, at)
    else
      this.#peers.receiver.refuse(
        peer.peerId,
        'role',
        'agreement messages of agents',
        `${checked.value.type} of a client`,
      )
  }

  /** Checks progress that an agent has sent directly, with the same limits as by gossip, and reports it. */
  #onDirectProgress({ peerId, incarnation }: PeerInfo, document: unknown, bytes: number): void {
    const checked = checkProgress(document)
    if (!checked.ok || bytes > limits.gossipBytesMax) {
      this.#peers.receiver.refuse(
        peerId,
        'malformed',
        'a progress report',
        checked.ok ? `${bytes} bytes` : checked.fault,
        bytes,
      )
    } else if (this.#peers.guardOf(peerId)?.gossip.take() === false) {
      this.#peers.receiver.refuse(
        peerId,
        'rate',
        `at most ${limits.gossipPerSecond} progress reports per second`,
        'more',
      )
    } else this.#onProgress(peerId, incarnation, checked.value.data)
  }

  /** Gives a checked message to the core. `at` is when it arrived. */
  #take(from: string, incarnation: string, message: Message, at: number): void {
    this.#driver?.feed({ type: 'message', from, incarnation, message }, at)
  }

  #onProgress(from: string, incarnation: string, data: unknown): void {
    const name = this.#peers.records.agentOf(from, incarnation)?.name
    if (name !== undefined) this.#emit({ type: 'agent_progress', from, name, data })
  }

  /** Reports a refusal, at most one per second, reason and sender: a flood of messages must not become a flood of log lines. */
  #refused(reason: RefuseReason, from: string, expected: string, got: string, mismatch?: Mismatch): void {
    const key = `${reason} ${from}`
    const at = steadyNow()
    if (at - (this.#refusedAt.get(key) ?? 0) < 1000) return
    if (this.#refusedAt.size > 1000) this.#refusedAt.clear()
    this.#refusedAt.set(key, at)
    this.#emit({ type: 'refused', reason, from, expected, got, ...mismatch })
  }

  #emit(event: MeshEvent): void {
    if (this.#early !== undefined) this.#early.push(event)
    for (const listener of this.#listeners) listener(event)
  }

  /** Returns the driver of the core. Throws MeshError in a client, which has none. */
  #agent(): Driver {
    if (this.#driver === undefined) throw new MeshError('MESH_CLOSED', 'A client cannot take part in plans')
    return this.#driver
  }
}
