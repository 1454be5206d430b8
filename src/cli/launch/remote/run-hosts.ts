/** The peers of a run on the hosts of a launcher: checks the hosts, installs the program, and starts and leaves the peers. */

import { addAbortListener } from 'node:events'
import { hasRejoin, type Plan, withAgents } from '../../../plan/mod.ts'
import { plural } from '../../../shared/format.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import type { Options } from '../../arguments/command-table.ts'
import { checkAgentsFit } from '../../session/agent-flags.ts'
import { readEnvironment } from '../../session/env-file.ts'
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
import { JOINED_HOSTS, nameHosts, planHosts } from './host-list.ts'
import { HostProgress } from './host-progress.ts'
import { HostedPeer } from './hosted-peer.ts'
import { HostedRun, joinOnHosts, whyEnded } from './hosted-run.ts'
import { installOnAll } from './install.ts'
import { abortCommand, attachCommand, type Launcher, type NewRun } from './launcher.ts'
import { checkThisMachine } from './limits.ts'
import { peerFolder, removeFolder, stateOf } from './peer-folder.ts'
import { type RemotePeer, shellVariables } from './remote-peer.ts'
import { type AtStart, saveRun } from './run-state.ts'
import { needsOf, startPeer } from './start-peer.ts'
import { startedText } from './started.ts'
import { tryNetwork } from './try-network.ts'

/**
 * Runs the peers of a new run on a launcher's hosts: it checks the hosts, installs the program, starts a peer on each, and leaves them at
 * the end.
 */
export class HostPeers implements PeerSet {
  readonly isHere = false
  readonly #runId: string
  readonly #command: Options<'run'>
  #plan: Plan
  readonly #announced: Pick<NewRun, 'announcement' | 'line'>
  readonly #launcher: Launcher
  readonly #ownFolders: readonly string[]
  readonly #inputs: readonly string[]
  readonly #startedAt = new Date()
  #targets: readonly string[] = []
  #hosts: readonly ReadyHost[] = []
  /** Null until the peers are started. */
  #run: HostedRun | null = null
  #deathWatch: DeathWatch | null = null
  #secret = ''

  constructor(
    { command, runId, plan, inputs, announcement, line }: NewRun,
    launcher: Launcher,
    ownFolders: readonly string[],
  ) {
    this.#runId = runId
    this.#command = command
    this.#announced = { announcement, line }
    this.#plan = plan
    this.#launcher = launcher
    this.#ownFolders = ownFolders
    this.#inputs = inputs
  }

  /**
   * Returns the flags with which another command gets the same hosts. They name no file of hosts, which may be a pipe, or be edited by
   * then. With `--ssh`, the plan names the hosts.
   */
  flags(): Partial<Options<'run'>> {
    return this.#command.ssh ? {} : { hostsFile: null, ...this.#launcher.flagsFor(this.#targets) }
  }

  #folderOf({ facts, name }: ReadyHost): string {
    return peerFolder(facts.home, this.#runId, this.#startedAt, name)
  }

  /** Throws if a host hasn't got them, or after a stop. No peer will run then, so this removes their folders. */
  async #bringLogs(signal: AbortSignal): Promise<BroughtLogs> {
    const logs = await BroughtLogs.read(this.#inputs)
    const copies = await Promise.allSettled(this.#hosts.map((ready) => logs.copyTo(ready.host, this.#folderOf(ready))))
    const failed = copies.find((copy) => copy.status === 'rejected')
    if (failed === undefined && !signal.aborted) return logs

    const used = this.#inputs.length === 0 ? [] : this.#hosts
    await Promise.allSettled(used.map((ready) => removeFolder(ready.host, this.#folderOf(ready))))
    throw failed?.reason ?? signal.reason
  }

  async start(stop: Stop, onFailure: (error: unknown) => void): Promise<StartedPeers> {
    const progress = new HostProgress()
    addAbortListener(stop.orderly, () => progress.close())
    const { port, secretFile, envFile, detach, backAfter } = this.#command
    const environment = envFile === null ? {} : shellVariables(await readEnvironment(envFile))
    const { wanted } = this.#plan
    const targets = await this.#launcher.acquire()
    stop.orderly.throwIfAborted()
    const planned = planHosts(targets, wanted.kind === 'names' ? wanted.names : [])
    this.#targets = planned.map(({ target }) => target)
    const names = planned.map(({ name }) => name)
    this.#plan = withAgents(this.#plan, names)
    checkAgentsFit(this.#plan, planned.length)
    const onKills = checkFaults(this.#command, this.#plan, names)
    tellNotices({ plan: this.#plan, ...this.#announced }, planned.length)
    if (onKills !== null) say(`note: ${onKills}`)
    checkThisMachine(planned.length, this.#launcher.site.kind)
    say(`Checking ${plural(planned.length, 'host')}: ${nameHosts(this.#targets)}`)
    const { cleanupRun, nodes } = this.#command
    const needs = needsOf(this.#plan, this.#command, names)
    this.#hosts = await checkHosts(planned, this.#launcher, needs, cleanupRun, progress)
    if (cleanupRun !== null) this.#plan = withAbsent(this.#plan, planned, this.#hosts, nodes)
    this.#hosts = await installOnAll(this.#hosts, progress)
    const { generateSecret } = await import('../../../mesh/mod.ts')
    this.#secret =
      secretFile === null ? generateSecret() : new TextDecoder().decode((await readSecret(secretFile)) ?? undefined)
    if (!this.#secret.endsWith('\n')) this.#secret += '\n'
    const logs = await this.#bringLogs(stop.orderly)
    const settings = {
      ...{ runId: this.#runId, command: this.#command, plan: this.#plan, secret: this.#secret, logs },
      environment,
      ownFolders: this.#ownFolders,
      started: startedText({ command: { ...this.#command, ...this.flags() }, ownFolders: this.#ownFolders }),
    }
    const joined = this.#hosts.slice(0, JOINED_HOSTS)
    const agents = this.#hosts.map((ready) => {
      const others = joined.filter((other) => other !== ready).map(({ facts }) => facts.addresses)
      const folder = this.#folderOf(ready)
      return { ...ready, folder, atStart: atStartOf(ready), peer: startPeer(ready, settings, { folder, others }) }
    })
    for (const { peer } of agents) void failIfEndedEarly(peer, () => this.#run?.isWatched === true).catch(onFailure)

    const peers = agents.map(({ peer }) => new HostedPeer(peer.at, this.#launcher, peer))
    const run = new HostedRun(peers, {
      runId: this.#runId,
      launcher: this.#launcher,
      targets: this.#hosts.map(({ target }) => target),
      out: this.#command.out,
      ownFolders: this.#ownFolders,
      silent: [],
    })
    this.#run = run
    this.#deathWatch = new DeathWatch(peers.map(({ at }) => at))
    // Without the saved run, --attach needs the flags that name the hosts. A cleanup has the ID of another run.
    if (this.#command.cleanupRun === null) await this.#save(run).catch(() => {})

    return {
      names: this.#hosts.map(({ name }) => name),
      plan: this.#plan,
      session: run.session,
      join: async (signal) => {
        const mesh = await joinOnHosts(this.#hosts, { run: this.#runId, port, secret: this.#secret }, signal)
        await tryNetwork(mesh, this.#hosts, port, signal, progress)
        return mesh
      },
      onStarted: (mesh) => {
        if (detach) return
        run.watch(stop.orderly)
        run.tellEnds(
          mesh,
          agents.flatMap(({ peer }) => peer ?? []),
        )
        if (hasRejoin(this.#plan) || backAfter !== null) run.keepPeers(agents, { settings, mesh, pauseMs: backAfter })
      },
      conclude: async (end) => {
        if (end.status === 'accepted') return await this.#save(run).then(() => end)
        return await run.conclude(end, stop.atOnce)
      },
    }
  }

  async #save({ peers }: HostedRun): Promise<void> {
    const secret = this.#secret
    const hosts = peers.map(({ target, at }) => ({ target, name: at.name, folder: at.folder }))
    const atStart = hasRejoin(this.#plan)
      ? Object.fromEntries(this.#hosts.map((one) => [one.name, atStartOf(one)]))
      : undefined
    await saveRun({ run: this.#runId, secret, port: this.#command.port, site: this.#launcher.site, hosts, atStart })
  }

  async leave(leaving: Leaving): Promise<void> {
    const { end } = leaving
    await using held = new AsyncDisposableStack()
    const run = held.use(this.#run)
    held.defer(async () => void (await Promise.all(this.#hosts.map(({ host }) => host.close()))))

    const hasFailed = end === null && this.#targets.length > 0
    const why = hasFailed ? await whyEnded({ launcher: this.#launcher, targets: this.#targets }) : null
    if (why !== null) say(`note: ${why}`)

    if (run === null) await this.#launcher.release([])
    else if (end?.is === 'goes_on') await this.#letGo(run, end, leaving.aftermath)
    else await this.#stop(run, leaving)
  }

  /** The plan goes on without this command. */
  async #letGo(run: HostedRun, { status }: Outcome, { data }: Aftermath): Promise<void> {
    this.#deathWatch?.dismiss()
    if (status === 'accepted') {
      const attach = attachCommand(this.#runId, {}, this.#command.out)
      say(`The run continues without this machine. "${attach}" shows it and fetches the results.`)
      if (hasRejoin(this.#plan)) say('note: the peer of a host that is back starts again only while that command runs')
      return
    }

    await this.#save(run).catch((error: unknown) => {
      const advice = `"${abortCommand(this.#runId, this.#launcher.flagsFor(this.#targets))}" stops it`
      say(`warning: this machine can't remember the run: ${describeFailure(error).message}. ${advice}`)
    })
    if (this.#ownFolders.length > 0) data.push(`That command also removes ${this.#ownFolders.join(' and ')}`)
  }

  async #stop(run: HostedRun, leaving: Leaving): Promise<void> {
    await run.leave(leaving)

    // After a second Ctrl-C, the command doesn't wait until the peers have heard it. So the watcher tells them too.
    const isHurried = leaving.started === 'yes' && leaving.end?.status === 'interrupted'
    if (!isHurried) this.#deathWatch?.dismiss()
  }
}

/** Rejects when the peer or its connection ends, unless it has got its plan: the command may hear of the acceptance later. */
async function failIfEndedEarly(peer: RemotePeer, isAccepted: () => boolean): Promise<void> {
  await peer.isCutOff()
  const hasPlan = isAccepted() || ['working', 'decided'].includes(await stateOf(peer.at))
  if (!hasPlan) throw await peer.failure()
}

function atStartOf({ facts: { addresses, isBetweenBoots }, mounts }: ReadyHost): AtStart {
  return { addresses, mounts, isBetweenBoots }
}
