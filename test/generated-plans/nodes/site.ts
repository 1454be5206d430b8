/** A real storage for one case. */

import type { Span } from '../oracle/evidence.ts'
import type { LoggedRequest, StoredObject } from '../storage.ts'

export interface ResultFolder {
  readonly agent: string
  readonly folder: string
}

export interface Site {
  /** Replaces the made-up folder and gateways in a plan's text, and keeps its lines. */
  localize(yaml: string): string
  /** The agent's `--endpoint`. */
  endpointOf(agent: string): string | null
  begin(sequence: number): void
  snapshot(): StoredObject[]
  /** Resolves when a part of the running iteration's work is probably done. */
  underWay(): Promise<void>
  /** `iterations`: their names, in order. */
  readLog(results: readonly ResultFolder[], iterations: readonly string[]): LoggedRequest[]
  /** When each request was in flight. */
  readSpans(results: readonly ResultFolder[], iterations: readonly string[]): readonly Span[]
  /** Plants a fault, which no log shows. */
  damage(object: StoredObject, fault: 'lose' | 'corrupt'): void
  close(): Promise<void>
}
