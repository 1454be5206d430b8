/** What a session needs from the reader of `--servers`, and how the servers' rows reach a plan's later result folders. */

import path from 'node:path'
import type { AskedMesh } from '../../agent/control/ask-peers.ts'
import type { NodeDocument } from '../../agent/control/client-protocol.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import { joinServerFiles, type ServerGap } from '../../results/mod.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import type { MachineRow } from '../../work/machines/sample.ts'
import { say } from '../terminal/say.ts'
import { foldersOfSamePlan } from './earlier-results.ts'

/** Gets the servers' rows and gaps while the plan runs, on the leader's clock. Must not throw. */
export interface ServerWatcher {
  takeServerRow(row: MachineRow): void
  takeServerGap(gap: ServerGap): void
}

export interface ServerSession {
  readonly mesh: AskedMesh
  readonly watcher: ServerWatcher | undefined
  /** Null until the result folder exists. */
  folder(): string | null
  /** Prints a line above the progress. */
  tell(line: string): void
}

/** Reads the servers for one session. No method throws. */
export interface ServerReading {
  follow(session: ServerSession): void
  /** Gets what the followed agents tell. */
  take(document: NodeDocument, from: PeerInfo): void
  /** Reads the servers a last time, until `quit`, ends the connections, and completes the file. Later calls only wait. */
  finish(quit: AbortSignal): Promise<void>
}

/**
 * Adds the servers' rows from the other folders of the same plan beside `dir`. Only commands have these rows, and the folder of an earlier
 * command may be removed as partial. Call it before the report is written. Never rejects.
 */
export async function takeOverServerRows(dir: string): Promise<void> {
  try {
    const others = (await foldersOfSamePlan(path.dirname(dir), dir)).filter((other) => other !== path.resolve(dir))
    await joinServerFiles(dir, others)
  } catch (error) {
    say(`warning: ${dir} lacks the servers' rows of an earlier command: ${describeFailure(error).message}`)
  }
}
