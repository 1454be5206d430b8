/** A real storage for one case. */

import type { LoggedRequest, StoredObject } from '../storage.ts'

export interface Site {
  /** Replaces the made-up folder and gateways in a plan's text, and keeps its lines. */
  localize(yaml: string): string
  /** The agent's `--endpoint`. */
  endpointOf(agent: string): string | null
  begin(sequence: number): void
  snapshot(): StoredObject[]
  /** Resolves when a part of the running iteration's work is probably done. */
  underWay(): Promise<void>
  /** `results`: the result folder of each agent. `iterations`: their names, in order. */
  readLog(results: ReadonlyMap<string, string>, iterations: readonly string[]): LoggedRequest[]
  /** Plants a fault, which no log shows. */
  damage(object: StoredObject, fault: 'lose' | 'corrupt'): void
  close(): Promise<void>
}
