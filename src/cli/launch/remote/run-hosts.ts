/** The peers of a run on the hosts of a launcher: checks the hosts, installs the program, and starts and leaves the peers. */

import { addAbortListener } from 'node:events'
import { hasRejoin, type Plan, withAgents } from '../../../plan/mod.ts'
import { plural } from '../../../shared/format.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import type { Options } from '../../arguments/command-table.ts'
import { checkAgentsFit } from '../../session/agent-flags.ts'
import { variablesForHosts } from '../../session/env-file.ts'
import { checkFaults } from '../../session/fault-flags.ts'
import { readSecret } from '../../session/mesh-options.ts'
import type { Aftermath, Outcome } from '../../session/outcome.ts'
import type { Stop } from '../../session/stop.ts'
import { tellNotices } from '../../terminal/notices.ts'
import { say } from '../../terminal/say.ts'
import type { PeerSet, StartedPeers } from '../flow.ts'
import type { Leaving } from '../leave.ts'
import { withAbsent } from './absent-hosts.ts'
import { BroughtLogs } from './bring-logs.ts'
import { checkHosts, type ReadyHost } from './check-hosts.ts'
import { DeathWatch } from './death-watch.ts'
import { joinOnHosts } from './find-run.ts'
import { JOINED_HOSTS, nameHosts } from './host-list.ts'
import { HostProgress } from './host-progress.ts'
import { HostedPeer } from './hosted-peer.ts'
import { HostedRun, whyEnded } from './hosted-run.ts'
import { installOnAll } from './install.ts'
import { abortCommand, attachCommand, type Launcher, type NewRun } from './launcher.ts'
import { checkThisMachine } from './limits.ts'
import { peerFolder, removeFolder, stateOf } from './peer-folder.ts'
import { planHosts } from './plan-hosts.ts'
import type { RemotePeer } from './remote-peer.ts'
import type { HostedAgent } from './restarts.ts'
import { type AtStart, saveRun } from './run-state.ts'
import { needsOf, type PeerSettings, startPeer } from './start-peer.ts'
import { startedText } from './started.ts'
import { tryNetwork } from './try-network.ts'

/** The peers, once they are started. */
interface Running {
  readonly run: HostedRun
  readonly settings: PeerSettings
  /** Aborts the plan if this command is killed, unless it was dismissed. */
  readonly deathWatch: DeathWatch
}

export class HostPeers implements PeerSet {
  readonly isHere = false
  readonly #newRun: NewRun
  readonly #launcher: Launcher
  readonly #startedAt = new Date()
  /** The hosts that the run is to use, and those that have passed their checks. Both are empty until `start` knows them. */
  #targets: readonly string[] = []
  #hosts: readonly ReadyHost[] = []
  /** Null until the peers are started. */
  #running: Running | null = null

  constructor(run: NewRun, launcher: Launcher) {
    this.#newRun = run
    this.#launcher = launcher
  }

  /** These flags name no file of hosts, which may be a pipe, or be edited by then. With `--ssh`, the plan names the hosts. */
  flags(): Partial<Options<'run'>> {
    return this.#newRun.command.ssh ? {} : { hostsFile: null, ...this.#launcher.flagsFor(this.#targets) }
  }

  #folderOf({ facts, name }: ReadyHost): string {
    return peerFolder(facts.home, this.#newRun.runId, this.#startedAt, name)
  }

  async start(stop: Stop, onFailure: (error: unknown) => void): Promise<StartedPeers> {
    const { runId, command, ownFolders } = this.#newRun
    const { port, envFile, backAfter } = command
    const progress = new HostProgress()
    addAbortListener(stop.orderly, () => progress.close())

    const environment = await variablesForHosts(envFile)
    const plan = await this.#prepareHosts(stop.orderly, progress)
    const secret = await secretText(command.secretFile)
    const logs = await this.#bringLogs(stop.orderly)
    const started = startedText({ command: { ...command, ...this.flags() }, ownFolders })
    const settings = { runId, command, plan, secret, logs, environment, ownFolders, started }

    const agents = this.#hosts.map((ready) => this.#startAgent(ready, settings))
    // A process is one start of a peer. A `HostedPeer` tracks the agent's state, also across restarts.
    const processes = agents.map(({ peer }) => peer)
    const launcher = this.#launcher
    const peers = processes.map((one) => new HostedPeer(one.at, launcher, one))
    const targets = this.#hosts.map(({ target }) => target)
    const run = new HostedRun(peers, { runId, launcher, targets, out: command.out, ownFolders, silent: [] })
    const running = { run, settings, deathWatch: new DeathWatch(processes.map(({ at }) => at)) }
    this.#running = running
    for (const peer of processes) void failIfEndedEarly(peer, () => run.isWatched).catch(onFailure)

    // If saving fails, --attach only needs the flags that name the hosts. A cleanup isn't saved, because it has the ID of another run.
    if (command.cleanupRun === null) await this.#save(running).catch(() => {})

    return {
      names: this.#hosts.map(({ name }) => name),
      plan,
      session: run.session,
      join: async (signal) => {
        const mesh = await joinOnHosts(this.#hosts, { run: runId, port, secret }, signal)
        await tryNetwork(mesh, this.#hosts, port, signal, progress)
        return mesh
      },
      onStarted: (mesh) => {
        if (command.detach) return
        run.watch(stop.orderly)
        run.tellEnds(mesh, processes)
        if (hasRejoin(plan) || backAfter !== null) run.keepPeers(agents, { settings, mesh, pauseMs: backAfter })
      },
      conclude: async (end) => {
        const isDetached = end.status === 'accepted'
        if (!isDetached) return await run.conclude(end, stop.atOnce)
        await this.#save(running)
        return end
      },
    }
  }

  /** Gets the hosts, checks them, and installs the program there. Returns the plan with the names of their agents. */
  async #prepareHosts(stop: AbortSignal, progress: HostProgress): Promise<Plan> {
    const { command } = this.#newRun
    const { wanted } = this.#newRun.plan
    const targets = await this.#launcher.acquire()
    stop.throwIfAborted()

    const planned = planHosts(targets, wanted.kind === 'names' ? wanted.names : [])
    this.#targets = planned.map(({ target }) => target)
    const names = planned.map(({ name }) => name)
    const plan = withAgents(this.#newRun.plan, names)
    checkAgentsFit(plan, planned.length)
    const faultNote = checkFaults(command, plan, names)
    tellNotices({ ...this.#newRun, plan }, planned.length)
    if (faultNote !== null) say(`note: ${faultNote}`)
    checkThisMachine(planned.length, this.#launcher.site.kind)

    say(`Checking ${plural(planned.length, 'host')}: ${nameHosts(this.#targets)}`)
    this.#hosts = await checkHosts(planned, this.#launcher, needsOf(plan, command, names), command.cleanupRun, progress)
    const forHosts = command.cleanupRun === null ? plan : withAbsent(plan, planned, this.#hosts, command.nodes)
    this.#hosts = await installOnAll(this.#hosts, progress)
    return forHosts
  }

  /** Copies the logs of a replay to all hosts. If that fails or is stopped, no peer will run, so it removes their folders and throws. */
  async #bringLogs(signal: AbortSignal): Promise<BroughtLogs> {
    const logs = await BroughtLogs.read(this.#newRun.inputs)
    const copies = await Promise.allSettled(this.#hosts.map((ready) => logs.copyTo(ready.host, this.#folderOf(ready))))
    const failed = copies.find((copy) => copy.status === 'rejected')
    if (failed === undefined && !signal.aborted) return logs

    const used = this.#newRun.inputs.length === 0 ? [] : this.#hosts
    await Promise.allSettled(used.map((ready) => removeFolder(ready.host, this.#folderOf(ready))))
    throw failed?.reason ?? signal.reason
  }

  /** Starts the peer of one host. It joins the first hosts of the list. */
  #startAgent(ready: ReadyHost, settings: PeerSettings): HostedAgent & { readonly peer: RemotePeer } {
    const joined = this.#hosts.slice(0, JOINED_HOSTS).filter((other) => other !== ready)
    const folder = this.#folderOf(ready)
    const peer = startPeer(ready, settings, { folder, others: joined.map(({ facts }) => facts.addresses) })
    return { ...ready, folder, atStart: atStartOf(ready), peer }
  }

  /** Saves on this machine what `--attach` and `abort` need to find the run. */
  async #save({ run, settings: { runId, command, plan, secret } }: Running): Promise<void> {
    const hosts = run.peers.map(({ target, at }) => ({ target, name: at.name, folder: at.folder }))
    const atStart = hasRejoin(plan)
      ? Object.fromEntries(this.#hosts.map((one) => [one.name, atStartOf(one)]))
      : undefined
    await saveRun({ run: runId, secret, port: command.port, site: this.#launcher.site, hosts, atStart })
  }

  async leave(leaving: Leaving): Promise<void> {
    const { end } = leaving
    // On any return, this closes the connections, and then stops watching the peers.
    await using held = new AsyncDisposableStack()
    const running = this.#running
    held.use(running?.run)
    held.defer(async () => void (await Promise.all(this.#hosts.map(({ host }) => host.close()))))

    const hasFailed = end === null && this.#targets.length > 0
    const why = hasFailed ? await whyEnded(this.#launcher, this.#targets) : null
    if (why !== null) say(`note: ${why}`)

    if (running === null) return await this.#launcher.release([])
    if (end?.is === 'goes_on') return await this.#letGo(running, end, leaving.aftermath)

    await running.run.leave(leaving)
    // After a second Ctrl-C, the command doesn't wait until the peers have heard it. So the watcher tells them too.
    const isHurried = leaving.started === 'yes' && end?.status === 'interrupted'
    if (!isHurried) running.deathWatch.dismiss()
  }

  /** Leaves the peers alone, because the plan goes on without this command. */
  async #letGo(running: Running, { status }: Outcome, { data }: Aftermath): Promise<void> {
    const { runId, command, ownFolders } = this.#newRun
    running.deathWatch.dismiss()
    if (status === 'accepted') {
      const attach = attachCommand(runId, {}, command.out)
      say(`The run continues without this machine. "${attach}" shows it and fetches the results.`)
      if (hasRejoin(running.settings.plan))
        say('note: the peer of a host that is back starts again only while that command runs')
      return
    }

    await this.#save(running).catch((error: unknown) => {
      const advice = `"${abortCommand(runId, this.#launcher.flagsFor(this.#targets))}" stops it`
      say(`warning: this machine can't remember the run: ${describeFailure(error).message}. ${advice}`)
    })
    if (ownFolders.length > 0) data.push(`That command also removes ${ownFolders.join(' and ')}`)
  }
}

/** Rejects when the peer or its connection ends, unless it has got its plan: the command may hear of the acceptance later. */
async function failIfEndedEarly(peer: RemotePeer, isAccepted: () => boolean): Promise<void> {
  await peer.end
  const hasPlan = isAccepted() || ['working', 'decided'].includes(await stateOf(peer.at))
  if (!hasPlan) throw await peer.startError()
}

function atStartOf({ facts: { addresses, isBetweenBoots }, mounts }: ReadyHost): AtStart {
  return { addresses, mounts, isBetweenBoots }
}

/** Returns the text of the user's key file, or of a new key. It ends with a line break. */
async function secretText(file: string | null): Promise<string> {
  const { generateSecret } = await import('../../../mesh/mod.ts')
  const text = file === null ? generateSecret() : new TextDecoder().decode(await readSecret(file))
  return text.endsWith('\n') ? text : `${text}\n`
}
