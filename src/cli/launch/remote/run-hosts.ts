/** Runs a plan on the hosts of a launcher: checks them, starts peers, follows the plan, fetches the results and tidies up. */

import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { localPath } from '../../../io/mod.ts'
import type { Mesh } from '../../../mesh/mod.ts'
import type { Options } from '../../arguments/command-table.ts'
import { readEnvironment } from '../../arguments/env-file.ts'
import { REPEATS_MAX } from '../../arguments/flags.ts'
import { nodeArguments } from '../../arguments/parse-arguments.ts'
import { askPeers } from '../../control/ask-peers.ts'
import { kinds } from '../../kinds/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import { checkWritable } from '../../results/mod.ts'
import { describeConnections } from '../../session/connection-problems.ts'
import type { Launch } from '../../session/ending.ts'
import { killedIn, killOfPeers } from '../../session/kill.ts'
import { joinAsClient, readSecret } from '../../session/mesh-options.ts'
import {
  followSession,
  longestRunMs,
  QUIT_BY_HAND,
  type SessionEnd,
  type SessionOptions,
} from '../../session/session.ts'
import { type StopSignals, watchSignals } from '../../session/signals.ts'
import { EXIT_OUT_OF_REACH } from '../../shared/exit-codes.ts'
import { plural } from '../../shared/format.ts'
import { tellNotices } from '../../terminal/notices.ts'
import { launcherFor } from '../launchers.ts'
import { leaveHosts, placeIn } from './leave-hosts.ts'
import {
  attachCommand,
  checkHosts,
  type Host,
  installProgram,
  type Launcher,
  multiaddrOf,
  peerFolder,
  planHosts,
  type ReadyHost,
  RemotePeer,
  type RunState,
  saveRun,
  say,
} from './mod.ts'

const FIND_PEER_MS = 30_000

/** Time for the last messages of peers that have ended. */
const LAST_WORDS_MS = 3000

export async function runOnHosts(command: Options<'run'>, { plan, inputs, tell }: Launch): Promise<number> {
  const signals = watchSignals()
  await checkWritable(command.out)
  const runId = command.cleanupRun ?? command.runId ?? `run-${randomBytes(4).toString('hex')}`
  return await new HostRun(command, runId, plan, await launcherFor(command, runId, plan, inputs), signals).run(tell)
}

class HostRun {
  readonly runId: string
  readonly #command: Options<'run'>
  readonly #plan: Plan
  readonly #launcher: Launcher
  readonly #signals: StopSignals
  readonly #startedAt = new Date()
  #hosts: readonly ReadyHost[] = []
  #peers: readonly RemotePeer[] = []
  #secret = ''
  #isStarted = false
  #isCancelled = false
  #isTidy = false
  #kill: string | null = null

  constructor(command: Options<'run'>, runId: string, plan: Plan, launcher: Launcher, signals: StopSignals) {
    this.runId = runId
    this.#command = command
    this.#plan = plan
    this.#launcher = launcher
    this.#signals = signals
  }

  /** Returns the exit code. */
  async run(tell: Launch['tell']): Promise<number> {
    const { runId } = this
    let end: SessionEnd | null = null
    try {
      end = await this.#work()
      if (this.#kill !== null) end = await this.#withKilled(end)
      // Before the hosts are tidied up: one that is gone would delay the results.
      tell(end, runId, this.#command)
      if (end.status === 'accepted') {
        say(
          `The run continues without this machine. "paceline run --attach ${runId}" shows it and fetches the results.`,
        )
      }
      return end.exit
    } finally {
      if (end?.status !== 'accepted' && end?.exit !== EXIT_OUT_OF_REACH) await this.#tidy(end)
      await Promise.all(this.#hosts.map(({ host }) => host.close()))
    }
  }

  async #work(): Promise<SessionEnd> {
    const started = await Promise.race([this.#start(), this.#signals.first])
    this.#isCancelled = typeof started === 'string'
    if (this.#isCancelled) return QUIT_BY_HAND
    const end = await this.#follow()
    if (end.status === 'accepted') await this.#letGo()
    return end
  }

  async #start(): Promise<void> {
    const { port, allow, secretFile, envFile } = this.#command
    const environment = envFile === null ? {} : await readEnvironment(envFile)
    const { wanted, stages } = this.#plan
    const expectedMs = stages.reduce((sum, { expectedSeconds }) => sum + (expectedSeconds ?? 0) * 1000, 0)
    const targets = await this.#launcher.acquire({ expectedMs, longestMs: longestRunMs(this.#plan) })
    if (this.#isCancelled) return
    const planned = planHosts(targets, wanted.kind === 'names' ? wanted.names : [])
    const names = planned.map(({ name }) => name)
    this.#kill = killOfPeers(this.#command.kill, this.#plan, names)
    tellNotices(this.#plan, planned.length)
    say(`Checking ${plural(planned.length, 'host')}: ${planned.map((one) => one.target).join(', ')}`)
    const usesFio = this.#plan.stages.some(({ type }) => kinds[type].programs?.includes('fio'))
    const folders = placesNeeded(this.#plan, allow, names)
    this.#hosts = await checkHosts(planned, this.#launcher, { port, usesFio, folders })
    const without = this.#hosts.filter(({ facts }) => !facts.isInstalled)
    if (without.length > 0) say(`Copying the program to ${without.map(({ target }) => target).join(', ')}`)
    // The nodes of a Slurm cluster usually share a home, so the others find the first one's copy.
    for (const hosts of this.#launcher.isQueued ? [without.slice(0, 1), without.slice(1)] : [without]) {
      await Promise.all(hosts.map(({ host, facts, program }) => installProgram(host, facts, program)))
    }
    const { generateSecret } = await import('../../../mesh/mod.ts')
    this.#secret =
      secretFile === null ? generateSecret() : new TextDecoder().decode((await readSecret(secretFile)) ?? undefined)
    if (!this.#secret.endsWith('\n')) this.#secret += '\n'
    if (!this.#isCancelled) this.#peers = this.#hosts.map((ready) => this.#startPeer(ready, environment))
  }

  #startPeer({ host, name, facts, program }: ReadyHost, environment: NodeJS.ProcessEnv): RemotePeer {
    const { port, allow, endpoint } = this.#command
    const others = this.#hosts.filter((other) => other.name !== name).flatMap((other) => other.facts.addresses)
    const options = nodeArguments({
      runId: this.runId,
      name,
      out: 'results',
      results: 'reports',
      listen: [`/ip4/0.0.0.0/tcp/${port}`],
      // A peer learns the remaining addresses from these.
      join: others.slice(0, REPEATS_MAX).map((ip) => multiaddrOf(ip, port)),
      allow,
      allowPlan: this.#plan.hash,
      kill: this.#kill,
      once: this.#command.detach && this.#launcher.isQueued,
      endpoint,
    })
    const words = [`${facts.home}/${program.version}/paceline`, ...options]
    const folder = peerFolder(facts.home, this.runId, this.#startedAt, name)
    return new RemotePeer({ host, name, folder }, words, this.#secret, environment)
  }

  /** A peer that can't start ends the run. Once the plan has started, its policy decides about lost peers. */
  async #follow(): Promise<SessionEnd> {
    const failed = Promise.withResolvers<never>()
    for (const peer of this.#peers) {
      void peer.failure().then((error) => (this.#isStarted ? undefined : failed.reject(error)), failed.reject)
    }
    failed.promise.catch(() => {})
    const { runId } = this
    const run = { run: runId, port: this.#command.port, secret: this.#secret }
    const following = followOnHosts(this.#hosts, run, this.#command, this.#signals, async (mesh, follow) => {
      const end = await follow({
        plan: this.#plan,
        agents: this.#hosts.length,
        names: this.#hosts.map(({ name }) => name),
        attachedTo: null,
        detach: this.#command.detach,
        cutOff: this.#cutOff(),
        attachWith: attachCommand(runId, this.#launcher.flagsFor(this.#hosts.map(({ target }) => target))),
        onStarted: () => {
          this.#isStarted = true
        },
      })
      return end.status === 'rejected' ? { ...end, reason: `${end.reason}${await this.#whyApart(mesh)}` } : end
    })
    return await Promise.race([following, failed.promise])
  }

  /** The hosts may reach this machine but not each other: then a plan waits for its agents in vain. */
  async #whyApart(mesh: Mesh): Promise<string> {
    const witnesses = (await askPeers(mesh)).flatMap(({ name, peerId, status }) =>
      status === null ? [] : [{ name, peerId, peers: status.peers }],
    )
    const problems = describeConnections(witnesses).map((line) => line.replace(/^! /, ''))
    if (problems.length === 0) return ''
    return `. The hosts must reach each other at TCP port ${this.#command.port}: ${problems.join('; ')}`
  }

  /** Resolves when no peer is left. Peers whose connections have failed stop within a minute. */
  async #cutOff(): Promise<'unreachable' | 'ended'> {
    const cutOff = await Promise.all(this.#peers.map((peer) => peer.isCutOff()))
    return cutOff.includes(true) ? 'unreachable' : await sleep(LAST_WORDS_MS, 'ended' as const)
  }

  async #letGo(): Promise<void> {
    const hosts = this.#peers.map(({ at }) => ({ target: at.host.target, name: at.name, folder: at.folder }))
    const { port } = this.#command
    await saveRun({ run: this.runId, secret: this.#secret, port, site: this.#launcher.site, hosts })
    await Promise.all(this.#peers.map((peer) => peer.detach()))
  }

  /** The logs of the peers say what `--kill` did, so they are fetched first. */
  async #withKilled(end: SessionEnd): Promise<SessionEnd> {
    const { results, isWhole } = end
    if (results === null || !isWhole) return end
    await this.#tidy(end)
    const logs = this.#peers.map(({ at }) => placeIn(results.dir, at)('log.jsonl'))
    return { ...end, killed: await killedIn(logs) }
  }

  async #tidy(end: SessionEnd | null): Promise<void> {
    if (this.#isTidy) return
    this.#isTidy = true
    // The second Ctrl-C ends a started plan, and this command too.
    const isHurried = this.#isStarted && end?.status === 'interrupted'
    await leaveHosts(
      this.#peers.map((peer) => ({ at: peer.at, stop: () => peer.stop() })),
      {
        runId: this.runId,
        launcher: this.#launcher,
        isStarted: this.#isStarted,
        dir: end?.isWhole === true ? (end.results?.dir ?? null) : null,
        quit: isHurried ? Promise.resolve() : this.#signals.next(),
      },
    )
  }
}

type Follow = (options: Pick<SessionOptions, 'plan' | 'attachedTo'> & Partial<SessionOptions>) => Promise<SessionEnd>

/** Joins a run as a client while `use` follows its plan. Connections go through the launcher: this machine may not reach the peers. */
export async function followOnHosts(
  hosts: readonly { readonly host: Host }[],
  { run: runId, port, secret }: Pick<RunState, 'run' | 'port' | 'secret'>,
  { out, json: quiet }: Options<'run'>,
  signals: StopSignals,
  use: (mesh: Mesh, follow: Follow) => Promise<SessionEnd>,
): Promise<SessionEnd> {
  const { normalizeSecret } = await import('../../../mesh/mod.ts')
  const peer = await Promise.all(hosts.map(({ host }) => host.reach(port)))
  const flags = { runId, secretFile: null, noMdns: true, peer, wait: FIND_PEER_MS }
  const mesh = await Promise.race([joinAsClient(flags, normalizeSecret(Buffer.from(secret))), signals.first])
  if (typeof mesh === 'string') return QUIT_BY_HAND
  const usual = { agents: null, detach: false, isPatient: true, quitBeforeStart: true, onStarted: () => {} }
  try {
    return await use(mesh, (options) => followSession({ mesh, runId, out, quiet, signals, ...usual, ...options }))
  } finally {
    await mesh.close()
  }
}

/**
 * The local places in `--allow` that must exist on the host of an agent, because a missing one may be a forgotten mount. Not those that
 * the plan names for other agents only, such as the devices of their hosts.
 */
function placesNeeded(plan: Plan, allow: readonly string[], agents: readonly string[]): (agent: string) => string[] {
  const places = allow.flatMap((prefix) => (prefix.startsWith('/') ? prefix : (localPath(prefix) ?? [])))
  const named = new Map(
    agents.map((agent) => {
      const works = plan.stages.map((stage) => stage.workFor(agent))
      const variables = works.flatMap((work) => ('env' in work ? Object.values(work.env) : []))
      return [agent, [...plan.placesFor(agent).map(({ uri }) => uri), ...variables].join('\n')]
    }),
  )
  const isNamed = (place: string, agent: string) => named.get(agent)?.includes(place.replace(/\/+$/, '')) === true
  return (agent) => places.filter((place) => isNamed(place, agent) || !agents.some((other) => isNamed(place, other)))
}
