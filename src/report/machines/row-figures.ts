/** Turns the sums of the machines and the work of the load into the figures of a row. Pure. */

import { medianOf, sum } from '../../shared/numbers.ts'
import {
  figuresOf,
  type MachineFigure,
  msPerOperation,
  operationsOf,
  workingDisks,
} from '../../work/machines/figures.ts'
import type { MachineSample } from '../../work/machines/sample.ts'
import { isLoopback } from '../../work/machines/stacks.ts'
import type { MachineTally, TalliedMachine } from './tally.ts'
import type { Busiest, MissingServer, Peak, RowFigures, ServerFigures } from './types.ts'

/** A server is missing if its readings lack more than this time and this share. Less than that is the jitter of a reading. */
const GAP_SECONDS_MIN = 0.9
const GAP_SHARE_MIN = 0.01
/** If this share of a server's time is known, its mean rates stand for the rest. */
export const KNOWN_SHARE_MIN = 0.5
/** The slowest disk stands out if it takes this many times as long as the median of the others. */
const STANDS_OUT_FACTOR = 2
/** The counters of a link lack some framing. */
const FULL_LINK_SHARE = 0.9

/** What the load did in the time of a tally. */
export interface LoadDone {
  readonly ops: number
  /** Null if the load also moved data that it didn't count, as in a copy within the storage. */
  readonly bytes: Readonly<Record<'read' | 'written', number>> | null
}

/** `load`: null if some of its work is unknown. `servers`: all that `--servers` named. */
export function rowFiguresOf(tally: MachineTally, load: LoadDone | null, servers: readonly string[]): RowFigures {
  const clients = [...tally.sums.clients.values()]
  const requests = sum(clients, ({ nfs }) => nfs.requests)
  const nfsRoundTripUs = divided(1000 * sum(clients, ({ nfs }) => nfs.roundTripMs), requests)

  return {
    clients: { ...busiestOf(tally.machinesOf('clients')), nfsRoundTripUs },
    servers: servers.length === 0 ? null : serverFiguresOf(tally, load, servers),
  }
}

function serverFiguresOf(tally: MachineTally, load: LoadDone | null, names: readonly string[]): ServerFigures {
  const machines = tally.machinesOf('servers')
  const missing = missingIn(tally, names)
  const hasAll = missing.every(({ knownShare }) => knownShare >= KNOWN_SHARE_MIN)

  const totalOf = (amountIn: (sample: MachineSample) => number | undefined): number | null => {
    const amounts = machines.flatMap(({ sample }) => amountIn(sample) ?? [])
    return hasAll && amounts.length === names.length ? sum(amounts) : null
  }
  const read = totalOf(({ disks }) => disks && sum(disks, ({ readBytes }) => readBytes))
  const written = totalOf(({ disks }) => disks && sum(disks, ({ writtenBytes }) => writtenBytes))
  const cpuUs = totalOf(({ cpu }) => cpu && 1e6 * cpu.busySeconds)

  const disks = workingDisksOf(machines)
  const missingNames = new Set(missing.map(({ name }) => name))
  return {
    ...busiestOf(machines),
    slowestDisk: highest(disks),
    hasEqualDisks: areEqual(disks),
    diskReadBytesPerSecond: divided(read, tally.seconds),
    diskWrittenBytesPerSecond: divided(written, tally.seconds),
    diskReadsPerByte: divided(read, load?.bytes?.read),
    diskWritesPerByte: divided(written, load?.bytes?.written),
    cpuUsPerOp: divided(cpuUs, load?.ops),
    missing,
    isTooShort: [...tally.sums.servers].some(([name, { seconds }]) => seconds === 0 && !missingNames.has(name)),
  }
}

function missingIn({ sums, seconds }: MachineTally, names: readonly string[]): MissingServer[] {
  const allowed = Math.min((1 - KNOWN_SHARE_MIN) * seconds, Math.max(GAP_SECONDS_MIN, GAP_SHARE_MIN * seconds))

  return names.flatMap((name) => {
    const covered = sums.servers.get(name)?.coveredSeconds ?? 0
    return seconds - covered > allowed ? { name, knownShare: covered / seconds } : []
  })
}

function busiestOf(machines: readonly TalliedMachine[]): Busiest {
  const rates = machines.flatMap(({ name: machine, sample: { seconds, links = [] } }) =>
    links.map(({ name, receivedBytes, sentBytes }) => ({
      value: Math.max(receivedBytes, sentBytes) / seconds,
      machine,
      device: name,
    })),
  )
  return { cpu: highest(peaksOf(machines, 'cpu')), link: fullestLinkOf(machines), network: highest(rates) }
}

/** A link whose share is unknown may be the fullest. So a known one only stands for all if it is full, or if no other is unknown. */
function fullestLinkOf(machines: readonly TalliedMachine[]): Peak | null {
  const shares = peaksOf(machines, 'link')
  const fullest = highest(shares)
  const linked = machines.filter(({ sample: { cpu, links } }) =>
    links ? !links.every(({ name }) => isLoopback(name)) : cpu,
  )
  return fullest !== null && (fullest.value >= FULL_LINK_SHARE || shares.length >= linked.length) ? fullest : null
}

/** Returns one figure of each machine that has it. */
export function peaksOf(machines: readonly TalliedMachine[], figure: MachineFigure): Peak[] {
  return machines.flatMap(({ name, sample }) => {
    const known = figuresOf(sample)[figure]
    return known === undefined ? [] : { ...known, machine: name }
  })
}

/** `value` is its mean time for an operation, µs. */
export interface DiskUse extends Required<Peak> {
  readonly ops: number
  readonly bytesPerOp: number
  /** The share of its operations that were reads. */
  readonly readShare: number
}

/** Returns the disks that take part in the work of all these machines. The only disk of a gateway doesn't, if it only gets a log. */
export function workingDisksOf(machines: readonly TalliedMachine[]): DiskUse[] {
  const all = machines.flatMap(({ name, sample }) => (sample.disks ?? []).map((disk) => [disk, name] as const))
  const machineOf = new Map(all)

  return workingDisks({ seconds: machines[0]?.sample.seconds ?? 0, disks: [...machineOf.keys()] }).map((disk) => {
    const ops = operationsOf(disk)
    return {
      value: 1000 * msPerOperation(disk),
      machine: machineOf.get(disk) ?? '',
      device: disk.name,
      ops,
      bytesPerOp: (disk.readBytes + disk.writtenBytes) / ops,
      readShare: disk.reads / ops,
    }
  })
}

function areEqual(disks: readonly DiskUse[]): boolean {
  const [slowest = 0, ...others] = disks.map(({ value }) => value).sort((a, b) => b - a)
  return others.length > 0 && slowest <= STANDS_OUT_FACTOR * medianOf(others)
}

/** Returns the highest of these, with only the fields of a peak. */
function highest(all: readonly Peak[]): Peak | null {
  if (all.length === 0) return null

  const { value, machine, device } = all.reduce((top, one) => (one.value > top.value ? one : top))
  return { value, machine, ...(device !== undefined && { device }) }
}

function divided(amount: number | null, by = 0): number | null {
  return amount !== null && by > 0 ? amount / by : null
}
