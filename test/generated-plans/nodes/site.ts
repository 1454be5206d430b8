/** A real storage for one case. */

import type { Span } from '../oracle/evidence.ts'
import type { LoggedRequest, StoredObject } from '../storage.ts'

export interface ResultFolder {
  readonly agent: string
  readonly folder: string
}

export const FAULTS = ['lose', 'corrupt', 'shorten', 'zero'] as const
export type Fault = (typeof FAULTS)[number]

/** What a bucket may do without losing anything. The first two make operations fail; with the others, it is healthy. */
export type Trouble =
  'errors' | 'write only' | 'lagging listings' | 'lifecycle rule' | 'slow answers' | '500 for missing keys'

/** Returns what an object contains after a fault that doesn't lose it. */
export function damaged(contents: Buffer, fault: Exclude<Fault, 'lose'>): Buffer {
  if (fault === 'shorten') return contents.subarray(0, Math.floor(contents.length / 2))
  return fault === 'zero' ? Buffer.alloc(contents.length) : Buffer.from(contents).fill('wrong', 2000, 2100)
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
  damage(object: StoredObject, fault: Fault): void
  /** From now on, a bucket misbehaves without losing anything. A folder stays as it is. */
  makeTrouble(trouble: Trouble): void
  close(): Promise<void>
}
