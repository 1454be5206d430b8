/** Copies the logs of a replay into the folders of the peers on their hosts. They go with those folders. */

import type { Readable } from 'node:stream'
import { broughtPath, logForHosts } from '../../../io/mod.ts'
import { HostError } from '../../../shared/system/host-error.ts'
import { type Host, whyFailed } from './host.ts'

/** The file `$1` only gets its name when it is whole. */
const WRITE = 'umask 077; mkdir -p "${1%/*}" && cat > "$1.part" && mv "$1.part" "$1"'

/** The rows of the logs that this machine has. */
export class BroughtLogs {
  readonly #logs: ReadonlyMap<string, () => Readable>

  /** Reads the logs at these full paths. Throws IoError BAD_LOG. */
  static async read(logs: readonly string[]): Promise<BroughtLogs> {
    return new BroughtLogs(new Map(await Promise.all(logs.map(async (log) => [log, await logForHosts(log)] as const))))
  }

  constructor(logs: ReadonlyMap<string, () => Readable>) {
    this.#logs = logs
  }

  /** Call it before the peer starts. Throws HostError PEER_NOT_STARTED. */
  async copyTo(host: Host, peerFolder: string): Promise<void> {
    for (const [log, open] of this.#logs) {
      const copied = await host.run(WRITE, [`${peerFolder}/${broughtPath(log)}`], open())
      if (copied.code !== 0)
        throw new HostError('PEER_NOT_STARTED', host.target, `cannot copy ${log}: ${whyFailed(copied)}`)
    }
  }
}
