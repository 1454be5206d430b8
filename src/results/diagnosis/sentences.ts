/** The sentences of a diagnosis: what was found, and what to try next. Pure. */

import type { LoadName } from '../../criteria/mod.ts'
import { formatRate, formatShare, formatThroughput, listed } from '../../shared/format.ts'
import { fillIn } from '../../work/results/cause-row.ts'
import type { Finding, Reason } from './findings.ts'
import type { Speed } from './trials.ts'

const ALONE = '{own} of {loads}{alone}, where the others reach {usual}'
const SUM = '{hosts} agents together get {own} of {loads}, {factor} times what one gets'
const LONGER = 'Repeat the diagnosis with a longer --time, when nothing else uses the storage'

const SENTENCES: Readonly<Record<Reason, string>> = {
  quota: `{who} is limited by its CPU quota{quota}: it gets ${ALONE}. Raise the quota`,
  cpu: `{who} is short of CPU time: it gets ${ALONE}. Look for other programs there, and compare its CPUs`,
  fullLink:
    'The {link} of {who} is full with {own} of {loads}. Check that this is the intended interface and speed; for more, use faster links or more hosts',
  loss: `{who} gets ${ALONE}, and {share} of its packets were sent again or came out of order. Check its cable, its switch port and any traffic shaping`,
  link: `{who} gets ${ALONE}, although it has CPU time to spare. Check its way to the storage: test its link with iperf3 in both directions, and compare its routes and mounts`,
  endpoint:
    '{where} is {factor} times as slow as the other endpoints, for every host: {own} of {loads} instead of {usual}. Check that server and its link',
  path: '{who} gets {own} of {loads} through {where}, where the other hosts get {usual}; its other endpoints are fine. Check the route between the two, such as one link of a bond',
  hostFails:
    '{share} of the attempts of {who} failed, while other hosts worked{error}. Check its mounts, credentials, clock and link',
  endpointFails:
    '{share} of the attempts at {where} failed, while other endpoints worked{error}. Check that server and its log',
  pathFails:
    '{share} of the attempts of {who} at {where} failed, while other hosts and its other endpoints worked{error}. Check the route and any firewall between the two',
  shared: `${SUM}. The storage, or a network that all hosts share, ends there: look at the load of its servers, disks and uplinks`,
  sharedHere: `${SUM}. The storage ends there, or the link of the one machine that all agents run on: repeat with --hosts to tell these apart`,
  clients: `${SUM}. Add hosts or raise --concurrency to find the storage's limit`,
  unconfirmed: `On {who}, {loads} were slow too, but there were too many suspects to measure each alone. Repeat the diagnosis with these and a few healthy hosts`,
  hostUnsure: `{who} gets ${ALONE}, but that isn't clear enough to blame it. ${LONGER}`,
  lossUnsure: `On {who}, {share} of the packets were sent again or came out of order, but its {loads} weren't slow in every measurement. ${LONGER}`,
  endpointUnsure: `Through {where}, {loads} took longer, but not clearly so in every measurement and for several hosts. ${LONGER}, with three or more hosts`,
  pathUnsure: `On {who}, {loads} took longer through {where}, but not clearly so in every measurement. ${LONGER}`,
  cpuUnsure: `{who} gets ${ALONE}, but the figures don't show whether its CPUs or its link are the cause. Repeat the diagnosis on idle hosts`,
  twoHosts: `{who} gets {own} of {loads}{alone} and the other host {usual}, but two hosts can't tell which is unusual. Repeat the diagnosis with a third host`,
  oneMachine: `{who} gets ${ALONE}, but it shares its machine with them. Repeat the diagnosis with one agent on each host`,
  ownDisk: `{who} gets ${ALONE}, but the target is a local file system on some or all hosts. Compare their disks; if they should share one storage, check that it is mounted on each`,
  ownServer: `{who} gets ${ALONE}, but the storage runs on those hosts themselves. Repeat the diagnosis without them`,
  faster:
    'Most hosts get {usual} of {loads} alone, but {own} are possible on {who}. Compare their links and mounts, or repeat the diagnosis with more of the faster hosts',
  oneHost:
    "One host gets {own} of {loads}, but can't tell whether it or the storage is the limit. Repeat the diagnosis with three or more --hosts",
  cpusFull: `${SUM}, but they may have been short of CPU time. Repeat the diagnosis on --hosts that are separate and idle machines`,
  between: `${SUM}, so the storage may be close to its limit. Repeat the diagnosis with more hosts or a higher --concurrency`,
  varies: `All hosts together got {own} of {loads} once, and {usual} the other time. ${LONGER}`,
  errors: 'Too many {loads} failed to compare any rates. Remove the cause of these errors, and repeat the diagnosis',
  cache: 'The hosts answered {loads} from their own caches. Turn these caches off, and repeat the diagnosis',
  nothing: `Hardly any {loads} ended in time. ${LONGER}`,
  lost: 'The diagnosis lost {who}, so its answer is only about the other hosts. Repeat it when all are back',
}

/** Formats the speed of a load of a diagnosis: as ops/s for small reads, and as throughput for the other loads. */
export function speedText(load: LoadName | undefined, { rate, mibPerSecond }: Speed): string {
  return load === 'small-reads' ? `${formatRate(rate)} ops/s` : formatThroughput(mibPerSecond)
}

/**
 * Returns the text that tells the user what a diagnosis has found, and what to try next. The figures of the finding are those of the first
 * load.
 */
export function sentenceOf(finding: Finding, loads: readonly LoadName[]): string {
  const { reason, agents = [], endpoints = [], own, usual, factor = 1, hosts, share = 0, error } = finding
  const { network, room } = finding.sample?.agent ?? {}
  const mbps = network?.speedMbps ?? 0
  const linkSpeed = mbps < 1000 ? `${mbps} Mb/s` : `${mbps / 1000} Gb/s`
  const digits = factor < 9.95 ? 1 : 0
  const words = loads.map((load) => load.replace('-', ' '))

  return fillIn(SENTENCES[reason], {
    who: listed(agents),
    where: listed(endpoints),
    own: own === undefined ? '' : speedText(loads[0], own),
    usual: usual === undefined ? '' : speedText(loads[0], usual),
    alone: finding.isInCompany ? '' : ' alone',
    factor: Number.isFinite(factor) ? factor.toFixed(digits) : 'many',
    hosts: String(hosts),
    quota: room?.quota == null ? '' : ` of ${Number(room.quota.toFixed(2))} cores`,
    link: `${linkSpeed} link (${network?.interface})`,
    share: formatShare(share),
    error: error === undefined ? '' : `: ${error}`,
    loads: own === undefined ? words.join(' and ') : (words[0] ?? ''),
  })
}
