/** The figures of the machines as columns. Tables, comparisons and CSV files all take theirs from here. Pure. */

import { formatMicroseconds, formatPercent, formatThroughput } from '../../shared/format.ts'
import { clip } from '../../shared/width.ts'
import type { CsvValue } from '../page/csv.ts'
import type { Peak, RowFigures, Side } from './types.ts'

/** A longer name of a server is cut in a table. Sentences and CSV files have all of it. */
const NAME_COLUMNS_MAX = 32

export interface MachineColumn {
  /** Its title in CSV files, with its unit. */
  readonly key: string
  readonly side: Side
  /** Without its side. */
  readonly title: string
  readonly unit: string
  readonly format: (value: number) => string
  /** In its unit. Null if it is unknown. */
  readonly valueIn: (figures: RowFigures) => number | null
}

const formatBytesPerSecond = (value: number): string => formatThroughput(value / 2 ** 20)
const formatRatio = (value: number): string => (value < 100 ? value.toFixed(2) : value.toFixed(0))
const percentOf = (peak: Peak | null | undefined): number | null => (peak == null ? null : 100 * peak.value)

function busiestColumns(side: Side, word: string): Record<'cpu' | 'link' | 'network', MachineColumn> {
  const share = { side, unit: '%', format: (percent: number): string => formatPercent(percent / 100) }
  return {
    cpu: { ...share, key: `${word}_cpu_percent`, title: 'CPU', valueIn: (all) => percentOf(all[side]?.cpu) },
    link: { ...share, key: `${word}_link_percent`, title: 'link', valueIn: (all) => percentOf(all[side]?.link) },
    network: {
      key: `${word}_network_bytes_per_second`,
      side,
      title: 'network',
      unit: 'B/s',
      format: formatBytesPerSecond,
      valueIn: (all) => all[side]?.network?.value ?? null,
    },
  }
}

const CLIENTS = busiestColumns('clients', 'client')
const SERVERS = busiestColumns('servers', 'server')
const TIME = { unit: 'us', format: formatMicroseconds } as const
const RATE = { side: 'servers', unit: 'B/s', format: formatBytesPerSecond } as const
const RATIO = { side: 'servers', unit: '', format: formatRatio } as const

/** In the order in which they are shown. */
export const COLUMNS = {
  clientCpu: CLIENTS.cpu,
  clientLink: CLIENTS.link,
  clientNetwork: CLIENTS.network,
  nfs: {
    ...TIME,
    key: 'client_nfs_round_trip_us',
    side: 'clients',
    title: 'NFS round trip',
    valueIn: ({ clients }) => clients.nfsRoundTripUs,
  },
  serverCpu: SERVERS.cpu,
  serverLink: SERVERS.link,
  serverNetwork: SERVERS.network,
  slowestDisk: {
    ...TIME,
    key: 'server_slowest_disk_us',
    side: 'servers',
    title: 'slowest disk',
    valueIn: ({ servers }) => servers?.slowestDisk?.value ?? null,
  },
  diskRead: {
    ...RATE,
    key: 'server_disk_read_bytes_per_second',
    title: 'disk reads',
    valueIn: ({ servers }) => servers?.diskReadBytesPerSecond ?? null,
  },
  diskWritten: {
    ...RATE,
    key: 'server_disk_written_bytes_per_second',
    title: 'disk writes',
    valueIn: ({ servers }) => servers?.diskWrittenBytesPerSecond ?? null,
  },
  readsPerByte: {
    ...RATIO,
    key: 'server_disk_reads_per_byte',
    title: 'disk reads / load',
    valueIn: ({ servers }) => servers?.diskReadsPerByte ?? null,
  },
  writesPerByte: {
    ...RATIO,
    key: 'server_disk_writes_per_byte',
    title: 'disk writes / load',
    valueIn: ({ servers }) => servers?.diskWritesPerByte ?? null,
  },
  cpuPerOp: {
    ...TIME,
    key: 'server_cpu_us_per_op',
    side: 'servers',
    title: 'CPU / op',
    valueIn: ({ servers }) => servers?.cpuUsPerOp ?? null,
  },
} as const satisfies Readonly<Record<string, MachineColumn>>

export const ALL_COLUMNS: readonly MachineColumn[] = Object.values(COLUMNS)

/** Returns the text of a figure, or "-". The slowest disk has its name if it stands out: "store3 nvme2n1 9.80 ms". */
export function textIn(column: MachineColumn, figures: RowFigures): string {
  const value = column.valueIn(figures)
  if (value === null) return '-'

  const disk = column === COLUMNS.slowestDisk && !figures.servers?.hasEqualDisks ? figures.servers?.slowestDisk : null
  const names = disk == null ? [] : [disk.machine, disk.device ?? ''].map((name) => clip(name, NAME_COLUMNS_MAX))
  return [...names, column.format(value)].join(' ')
}

export type MachineCsvColumn = readonly [title: string, cellOf: (figures: RowFigures | null | undefined) => CsvValue]

/** Returns the columns that a CSV file with these rows gets: those of the clients if a row has any, and likewise those of the servers. */
export function machineCsvColumns(rows: readonly (RowFigures | null | undefined)[]): MachineCsvColumn[] {
  const known = rows.flatMap((figures) => figures ?? [])
  const hasServers = known.some(({ servers }) => servers !== null)
  const hasClients = known.some(({ clients }) => Object.values(clients).some((figure) => figure !== null))

  const numbers = ALL_COLUMNS.filter(({ side }) => (side === 'servers' ? hasServers : hasClients)).map(
    ({ key, valueIn }): MachineCsvColumn => [
      key,
      (figures) => {
        const value = figures == null ? null : valueIn(figures)
        return value === null ? null : Number(value.toFixed(6))
      },
    ],
  )
  return hasServers ? [...numbers, ...SERVER_NAMES] : numbers
}

const SERVER_NAMES: readonly MachineCsvColumn[] = [
  [
    'server_slowest_disk',
    (figures) => {
      const disk = figures?.servers?.slowestDisk
      return disk == null ? null : `${disk.machine} ${disk.device}`
    },
  ],
  ['servers_missing', (figures) => figures?.servers?.missing.map(({ name }) => name).join(' ') ?? null],
]
