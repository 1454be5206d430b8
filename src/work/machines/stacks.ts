/**
 * Counts stacked devices once. A partition, a RAID, a volume, a bond, a VLAN, a bridge and a tunnel repeat the work of the devices below
 * them, so only the lowest ones count. Those are also the ones that can be slow or full. What the kernel says about a device comes first,
 * and its name only decides if the kernel's answer is missing.
 */

import { speedIn } from './proc.ts'
import type { MachineReading } from './reading.ts'
import type { DiskSample, LinkSample } from './sample.ts'

/**
 * `card`: a device, also that of a virtual machine. `stacked`: it sends through other interfaces. `virtual`: it has no device, like a tunnel
 * or the end of a cable to a container.
 */
export type LinkKind = 'card' | 'stacked' | 'virtual'

/** What /sys says about a machine's devices, by their names. */
export interface DeviceFacts {
  /** Partitions, devices that consist of others, and those without hardware. */
  readonly stackedDisks: ReadonlySet<string>
  /** Disks whose counters are switched off. */
  readonly uncountedDisks: ReadonlySet<string>
  readonly linkKinds: ReadonlyMap<string, LinkKind>
  /** Bytes per second. */
  readonly speeds: ReadonlyMap<string, number>
}

/**
 * Commands for `sh` that print the text for `factsIn`. They need no root, and their exit status means nothing. They start no program, because
 * a missing one would leave out the stacked devices, whose work would then count twice.
 */
export const FACTS_SCRIPT = `
for file in /sys/class/net/*/speed /sys/class/block/*/partition /sys/class/block/*/queue/iostats; do
  value=
  read -r value < "$file"
  [ -z "$value" ] || printf '%s:%s\\n' "$file" "$value"
done 2> /dev/null
for file in /sys/class/block/*/slaves/* /sys/class/net/*/lower_* /sys/class/net/*/device /sys/devices/virtual/net/* /sys/devices/virtual/block/*; do
  if [ -e "$file" ] || [ -h "$file" ]; then printf '%s\\n' "$file"; fi
done`

/** Parses what `FACTS_SCRIPT` prints. */
export function factsIn(text: string): DeviceFacts {
  const namesIn = (pattern: RegExp): Set<string> => new Set([...text.matchAll(pattern)].map(([, name = '']) => name))
  const speeds = new Map<string, number>()
  for (const [, name = '', megabits = ''] of text.matchAll(/^\/sys\/class\/net\/([^/\n]+)\/speed:(.*)$/gm)) {
    const speed = speedIn(megabits)
    if (speed !== undefined) speeds.set(name, speed)
  }
  const ofKind = (kind: LinkKind, pattern: RegExp) => [...namesIn(pattern)].map((name) => [name, kind] as const)
  return {
    stackedDisks: namesIn(/^\/sys\/class\/block\/([^/\n]+)\/(?:partition:|slaves\/)/gm).union(
      namesIn(/^\/sys\/devices\/virtual\/block\/([^/\n]+)$/gm),
    ),
    uncountedDisks: namesIn(/^\/sys\/class\/block\/([^/\n]+)\/queue\/iostats:0$/gm),
    // A later kind replaces an earlier one.
    linkKinds: new Map([
      ...ofKind('card', /^\/sys\/class\/net\/([^/\n]+)\/device$/gm),
      ...ofKind('virtual', /^\/sys\/devices\/virtual\/net\/([^/\n]+)$/gm),
      ...ofKind('stacked', /^\/sys\/class\/net\/([^/\n]+)\/lower_/gm),
    ]),
    speeds,
  }
}

export const NO_FACTS = factsIn('')

/**
 * Returns a reading with only the disks and interfaces that count. Only a card gets its speed: a veth claims 10 Gb/s, and limits nothing.
 * If the counters of a disk are switched off, the disks are unknown: the others would pass for all.
 */
export function countedOnce(reading: MachineReading, facts: DeviceFacts = NO_FACTS): MachineReading {
  const disks = lowestDisks(reading.disks ?? [], facts)
  const links = lowestLinks(reading.links ?? [], facts).map((link) => {
    const speed = isCard(link.name, facts.linkKinds.get(link.name)) ? facts.speeds.get(link.name) : undefined
    return speed === undefined ? link : { ...link, speed }
  })
  return { ...reading, links, disks: disks.some(({ name }) => facts.uncountedDisks.has(name)) ? undefined : disks }
}

/** Devices that keep their data on other disks or machines, in files or in memory, and drives for removable media. */
const NOT_A_DISK =
  /^(dm-|md|md_d|bcache|drbd|zd|rbd|nbd|ublkb|loop|ram|zram|sr|fd)\d|^(md_|emcpower|VxVM|VxDMP|scini|pxd)|^mmcblk\d+(boot|rpmb)/

function lowestDisks(disks: readonly DiskSample[], { stackedDisks }: DeviceFacts): DiskSample[] {
  const names = new Set(disks.map(({ name }) => name))
  // With several paths to an NVMe namespace, `nvme0n1` repeats `nvme0c0n1` and `nvme0c1n1`, or counts nothing on older kernels.
  const withPaths = new Set([...names].flatMap((name) => /^(nvme\d+)c\d+(n\d+)$/.exec(name)?.slice(1).join('') ?? []))
  // A virtual machine may have `xvda1` without `xvda`.
  const isPartition = (name: string): boolean => {
    const [, numbered, lettered] = /^(?:(.*\d)p|(.*\D))\d+$/.exec(name) ?? []
    return names.has(numbered ?? lettered ?? '')
  }
  return disks.filter(
    ({ name }) => !(stackedDisks.has(name) || NOT_A_DISK.test(name) || withPaths.has(name) || isPartition(name)),
  )
}

/** Bonds, bridges, VLANs and tunnels. */
const STACKED_LINK =
  /^(bond|team|lagg|br|bridge|virbr|vmbr|docker|cni|podman|lxcbr|lxdbr|vlan|macvlan|ipvlan|vxlan|tun|tunl|wg|sit|gre|gretap|erspan|ip6tnl|ip6gre|ifb|dummy|tailscale|pflog|pfsync)\d|^(br-|ovs-|vxlan|genev|cilium_|kube-|ip6?_vti)|\.\d+$/
/** The ends of cables to containers and virtual machines. They come and go. */
const GUEST_LINK = /^(veth|vnet|tap|macvtap|cali|lxc|epair|fw(br|pr|ln))/

/** Linux calls it `lo`, and other systems `lo0`. */
export const isLoopback = (name: string): boolean => /^lo\d*$/.test(name)

/** `kind`: what the kernel says, if anything. */
function isCard(name: string, kind: LinkKind | undefined): boolean {
  if (kind !== undefined) return kind === 'card'
  return !(isLoopback(name) || STACKED_LINK.test(name) || GUEST_LINK.test(name))
}

/** A container may see nothing but its end of a cable, a VLAN or the loopback. Then that is its interface. */
function lowestLinks(links: readonly LinkSample[], { linkKinds }: DeviceFacts): readonly LinkSample[] {
  const outward = links.filter(({ name }) => !isLoopback(name))
  const cards = outward.filter(({ name }) => isCard(name, linkKinds.get(name)))
  const cables = outward.filter(({ name }) => linkKinds.get(name) !== 'stacked' && !STACKED_LINK.test(name))
  const used = outward.filter(({ receivedBytes, sentBytes }) => receivedBytes + sentBytes > 0)
  return (
    [cards, cables, used.slice(0, 1)].find(({ length }) => length > 0) ?? links.filter(({ name }) => isLoopback(name))
  )
}

/**
 * Tells whether the interfaces with counters and those in /sys belong to different networks, as in a container with its host's /sys.
 * An exporter may hide the counters of bridges and cables, but not those of a card. A container's interface is `eth0`, and its host's card
 * may have that name too.
 */
export function areOtherLinks(
  counted: ReadonlySet<string>,
  inSys: ReadonlySet<string>,
  { linkKinds }: DeviceFacts,
): boolean {
  const cardsOf = (names: readonly string[]): string[] => names.filter((name) => isCard(name, linkKinds.get(name)))
  const uncounted = [...inSys].filter((name) => !counted.has(name) && !isLoopback(name))
  if (counted.size === 0 || uncounted.length === 0) return false

  const shared = [...counted].filter(
    (name) => inSys.has(name) && !isLoopback(name) && linkKinds.get(name) !== 'virtual',
  )
  return cardsOf(uncounted).length > 0 || shared.join() === 'eth0'
}
