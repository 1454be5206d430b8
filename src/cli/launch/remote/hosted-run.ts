/**
 * A run whose peers are on hosts, from the acceptance of its plan until their files have arrived. The peers need no command, so this
 * is the same for the command that has started them and for `--attach`. A command calls, in this order:
 *
 * 1. `watch`, `tellEnds` and `keepPeers`, once the plan runs. While the session hears no agent, the lookout asks the hosts.
 * 2. `conclude`, with the end that the session has heard. If the hosts may know more, it waits for them, and makes the end from their files.
 * 3. `leave`, unless the plan goes on.
 */

import { EndedPeers } from '../../../agent/control/ended-peers.ts'
import { isDecided } from '../../../agent/control/plan-ends.ts'
import { exitAfterSignal } from '../../../criteria/mod.ts'
import type { Mesh } from '../../../mesh/mod.ts'
import { PacelineError } from '../../../shared/errors.ts'
import { EXIT_DATA_LOST, EXIT_OUT_OF_REACH } from '../../../shared/exit-codes.ts'
import { fewAtOnce } from '../../../shared/few-at-once.ts'
import { atMost, untilAborted } from '../../../shared/system/at-most.ts'
import { type Heard, NO_RESULTS, OUT_OF_REACH, quitIfStopped, withAddition } from '../../session/outcome.ts'
import { removePartialFolders, withLossInPartial } from '../../session/partial-results.ts'
import type { OnHosts, SessionOptions } from '../../session/session-options.ts'
import { say } from '../../terminal/say.ts'
import type { Leaving } from '../leave.ts'
import { collectResults } from './collect-results.ts'
import { nameHosts } from './host-list.ts'
import { HostedPeer } from './hosted-peer.ts'
import { abortCommand, attachCommand, type Launcher } from './launcher.ts'
import { leaveHosts, type RunOnHosts } from './leave-hosts.ts'
import { GIVE_UP_MS, Lookout, type WaitEnd } from './lookout.ts'
import { stateOf } from './peer-folder.ts'
import type { RemotePeer } from './remote-peer.ts'
import { type HostedAgent, type RestartOptions, Restarts } from './restarts.ts'
import { forgetPeers, noteEnd } from './run-state.ts'

/** The results don't wait longer for a scheduler. */
const WHY_ENDED_MS = 10_000
/** How long the results wait for a host that may know of a later end than the one that was heard. */
const LAST_LOOK_MS = 3000
/** After a longer silence, the hosts have seen work that the command's own folder lacks. */
const MISSED_AFTER_MS = 15_000
/** A connection may break again while the results are fetched. */
const FETCHES_MAX = 3
/** If this machine loses its network, the connections of all peers end at once. */
const LOOKS_AT_ONCE = 8
/** A group may shrink with each decision, but a single agent is never the majority of a larger one. */
const GROUP_MIN = 2

const FETCHED_ELSEWHERE = 'The hosts no longer have its files: another "paceline run --attach" may have fetched them'

/** The end for a command that has heard no agent. */
export const UNHEARD: Heard = { ...NO_RESULTS, ...OUT_OF_REACH, reason: '', ending: null }

export interface HostedRunOptions extends Omit<RunOnHosts, 'gone'> {
  /** All hosts of the run. */
  readonly targets: readonly string[]
}

export class HostedRun {
  readonly #options: HostedRunOptions
  readonly #peers: HostedPeer[]
  readonly #inTurn = fewAtOnce(LOOKS_AT_ONCE)
  #lookout: Lookout
  /** Null until `keepPeers`. */
  #restarts: Restarts | null = null
  /** Null until `tellEnds`. */
  #endedPeers: EndedPeers | null = null
  /** When an agent was last heard, by the wall clock, which also counts sleep. */
  #heardAt = Date.now()
  /** Ends the session's wait for silent agents. Its reason is `ended` if the hosts have nothing to add, and otherwise `unreachable`. */
  readonly #gaveUp = new AbortController()
  /** Fires when the user asks to stop the plan, and shouldn't wait long for hosts that can't be told. */
  #stop: AbortSignal | undefined

  constructor(peers: readonly HostedPeer[], options: HostedRunOptions) {
    this.#options = options
    this.#peers = [...peers]
    this.#lookout = new Lookout(this.#peers)
  }

  get peers(): readonly HostedPeer[] {
    return this.#peers
  }

  get folders(): string[] {
    return this.#peers.map(({ at }) => at.folder)
  }

  get isWatched(): boolean {
    return this.#lookout.isStarted
  }

  /** The options for the session that follows the plan. That session waits for silent agents until the lookout gives up. */
  get session(): { readonly peers: OnHosts } & Required<Pick<SessionOptions, 'onView'>> {
    const heard = (): void => {
      this.#heardAt = Date.now()
      this.#lookout.heard()
    }
    return {
      peers: { are: 'on_hosts', heard, gaveUp: this.#gaveUp.signal },
      onView: (view) => {
        this.#restarts?.see(view)
        this.#endedPeers?.see(view)
      },
    }
  }

  /** Starts to watch the peers through their hosts. Call it once the plan is accepted. `stop`: only for a command that can stop the plan. */
  watch(stop?: AbortSignal): void {
    this.#stop = stop
    this.#lookout.start(stop)
    void this.#lookout.outcome.then((outcome) => {
      this.#gaveUp.abort(outcome === 'over' && this.#hasHeardAll() ? 'ended' : 'unreachable')
    })
  }

  /** From now on, the agents are told which of their processes have ended. `started`: those that this command has started. */
  tellEnds(mesh: Mesh, started: readonly RemotePeer[] = []): void {
    this.#endedPeers = new EndedPeers(mesh)
    for (const process of started) void this.#tellExit(process)
  }

  /** Waits for the end of a process, and tells the other agents if that end is certain. */
  async #tellExit(process: RemotePeer): Promise<void> {
    const isCutOff = (await process.end) === 'cut off'
    const closedAt = performance.now()
    // The connection of a process that was replaced may end late.
    const peer = this.#peers.find(({ at }) => at === process.at)
    if (peer === undefined || (isCutOff && !(await this.#inTurn(() => this.#isFoundEnded(peer))))) return
    await this.#endedPeers?.exited(process.at.name, closedAt)
  }

  /** Asks the host, because SSH reports a killed process like a broken connection. With `Restarts`, that class asks it instead. */
  async #isFoundEnded(peer: HostedPeer): Promise<boolean> {
    if (this.#restarts !== null || this.#endedPeers?.isRunning !== true || peer.isRefused()) return false
    return (await stateOf(peer.at)) === 'ended'
  }

  /** Starts lost peers again, until the plan ends. */
  keepPeers(agents: readonly HostedAgent[], options: Omit<RestartOptions, 'launcher' | 'isInTouch'>): void {
    const { launcher } = this.#options
    const isInTouch = () => this.#lookout.isInTouch
    this.#restarts ??= new Restarts(agents, { ...options, launcher, isInTouch }, this.#adopt.bind(this))
  }

  /** Takes a restarted process in place of the agent's former one. */
  #adopt(process: RemotePeer, isOnSameHost: boolean): void {
    const known = this.#peers.find(({ at }) => at.name === process.at.name)
    if (known === undefined) this.#peers.push(new HostedPeer(process.at, this.#options.launcher, process))
    else known.replaceWith(process)

    void this.#endedPeers?.replaced(process.at.name, isOnSameHost)
    void this.#tellExit(process)
  }

  /** Completes the end that a session has heard with what the hosts and the launcher know. `quit` ends the wait for them. */
  async conclude(heard: Heard, quit: AbortSignal): Promise<Heard> {
    this.#restarts?.stop()
    try {
      const isWorthAsking = await this.#mayHostsKnowMore(heard)
      const known = isWorthAsking ? await untilAborted(quit, this.#endOnHosts(heard)) : heard
      const hasUserQuit = known === 'late'
      const end = hasUserQuit ? { ...quitIfStopped(quit.reason), plan: heard.plan, results: heard.results } : known
      const exit = this.#stop?.aborted && end.exit !== 0 ? exitAfterSignal(end.exit) : end.exit
      return await this.#withWhyHostsEnded(await withLossInPartial({ ...end, exit }))
    } finally {
      this.#lookout.close()
    }
  }

  /** Tells whether the hosts can't know more than this command, because they have no files, or the peers were killed while it listened. */
  #hasHeardAll(): boolean {
    if (!this.#peers.some((peer) => peer.hasFiles)) return true
    return Date.now() - this.#heardAt < MISSED_AFTER_MS && !this.#peers.some(({ state }) => state === 'decided')
  }

  /**
   * Tells whether the hosts may have a later end than the one that was heard: if the command has lost touch with the plan, or has only
   * heard a minority while a majority may go on. In that last case, it tells the user that it waits.
   */
  async #mayHostsKnowMore(heard: Heard): Promise<boolean> {
    if (heard.is === 'goes_on') return heard.isDetached !== true
    const wasCutOff = heard.status === 'quorum_lost' || heard.unilateral
    // Lost data must stay the result, and the other agents may never have heard of it.
    if (!wasCutOff || heard.exit === EXIT_DATA_LOST) return false

    // The majority may have finished the plan and ended, while the command only reached an agent that was cut off from it.
    await atMost(LAST_LOOK_MS, Promise.all(this.#peers.map((peer) => peer.look())))
    if (this.#peers.some(({ state }) => state === 'decided')) return true
    if (heard.isLostForAll) return false

    // A silent host may only be cut off, and still work. But an agent that went on alone (`best_effort`) hasn't waited for silent hosts.
    const silent = heard.status === 'quorum_lost' ? this.#silentHosts() : []
    const working = this.#peers.filter(({ state }) => state === 'working').map(({ target }) => target)
    const others = [...working, ...silent].sort()
    if (others.length < GROUP_MIN) return false

    const limit = `up to ${GIVE_UP_MS / 60_000} minutes without an answer`
    const all = new Set([...this.#peers.map(({ target }) => target), ...silent]).size
    say(
      `Only a minority of the ${all} agents was heard. ${nameHosts(others)} may go on with the plan; waiting for them (${limit})`,
    )
    return true
  }

  /** Waits until no peer works any more, and makes the results from their files. */
  async #endOnHosts(heard: Heard): Promise<Heard> {
    for (let fetches = 1; ; fetches += 1) {
      const outcome = this.isWatched ? await this.#lookout.outcome : 'over'
      if (outcome !== 'over') return this.#goingOn(heard, outcome)

      // These were cut off, and have missed the end. They complete their files when they leave.
      await Promise.all(this.#peers.filter(({ state }) => state === 'working').map((peer) => peer.stop()))

      try {
        const end = { ...heard, ...(await collectResults(this.#peers, this.#options, heard.results)) }
        // Unless the group has decided the end, the peers on silent hosts may be continuing without the others.
        return isDecided(end) || this.#silentHosts().length === 0 ? end : this.#goingOn(end, outcome)
      } catch (error) {
        const isBreak = error instanceof PacelineError && error.code === 'NOT_FETCHED'
        if (!isBreak || !this.isWatched || fetches === FETCHES_MAX) throw error
      }

      // A connection broke during the fetch, so wait again until the hosts answer.
      this.#lookout = new Lookout(this.#peers)
      this.#lookout.start(this.#stop)
    }
  }

  /** Hosts that may have a peer or its files, and haven't answered. */
  #silentHosts(): string[] {
    const unreached = this.#options.silent.filter((target) => !this.#peers.some((peer) => peer.target === target))
    const unknown = this.#peers.filter(({ state }) => state === 'unknown').map(({ target }) => target)
    return [...new Set([...unreached, ...unknown])]
  }

  /** Returns the outcome of a plan that may go on, with the reason why the command has given up, and how to get its results. */
  #goingOn(end: Heard, outcome: WaitEnd): Heard {
    const { runId, launcher, targets, out } = this.#options
    const attach = `"${attachCommand(runId, launcher.flagsFor(targets), out)}" fetches its results`
    const frozen = this.#peers.filter((peer) => peer.isFrozen()).map(({ target }) => `the frozen agent on ${target}`)
    const silence = `no answer from ${nameHosts([...this.#silentHosts(), ...frozen]) || 'the hosts'}`
    const exit = end.exit === EXIT_DATA_LOST ? end.exit : EXIT_OUT_OF_REACH
    const results = end.results && { ...end.results, isWhole: false }
    const goesOn = { ...end, is: 'goes_on', ending: null, exit, results } as const

    if (outcome === 'not stopped') {
      const advice = `Once you can reach them, "${abortCommand(runId)}" stops it, and ${attach}`
      return { ...goesOn, status: 'interrupted', reason: `${silence}, so the agents go on with the plan. ${advice}` }
    }

    const refusal = this.#peers.find((peer) => peer.isRefused())?.at.host.refusal
    const causes = {
      over: silence,
      unreachable: `${silence} for ${GIVE_UP_MS / 60_000} minutes`,
      refused: `a login was refused (${refusal?.message})`,
    }
    const reason = `${causes[outcome]}; the plan may still be running, so nothing was removed. ${attach}`
    return { ...goesOn, status: 'lost', reason }
  }

  /** Adds why the hosts have ended, such as the time limit of a job, if agents were lost and the launcher knows. */
  async #withWhyHostsEnded(end: Heard): Promise<Heard> {
    const isCompleted = end.status === 'completed'
    const hasLostNone = isCompleted && end.summary?.stages.every(({ excluded }) => excluded.length === 0) === true
    // Inside a batch job, the time limit and scancel arrive as SIGTERM, so an aborted plan needs the cause too.
    if (hasLostNone || end.status === 'interrupted') return end

    const areAllFoldersGone = this.#peers.every(({ state }) => state === 'gone')
    const why =
      (await whyEnded(this.#options.launcher, this.#options.targets)) ?? (areAllFoldersGone ? FETCHED_ELSEWHERE : null)
    if (why === null) return end
    if (!isCompleted) return withAddition(end, why)
    say(`note: ${why}`)
    return end
  }

  /** Stops the peers, fetches their logs, and removes what has arrived. */
  async leave(leaving: Leaving): Promise<void> {
    this.#restarts?.stop()
    this.#lookout.close()

    const peers = this.#peers.filter((peer) => peer.isToLeave)
    const silent = this.#silentHosts().filter((target) => !peers.some((peer) => peer.target === target))
    const vanished = this.#peers.filter(({ state }) => state === 'gone').map(({ at }) => at.folder)
    for (const { at, hasEnded } of this.#peers) {
      if (hasEnded) leaving.looseEnds?.noteStopped(at.name)
    }
    const { runId } = this.#options
    await forgetPeers(runId, vanished, [])
    if (leaving.end !== null && isDecided(leaving.end)) await noteEnd(runId, this.folders)

    await leaveHosts(peers, { ...this.#options, silent, gone: this.#restarts?.emptied() ?? [] }, leaving)

    const { end } = leaving
    if (end?.results?.isWhole && isDecided(end)) await removePartialFolders(end.results.dir)
  }

  /** Stops watching and restarting the peers. The peers themselves go on. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#lookout.close()
    await this.#restarts?.close()
  }
}

/** Asks the launcher why the hosts have ended, such as a time limit of Slurm. Null if it knows no cause, or doesn't answer. */
export async function whyEnded(launcher: Launcher, targets: readonly string[]): Promise<string | null> {
  const why = await atMost(WHY_ENDED_MS, launcher.whyEnded(targets)).catch(() => null)
  return why === 'late' ? null : why
}
