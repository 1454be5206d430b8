/** For a plan with `rejoin`: starts the peer of a host again when that host is back. The barrier core decides whether it is admitted. */

import { setTimeout as sleep } from 'node:timers/promises'
import { agentsOf } from '../../../agent/control/ask-peers.ts'
import type { PlanView } from '../../../agent/control/progress.ts'
import type { Mesh, PeerInfo } from '../../../mesh/mod.ts'
import { problemIn } from '../../../shared/system/host-error.ts'
import { say } from '../../terminal/say.ts'
import { checkHost, type Needs, type ReadyHost } from './check-hosts.ts'
import type { Host } from './host.ts'
import { JOINED_HOSTS, type PlannedHost } from './host-list.ts'
import { installOn } from './install.ts'
import type { Launcher } from './launcher.ts'
import { stateOf } from './peer-folder.ts'
import type { RemotePeer } from './remote-peer.ts'
import type { AtStart } from './run-state.ts'
import { needsOf, type PeerSettings, startPeer } from './start-peer.ts'

/** The first pause between two looks at a host. It grows by a tenth of the time for which the host has been away. */
const PAUSE_MS = 500
const PAUSE_MAX_MS = 10_000
/** After each peer that never got into the mesh, the next start waits twice as long, up to this. */
const FAILED_PAUSE_MAX_MS = 60_000
/** A new peer looks as if it had ended until its script has begun. So its host isn't examined for this long, unless it does end. */
const STARTING_MS = 10_000
/** The list of connected peers is cached for this time multiplied by the number of agents: a quarter of a second with 1,000. */
const LIST_AGE_EACH_MS = 0.25

/** One agent on its host. It has a new peer after each restart. */
export interface HostedAgent extends PlannedHost {
  /** Of its peer, on the host. */
  readonly folder: string
  readonly atStart: AtStart
  /** Null if this command hasn't reached the host. */
  readonly host: Host | null
  /** Null if another command has started it. */
  readonly peer: RemotePeer | null
}

/** The last peer of an agent. */
interface LastPeer {
  readonly peer: RemotePeer | null
  /** It has been in the mesh. `#awaitReturn` sets this when it sees the peer there. */
  wasSeen: boolean
  /** The pause before the next start if it never gets there. */
  readonly backoffMs: number
}

export interface RestartOptions {
  readonly launcher: Launcher
  readonly settings: PeerSettings
  readonly mesh: Pick<Mesh, 'peerId' | 'peers'>
  /** The least time for which a peer stays away. */
  readonly pauseMs?: number | null
  /** False while the command hears no agent. It is probably offline itself then, or the plan has ended. */
  readonly isInTouch: () => boolean
}

export class Restarts {
  readonly #options: RestartOptions
  readonly #onPeer: (peer: RemotePeer, isOnSameHost: boolean) => void
  readonly #needs: Needs
  /** By agent. The peers that started last come first, because the addresses of the others may be outdated. */
  #addresses: ReadonlyMap<string, readonly string[]>
  /** Hosts that are gone with their files, as a deleted pod is, and whose replacement has had no peer yet. */
  readonly #emptied = new Set<string>()
  /** The connections that were made here. */
  readonly #opened = new Set<Host>()
  /** Peer IDs that the other agents have lost. They notice a silent host much sooner than this command's connections do. */
  #lostPeerIds: ReadonlySet<string> = new Set()
  /** The connected peers by agent, and when they were listed. */
  #connected: ReadonlyMap<string, readonly PeerInfo[]> = new Map()
  #listedAt = Number.NEGATIVE_INFINITY
  #isStopped = false

  /** `onPeer` gets each new peer. It has the folder of the one that it replaces. `isOnSameHost`: false for a new pod. */
  constructor(
    agents: readonly HostedAgent[],
    options: RestartOptions,
    onPeer: (peer: RemotePeer, isOnSameHost: boolean) => void,
  ) {
    this.#options = options
    this.#onPeer = onPeer
    this.#addresses = new Map(agents.map(({ name, atStart }) => [name, atStart.addresses]))
    this.#needs = needsOf(options.settings.plan, options.settings.command, [...this.#addresses.keys()])
    // Only other agents can admit a new peer.
    if (agents.length > 1) for (const agent of agents) void this.#keepRunning(agent)
  }

  /** Learns from a view of the plan which peers the agents have lost. */
  see({ agents }: Pick<PlanView, 'agents'>): void {
    this.#lostPeerIds = new Set(agents.flatMap(({ peer, state }) => (state === 'dead' ? peer : [])))
  }

  /** No peer is started after this. */
  stop(): void {
    this.#isStopped = true
  }

  emptied(): string[] {
    return [...this.#emptied]
  }

  /** Ends the connections that were made here. */
  async close(): Promise<void> {
    this.stop()
    await Promise.all([...this.#opened].map((host) => host.close()))
  }

  /** Starts a new peer for one agent each time that it is lost, until `stop`. */
  async #keepRunning(agent: HostedAgent): Promise<void> {
    let { host } = agent
    let last: LastPeer = { peer: agent.peer, wasSeen: true, backoffMs: 0 }
    while (true) {
      const ready = await this.#awaitReturn(agent, last)
      if (ready === null || this.#isStopped) return

      last.peer?.hangUp()
      // The agent's original `Host` stays open, because this command reaches the mesh through its tunnel. Later ones are closed.
      if (host === agent.host) host?.hangUp()
      else if (host !== null) void this.#close(host)
      host = ready.host

      const backoffMs = last.wasSeen ? 0 : Math.min(FAILED_PAUSE_MAX_MS, 2 * last.backoffMs + PAUSE_MS)
      // A new pod lacks the logs that a replay reads. If the copy fails, the peer says so.
      await this.#options.settings.logs?.copyTo(host, agent.folder).catch(() => {})
      last = { peer: this.#start(ready, agent.folder), wasSeen: false, backoffMs }
    }
  }

  /** Starts a peer that joins a few of the other agents, those in the mesh first. */
  #start(ready: ReadyHost, folder: string): RemotePeer {
    const { target, name, facts } = ready
    const { settings } = this.#options
    const others = [...this.#addresses].filter(([other]) => other !== name)
    this.#addresses = new Map([[name, facts.addresses], ...others])
    const byPresence = others.toSorted(([a], [b]) => Number(this.#isInMesh(b)) - Number(this.#isInMesh(a)))
    const peer = startPeer(ready, settings, { folder, others: byPresence.slice(0, JOINED_HOSTS).map(([, ips]) => ips) })
    const isOnNewHost = this.#emptied.delete(target)
    this.#onPeer(peer, !isOnNewHost)
    say(`${target} answers, so its peer starts again`)
    return peer
  }

  /** Tells whether this command is connected to a peer of the agent that the others haven't lost. */
  #isInMesh(agent: string): boolean {
    // The list is cached, because the loop of each agent asks.
    if (performance.now() - this.#listedAt >= LIST_AGE_EACH_MS * this.#addresses.size) {
      const connected = agentsOf(this.#options.mesh).filter(({ connected }) => connected)
      this.#connected = Map.groupBy(connected, ({ name }) => name)
      this.#listedAt = performance.now()
    }
    return this.#connected.get(agent)?.some(({ peerId }) => !this.#lostPeerIds.has(peerId)) === true
  }

  /**
   * Resolves when the peer has ended and its host can run another one, or to null after `stop`. After a power cut a connection may hang
   * silently, so the host is also examined if only the mesh misses its peer.
   */
  async #awaitReturn(agent: HostedAgent, last: LastPeer): Promise<ReadyHost | null> {
    const said = new Set<string>()
    const sayOnce = (text: string): void => {
      if (!said.has(text) && !this.#isStopped) say(text)
      said.add(text)
    }
    void last.peer?.end.then(async () => {
      if (!last.wasSeen && !this.#isStopped) sayOnce(`warning: ${(await last.peer?.startError())?.message}`)
    })

    let seenAt = performance.now()
    while (true) {
      await sleep(Math.min(PAUSE_MAX_MS, PAUSE_MS + (performance.now() - seenAt) / 10), null, { ref: false })
      if (this.#isStopped) return null
      if (!this.#options.isInTouch()) continue

      const hasEnded = last.peer?.exitCode != null
      if (this.#isInMesh(agent.name) && !hasEnded) {
        last.wasSeen = true
        seenAt = performance.now()
        said.clear()
      } else if (performance.now() - seenAt >= this.#leastAwayMs(last, hasEnded)) {
        const ready = await this.#readyHostOf(agent, sayOnce).catch((error: unknown) => {
          sayOnce(`waiting for ${agent.target}: ${problemIn(error)}`)
          return null
        })
        if (ready !== null) return ready
      }
    }
  }

  /** Returns how long the peer must have been missing before its host is examined. */
  #leastAwayMs({ wasSeen, backoffMs }: LastPeer, hasEnded: boolean): number {
    const pauseMs = this.#options.pauseMs ?? 0
    if (wasSeen) return pauseMs
    // `--kill` may end a peer again before this command has seen it.
    return Math.max(pauseMs, backoffMs, hasEnded ? 0 : STARTING_MS)
  }

  /** Null while the old peer runs, or the host is being replaced. Throws why no peer can start yet. */
  async #readyHostOf(agent: HostedAgent, sayOnce: (text: string) => void): Promise<ReadyHost | null> {
    const { launcher } = this.#options
    const { target } = agent
    if ((await launcher.goneOf([target])).length > 0) {
      if (this.#isStopped) return null
      const why = this.#emptied.has(target) ? null : await launcher.whyEnded([target])
      if (why !== null) sayOnce(`${why}; replacing it`)
      this.#emptied.add(target)
      await launcher.replace?.(target)
      return null
    }
    // A new connection doesn't disturb a peer that is only cut off.
    const host = await launcher.connect(target)
    this.#opened.add(host)
    let ready: ReadyHost | null = null
    try {
      if (!this.#isStopped) ready = await this.#prepareHost(agent, host)
      return ready
    } finally {
      if (ready === null) await this.#close(host)
    }
  }

  async #prepareHost({ target, name, folder, atStart }: HostedAgent, host: Host): Promise<ReadyHost | null> {
    const state = await stateOf({ host, name, folder })
    // After a power cut the folder may be damaged or gone. The check of the port then shows whether the old peer runs.
    if (['working', 'idle', 'decided'].includes(state)) return null
    const ready = await checkHost({ target, name }, host, this.#needs)
    if (Array.isArray(ready)) throw new Error(ready.join('; '))
    if (ready.facts.isBetweenBoots && !atStart.isBetweenBoots) throw new Error('it is starting or shutting down')
    // An audit of the empty folder below a mount would report that all is lost.
    const unmounted = atStart.mounts.filter((former) => !ready.mounts.some((now) => isAtOrBelow(now, former)))
    if (unmounted.length > 0) throw new Error(`nothing is mounted at ${unmounted.join(', ')}`)
    return await installOn(ready)
  }

  async #close(host: Host): Promise<void> {
    this.#opened.delete(host)
    await host.close().catch(() => {})
  }
}

function isAtOrBelow(folder: string, top: string): boolean {
  return `${folder}/`.startsWith(top.endsWith('/') ? top : `${top}/`)
}
