/** Parses the text of Linux's counters in /proc. Lines that aren't what the kernel writes are skipped. */

import { unescaped } from '../../shared/mount-table.ts'
import type { NameRequests, NfsUse } from '../results/evidence.ts'
import { type Cores, type CoreTimes, coreTimesOf } from './reading.ts'
import type { DiskSample, LinkSample, TcpSample } from './sample.ts'

/** /proc/diskstats counts in these, whatever the size of a disk's sectors. */
const SECTOR_BYTES = 512

/** Parses /proc/stat. */
export function coresIn(stat: string): Cores {
  const cores = new Map<number, CoreTimes>()
  for (const [, core, times = ''] of stat.matchAll(/^cpu(\d+) +(\d[\d ]*)$/gm)) {
    cores.set(Number(core), coreTimesOf(times.split(' ').map(Number)))
  }
  return cores
}

/** Parses /proc/net/dev: eight columns for each direction, which begin with bytes, packets, errors and drops. See proc_net(5). */
export function columnsByInterface(dev: string): Map<string, number[]> {
  const rows = [...dev.matchAll(/^ *([^\s:]+): *(\d[\d ]*)$/gm)]
  return new Map(rows.map(([, name = '', columns = '']) => [name, columns.split(/ +/).map(Number)]))
}

/** Parses /proc/net/dev into all interfaces, without their speeds. */
export function linksIn(dev: string): LinkSample[] {
  return [...columnsByInterface(dev)].flatMap(([name, { 0: receivedBytes, 8: sentBytes }]) =>
    receivedBytes === undefined || sentBytes === undefined ? [] : { name, receivedBytes, sentBytes },
  )
}

/** Converts the text of an interface's `speed` in /sys to bytes per second. Drivers that don't know it say -1, or the same without a sign. */
export function speedIn(text: string): number | undefined {
  const megabits = Number(text)
  const isKnown = megabits > 0 && megabits < 2 ** 31 && megabits !== 2 ** 16 - 1
  return isKnown ? (megabits * 1e6) / 8 : undefined
}

/**
 * Finds a counter of TCP in /proc/net/snmp or /proc/net/netstat, where each line with names is followed by a line with their values. Not a
 * number if the counter is missing.
 */
export function tcpCounter(tables: string, counter: string): number {
  const rows = (tables.match(/^Tcp.*/gm) ?? []).map((line) => line.split(' '))
  const at = rows.findIndex((names) => names.includes(counter))
  return Number(rows[at + 1]?.[rows[at]?.indexOf(counter) ?? -1])
}

/** Parses /proc/net/snmp. */
export function tcpIn(snmp: string): TcpSample | undefined {
  const [sent, retransmitted] = [tcpCounter(snmp, 'OutSegs'), tcpCounter(snmp, 'RetransSegs')]
  return sent >= 0 && retransmitted >= 0 ? { sent, retransmitted } : undefined
}

/** Parses /proc/diskstats into all block devices. /sys calls the disk `cciss/c0d0` `cciss!c0d0`, and so does the result. */
export function disksIn(diskstats: string): DiskSample[] {
  const lines = [...diskstats.matchAll(/^ *\d+ +\d+ (\S+) (.*)$/gm)]
  return lines.flatMap(([, name = '', stat = '']) => diskIn(name.replaceAll('/', '!'), stat) ?? [])
}

/** For reads and then for writes: requests, merged requests, sectors and milliseconds. */
const DISK_STAT = /^ *(\d+) +\d+ +(\d+) +(\d+) +(\d+) +\d+ +(\d+) +(\d+)/

/** Parses a disk's `stat` in /sys, which is also the end of its line in /proc/diskstats. */
export function diskIn(name: string, stat: string): DiskSample | undefined {
  const fields = DISK_STAT.exec(stat)
  if (fields === null) return undefined
  return {
    name,
    reads: Number(fields[1]),
    writes: Number(fields[4]),
    readBytes: Number(fields[2]) * SECTOR_BYTES,
    writtenBytes: Number(fields[5]) * SECTOR_BYTES,
    readMs: Number(fields[3]),
    writeMs: Number(fields[6]),
  }
}

/** The bytes and requests that an NFS mount has exchanged with its server, and the system calls of programs on it. */
export interface MountCounters extends Omit<NameRequests, 'folders'> {
  readonly read: number
  readonly written: number
  readonly opens: number
  readonly getdents: number
  readonly rpc: NfsUse
}

/** Parses /proc/self/mountstats into the counters of all NFS mounts, or only of those at these mount points. */
export function countersByMount(mountstats: string, mountPoints?: readonly string[]): Map<string, MountCounters> {
  const mounts = new Map<string, MountCounters>()
  for (const section of mountstats.split(/^(?=device )/m)) {
    const escaped = /^device \S+ mounted on (\S+) with fstype nfs4? /.exec(section)?.[1]
    if (escaped === undefined) continue
    const mountPoint = unescaped(escaped)
    if (mountPoints?.includes(mountPoint) !== false) mounts.set(mountPoint, countersOfMount(section))
  }
  return mounts
}

function countersOfMount(section: string): MountCounters {
  const lines = section.split('\n').map((line) => line.trim().split(/\s+/))
  const at = (name: string, column = 1): number => Number(lines.find(([first]) => first === `${name}:`)?.[column] ?? 0)
  // Each kind of request has a line: requests, transmissions, timeouts, bytes in each direction, ms in the queue, ms on the way.
  const kinds = lines.filter(([first = '']) => /^[A-Z][A-Z_]*:$/.test(first))
  const total = (column: number): number => kinds.reduce((sum, line) => sum + Number(line[column] ?? 0), 0)
  return {
    read: at('bytes', 5),
    written: at('bytes', 6),
    stat: at('GETATTR') + at('LOOKUP'),
    list: at('READDIR') + at('READDIRPLUS'),
    setattr: at('SETATTR'),
    opens: at('events', 5),
    getdents: at('events', 13),
    rpc: { requests: total(1), queueMs: total(6), roundTripMs: total(7), retransmissions: total(2) - total(1) },
  }
}
