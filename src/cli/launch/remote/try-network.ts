/**
 * Before a plan is submitted, the agents try each other's ports with a large message. In a small run they try all pairs. In a larger
 * one, each tries the hosts that it joins and its witnesses, and adds the other links that it keeps.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { agentsOf, askPeer } from '../../../agent/control/ask-peers.ts'
import type { NodeDocument } from '../../../agent/control/client-protocol.ts'
import { witnessesOf } from '../../../agent/editions/witnesses.ts'
import { barrierLimits } from '../../../barrier/mod.ts'
import { shortAddress } from '../../../mesh/host-port.ts'
import type { Mesh, PathTrial, PeerInfo } from '../../../mesh/mod.ts'
import { fewAtOnce } from '../../../shared/few-at-once.ts'
import { Scope } from '../../../shared/system/scope.ts'
import { say } from '../../terminal/say.ts'
import { hostsNotReady } from './check-hosts.ts'
import { JOINED_HOSTS, nameHosts, type PlannedHost } from './host-list.ts'
import { HostProgress } from './host-progress.ts'

/**
 * If no further agent appears for this long, the trial goes on without the rest. It is as long as a plan waits for them by default:
 * if the named network is closed, only the trial tells an agent the other addresses.
 */
const NEXT_AGENT_MS = 30_000
const LOOK_MS = 50
/** Between two dials to an agent that doesn't listen yet, for each such agent: a dial starts an ssh or a kubectl. */
const REDIAL_EACH_MS = 200
/** Longer than an agent tries one address. */
const ANSWER_MS = 20_000

/** Up to this number of hosts, all pairs are tried. */
const ALL_PAIRS_MAX = barrierLimits.smallRunMax
/** Only this many agents try at once, because all send large messages to the same few hosts. */
const ASKED_AT_ONCE = 32

type Failed = Extract<PathTrial, { result: 'failed' }>

/** What the agent of one host has found. */
export interface HostTrials {
  readonly target: string
  readonly peer: string
  /** By the ID of the other peer. Empty if the agent didn't answer. */
  readonly trials: ReadonlyMap<string, PathTrial>
}

/** Waits for the agents, and runs the trial until `stop`. If two hosts have no working path, it closes the mesh and throws `HOSTS_NOT_READY`. */
export async function tryNetwork(
  mesh: Mesh,
  hosts: readonly PlannedHost[],
  port: number,
  stop: AbortSignal,
  progress = new HostProgress(),
): Promise<void> {
  if (hosts.length < 2) return

  const waiting = waitForAgents(mesh, hosts, stop)
  const agents = await progress.during('Starting agents', hosts.length, () => agentsOf(mesh).length, waiting)
  const found = await tryPaths(mesh, hosts, agents, stop, progress)
  if (stop.aborted) return

  const rows = networkProblems(found, port)
  if (rows.length > 0) {
    await mesh.close()
    throw hostsNotReady(rows, hosts.length)
  }

  const untried = untriedHosts(found)
  if (untried.length === 0) return
  const targets = nameHosts(untried)
  say(`note: not all paths between ${targets} could be tried, because agents didn't answer in time`)
}

/** Waits until the agents of all hosts are found, or no further one appears. Returns those that were found. */
async function waitForAgents(mesh: Mesh, hosts: readonly PlannedHost[], signal: AbortSignal): Promise<PeerInfo[]> {
  const names = new Set(hosts.map(({ name }) => name))
  let mostFound = 0
  let foundAt = performance.now()
  let dialledAt = foundAt

  while (true) {
    const agents = agentsOf(mesh).filter(({ name }) => names.has(name))
    const missing = hosts.length - agents.length
    const now = performance.now()
    if (agents.length > mostFound) {
      mostFound = agents.length
      foundAt = now
    }
    if (missing <= 0 || signal.aborted || now - foundAt > NEXT_AGENT_MS) return agents

    if (now - dialledAt >= missing * REDIAL_EACH_MS) {
      dialledAt = now
      mesh.joinNow()
    }
    await sleep(LOOK_MS)
  }
}

/** Has each agent try its paths, and returns what each host has found. */
async function tryPaths(
  mesh: Mesh,
  hosts: readonly PlannedHost[],
  agents: readonly PeerInfo[],
  stop: AbortSignal,
  progress: HostProgress,
): Promise<HostTrials[]> {
  const byName = new Map(agents.map((agent) => [agent.name, agent]))
  const present = hosts.flatMap(({ name }) => byName.get(name) ?? [])
  const isSmall = hosts.length <= ALL_PAIRS_MAX
  // As in the roster of a plan that counts its agents.
  const roster = present.map(({ name }) => name).sort()
  const partnersOf = (agent: PeerInfo): PeerInfo[] => {
    if (isSmall) return present
    const witnesses = witnessesOf(agent.name, roster, () => true).flatMap((name) => byName.get(name) ?? [])
    return [...new Set([...present.slice(0, JOINED_HOSTS), ...witnesses])]
  }

  const inTurn = fewAtOnce(ASKED_AT_ONCE)
  const asked = hosts.map(async ({ name, target }) => {
    const agent = byName.get(name)
    const trials = agent === undefined ? [] : await inTurn(() => askAgent(mesh, agent, partnersOf(agent), stop))
    return { target, agent, peer: agent?.peerId ?? '', trials: new Map(trials.map((trial) => [trial.peer, trial])) }
  })
  const found = await progress.all('Trying the network', asked)
  if (isSmall) return found

  // A closed port only keeps two hosts apart if the other direction is closed too.
  const failures = Map.groupBy(pairsOf(found).filter(lacksWayBack), ({ to }) => to)
  const askedBack = [...failures].map(async ([{ agent, trials }, pairs]) => {
    const others = pairs.slice(0, ALL_PAIRS_MAX).flatMap(({ from }) => from.agent ?? [])
    const more = agent === undefined ? [] : await inTurn(() => askAgent(mesh, agent, others, stop))
    for (const trial of more) if (trials.get(trial.peer)?.result !== 'passed') trials.set(trial.peer, trial)
  })
  await progress.all('Trying the other direction', askedBack)
  return found
}

/** Asks an agent to try its paths to the `named` agents. Empty if it doesn't answer. */
async function askAgent(
  mesh: Mesh,
  agent: PeerInfo,
  named: readonly PeerInfo[],
  stop: AbortSignal,
): Promise<readonly PathTrial[]> {
  if (stop.aborted) return []
  const peers = named.filter((one) => one !== agent).map(({ peerId, addrs }) => ({ peer: peerId, addrs: [...addrs] }))
  const read = (answer: NodeDocument) => (answer.type === 'paths' ? answer.trials : null)
  using late = new Scope().limit(ANSWER_MS)
  const signal = AbortSignal.any([stop, late.signal])
  const trials = await askPeer(mesh, agent, { type: 'try_paths', peers }, signal, read).catch(() => null)
  return trials ?? []
}

interface Pair<Host extends HostTrials = HostTrials> {
  readonly from: Host
  readonly to: Host
}

/** Returns each pair of hosts in each direction that was tried. */
function pairsOf<Host extends HostTrials>(hosts: readonly Host[]): Pair<Host>[] {
  const byPeer = new Map(hosts.map((host) => [host.peer, host]))
  return hosts.flatMap((from) =>
    [...from.trials.keys()].flatMap((peer) => {
      const to = byPeer.get(peer)
      return to === undefined ? [] : { from, to }
    }),
  )
}

/** Whether this direction has failed, and the other one wasn't tried. */
function lacksWayBack({ from, to }: Pair): boolean {
  return from.trials.get(to.peer)?.result === 'failed' && !to.trials.has(from.peer)
}

/** Returns the hosts that have passed no trial, in either direction, with one of their partners. In a small run, all hosts are partners. */
export function untriedHosts(hosts: readonly HostTrials[]): string[] {
  if (hosts.length <= ALL_PAIRS_MAX) {
    const untried = hosts.filter((host) => hosts.some((other) => other !== host && !hasPath(host, other)))
    return untried.map(({ target }) => target)
  }

  const open = pairsOf(hosts).filter(({ from, to }) => !hasPath(from, to))
  const inOpenPairs = new Set(open.flatMap(({ from, to }) => [from, to]))
  return hosts.filter((host) => host.trials.size === 0 || inOpenPairs.has(host)).map(({ target }) => target)
}

/** One direction is enough, because a connection carries both. */
function hasPath(one: HostTrials, other: HostTrials): boolean {
  return one.trials.get(other.peer)?.result === 'passed' || other.trials.get(one.peer)?.result === 'passed'
}

/** Why `from` doesn't reach `to`, if that is sure to keep them apart. */
function failureOf(from: HostTrials, to: HostTrials): Failed | null {
  const trial = from.trials.get(to.peer)
  if (trial?.result !== 'failed' || hasPath(from, to)) return null
  // Large messages were tried in both directions. After other failures, a slow `to` may still connect to `from`.
  return trial.problem === 'large_packets' || to.trials.get(from.peer)?.result === 'failed' ? trial : null
}

/** Returns the rows for the table of problems that the failed network trials give: one for each unreachable host and cause. Pure. */
export function networkProblems(hosts: readonly HostTrials[], port: number): [target: string, problem: string][] {
  const rows: [string, string][] = []
  const pairs = Map.groupBy(pairsOf(hosts), ({ to }) => to)
  for (const to of hosts) {
    const tried = pairs.get(to) ?? []
    const failures = tried.flatMap(({ from }) => {
      const failure = failureOf(from, to)
      return failure === null ? [] : { ...failure, from: from.target }
    })

    for (const [problem, same] of Map.groupBy(failures, (one) => one.problem)) {
      // Without their names, many hosts behind the same firewall share one message.
      const areAll = same.length === tried.length && same.length > 2
      const from = areAll ? 'the hosts that have tried' : nameHosts(same.map((one) => one.from))
      const address = shortAddress(same[0]?.address ?? '')
      rows.push([to.target, `${from} cannot reach it at ${address}: ${causeAndCure(problem, port)}`])
    }
  }
  return rows
}

/** The host is up and its agent listens, which rules out the other causes of these errors. */
function causeAndCure(problem: Failed['problem'], port: number): string {
  const open = `open TCP port ${port} between the hosts, or choose an open one with --port`
  switch (problem) {
    case 'refused':
      return `a firewall rejects the connection; ${open}`
    case 'no_route':
      return `a firewall rejects the connection, or there is no route; ${open}`
    case 'no_answer':
      return `a firewall or a security group drops the packets; ${open}`
    case 'large_packets':
      return 'small packets arrive, but large ones are lost; give the hosts and the switches between them the same MTU'
    case 'other_peer':
      return 'another program or host answers there; name the hosts by addresses at which they reach each other'
    default:
      return "the connection fails; the agents' logs say why"
  }
}
