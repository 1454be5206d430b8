/** Parses the text of Prometheus's node_exporter. It only looks at the series of a machine's reading, which are a small part of the text. */

import { sum } from '../../shared/numbers.ts'
import { speedIn } from './proc.ts'
import { type Cores, CPU_MODES, coreTimesOf, type MachineReading } from './reading.ts'
import type { DiskSample, LinkSample } from './sample.ts'
import { areOtherLinks, type DeviceFacts, type LinkKind, NO_FACTS } from './stacks.ts'

/** The counters of all devices, also of stacked ones. Times are Unix seconds by the server's clock. */
export interface ExporterReading extends Pick<MachineReading, 'cores' | 'links' | 'tcp' | 'disks'> {
  readonly atSeconds: number | undefined
  readonly bootSeconds: number | undefined
  /** For `countedOnce`. */
  readonly facts: DeviceFacts
  /** Its counters and its /sys are those of different interfaces, as in a container without the host's network. `links` is then unknown. */
  readonly hasOtherLinks: boolean
  /** A series comes twice, as in the answer of a proxy that joins several machines. */
  readonly hasRepeats: boolean
}

const SERIES = [
  'cpu_seconds_total',
  'disk_(?:reads_completed|writes_completed|read_bytes|written_bytes|read_time_seconds|write_time_seconds)_total',
  'network_(?:receive|transmit)_bytes_total',
  'network_(?:speed_bytes|iface_id|iface_link|flags|protocol_type|address_assign_type)',
  'netstat_Tcp_(?:OutSegs|RetransSegs)',
  '(?:boot_)?time_seconds',
]

/**
 * A name, labels, a value, and perhaps a timestamp. A line without its break may have lost digits. The limits of length keep the time
 * linear for any text.
 */
const LINE = new RegExp(
  `\\nnode_(${SERIES.join('|')})(?:\\{([^\\n]{0,2000})\\})?[ \\t]{1,100}(\\S{1,100})(?:[ \\t][ \\t\\d-]{0,100})?(?=\\r?\\n)`,
  'g',
)

const labelPattern = (name: string): RegExp => new RegExp(`(?:^|[, ])${name}="((?:[^"\\\\]|\\\\.)*)"`)
const [CPU, MODE, DEVICE] = [labelPattern('cpu'), labelPattern('mode'), labelPattern('device')]
const labelIn = (labels: string, pattern: RegExp): string => pattern.exec(labels)?.[1] ?? ''

/** The values of one core, disk or interface, by their mode or series. */
type Values = Map<string, number>

/** Returns the counters in node_exporter's text. A part is unknown if one of its series is missing or isn't a number. */
export function exporterReadingIn(text: string): ExporterReading {
  const [cores, disks] = [new Map<string, Values>(), new Map<string, Values>()]
  // The counters of interfaces come from the exporter's own network, and all else about them from /sys.
  const [links, inSys] = [new Map<string, Values>(), new Map<string, Values>()]
  const machine: Values = new Map()
  let hasRepeats = false
  const put = (values: Values, key: string, value: string): void => {
    hasRepeats ||= values.has(key)
    values.set(key, Number(value))
  }

  for (const [, series = '', labels = '', value = ''] of `\n${text}`.matchAll(LINE)) {
    if (series.startsWith('cpu_')) put(valuesOf(cores, labelIn(labels, CPU)), labelIn(labels, MODE), value)
    else if (series.startsWith('disk_')) put(valuesOf(disks, labelIn(labels, DEVICE)), series, value)
    else if (series.startsWith('network_'))
      put(valuesOf(series.endsWith('_total') ? links : inSys, labelIn(labels, DEVICE)), series, value)
    else put(machine, series, value)
  }

  const [sent, retransmitted] = [counter(machine, 'netstat_Tcp_OutSegs'), counter(machine, 'netstat_Tcp_RetransSegs')]
  const facts = factsOf(inSys)
  const hasOtherLinks = areOtherLinks(new Set(links.keys()), new Set(inSys.keys()), facts)
  return {
    atSeconds: counter(machine, 'time_seconds') || undefined,
    bootSeconds: counter(machine, 'boot_time_seconds') || undefined,
    cores: coresOf(cores),
    links: hasOtherLinks ? undefined : ifWhole([...links].map(linkOf)),
    tcp: ifWhole([{ sent, retransmitted }])?.[0],
    disks: ifWhole([...disks].map(diskOf)),
    facts,
    hasOtherLinks,
    hasRepeats,
  }
}

function valuesOf(devices: Map<string, Values>, name: string): Values {
  return devices.getOrInsertComputed(name, () => new Map())
}

/** Not a number if it is missing, negative or infinite. */
function counter(values: Values, key: string): number {
  const value = values.get(key) ?? Number.NaN
  return value >= 0 && Number.isFinite(value) ? value : Number.NaN
}

/** Undefined unless there are parts, and all of them have all their numbers. */
function ifWhole<Part extends object>(parts: readonly Part[]): readonly Part[] | undefined {
  const isWhole = (part: Part): boolean => Object.values(part).every((value) => !Number.isNaN(value))
  return parts.length > 0 && parts.every(isWhole) ? parts : undefined
}

/** Linux also has a guest's time in `user` and `nice`. */
const KNOWN_MODES: ReadonlySet<string> = new Set([...CPU_MODES, 'guest', 'guest_nice'])

/** All systems have the mode `idle`. A mode that Linux lacks is work of the kernel, like FreeBSD's `interrupt`. */
function coresOf(cores: ReadonlyMap<string, Values>): Cores | undefined {
  const timesOf = (values: Values): number[] => {
    const others = sum([...values.keys()], (mode) => (KNOWN_MODES.has(mode) ? 0 : counter(values, mode)))
    const timeIn = (mode: string): number => (values.has(mode) || mode === 'idle' ? counter(values, mode) : 0)
    return CPU_MODES.map((mode) => timeIn(mode) + (mode === 'system' ? others : 0))
  }
  const all = [...cores].map(([core, values]) => ({ core: Number(core), ...coreTimesOf(timesOf(values)) }))
  return ifWhole(all) && new Map(all.map(({ core, ...times }) => [core, times]))
}

function linkOf([name, values]: readonly [string, Values]): LinkSample {
  return {
    name,
    receivedBytes: counter(values, 'network_receive_bytes_total'),
    sentBytes: counter(values, 'network_transmit_bytes_total'),
  }
}

/** Linux's numbers for `flags`, `type` and `addr_assign_type` in /sys/class/net. */
const FLAG = { bond: 0x400, bondMember: 0x800 }
const PROTOCOL = { ethernet: 1, infiniBand: 32 }
const PERMANENT_ADDRESS = 0

function factsOf(inSys: ReadonlyMap<string, Values>): DeviceFacts {
  const linkKinds = new Map<string, LinkKind>()
  const speeds = new Map<string, number>()
  for (const [name, values] of inSys) {
    const kind = kindOf(values)
    if (kind !== undefined) linkKinds.set(name, kind)

    // A bridge or a tap looks like a card whose address was changed. So such an interface may count, but its speed may be made up.
    const isUnsure = kind === undefined && values.has('network_address_assign_type')
    const speed = speedIn(String((counter(values, 'network_speed_bytes') * 8) / 1e6))
    if (speed !== undefined && !isUnsure) speeds.set(name, speed)
  }
  return { ...NO_FACTS, linkKinds, speeds }
}

/** The exporter doesn't say which interfaces have a device. Undefined if its other series don't tell either. */
function kindOf(values: Values): LinkKind | undefined {
  const flags = values.get('network_flags') ?? 0
  const protocol = values.get('network_protocol_type') ?? PROTOCOL.ethernet
  if (flags & FLAG.bond) return 'stacked'
  if (protocol === PROTOCOL.infiniBand) return 'card'

  // A veth has the index of its other end here, and a VLAN that of its card.
  const leadsToAnother = values.get('network_iface_link') !== values.get('network_iface_id')
  if (leadsToAnother || protocol !== PROTOCOL.ethernet) return 'virtual'
  return flags & FLAG.bondMember || values.get('network_address_assign_type') === PERMANENT_ADDRESS ? 'card' : undefined
}

function diskOf([name, values]: readonly [string, Values]): DiskSample {
  return {
    name,
    reads: counter(values, 'disk_reads_completed_total'),
    writes: counter(values, 'disk_writes_completed_total'),
    readBytes: counter(values, 'disk_read_bytes_total'),
    writtenBytes: counter(values, 'disk_written_bytes_total'),
    readMs: Math.round(1000 * counter(values, 'disk_read_time_seconds_total')),
    writeMs: Math.round(1000 * counter(values, 'disk_write_time_seconds_total')),
  }
}
