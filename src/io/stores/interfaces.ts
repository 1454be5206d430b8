/**
 * Turns the plan's `interfaces` into source addresses, and refuses those that wouldn't carry their own traffic. On Linux, a source address
 * doesn't choose the interface: routes do that for requests, and ARP does it for responses.
 */

import net from 'node:net'
import { IoError } from '../../shared/io-errors.ts'
import { isRemote } from '../../shared/uri.ts'
import type { StoreOptions } from '../../work/types.ts'
import { within } from '../system/clock.ts'
import {
  answersForOthers,
  type HostInterface,
  isInSubnet,
  type KernelRoute,
  type OwnAddress,
  readInterfaces,
  readRoutes,
  subnetOf,
} from '../system/routes.ts'
import { hostOf, readProxySettings, routeTo } from './http/proxy.ts'
import type { Sources } from './http/sources.ts'
import { lookUp } from './look-up.ts'
import { type StorageAccess, serversOf } from './remote.ts'

/** The advised routing table of an interface has this number plus the interface's index, far from those that people choose. */
const FIRST_TABLE = 7000
/** TCP repeats a lost first packet after 1 s and after 3 s. */
const TRIAL_MS = 3500
const NAMES_SHOWN = 20

/** Which interfaces are to reach which storage. */
export interface InterfaceUse {
  readonly names: readonly string[]
  readonly uses: readonly { readonly uris: readonly string[]; readonly options: StoreOptions }[]
  readonly access: Pick<StorageAccess, 'containment' | 'endpoint'>
  /** How long a name server may take. */
  readonly ms: number
}

/** What connections go to: a server, or its proxy. */
interface Peer {
  readonly host: string
  readonly port: number
  readonly addresses: readonly string[]
}

/** An interface, with the address that its connections have. */
interface Card extends HostInterface {
  readonly source: OwnAddress
}

/**
 * Returns the source addresses for the connections of one stage, or undefined if they need none. Throws IoError BAD_INTERFACE, or
 * NOT_REACHABLE for an unknown name.
 */
export async function sourcesFor(use: InterfaceUse): Promise<Sources | undefined> {
  const { cards } = await findCards(use, 'stage')
  if (cards.length === 0) return undefined

  const addresses = cards.map(({ source }) => source.address)
  return { addresses, busy: new Int32Array(new SharedArrayBuffer(4 * addresses.length)) }
}

/**
 * Throws as `sourcesFor` does, and also if a server takes connections from some of the interfaces only. A server that takes none is left
 * to the stages, because it may still be starting.
 */
export async function tryInterfaces(use: InterfaceUse): Promise<void> {
  const { cards, peers } = await findCards(use, 'plan')

  const tryPeer = async ({ host, port, addresses: [address = host] }: Peer): Promise<void> => {
    const faults = await Promise.all(cards.map(({ source }) => connectionFault(source.address, address, port)))
    const working = cards[faults.indexOf(null)]
    const failed = faults.findIndex((fault) => fault !== null)
    if (working === undefined || failed < 0) return

    const { name, source } = cards[failed] as Card
    const what = `${host} takes connections from ${working.name}, but not from ${name} (${faults[failed]})`
    throw refusal(`${what}. Check the server's route back to ${source.address}, and the firewalls`)
  }
  await Promise.all(peers.map(tryPeer))
}

/** Returns no cards if the routes choose them anyway. `scope`: whether `use` has the servers of the whole plan, or only those of a stage. */
async function findCards(use: InterfaceUse, scope: 'plan' | 'stage'): Promise<{ cards: Card[]; peers: Peer[] }> {
  const all = await readInterfaces()
  const named = use.names.map((name) => usableInterface(name, all))
  const found = await peersOf(use)
  if (found.length === 0) return { cards: [], peers: [] }

  const family = commonFamily(named, found, all)
  const isOfFamily = (address: string): boolean => net.isIP(address) === family
  const peers = found.map((peer) => ({ ...peer, addresses: peer.addresses.filter(isOfFamily) }))
  const remotes = [...new Set(peers.flatMap(({ addresses }) => addresses))]
  const cards = named.map((one): Card => {
    const own = one.addresses.filter(({ address }) => isOfFamily(address))
    const near = own.find((address) => remotes.some((remote) => isInSubnet(remote, address)))
    return { ...one, source: near ?? (own[0] as OwnAddress) }
  })

  const wrong = await wrongWays(cards, remotes)
  // If each card has a subnet with servers of its own, the routes spread the connections. A single stage may use only some of those.
  const hasOwnServer = ({ source }: Card): boolean => remotes.some((remote) => isInSubnet(remote, source))
  const isByRoutes = wrong.length > 0 && remotes.every((remote) => hasOwnCard(remote, cards, wrong))
  if (isByRoutes && (scope === 'stage' || cards.every(hasOwnServer))) return { cards: [], peers: [] }

  await refuseDetours(cards, wrong, all)
  return { cards, peers }
}

const refusal = (message: string): IoError => new IoError('BAD_INTERFACE', message)

function usableInterface(name: string, all: readonly HostInterface[]): HostInterface {
  const found = all.find((one) => one.name === name)
  if (found === undefined) throw refusal(`This host has no network interface ${name}. ${choicesAmong(all)}`)
  if (!found.isUp) throw refusal(`The network interface ${name} is down. ${choicesAmong(all)}`)
  return found
}

function choicesAmong(all: readonly HostInterface[], family?: number): string {
  const fits = ({ address }: OwnAddress): boolean => family === undefined || net.isIP(address) === family
  const names = all.filter(({ isUp, addresses }) => isUp && addresses.some(fits)).map(({ name }) => name)
  const shown = names.slice(0, NAMES_SHOWN).join(', ') + (names.length > NAMES_SHOWN ? ' and more' : '')
  return `These are up and have ${family === undefined ? 'an address' : 'one'}: ${shown || 'none'}`
}

async function peersOf({ uses, access: { containment, endpoint }, ms }: InterfaceUse): Promise<Peer[]> {
  const proxy = readProxySettings(containment.proxy === true)
  // If a URI is wrong, its stage reports that.
  const servers = await Promise.all(
    uses.flatMap(({ uris, options }) =>
      uris.filter(isRemote).map((uri) => serversOf(uri, endpoint, options).catch(() => [])),
    ),
  )
  const origins = new Set(servers.flat().map(({ url }) => (routeTo(url, proxy).proxy ?? new URL(url)).origin))

  return await Promise.all(
    [...origins].map(async (origin) => {
      const url = new URL(origin)
      const host = hostOf(url)
      const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80))
      return { host, port, addresses: net.isIP(host) === 0 ? await addressesOf(host, ms) : [host] }
    }),
  )
}

async function addressesOf(host: string, ms: number): Promise<string[]> {
  const found = await within(ms, lookUp(host)).catch(() => null)
  if (found?.answer != null) return found.answer.map(({ address }) => address)

  const reason = found?.failure?.code ?? 'the name server does not answer'
  const advice = "Check the name, and the DNS settings of the agent's host"
  throw new IoError('NOT_REACHABLE', `Cannot look up ${host}: ${reason}. ${advice}`)
}

/** Returns the IP version that all servers and interfaces have, by the resolver's preference. A socket is bound before its look-up. */
function commonFamily(named: readonly HostInterface[], peers: readonly Peer[], all: readonly HostInterface[]): number {
  const [first, ...others] = peers.map(({ addresses }) => addresses.map((address) => net.isIP(address)))
  const families = first?.filter((family) => others.every((own) => own.includes(family))) ?? []
  const [preferred] = families
  if (preferred === undefined) throw refusal('With interfaces, all endpoints need IPv4, or all need IPv6')

  const lacking = (family: number): HostInterface | undefined =>
    named.find(({ addresses }) => !addresses.some(({ address }) => net.isIP(address) === family))
  const common = families.find((family) => lacking(family) === undefined)
  if (common !== undefined) return common

  const what = `The network interface ${lacking(preferred)?.name} has no IPv${preferred} address`
  throw refusal(`${what}, which ${peers[0]?.host} needs. ${choicesAmong(all, preferred)}`)
}

/** Traffic of a card that would take another way, and the commands that mend that. */
interface Detour {
  readonly what: string
  readonly commands: readonly string[]
}

/** The route that requests from a card's address would take to a server. */
interface Way {
  readonly card: Card
  readonly remote: string
  readonly route: KernelRoute | null
}

/** Returns the ways that don't leave through their card. */
async function wrongWays(cards: readonly Card[], remotes: readonly string[]): Promise<Way[]> {
  const ways = cards.flatMap((card) => remotes.map((remote) => ({ card, remote })))
  const routes = await readRoutes(ways.map(({ card, remote }) => `${remote} from ${card.source.address}`))
  return ways
    .map((way, at) => ({ ...way, route: routes[at] ?? null }))
    .filter(({ card, route }) => route?.device !== card.name)
}

/** Tells whether a server is in the subnet of exactly one card, and is reached through that. */
function hasOwnCard(remote: string, cards: readonly Card[], wrong: readonly Way[]): boolean {
  const near = cards.filter(({ source }) => isInSubnet(remote, source))
  return near.length === 1 && !wrong.some((way) => way.remote === remote && way.card === near[0])
}

/** Throws if requests would leave, or responses arrive, through another interface. One refusal has all commands that the host needs. */
async function refuseDetours(
  cards: readonly Card[],
  wrong: readonly Way[],
  all: readonly HostInterface[],
): Promise<void> {
  const forced = wrong.length === 0 ? [] : await readRoutes(wrong.map((one) => `${one.remote} oif ${one.card.name}`))

  const detours = [
    ...wrong.map(({ card, remote, route }, at) => detourOfRequests(card, remote, route, forced[at] ?? null)),
    ...cards.flatMap((card) => detoursOfResponses(card, all)),
  ]
  if (detours[0] === undefined) return

  const commands = new Set(detours.flatMap((one) => one.commands))
  throw refusal(`${detours[0].what}. As root on this host, run "${[...commands].join('; ')}", and start again`)
}

/** `route`: the one that requests would take. `forced`: one that leaves through the card, which may know the card's gateway. */
function detourOfRequests(card: Card, remote: string, route: KernelRoute | null, forced: KernelRoute | null): Detour {
  const { name, source, index } = card
  if (route?.device === 'lo') {
    throw refusal(`${remote} is on this host, so no request would pass ${name}. Leave out the interfaces`)
  }

  const what =
    route === null
      ? `${name} (${source.address}) has no route to ${remote}`
      : `Requests from ${name} (${source.address}) to ${remote} would leave through ${route.device}`
  const ip = net.isIPv6(remote) ? 'ip -6' : 'ip'
  const table = `table ${FIRST_TABLE + index}`
  const own = [
    `${ip} route replace ${subnetOf(source)} dev ${name} ${table}`,
    `${ip} rule add from ${source.address} ${table}`,
  ]
  if (isInSubnet(remote, source)) return { what, commands: own }

  const usual = route?.gateway != null && isInSubnet(route.gateway, source) ? route.gateway : null
  const gateway = forced?.gateway ?? usual
  const commands = [...own, `${ip} route replace default via ${gateway ?? 'ROUTER'} dev ${name} ${table}`]
  if (gateway !== null) return { what, commands }

  return {
    what: `${what}. Add an endpoint in ${subnetOf(source)}, or use the router of that subnet as ROUTER`,
    commands,
  }
}

/** Any interface in the card's subnet may answer ARP requests for the card's address, and then gets its responses. IPv6 has no such rule. */
function detoursOfResponses({ name, source }: Card, all: readonly HostInterface[]): Detour[] {
  if (!net.isIPv4(source.address)) return []

  return all
    .filter(
      (other) => other.name !== name && other.isUp && other.addresses.some((own) => isInSubnet(source.address, own)),
    )
    .filter((other) => answersForOthers(other.name))
    .map((other) => ({
      what: `Responses to ${name} (${source.address}) may arrive through ${other.name}, which answers ARP requests for it`,
      // The card's next ARP request corrects what the servers have learned.
      commands: [
        `sysctl -w net.ipv4.conf.${other.name.replaceAll('.', '/')}.arp_ignore=1`,
        `ip neigh flush dev ${name}`,
      ],
    }))
}

/** Opens and closes a connection. Returns why that failed, or null. Throws if the runtime ignores the source address, as old Deno does. */
async function connectionFault(localAddress: string, host: string, port: number): Promise<string | null> {
  const socket = net.connect({ host, port, localAddress, timeout: TRIAL_MS })
  const fault = await new Promise<string | null>((resolve) => {
    socket.on('connect', () => resolve(null)).on('timeout', () => resolve('no answer'))
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message))
  })
  const isIgnored = fault === null && socket.localAddress !== localAddress
  socket.destroy()

  if (isIgnored) throw refusal("This runtime can't choose the source address of a connection. Upgrade it, or use Node")
  return fault
}
