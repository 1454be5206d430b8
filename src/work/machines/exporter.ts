/** Parses the text of Prometheus's node_exporter. It only looks at the series of a machine's reading, which are a small part of the text. */

import { speedIn } from './proc.ts'
import { type Cores, CPU_MODES, coreTimesOf, type MachineReading } from './reading.ts'
import type { DiskSample, LinkSample } from './sample.ts'

/** The counters of all devices, also of stacked ones. Times are Unix seconds by the server's clock. */
export interface ExporterReading extends Pick<MachineReading, 'cores' | 'links' | 'tcp' | 'disks'> {
  readonly atSeconds: number | undefined
  readonly bootSeconds: number | undefined
  /** A series comes twice, as in the answer of a proxy that joins several machines. */
  readonly hasRepeats: boolean
}

const SERIES = [
  'cpu_seconds_total',
  'disk_(?:reads_completed|writes_completed|read_bytes|written_bytes|read_time_seconds|write_time_seconds)_total',
  'network_(?:receive_bytes_total|transmit_bytes_total|speed_bytes)',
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
  const [cores, disks, links] = [new Map<string, Values>(), new Map<string, Values>(), new Map<string, Values>()]
  const machine: Values = new Map()
  let hasRepeats = false
  const put = (values: Values, key: string, value: string): void => {
    hasRepeats ||= values.has(key)
    values.set(key, Number(value))
  }

  for (const [, series = '', labels = '', value = ''] of `\n${text}`.matchAll(LINE)) {
    if (series.startsWith('cpu_')) put(valuesOf(cores, labelIn(labels, CPU)), labelIn(labels, MODE), value)
    else if (series.startsWith('disk_')) put(valuesOf(disks, labelIn(labels, DEVICE)), series, value)
    else if (series.startsWith('network_')) put(valuesOf(links, labelIn(labels, DEVICE)), series, value)
    else put(machine, series, value)
  }

  const [sent, retransmitted] = [counter(machine, 'netstat_Tcp_OutSegs'), counter(machine, 'netstat_Tcp_RetransSegs')]
  return {
    atSeconds: counter(machine, 'time_seconds') || undefined,
    bootSeconds: counter(machine, 'boot_time_seconds') || undefined,
    cores: coresOf(cores),
    // The speeds come from another collector, which may know more interfaces.
    links: ifWhole(
      [...links].filter(([, values]) => values.size > Number(values.has('network_speed_bytes'))).map(linkOf),
    ),
    tcp: ifWhole([{ sent, retransmitted }])?.[0],
    disks: ifWhole([...disks].map(diskOf)),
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

/** Other systems than Linux have fewer modes, but all have `idle`. */
function coresOf(cores: ReadonlyMap<string, Values>): Cores | undefined {
  const timesOf = (values: Values): number[] =>
    CPU_MODES.map((mode) => (values.has(mode) || mode === 'idle' ? counter(values, mode) : 0))
  const all = [...cores].map(([core, values]) => ({ core: Number(core), ...coreTimesOf(timesOf(values)) }))
  return ifWhole(all) && new Map(all.map(({ core, ...times }) => [core, times]))
}

function linkOf([name, values]: readonly [string, Values]): LinkSample {
  const speed = speedIn(String((counter(values, 'network_speed_bytes') * 8) / 1e6))
  return {
    name,
    receivedBytes: counter(values, 'network_receive_bytes_total'),
    sentBytes: counter(values, 'network_transmit_bytes_total'),
    ...(speed !== undefined && { speed }),
  }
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
