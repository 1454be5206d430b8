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
