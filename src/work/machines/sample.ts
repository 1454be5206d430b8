/** What a machine did between two readings of its counters. Clients and servers have the same sample. A part that is missing is unknown. */

export interface CpuSample {
  readonly cores: number
  /** The time in which the cores worked, added up. Waiting for a disk is idle time. */
  readonly busySeconds: number
  /** The share of the time in which the busiest core worked, 0..1. */
  readonly busiestCore: number
}

/** An interface. A bond or a bridge and its members count once. */
export interface LinkSample {
  readonly name: string
  readonly receivedBytes: number
  readonly sentBytes: number
  /** Bytes per second in each direction. */
  readonly speed?: number
}

/** All TCP traffic of the machine, in segments. */
export interface TcpSample {
  readonly sent: number
  readonly retransmitted: number
}

/** A disk. A stacked device and its members count once. */
export interface DiskSample {
  readonly name: string
  readonly reads: number
  readonly writes: number
  readonly readBytes: number
  readonly writtenBytes: number
  /** The times of all reads, added up. */
  readonly readMs: number
  /** The times of all writes, added up. */
  readonly writeMs: number
}

/** The requests to the NFS mounts that hold the target. */
export interface NfsSample {
  readonly requests: number
  /** Their round trips, added up. */
  readonly roundTripMs: number
}

export interface MachineSample {
  /** The time between the two readings. */
  readonly seconds: number
  readonly cpu?: CpuSample
  readonly links?: readonly LinkSample[]
  readonly tcp?: TcpSample
  readonly disks?: readonly DiskSample[]
  readonly nfs?: NfsSample
}

/** A machine's sample with its place in the run. */
export interface MachineRow {
  /** The machine's name. */
  readonly name: string
  /** When the sample ends, in milliseconds since 1970. */
  readonly endedAt: number
  readonly sample: MachineSample
}
