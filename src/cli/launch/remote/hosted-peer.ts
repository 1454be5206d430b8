/** What a command knows about the peer of one agent, whichever command has started it. */

import { EXIT_DATA_LOST, EXIT_EXPECTATION_NOT_MET, EXIT_OF_STATUS } from '../../../shared/exit-codes.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import type { Launcher } from './launcher.ts'
import type { Watched } from './lookout.ts'
import { lookAt, type PeerFolder, type PeerState, stopOnHost } from './peer-folder.ts'
import type { RemotePeer } from './remote-peer.ts'

/** kubectl may wait forever for a server that has fallen silent. Slurm may need 40 s at the end of a job. */
const LOOK_MS = 60_000
const GONE_MS = 10_000
/** The codes with which a node exits after an end that its group has decided. */
const EXITS_AFTER_DECISION: readonly number[] = [
  EXIT_OF_STATUS.completed,
  EXIT_OF_STATUS.aborted,
  EXIT_EXPECTATION_NOT_MET,
  EXIT_DATA_LOST,
]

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
  #pulse: number | undefined
  #hasSamePulse = false
  #isEndedOnHost = false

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
   * The peer's state at the last look. An exit code counts without an answer, because the nodes of a Slurm job that has ended give none. But
   * if a connection only works toward this machine, the code of a finished plan arrives too, and only the host knows that plan's end.
   */
  get state(): PeerState {
    const code = this.#process?.exitCode ?? null
    return this.#answer === 'unknown' && code !== null && !EXITS_AFTER_DECISION.includes(code) ? 'ended' : this.#answer
  }

  /** Whether its exit code or its host says that the process has ended. A pod that is gone may still run on a node that is cut off. */
  get hasEnded(): boolean {
    return this.#process?.exitCode != null || this.#isEndedOnHost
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
    this.#isEndedOnHost = false
  }

  async look(): Promise<PeerState> {
    const seen = this.isRefused() ? null : await lookAt(this.#at, LOOK_MS)
    if (seen === null) this.#answer = (await this.#isHostGone()) ? 'gone' : 'unknown'
    else {
      this.#answer = seen.state
      this.#isEndedOnHost = (seen.state === 'ended' && !seen.isPresumed) || seen.state === 'gone'
      this.#hasSamePulse = seen.pulse !== undefined && seen.pulse === this.#pulse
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

  /** Stops the peer. Resolves to false if that has failed. Only `hasEnded` says whether its end is proved. */
  async stop(): Promise<boolean> {
    // After a break, the connection of its start may hang without a word.
    const first = await (this.#process === null || this.#wasSeen ? stopOnHost(this.#at) : this.#process.stop())
    // The first attempt may have got a connection that was about to fail.
    const stopped = first === 'no' ? await stopOnHost(this.#at) : first
    this.#isEndedOnHost ||= stopped === 'yes'
    return stopped !== 'no'
  }
}
