/** Options and interface of tracing. */

import type { Log } from '../log.ts'
import type { Observer } from '../observer.ts'

export interface TracingOptions {
  readonly env: NodeJS.ProcessEnv
  readonly runId: string
  readonly peer: string
  /** Known once the mesh has started. */
  readonly peerId: () => string
  /** For export failures, which affect nothing else. */
  readonly log: Log
}

/** Makes spans from the log events of the node. */
export interface Tracing extends Pick<Observer, 'log' | 'meshEvent'> {
  /** Sends the remaining spans, but doesn't wait long. */
  close(): Promise<void>
}
