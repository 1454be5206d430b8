/** What a diagnosis can find, as data. Pure. */

import type { Bottleneck } from '../../criteria/mod.ts'
import type { HostSample } from '../checks/hosts/load-iterations.ts'
import type { Speed } from './trials.ts'

/** Each reason has one `cause` in summary.json, and one sentence. */
export const CAUSE_OF = {
  quota: 'host',
  cpu: 'host',
  hostFails: 'host',
  fullLink: 'link',
  loss: 'link',
  link: 'link',
  endpoint: 'endpoint',
  endpointFails: 'endpoint',
  path: 'path',
  pathFails: 'path',
  shared: 'shared',
  sharedHere: 'shared',
  clients: 'clients',
  unconfirmed: 'unknown',
  hostUnsure: 'unknown',
  lossUnsure: 'unknown',
  endpointUnsure: 'unknown',
  pathUnsure: 'unknown',
  cpuUnsure: 'unknown',
  twoHosts: 'unknown',
  oneMachine: 'unknown',
  ownDisk: 'unknown',
  ownServer: 'unknown',
  faster: 'unknown',
  oneHost: 'unknown',
  cpusFull: 'unknown',
  between: 'unknown',
  varies: 'unknown',
  errors: 'unknown',
  cache: 'unknown',
  nothing: 'unknown',
  lost: 'unknown',
} as const satisfies Readonly<Record<string, Bottleneck['cause']>>

export type Reason = keyof typeof CAUSE_OF

export interface Finding {
  readonly reason: Reason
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
  /** Has the evidence of the first agent. */
  readonly sample?: HostSample | undefined
}

/** By agent: the name of its host. */
export type Machines = ReadonlyMap<string, string>

/** Counts the different hosts that the agents of these samples run on. */
export function countMachines(samples: readonly HostSample[], machines: Machines): number {
  return new Set(samples.map(({ name }) => machines.get(name) ?? name)).size
}
