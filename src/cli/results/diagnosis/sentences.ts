/** The reasons that a diagnosis can find, each with its cause, its sentence and what to try next. Pure. */

import type { Bottleneck, LoadName } from '../../model/mod.ts'
import { formatRate, formatShare, formatThroughput, listed } from '../../shared/format.ts'
import type { HostSample } from './trials.ts'

export type Speed = Pick<HostSample, 'rate' | 'mibPerSecond'>

export interface Finding {
  readonly reason: Reason
  readonly agents?: string[]
  readonly endpoints?: string[]
  /** What the culprit or all hosts together reach, and what a typical host or endpoint does. */
  readonly own?: Speed
  readonly usual?: Speed
  /** How many times as slow the culprit is, or how many times as fast all hosts are as one. */
  readonly factor?: number
  readonly hosts?: number
  /** Has the evidence of the first agent. */
  readonly sample?: HostSample | undefined
}

type Phrase = 'who' | 'where' | 'own' | 'usual' | 'factor' | 'hosts' | 'quota' | 'link' | 'loss' | 'loads'

export type Reason =
  | ('quota' | 'cpu' | 'fullLink' | 'loss' | 'link' | 'endpoint' | 'path' | 'shared' | 'sharedHere' | 'clients')
  | ('unconfirmed' | 'hostUnsure' | 'lossUnsure' | 'endpointUnsure' | 'cpuUnsure')
  | ('twoHosts' | 'oneMachine' | 'faster')
  | ('ownDisk' | 'oneHost' | 'cpusFull' | 'between' | 'varies' | 'errors' | 'cache' | 'nothing' | 'lost')

const ALONE = '{own} of {loads} alone, where the others reach {usual}'
const SUM = '{hosts} agents together get {own} of {loads}, {factor} times what one gets'
const LONGER = 'Repeat the diagnosis with a longer --time, when nothing else uses the storage'

export const REASONS: Readonly<Record<Reason, { readonly cause: Bottleneck['cause']; readonly text: string }>> = {
  quota: { cause: 'host', text: `{who} is limited by its CPU quota{quota}: it gets ${ALONE}. Raise the quota` },
  cpu: {
    cause: 'host',
    text: `{who} is short of CPU time: it gets ${ALONE}. Look for other programs there, and compare its CPUs`,
  },
  fullLink: {
    cause: 'link',
    text: 'The {link} of {who} is full with {own} of {loads}. Check that this is the intended interface and speed; for more, use faster links or more hosts',
  },
  loss: {
    cause: 'link',
    text: `{who} gets ${ALONE}, and {loss} of its packets were sent again or came out of order. Check its cable, its switch port and any traffic shaping`,
  },
  link: {
    cause: 'link',
    text: `{who} gets ${ALONE}, although it has CPU time to spare. Check its way to the storage: test its link with iperf3 in both directions, and compare its routes and mounts`,
  },
  endpoint: {
    cause: 'endpoint',
    text: '{where} is {factor} times as slow as the other endpoints, for every host: {own} of {loads} instead of {usual}. Check that server and its link',
  },
  path: {
    cause: 'path',
    text: '{who} gets {own} of {loads} through {where}, where the other hosts get {usual}; its other endpoints are fine. Check the route between the two, such as one link of a bond',
  },
  shared: {
    cause: 'shared',
    text: `${SUM}. The storage, or a network that all hosts share, ends there: look at the load of its servers, disks and uplinks`,
  },
  sharedHere: {
    cause: 'shared',
    text: `${SUM}. The storage ends there, or the link of the one machine that all agents run on: repeat with --hosts to tell these apart`,
  },
  clients: {
    cause: 'clients',
    text: `${SUM}, so the storage has room. Add hosts or raise --concurrency to find its limit`,
  },
  unconfirmed: {
    cause: 'unknown',
    text: `Two measurements alone didn't confirm that {loads} are slow on {who}. ${LONGER}, with a few other hosts`,
  },
  hostUnsure: { cause: 'unknown', text: `{who} gets ${ALONE}, but that isn't clear enough to blame it. ${LONGER}` },
  lossUnsure: {
    cause: 'unknown',
    text: `On {who}, {loss} of the packets were sent again or came out of order, but its {loads} weren't slow in every measurement. ${LONGER}`,
  },
  endpointUnsure: {
    cause: 'unknown',
    text: `Through {where}, {loads} took longer, but not clearly so in every measurement and for several hosts. ${LONGER}, with three or more hosts`,
  },
  cpuUnsure: {
    cause: 'unknown',
    text: `{who} gets ${ALONE}, but the figures don't show whether its CPUs or its link are the cause. Repeat the diagnosis on idle hosts`,
  },
  twoHosts: {
    cause: 'unknown',
    text: `{who} gets {own} of {loads} alone and the other host {usual}, but two hosts can't tell which is unusual. Repeat the diagnosis with a third host`,
  },
  oneMachine: {
    cause: 'unknown',
    text: `{who} gets ${ALONE}, but it shares its machine with them. Repeat the diagnosis with one agent on each host`,
  },
  ownDisk: {
    cause: 'unknown',
    text: `{who} gets ${ALONE}, but the target is a local file system on some or all hosts. Compare their disks; if they should share one storage, check that it is mounted on each`,
  },
  faster: {
    cause: 'unknown',
    text: 'Most hosts get {usual} of {loads} alone, but {own} are possible on {who}. Compare their links and mounts, or repeat the diagnosis with more of the faster hosts',
  },
  oneHost: {
    cause: 'unknown',
    text: "One host gets {own} of {loads}, but can't tell whether it or the storage is the limit. Repeat the diagnosis with three or more --hosts",
  },
  cpusFull: {
    cause: 'unknown',
    text: `${SUM}, but they may have been short of CPU time. Repeat the diagnosis on --hosts that are separate and idle machines`,
  },
  between: {
    cause: 'unknown',
    text: `${SUM}, so the storage may be close to its limit. Repeat the diagnosis with more hosts or a higher --concurrency`,
  },
  varies: {
    cause: 'unknown',
    text: `All hosts together got {own} of {loads} once, and {usual} the other time. ${LONGER}`,
  },
  errors: {
    cause: 'unknown',
    text: 'Too many {loads} failed to compare any rates. Remove the cause of these errors, and repeat the diagnosis',
  },
  cache: {
    cause: 'unknown',
    text: 'The hosts answered {loads} from their own caches. Turn these caches off, and repeat the diagnosis',
  },
  nothing: { cause: 'unknown', text: `Hardly any {loads} ended in time. ${LONGER}` },
  lost: {
    cause: 'unknown',
    text: 'The diagnosis lost {who}, so its answer is only about the other hosts. Repeat it when all are back',
  },
}

/** Small reads are counted, and large operations weighed. */
export function speedText(load: LoadName | undefined, { rate, mibPerSecond }: Speed): string {
  return load === 'small-reads' ? `${formatRate(rate)} ops/s` : formatThroughput(mibPerSecond)
}

/** The figures of the finding are those of the first load. */
export function sentenceOf(finding: Finding, loads: readonly LoadName[]): string {
  const { reason, agents = [], endpoints = [], own, usual, factor = 1, hosts, sample } = finding
  const { speedMbps, interface: device } = sample?.network ?? {}
  const mbps = speedMbps ?? 0
  const words = loads.map((load) => load.replace('-', ' '))
  const phrases: Record<Phrase, string> = {
    who: listed(agents),
    where: listed(endpoints),
    own: own === undefined ? '' : speedText(loads[0], own),
    usual: usual === undefined ? '' : speedText(loads[0], usual),
    factor: Number.isFinite(factor) ? factor.toFixed(factor < 9.95 ? 1 : 0) : 'many',
    hosts: String(hosts),
    quota: sample?.quota == null ? '' : ` of ${Number(sample.quota.toFixed(2))} cores`,
    link: `${mbps < 1000 ? `${mbps} Mb/s` : `${mbps / 1000} Gb/s`} link (${device})`,
    loss: formatShare(sample?.loss ?? 0),
    loads: own === undefined ? words.join(' and ') : (words[0] ?? ''),
  }
  return REASONS[reason].text.replace(/\{(\w+)\}/g, (_, name: Phrase) => phrases[name])
}
