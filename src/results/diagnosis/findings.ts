/** What a diagnosis can find, as data. Pure. */

import { type Bottleneck, type BottleneckCode, type Doubt, rowOf } from '../../criteria/mod.ts'
import type { LinkUse } from '../../work/results/evidence.ts'
import type { HostSample } from '../checks/hosts/load-iterations.ts'
import type { Speed } from './trials.ts'

/** The code of a bottleneck, or why none can be named. */
export type Reason = BottleneckCode | Doubt

/** Tells whether a reason only says why the bottleneck is unknown. */
export function isDoubt(reason: Reason): reason is Doubt {
  return rowOf(reason) === undefined
}

/** Returns the `cause` that summary.json has for a reason. */
export function stableCauseOf(reason: Reason): Bottleneck['cause'] {
  return rowOf(reason)?.bottleneck?.diagnosis ?? 'unknown'
}

export interface Diagnosed {
  readonly reason: Reason
  /** Of a full storage. `shared_here`: all agents ran on one machine. */
  readonly sign?: 'shared' | 'shared_here'
  readonly agents?: string[]
  readonly endpoints?: string[]
  /** What the culprit or all hosts together reach, and what a healthy host or endpoint does. */
  readonly own?: Speed
  readonly usual?: Speed
  /** `own` is from an iteration of all hosts, because a slow endpoint held each host back in its own turn. */
  readonly isInCompany?: boolean
  /** How many times as slow the culprit is, or how many times as fast all hosts are as one. */
  readonly factor?: number
  readonly hosts?: number
  /** Of the packets that were lost, or of the attempts that failed. */
  readonly share?: number
  /** The most frequent error. */
  readonly error?: string | undefined
  /** The interfaces that were full. */
  readonly link?: LinkUse | undefined
  /** Has the evidence of the first agent. */
  readonly sample?: HostSample | undefined
}

/** By agent: the name of its host. */
export type Machines = ReadonlyMap<string, string>

/** Counts the different hosts that the agents of these samples run on. */
export function countMachines(samples: readonly HostSample[], machines: Machines): number {
  return new Set(samples.map(({ name }) => machines.get(name) ?? name)).size
}
