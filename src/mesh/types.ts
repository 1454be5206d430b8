/** What the mesh offers to the command line. No libp2p type appears here. */

import type {
  CoreStatus,
  Evidence,
  Output,
  PlanRef,
  PlanSpec,
  ProcessId,
  ReadyStatus,
  StageReport,
  StartDecision,
  StopRequest,
  WantedEdition,
} from '../barrier/mod.ts'
import type { FailedAddress } from './discovery/address-book.ts'
import type { UnreachedKind } from './discovery/dial-errors.ts'
import type { MeshError } from './errors.ts'

export interface MeshOptions {
  readonly runId: string
  /** This peer's name. It becomes a folder in the results, so it must be a plain file name. */
  readonly name: string
  /** Multiaddrs to listen on; empty: loopback port 0, or all interfaces if `secret` is given. */
  readonly listen: readonly string[]
  /** A multiaddr whose port is in use now. The peer also listens there as soon as the port is free. */
  readonly listenLater?: string
  readonly join: readonly string[]
  /** Content of a key file. Null for the key of this user on this host, with which a peer only listens on loopback. */
  readonly secret: Uint8Array | null
  readonly mdns: boolean
  /** Folder in which peers on one host find each other; null switches that off. */
  readonly rendezvousDir: string | null
  /** An `agent` runs plans. A `client` (submit, status, abort) never votes and is never a member. */
  readonly role: 'agent' | 'client'
  readonly version: string
  /** This agent shows the progress of the others. In a large run, progress only goes to such agents, and to those that serve a client. */
  readonly watchesProgress?: boolean
  /** Used by `joinGroup`: this agent joins the run's group, or founds one with this plan. */
  readonly group?: PlanSpec
}

export interface PeerInfo {
  readonly peerId: string
  readonly name: string
  readonly incarnation: string
  readonly role: 'agent' | 'client'
  readonly version: string
  /** For people: "node 26.15.1", "deno 2.9.10". */
  readonly runtime: string
  /** The one that works best comes first. */
  readonly addrs: readonly string[]
  readonly connected: boolean
  /** It counts as connected, but has no link now: in a run of more than 16 agents, a message for it opens one. */
  readonly isUnlinked?: true
  /** Not connected, but its process may still be there: this peer tries to reach it. */
  readonly isSought?: true
  /** How often it stopped answering and came back, during the last minutes; absent for 0. */
  readonly dropouts?: number
  /** Addresses at which this peer could not be reached, if there are any. */
  readonly unreachable?: readonly FailedAddress[]
}

/** Whether any address of a peer carries large messages. `unknown`: it is too busy to say, or only it can open a connection. */
export type PathTrial =
  | { readonly peer: string; readonly result: 'passed' | 'unknown' }
  | { readonly peer: string; readonly result: 'failed'; readonly address: string; readonly problem: UnreachedKind }

/** An agent of this run that has another release of Paceline. It can't come back into a running plan. */
export interface OtherRelease {
  readonly name: string
  readonly version: string
}

/** Why something was refused before it reached the core; docs/reference/troubleshooting.md explains each. */
export type RefuseReason =
  | 'clients'
  | 'connections'
  | 'frame'
  | 'gossip'
  | 'handshake'
  | 'hello'
  | 'join'
  | 'malformed'
  | 'rate'
  | 'replay'
  | 'request'
  | 'role'
  | 'stranger'

/** How a peer differs whose hello was refused. */
export interface Mismatch {
  readonly isOtherRelease?: true
  readonly otherRun?: string
  /** Its name, if it is an agent with another version or run ID. */
  readonly agent?: string
}

/** Outputs of the core that concern the command line, and events of the mesh itself. */
export type MeshEvent =
  | Exclude<Output, { type: 'send' | 'broadcast' | 'probe' }>
  | { readonly type: 'listening'; readonly addrs: readonly string[] }
  | { readonly type: 'peer_joined'; readonly peer: PeerInfo }
  | { readonly type: 'peer_left'; readonly peer: PeerInfo }
  /** A message was refused before it reached the core: forged, malformed, too large, one too many, or of another run. */
  | ({
      readonly type: 'refused'
      readonly reason: RefuseReason
      readonly from: string
      readonly expected: string
      readonly got: string
      /** For `join`: why the address can't be reached. */
      readonly problem?: UnreachedKind
    } & Mismatch)
  | ({ readonly type: 'other_release' } & OtherRelease)
  /** Another agent's progress in its stage, at most once per second. The mesh doesn't read it. */
  | { readonly type: 'agent_progress'; readonly from: string; readonly name: string; readonly data: unknown }
  /** One feature isn't available; the rest of the mesh works. */
  | { readonly type: 'trouble'; readonly error: MeshError }
  /** The core broke an invariant: this peer stops taking part. */
  | { readonly type: 'fault'; readonly error: Error }

/** One request of a client to a node: JSON documents both ways on one libp2p stream. */
export interface ClientChannel {
  readonly peer: string
  /** Sends one document. Waits if the other side is slow; rejects if it is gone. */
  send(document: unknown): Promise<void>
  /** Documents of the other side, until it closes. */
  readonly documents: AsyncIterable<unknown>
  close(): Promise<void>
}

/** Texts from one agent to another: direct, in order, and at most once. */
export interface Posts {
  /** At most 1 Mi characters wait for a receiver that is slow or out of reach. Its oldest texts are dropped, and nobody is told. */
  send(peerId: string, text: string): void
  onPost(hear: (from: string, text: string) => void): void
  /** Call it when a plan is proposed: links to these peers are opened before its start, and kept until its end. */
  keepLinks(peerIds: readonly string[]): void
}

/** The newest edition that this agent has of a report, if it is newer than `wanted.after`. It must not throw. */
export type EditionSource = (
  plan: PlanRef,
  wanted: WantedEdition,
) => Pick<StageReport, 'status' | 'payload' | 'serial'> | undefined

/** It has a serial if the work is unfinished. */
export type Deposit = Pick<StageReport, 'sequence' | 'status' | 'payload' | 'serial'>

/** Brings the work of processes that don't become ready into the decisions. */
export interface Editions {
  /** Call it before a plan is proposed. The agent must then answer the event `stop_stage` with `ready`. */
  keep(source: EditionSource): void
  /**
   * Sends the last report without becoming ready. Resolves to true as soon as another member holds it, and to false after 2 s or at
   * the end of the plan.
   */
  deposit(plan: PlanRef, report: Deposit): Promise<boolean>
}

export interface Mesh extends AsyncDisposable {
  readonly peerId: string
  readonly name: string
  readonly incarnation: string
  addrs(): readonly string[]
  /** Known peers of this run, self first. */
  peers(): readonly PeerInfo[]
  /** Addresses that can't be reached at present: those of `join`, and those of peers that only others have met. */
  unreached(): readonly FailedAddress[]
  /** What the network keeps this peer from reaching, as sentences with a cure. */
  networkProblems(): readonly string[]
  /** Dials the addresses of `join` that aren't connected, without waiting for their next attempt. */
  joinNow(): void
  /** Tries the paths to these peers and to those that this one keeps links to, and connects to them. Throws MeshError with code `MESH_VALUE` for a wrong address. */
  tryPaths(peers: readonly { readonly peer: string; readonly addrs: readonly string[] }[]): Promise<PathTrial[]>
  /** True while a process that exists hasn't answered yet: it has accepted a connection, or is of this run and host. It may lack CPU time. */
  awaitsBusyPeer(): boolean
  /** How long a peer of this host may be silent because so many share its cores; 0 if there are few. */
  crowdedMs(): number
  /** True for another process of this run that was found on this host. */
  sharesHost(peerId: string): boolean
  /** Role agent: by this evidence, a decision that drops the process says whether it may have worked on. */
  noteEvidence(process: ProcessId, evidence: Evidence): void
  /** Role agent, for chaos tests: silently drops all messages from and to other agents for this time. Connections and commands stay. */
  cut(ms: number): void
  status(): CoreStatus
  /**
   * Reports events in order; the listener must not throw. Returns a function that removes it. Events from before the first
   * listener go to all listeners that are added in the same turn of the event loop.
   */
  onEvent(listener: (event: MeshEvent) => void): () => void
  /**
   * Role agent: called when the start of a plan is proposed to this peer. The peer accepts it once the promise settles, or at once
   * if there is no handler.
   */
  onProposed(handler: (start: StartDecision) => Promise<void>): void
  /** Throws MeshError with code `MESH_VALUE`, which names the field, if a value is wrong or too large. So does `ready`. */
  submit(spec: PlanSpec): void
  abort(ending: StopRequest): void
  /** Keeps the plan from starting, or aborts it. */
  withdraw(submission: string, ending: StopRequest): void
  ready(plan: PlanRef, sequence: number, status: ReadyStatus, payload: string): void
  /** The running stage waits for the common start of its load, which the event `start_load` brings. */
  loadArmed(plan: PlanRef, sequence: number): void
  /** The running stage is getting on, so limits with the rule `unless_working` wait for it. */
  working(plan: PlanRef, sequence: number): void
  /** `isForAll`: every agent gets it, also in a large run in which only some watch. */
  publishProgress(data: unknown, isForAll?: boolean): void
  readonly posts: Posts
  readonly editions: Editions
  /** Role agent: called for each client stream. */
  onClient(handler: (channel: ClientChannel) => void): void
  /**
   * Opens a client's request to one peer; `addrs` tells where it is if this mesh hasn't met it. Throws MeshError with code
   * `MESH_CHANNEL` if it can't be reached.
   */
  openClient(peerId: string, signal: AbortSignal, addrs?: readonly string[]): Promise<ClientChannel>
  /**
   * Leaves the run cleanly (a leader hands over), for which it takes at most `timeoutMs`, then closes everything. With `isPatient`,
   * the leader of the last decision first waits until all members have it, which may take a minute more. A plain `leave` ends that wait.
   */
  leave(timeoutMs?: number, options?: { readonly isPatient?: boolean }): Promise<void>
  /** Closes everything at once. */
  close(): Promise<void>
}
