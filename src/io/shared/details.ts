/** Results by endpoint, and times to the first byte. */

export interface Times {
  readonly totalNs: number
  /** Like that of OpStats, with two significant digits. */
  readonly histogram: string
}

/** From the start of a get, or from sending the last chunk of a put, to the start of the answer. */
export interface FirstByte extends Times {
  readonly op: 'get' | 'put'
}

/** Measured operations through one endpoint. */
export interface EndpointTotals {
  readonly uri: string
  /** Without errors. */
  readonly ops: number
  readonly bytes: number
  readonly errors: number
  /** Latencies. Older results don't have them. */
  readonly times?: Times
}

/** What a target is stored on. Texts are empty if the system doesn't say. */
export interface TargetStorage {
  readonly uri: string
  /** `ext4`, `nfs4`, …, or `S3`. */
  readonly fileSystem: string
  /** `/dev/sda1`, `server:/export` for network file systems, or the URL of an S3 server. */
  readonly device: string
  readonly mountPoint: string
  /** The folder didn't exist before this stage. */
  readonly created: boolean
}

/** What devices did while a stage was measured. */
export interface DeviceTraffic {
  readonly devices: readonly {
    /** The same for all agents of a host. */
    readonly id: string
    /** Bytes, for all programs of the host. */
    readonly read: number
    readonly written: number
  }[]
  /** Bytes that this agent itself has read from devices. Null if the system doesn't say. */
  readonly ownRead: number | null
}
