/** The command line of a peer on a host, and what that host must have. The same for the first peer and for those that replace it. */

import { kinds } from '../../../plan/kinds/mod.ts'
import { hasRejoin, type Plan } from '../../../plan/mod.ts'
import { localPath } from '../../../shared/schemes.ts'
import type { Options } from '../../arguments/command-table.ts'
import { nodeArguments } from '../../arguments/parse-arguments.ts'
import { type AgentSettings, agentFlags } from '../../session/agent-flags.ts'
import type { BroughtLogs } from './bring-logs.ts'
import type { Needs, ReadyHost } from './check-hosts.ts'
import { multiaddrOf } from './host.ts'
import { agentWords } from './install.ts'
import { type PeerInput, RemotePeer } from './remote-peer.ts'

/** What all peers of a run get. */
export interface PeerSettings extends PeerInput {
  readonly runId: string
  readonly command: AgentSettings & Pick<Options<'run'>, 'port'>
  readonly plan: Plan
  /** A command that has attached has none: the hosts have got them at the start. */
  readonly logs?: BroughtLogs
}

interface OnePeer {
  readonly folder: string
  /** The IP addresses of each host that it joins, with the one that its name means first. */
  readonly others: readonly (readonly string[])[]
}

/** Starts `paceline node` on a checked host, as an agent that joins the other hosts and runs only this plan. */
export function startPeer(ready: ReadyHost, settings: PeerSettings, { folder, others }: OnePeer): RemotePeer {
  const { host, name, facts } = ready
  const { runId, plan } = settings
  const { port } = settings.command
  const named = others.flatMap((ips) => ips.slice(0, 1))
  const options = nodeArguments({
    runId,
    name,
    out: 'results',
    listen: ['0.0.0.0', ...(facts.addresses[0]?.includes(':') ? ['::'] : [])].map((ip) => multiaddrOf(ip, port)),
    // The mesh prefers these. A peer learns the remaining addresses from the other peers, or in the trial of the network.
    join: named.map((ip) => multiaddrOf(ip, port)),
    ...agentFlags(settings.command, plan),
  })
  return new RemotePeer({ host, name, folder }, [...agentWords(ready), ...options], settings)
}

/** Returns what a plan needs from the hosts of its agents, for the checks before the start: a free port, perhaps fio, and local folders. */
export function needsOf(plan: Plan, { port, allow }: PeerSettings['command'], agents: readonly string[]): Needs {
  const pathsOf = (uris: readonly string[]) => [...new Set(uris.flatMap((uri) => localPath(uri) ?? []))]
  const storageOf = (agent: string) =>
    pathsOf([...plan.targetsFor(agent), ...plan.placesFor(agent).map(({ uri }) => uri)])
  const writtenBy = (agent: string) => pathsOf(plan.placesFor(agent).flatMap(({ uri, writes }) => (writes ? uri : [])))
  const isAllowed = (place: string) =>
    allow.length === 0 || localPlaces(allow).some((prefix) => `${place}/`.startsWith(prefix.replace(/\/*$/, '/')))
  return {
    port,
    agents: agents.length,
    usesFio: plan.stages.some(({ type }) => kinds[type].programs?.includes('fio')),
    folders: placesNeeded(plan, allow, agents),
    storageOf,
    writtenBy: (agent) => writtenBy(agent).filter(isAllowed),
    mountsOf: (agent) => (hasRejoin(plan) ? storageOf(agent) : []),
  }
}

function localPlaces(allow: readonly string[]): string[] {
  return allow.flatMap((prefix) => (prefix.startsWith('/') ? prefix : (localPath(prefix) ?? [])))
}

/**
 * The local places in `--allow` that must exist on the host of an agent, because a missing one may be a forgotten mount. Not those that
 * the plan names for other agents only, such as the devices of their hosts.
 */
function placesNeeded(plan: Plan, allow: readonly string[], agents: readonly string[]): (agent: string) => string[] {
  const places = localPlaces(allow)
  if (places.length === 0) return () => []

  const withVariables = plan.stages.filter((stage) => 'env' in stage.workFor(agents[0] ?? ''))
  const named = new Map(
    agents.map((agent) => {
      const works = withVariables.map((stage) => stage.workFor(agent))
      const variables = works.flatMap((work) => ('env' in work ? Object.values(work.env) : []))
      return [agent, [...plan.placesFor(agent).map(({ uri }) => uri), ...variables].join('\n')]
    }),
  )
  const isNamed = (place: string, agent: string) => named.get(agent)?.includes(place.replace(/\/+$/, '')) === true
  const unnamed = new Set(places.filter((place) => !agents.some((agent) => isNamed(place, agent))))
  return (agent) => places.filter((place) => unnamed.has(place) || isNamed(place, agent))
}
