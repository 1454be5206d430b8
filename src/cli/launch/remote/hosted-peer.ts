/** What a command knows about the peer of one agent, whichever command has started it. */

import { atMost } from '../../../shared/system/at-most.ts'
import type { Launcher } from './launcher.ts'
import type { Watched } from './lookout.ts'
import { lookAt, type PeerFolder, type PeerState, type RemotePeer, stopOnHost } from './remote-peer.ts'

/** kubectl may wait forever for a server that has fallen silent. Slurm may need 40 s at the end of a job. */
const LOOK_MS = 60_000
const GONE_MS = 10_000

/** Tracks the state of one agent's process on a host, by looking at its folder there, and can stop that process. */
export class HostedPeer implements Watched {
  readonly #launcher: Launcher
  #at: PeerFolder
  /** Null if another command has started it. */
  #process: RemotePeer | null
  /** The last answer of its host. */
  #answer: PeerState = 'unknown'
  /** A look has found its folder. */
  #wasSeen = false
  /** The last one that its host has told. */
  #pulse: number | null = null
  #hasSamePulse = false

  constructor(at: PeerFolder, launcher: Launcher, process: RemotePeer | null = null) {
    this.#at = at
    this.#launcher = launcher
    this.#process = process
  }

  get at(): PeerFolder {
    return this.#at
  }

  get target(): string {
    return this.#at.host.target
  }

  /**
   * The peer's state at the last look. An exit code counts without an answer, because the nodes of a Slurm job that has ended give none.
   */
  get state(): PeerState {
    return this.#answer === 'unknown' && this.#process?.hasEnded === true ? 'ended' : this.#answer
  }

  /** Its host has answered the last look, and still had the folder. */
  get hasFiles(): boolean {
    return this.#answer !== 'unknown' && this.#answer !== 'gone'
  }

  /** Its folder was seen or made by this command, and may still be there. */
  get isToLeave(): boolean {
    return this.#answer !== 'gone' && (this.#process !== null || this.#wasSeen)
  }

  replaceWith(process: RemotePeer): void {
    this.#at = process.at
    this.#process = process
    this.#answer = 'unknown'
    this.#wasSeen = false
  }

  async look(): Promise<PeerState> {
    const seen = this.isRefused() ? 'late' : await atMost(LOOK_MS, lookAt(this.#at))
    if (seen === 'late' || seen.state === 'unknown') this.#answer = (await this.#isHostGone()) ? 'gone' : 'unknown'
    else {
      this.#answer = seen.state
      this.#hasSamePulse = seen.pulse !== null && seen.pulse === this.#pulse
      this.#pulse = seen.pulse
    }

    this.#wasSeen ||= this.hasFiles
    return this.state
  }

  async #isHostGone(): Promise<boolean> {
    if (this.isRefused()) return false
    const gone = await atMost(GONE_MS, this.#launcher.goneOf([this.target]))
    return gone !== 'late' && gone.length > 0
  }

  isFrozen(): boolean {
    return this.#answer === 'working' && this.#hasSamePulse
  }

  isRefused(): boolean {
    return this.#at.host.refusal !== null
  }

  /** Stops the peer. Resolves to false if it may still run. */
  async stop(): Promise<boolean> {
    // After a break, the connection of its start may hang without a word.
    const isStopped = await (this.#process === null || this.#wasSeen ? stopOnHost(this.#at) : this.#process.stop())
    // The first attempt may have got a connection that was about to fail.
    return isStopped || (await stopOnHost(this.#at))
  }
}
