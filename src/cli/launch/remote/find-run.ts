/** Finds the peers that an earlier command has started on hosts, and joins their mesh. */

import type { Mesh } from '../../../mesh/mod.ts'
import { PacelineError } from '../../../shared/errors.ts'
import { joinAsClient } from '../../session/mesh-options.ts'
import { FIND_PEER_MS } from '../flow.ts'
import type { Host } from './host.ts'
import { HostedPeer } from './hosted-peer.ts'
import type { Launcher } from './launcher.ts'
import { joinListings, listFolders, ofLastStart } from './list-runs.ts'
import { type PeerFolder, startedOn } from './peer-folder.ts'
import { HostWarnings } from './problems.ts'
import type { RunState } from './run-state.ts'
import { type HowStarted, readStarted } from './started.ts'

/** Disposing it closes its hosts. */
export interface FoundRun extends AsyncDisposable {
  readonly targets: readonly string[]
  /** Those that could be reached. */
  readonly hosts: readonly Host[]
  /** Each has been looked at once. */
  readonly peers: readonly HostedPeer[]
  /** Hosts that may have a peer, but haven't answered. */
  readonly silent: readonly string[]
  /** Hosts that went with their files. */
  readonly gone: readonly string[]
}

/**
 * Connects to a run's hosts, and returns its peers there and the hosts that are silent or gone. `saved` names the hosts and folders.
 * Without it, the launcher's hosts are searched. `onSaved` gets a peer as soon as its host is connected.
 */
export async function findRun(
  launcher: Launcher,
  runId: string,
  saved: RunState | null,
  onSaved?: (at: PeerFolder) => void,
): Promise<FoundRun> {
  const ofLauncher = await launcher.find()
  const targets = saved?.hosts.map(({ target }) => target) ?? ofLauncher

  const warnings = new HostWarnings()
  const connect = async (target: string): Promise<Host> => {
    const host = await launcher.connect(target)
    if (saved !== null) for (const at of savedOn([host], saved)) onSaved?.(at)
    return host
  }
  const connected = await Promise.all(
    targets.map((target) => connect(target).catch((error: unknown) => warnings.add(target, error))),
  )
  warnings.tell()
  const hosts = connected.filter((host) => host !== undefined)
  const unreached = targets.filter((_, at) => connected[at] === undefined)

  const found = saved === null ? await findPeers(hosts, runId, unreached) : { peers: savedOn(hosts, saved), silent: [] }
  const peers = found.peers.map((at) => new HostedPeer(at, launcher))
  await Promise.all(peers.map((peer) => peer.look()))

  const unanswered = peers.filter(({ state }) => state === 'unknown').map(({ target }) => target)
  const missing = [...new Set([...unreached, ...found.silent, ...unanswered])]
  const gone = missing.length === 0 ? [] : await launcher.goneOf(missing)
  const silent = missing.filter((target) => !gone.includes(target))
  const close = async (): Promise<void> => void (await Promise.all(hosts.map((host) => host.close())))
  return { targets, hosts, peers, silent, gone, [Symbol.asyncDispose]: close }
}

/**
 * Searches these hosts for the folders of a run's peers. Returns those peers, and as `silent` the hosts that didn't answer or whose answer
 * is unclear. If several runs had this ID, only the last one counts.
 * `unreached`: the run's hosts without a connection. While a host is unreached or silent, a folder only counts on the host that made it,
 * because hosts may share a home.
 */
export async function findPeers(
  hosts: readonly Host[],
  runId: string,
  unreached: readonly string[],
): Promise<{ readonly peers: readonly PeerFolder[]; readonly silent: readonly string[] }> {
  const { peers, silent } = joinListings(await Promise.all(hosts.map((host) => listFolders(host, runId))))
  const last = ofLastStart(peers.filter((peer) => peer.runId === runId))
  const own = last.flatMap(({ at, isElsewhere }) => (isElsewhere ? [] : at))

  const unclaimed = new Map(last.map(({ at }) => [at.folder, at]))
  for (const { folder } of own) unclaimed.delete(folder)
  const others = [...unclaimed.values()]
  if (silent.length + unreached.length === 0) return { peers: [...own, ...others], silent }
  // These may be the folders of peers that still run on a silent host.
  return { peers: own, silent: [...silent, ...others.map(({ host }) => host.target)] }
}

function savedOn(hosts: readonly Host[], saved: RunState): PeerFolder[] {
  return saved.hosts.flatMap(({ target, name, folder }) => {
    const host = hosts.find((one) => one.target === target)
    return host === undefined ? [] : [{ host, name, folder }]
  })
}

/**
 * Reads from the peers' folders the flags with which the run was started. Null for a run of an earlier release. Throws if no host answers:
 * a printed cleanup could then go to another server.
 */
export async function howStarted(peers: readonly HostedPeer[], runId: string): Promise<HowStarted | null> {
  let hasAnswer = false
  for (const { at } of peers) {
    const text = await startedOn(at)
    const started = readStarted(text ?? '', runId)
    if (started !== null) return started
    hasAnswer ||= text !== null
  }
  if (hasAnswer) return null
  throw new PacelineError('NOT_FETCHED', `No host has said how run "${runId}" was started. Try again later`)
}

/** Each host adds a tunnel and a handshake, here and on each other host. */
const FIND_EACH_MS = 2000

/** The wait ends with the first agent that answers, and that doesn't take longer with more hosts than this. */
const FIND_HOSTS_MAX = 128

/** Joins a run as a client. Connections go through the launcher, because this machine may not reach the peers. */
export async function joinOnHosts(
  hosts: readonly { readonly host: Host }[],
  { run: runId, port, secret }: { readonly run: string; readonly port: number; readonly secret: string },
  stop?: AbortSignal,
): Promise<Mesh> {
  const { normalizeSecret } = await import('../../../mesh/mod.ts')
  const peer = await Promise.all(hosts.map(({ host }) => host.reach(port)))
  const wait = FIND_PEER_MS + Math.min(hosts.length, FIND_HOSTS_MAX) * FIND_EACH_MS
  const flags = { runId, secretFile: null, noMdns: true, peer, wait, hosts: hosts.map(({ host }) => host.target) }
  return await joinAsClient(flags, normalizeSecret(Buffer.from(secret)), stop)
}
