/** What an agent has seen of the conditions of its measurement. The checks `reached_storage` and `client_had_room` judge it. */

import { z } from 'zod'
import { sum } from '../../shared/numbers.ts'
import { amount, count, type Data, share, text } from './result-values.ts'

/** From this share of their time, the CPUs or a thread limit the number of operations. */
export const CPU_FULL = 0.95
/** A quota that is used up in fewer periods than this share hardly changes the results. */
export const THROTTLED_MAX = 0.1
/** The counters of the CPUs are too coarse for shorter stages. */
export const JUDGED_SECONDS_MIN = 0.5
/** From this share of the data, the load counts as having reached the storage. */
export const REACHED_MIN = 0.9

/** Operations on names that an NFS or SMB client may answer from its memory: `setattr` if it holds a delegation. */
export const CACHEABLE_OPS = ['stat', 'list', 'setattr'] as const

/** The requests that such a client has sent for each of these operations, and the `folders` that programs have read there. */
export const requestsSchema = z.object({ stat: count, list: count, setattr: count, folders: count })

export const roomSchema = z.object({
  /** The CPUs that affinity and cpuset leave to the agent, and those of its host. Null if the system doesn't say. */
  cpus: count.nullable(),
  hostCpus: count.nullable(),
  /** How busy the agent's CPUs were, with the work of other programs. Null if the system doesn't say. */
  busy: share.nullable(),
  /** The smallest quota of its control groups, in CPUs. Null if it can see none. */
  quota: amount.nullable(),
  /** Share of the time in which a quota held it back. Null if the system doesn't say. */
  throttled: share.nullable(),
  /** False if the runtime doesn't say how busy the threads were that sent requests. */
  seesThreads: z.boolean().exactOptional(),
  /** Only if its whole load had a fixed rate and reached it: no operation waited longer for its start, ms. */
  waitedMs: amount.exactOptional(),
})

const folder = text(5000)

/**
 * `fstab`: /etc/fstab lists `mountPoint`, and nothing is mounted there. `created`: the target had to be created on the root file
 * system, in a place for mounts. `empty`: the target is an empty folder in such a place.
 */
const missingMount = z.object({ sign: z.enum(['fstab', 'created', 'empty']), folder, mountPoint: folder })

/** `sync`: after `each` write, or `later`, such as at the end. Direct I/O without a sync may end in the cache of the device. */
const writeMode = z.object({ isDirect: z.boolean(), sync: z.enum(['each', 'later', 'never']) })

/** Shows whether a cache or memory may have answered in place of the storage. Results have it in the released field `reach`. */
export const cacheEvidenceSchema = z.object({
  /** `files` if any target is on a file system. `nothing`: null://. */
  on: z.enum(['files', 'objects', 'nothing']),
  /**
   * `cached`: some reads may use the page cache, and the plan doesn't empty it. `dropped`: it does, before the start. If the stage reads
   * no data, this is about its operations on names.
   */
  reads: z.enum(['direct', 'dropped', 'cached']),
  /** `each` write must reach the device before it ends, or only `some`, as with a sync at the end. */
  syncs: z.enum(['each', 'some', 'none']),
  /** The different ways in which the load writes to files. Missing if it doesn't, and before format 6. */
  writes: z.array(writeMode).max(6).exactOptional(),
  /** Of the files. Empty if the system doesn't say. */
  fileSystems: z.array(text(100)).max(8),
  /** A target whose file system or device is in memory. */
  inMemory: z.object({ folder, fileSystem: text(100) }).nullable(),
  missingMount: missingMount.nullable(),
  /** A file that the stage reads, and that has blocks which were never written. */
  hollowFile: folder.nullable(),
})

/** An agent has figures for up to this many network interfaces. */
export const INTERFACES_MAX = 32

/** A network interface. All counters are the kernel's, and include other programs. Null if the system doesn't say. */
const linkSchema = z.object({
  /** `lo` if the storage is on the agent's own host. Several together have a name such as `eth0+eth1`. */
  interface: text(600),
  /** Only a ceiling: a virtual or a shaped link may carry much less. */
  speedMbps: amount.nullable(),
  receivedBytes: count.nullable(),
  sentBytes: count.nullable(),
  receivedPackets: count.nullable(),
  sentPackets: count.nullable(),
  /** Packets that the interface dropped or found damaged, in both directions. */
  dropped: count.nullable(),
})

/** The interface of an agent's connections to the storage, or the total of several. */
export const networkSchema = z.object({
  ...linkSchema.shape,
  /** The same for all agents that share these interfaces, and so their counters. */
  id: text(700),
  /** TCP segments on all interfaces. With offloading, one sent packet is many of them. Missing up to format 5. */
  receivedSegments: count.nullable().exactOptional(),
  sentSegments: count.nullable().exactOptional(),
  /** TCP segments too. Loss on the way out causes retransmissions; after loss on the way in, segments arrive out of order. */
  retransmitted: count.nullable(),
  outOfOrder: count.nullable(),
  /** Only if the connections use several interfaces: the figures of each. */
  links: z.array(linkSchema).max(INTERFACES_MAX).exactOptional(),
  /** No connection shows that it leads to the storage. Results only keep it if its traffic matches that of the load. */
  isAssumed: z.literal(true).exactOptional(),
})

/** Returns each interface of an agent's connections. */
export function linksOf(network: NetworkUse | undefined): readonly LinkUse[] {
  return network === undefined ? [] : (network.links ?? [network])
}

/** Returns the share of its speed that the busier direction of an interface has used in this time. Null if its speed is unknown. */
export function shareOfLink({ receivedBytes, sentBytes, speedMbps }: LinkUse, seconds: number): number | null {
  return speedMbps ? (8 * Math.max(receivedBytes ?? 0, sentBytes ?? 0)) / seconds / (1e6 * speedMbps) : null
}

/** Adds interfaces up. A figure that one of them lacks is unknown. */
export function joinLinks(links: readonly LinkUse[]): LinkUse {
  const total = (key: Exclude<keyof LinkUse, 'interface'>): number | null =>
    links.some((link) => link[key] === null) ? null : sum(links, (link) => link[key] ?? 0)
  return {
    interface: links.map((link) => link.interface).join('+'),
    speedMbps: total('speedMbps'),
    receivedBytes: total('receivedBytes'),
    sentBytes: total('sentBytes'),
    receivedPackets: total('receivedPackets'),
    sentPackets: total('sentPackets'),
    dropped: total('dropped'),
  }
}

/** Sums over all requests of the mounts: they waited `queueMs` in the client, and `roundTripMs` for the network and the server. */
export const nfsSchema = z.object({ requests: count, queueMs: amount, roundTripMs: amount, retransmissions: count })

/** What a connection has agreed on with its server, such as `TLSv1.3` and `TLS_AES_128_GCM_SHA256`; `unknown` if the runtime doesn't say. */
const tlsUseSchema = z.object({ version: text(100), cipher: text(100) })

/** Gateways may differ, but hardly in more ways than this. */
const TLS_USES_MAX = 16
export const tlsSchema = z.array(tlsUseSchema).max(TLS_USES_MAX)

/** Returns each pair of TLS version and cipher once, sorted, and at most 16. */
export function distinctTls(uses: readonly TlsUse[]): TlsUse[] {
  const byName = new Map(uses.map((use) => [`${use.version} ${use.cipher}`, use]))
  const sorted = [...byName].sort(([one], [other]) => (one < other ? -1 : 1))
  return sorted.slice(0, TLS_USES_MAX).map(([, use]) => use)
}

export interface TlsUse extends Data<typeof tlsUseSchema> {}
export interface LinkUse extends Data<typeof linkSchema> {}
export interface NetworkUse extends Data<typeof networkSchema> {}
export interface NfsUse extends Data<typeof nfsSchema> {}
export interface NameRequests extends Data<typeof requestsSchema> {}
/** The CPU time that an agent had. */
export interface CpuRoom extends Data<typeof roomSchema> {}
/** How the load of an agent goes to the storage, and what is in its way. */
export interface CacheEvidence extends Data<typeof cacheEvidenceSchema> {}
export interface WriteMode extends Data<typeof writeMode> {}
export interface MissingMount extends Data<typeof missingMount> {}

/** `folder`: the URI's path without links. `marks`: what tells file systems of one type apart. */
export const mountSchema = z.object({
  uri: text(5000),
  folder: text(5000),
  mountPoint: text(5000),
  fileSystem: text(5000),
  marks: z.record(text(5000), text(5000)),
})
