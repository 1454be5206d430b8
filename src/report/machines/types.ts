/** What the machines did for one measured row, or in a window. `--json` prints it as it is: see docs/reference/json.md. Data only. */

export type Side = 'clients' | 'servers'

/** A figure, and the machine that has it. */
export interface Peak {
  readonly value: number
  readonly machine: string
  /** The interface or the disk, if the figure is about one. */
  readonly device?: string
}

/** The busiest of the clients, or of the servers. Each figure is a mean over the measured time. Null stands for what isn't known. */
export interface Busiest {
  /** The share of all its cores, 0..1. */
  readonly cpu: Peak | null
  /** The share of an interface's speed in its busier direction. Null if an interface of unknown speed may be fuller. */
  readonly link: Peak | null
  /** Bytes per second of an interface in its busier direction, whatever its speed is. */
  readonly network: Peak | null
}

export interface ClientFigures extends Busiest {
  /** The mean of all clients' requests, µs. */
  readonly nfsRoundTripUs: number | null
}

/** A server that wasn't read for all of the time. */
export interface MissingServer {
  readonly name: string
  /** The share of the time that its readings cover, 0..1. */
  readonly knownShare: number
}

/** The totals are those of all named servers. They are null unless each server has a part in them. */
export interface ServerFigures extends Busiest {
  /** The mean time for an operation, µs. Disks that were almost idle don't count. */
  readonly slowestDisk: Peak | null
  /** Several disks worked, and the slowest one doesn't stand out. */
  readonly hasEqualDisks: boolean
  readonly diskReadBytesPerSecond: number | null
  readonly diskWrittenBytesPerSecond: number | null
  /** For each byte that the load read. Null if it read none. */
  readonly diskReadsPerByte: number | null
  /** For each byte that the load wrote. Null if it wrote none. */
  readonly diskWritesPerByte: number | null
  readonly cpuUsPerOp: number | null
  readonly missing: readonly MissingServer[]
  /** The servers were read, but no reading lies within so short a time. */
  readonly isTooShort: boolean
}

export interface RowFigures {
  readonly clients: ClientFigures
  /** Null in a run without `--servers`. */
  readonly servers: ServerFigures | null
}
