/** What the two routes to a server have in common. */

import type { MachineReading } from '../../../work/machines/reading.ts'

/** node_exporter's text has about 1 MiB on a machine with 512 cores and 200 disks. */
export const REPLY_BYTES_MAX = 8 * 1024 * 1024
export const TOO_LARGE = `its reply has more than ${REPLY_BYTES_MAX / 2 ** 20} MiB`

/** The counters of a server, with each stacked device counted once. */
export interface Reply extends Omit<MachineReading, 'atSeconds'> {
  /** By a clock of the server, if it tells one. */
  readonly atSeconds: number | undefined
  /** The size of the text. */
  readonly bytes: number
  /** What the user should know about its figures. Each follows the server's name. */
  readonly warnings?: readonly string[]
}

export interface Source {
  /** Logs in, if that is needed. It is separate because it may take much longer than a reading. Throws like `read`. */
  connect(signal: AbortSignal): Promise<void>
  /** Reads the counters once. Throws an error whose message says why it couldn't, or the reason of `signal`. */
  read(signal: AbortSignal): Promise<Reply>
  /** Ends all that runs for this server, here and there. Never rejects. */
  close(): Promise<void>
}
