/** A made-up run that tests one rule about limits, with the results that it deserves by the manual. */

import type { Check, Verdict } from '../../../src/criteria/mod.ts'
import type { Work } from '../../results/samples.ts'

export type Results = Readonly<Record<string, Check['result']>>

export interface Claim {
  /** What happened, for the message about a mistake. */
  readonly facts: object
  readonly stage: object
  readonly errorHandling?: object
  readonly agents?: readonly string[]
  /** For each iteration, the work of each agent. */
  readonly works: readonly (readonly Work[])[]
  /** By the names of the run's checks. */
  readonly checks: Results
  readonly verdict: Verdict
  /** Default: if it has passed. */
  readonly isAccepted?: boolean
}

/** The verdict of a run that has no other trouble. */
export function verdictOf(checks: Results): Verdict {
  return Object.values(checks).every((result) => result === 'held') ? 'passed' : 'not_met'
}

export const heldIf = (isMet: boolean): Check['result'] => (isMet ? 'held' : 'broken')

/** The stage's key, and what agent `a` reports about that command. */
export function faultAt(atMs: number) {
  return {
    during: [{ at: `${atMs}ms`, name: 'fault', command: './restart.sh', on: 'a' }],
    actions: [{ name: 'fault', atMs, ms: 1, exitCode: 0, reason: '' }],
  }
}
