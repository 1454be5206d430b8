/** Asks Linux for this host's network interfaces, and for the routes that packets would take. It needs `ip` of iproute2, but no root. */

import { execFile } from 'node:child_process'
import net from 'node:net'
import { z } from 'zod'
import { codeOf, IoError, messageOf, orElse } from '../../shared/io-errors.ts'
import { readTextOrEmpty } from './cpu.ts'

/** Some systems have it in a folder that only root's PATH lists. */
const PROGRAMS = ['ip', '/usr/sbin/ip', '/sbin/ip']
const ANSWER_MS = 10_000
/** A host with thousands of containers has as many interfaces. */
const ANSWER_BYTES_MAX = 2 ** 26

export interface OwnAddress {
  readonly address: string
  /** The length of its subnet's prefix. */
  readonly bits: number
}

export interface HostInterface {
  readonly name: string
  readonly index: number
  /** It is switched on, and has a carrier. */
  readonly isUp: boolean
  /** Those from which it can reach other hosts. */
  readonly addresses: readonly OwnAddress[]
}

export interface KernelRoute {
  readonly device: string
  readonly gateway: string | null
}

const listed = z.array(
  z.object({
    ifname: z.string(),
    ifindex: z.number(),
    flags: z.array(z.string()),
    addr_info: z
      .array(z.object({ local: z.string(), prefixlen: z.number(), tentative: z.boolean().optional() }))
      .default([]),
  }),
)

/** Returns all interfaces of this host, also those that are down. Throws IoError BAD_INTERFACE if `ip` doesn't tell. */
export async function readInterfaces(): Promise<HostInterface[]> {
  const { text, error } = await askIp(['-json', 'address'])
  const all = orElse(() => listed.parse(JSON.parse(text)), null)
  if (all === null) {
    const reason = error === null ? 'its answer is unreadable' : messageOf(error).split('\n')[0]
    const advice = 'Install iproute2 there, or leave out the interfaces'
    throw new IoError('BAD_INTERFACE', `Choosing network interfaces needs Linux's program ip: ${reason}. ${advice}`)
  }

  return all.map(({ ifname, ifindex, flags, addr_info }) => ({
    name: ifname,
    index: ifindex,
    isUp: flags.includes('UP') && flags.includes('LOWER_UP'),
    addresses: addr_info
      .filter(({ local, tentative }) => tentative !== true && !local.startsWith('fe80:'))
      .map(({ local, prefixlen }) => ({ address: local, bits: prefixlen })),
  }))
}

/**
 * Returns the route of each question, such as "10.0.0.9 from 10.0.0.2" or "10.0.0.9 oif eth1". Null if there is none. One process answers
 * all, because a plan may have hundreds of endpoints.
 */
export async function readRoutes(questions: readonly string[]): Promise<(KernelRoute | null)[]> {
  const commands = questions.map((question) => `route get ${question}\n`).join('')
  const { text, complaints } = await askIp(['-oneline', '-force', '-batch', '-'], commands)
  const failed = new Set(complaints.matchAll(/^Command failed -:(\d+)/gm).map(([, line]) => Number(line) - 1))
  const answers = text.split('\n').values()

  return questions.map((_, at) => {
    const answer = failed.has(at) ? '' : (answers.next().value ?? '')
    const device = / dev (\S+)/.exec(answer)?.[1]
    return device === undefined ? null : { device, gateway: / via ([\d.:a-f]+) /.exec(answer)?.[1] ?? null }
  })
}

/** Tells whether an interface also answers ARP requests for the addresses of other interfaces, as Linux does by default. */
export function answersForOthers(name: string): boolean {
  const setting = (key: string): number =>
    Math.max(...['all', name].map((one) => Number(readTextOrEmpty(`/proc/sys/net/ipv4/conf/${one}/${key}`))))
  return ![1, 2, 8].includes(setting('arp_ignore')) && setting('arp_filter') === 0
}

/** Returns the subnet of an address as `ip route` takes it: 10.0.0.0/24. */
export function subnetOf({ address, bits }: OwnAddress): string {
  const isIp4 = net.isIPv4(address)
  const width = isIp4 ? 8 : 16
  const masked = (isIp4 ? address.split('.').map(Number) : groupsOf(address)).map((group, at) => {
    const dropped = Math.min(width, Math.max(0, (at + 1) * width - bits))
    return (group >> dropped) << dropped
  })
  return `${isIp4 ? masked.join('.') : shortIp6(masked.map((group) => group.toString(16)).join(':'))}/${bits}`
}

/** Tells whether `address` is in the subnet of `own`. */
export function isInSubnet(address: string, own: OwnAddress): boolean {
  return net.isIP(address) === net.isIP(own.address) && subnetOf({ address, bits: own.bits }) === subnetOf(own)
}

const shortIp6 = (address: string): string => new URL(`http://[${address.replace(/%.*/, '')}]`).hostname.slice(1, -1)

/** The eight numbers of an IPv6 address. */
function groupsOf(address: string): number[] {
  const [head = [], tail = []] = shortIp6(address)
    .split('::')
    .map((half) => half.match(/\w+/g)?.map((group) => Number.parseInt(group, 16)) ?? [])
  return [...head, ...Array<number>(8 - head.length - tail.length).fill(0), ...tail]
}

interface IpAnswer {
  readonly text: string
  readonly complaints: string
  readonly error: unknown
}

async function askIp(args: readonly string[], input = '', [program = '', ...others] = PROGRAMS): Promise<IpAnswer> {
  const answer = await new Promise<IpAnswer>((resolve) => {
    const limits = { timeout: ANSWER_MS, maxBuffer: ANSWER_BYTES_MAX }
    const child = execFile(program, args, limits, (error, text, complaints) => resolve({ text, complaints, error }))
    child.stdin?.on('error', () => {}).end(input)
  }).catch((error: unknown) => ({ text: '', complaints: '', error }))
  return codeOf(answer.error) === 'ENOENT' && others.length > 0 ? await askIp(args, input, others) : answer
}
