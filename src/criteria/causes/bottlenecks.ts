/**
 * Causes that only a finding or a diagnosis states, because they follow from several iterations or from the servers' counters. The
 * bottlenecks that one iteration shows are in client.ts and hosts.ts. Pure.
 */

import { formatMicroseconds } from '../../shared/format.ts'
import type { BottleneckRow, CauseRows, CauseValues } from '../../work/results/cause-row.ts'

/** The figures of a diagnosis about one host, and about all hosts together. */
export const ALONE = 'gets {own} of {loads}{alone}, where the others reach {usual}'
const SUM = '{hosts} agents together get {own} of {loads}, {factor} times what one gets'

const LONGER = 'Repeat the diagnosis with a longer --time, when nothing else uses the storage'

/** Why a diagnosis blames nobody, and what would tell. */
const DOUBTS = {
  unconfirmed: `On {agents}, {loads} were slow too, but there were too many suspects to measure each alone. Repeat the diagnosis with these and a few healthy hosts`,
  hostUnsure: `{agents} ${ALONE}, but that isn't clear enough to blame it. ${LONGER}`,
  lossUnsure: `On {agents}, {share} of the packets were sent again or came out of order, but its {loads} weren't slow in every measurement. ${LONGER}`,
  endpointUnsure: `Through {places}, {loads} took longer, but not clearly so in every measurement and for several hosts. ${LONGER}, with three or more hosts`,
  pathUnsure: `On {agents}, {loads} took longer through {places}, but not clearly so in every measurement. ${LONGER}`,
  cpuUnsure: `{agents} ${ALONE}, but the figures don't show whether its CPUs or its link are the cause. Repeat the diagnosis on idle hosts`,
  twoHosts: `{agents} gets {own} of {loads}{alone} and the other host {usual}, but two hosts can't tell which is unusual. Repeat the diagnosis with a third host`,
  oneMachine: `{agents} ${ALONE}, but it shares its machine with them. Repeat the diagnosis with one agent on each host`,
  ownDisk: `{agents} ${ALONE}, but the target is a local file system on some or all hosts. Compare their disks; if they should share one storage, check that it is mounted on each`,
  ownServer: `{agents} ${ALONE}, but the storage runs on those hosts themselves. Repeat the diagnosis without them`,
  faster:
    'Most hosts get {usual} of {loads} alone, but {own} are possible on {agents}. Compare their links and mounts, or repeat the diagnosis with more of the faster hosts',
  oneHost:
    "One host gets {own} of {loads}, but can't tell whether it or the storage is the limit. Repeat the diagnosis with three or more --hosts",
  cpusFull: `${SUM}, but they may have been short of CPU time. Repeat the diagnosis on --hosts that are separate and idle machines`,
  between: `${SUM}, so the storage may be close to its limit. Repeat the diagnosis with more hosts or a higher --concurrency`,
  varies: `All hosts together got {own} of {loads} once, and {usual} the other time. ${LONGER}`,
  errors: 'Too many {loads} failed to compare any rates. Remove the cause of these errors, and repeat the diagnosis',
  cache: 'The hosts answered {loads} from their own caches. Turn these caches off, and repeat the diagnosis',
  nothing: `Hardly any {loads} ended in time. ${LONGER}`,
  lost: 'The diagnosis lost {agents}, so its answer is only about the other hosts. Repeat it when all are back',
} as const

export type Doubt = keyof typeof DOUBTS

/** The step that would tell a finding more. */
const NEXT_STEPS = {
  sweep: 'A sweep would tell: {sweep}',
  higher_step: 'A step with more depth would tell',
  servers: '--servers can show more',
  idle_clients: 'A run without other programs on the clients would tell',
  undisturbed_run: 'A run without errors, pauses or missing work would tell',
} as const

export type NextStep = keyof typeof NEXT_STEPS

/**
 * By the `sign` of a full storage. `flat`: more load only raised the latency. `queueing`: it mostly did, but the last step was still the
 * fastest. `missed_rate`: too little depth fits the evidence just as well. `shared`: the rates of a diagnosis' hosts didn't add up.
 */
const ON_FULL_STORAGE = {
  flat: "More depth won't help{askServers}",
  queueing: 'More depth mostly adds latency{askServers}',
  throttled: 'To avoid that, lower the depth or the rate',
  missed_rate: "If that doesn't help, lower {rate}",
  shared: 'Look at the load of its servers, disks and uplinks',
  shared_here: 'All agents share the link of one machine: repeat with --hosts to tell that apart',
} as const

const SERVER_PARTS = {
  server_cpu: 'the CPU of {server} ({percent} % of {cores:core}{likewise})',
  server_core: 'one core of {server} ({percent} % busy, while its other cores had room{likewise})',
  server_link: 'the link of {server} ({device} {direction} {percent} % of {gbps} Gb/s{likewise})',
} as const

/** Chooses a template by the value `name`. */
function by(name: string, templates: Readonly<Record<string, string>>): (values: CauseValues) => string {
  return (values) => templates[values[name] ?? ''] ?? ''
}

/** Results never store such a cause, so its `text` is only for readers of this table. */
function row(text: string, bottleneck: BottleneckRow) {
  return { text, bottleneck }
}

function slowDisks({ device, us = 0, usualUs = 0 }: CauseValues): string {
  const time = `${formatMicroseconds(Number(us))} for an operation`
  if (device === undefined) return `the disks of {server} (requests queued there, ${time})`
  return `disk {device} of {server} (${time}, similar disks ${formatMicroseconds(Number(usualUs))}{likewise})`
}

export const BOTTLENECK_CAUSES = {
  FIXED_RATE_REACHED: row('The load reached its fixed rate', {
    finding: { code: 'fixed_rate' },
    what: 'the fixed rate',
    advice: ({ hasRoom, hasQueued }) => {
      if (!hasRoom) return ''
      return hasQueued ? '{moreDepth}, so that no operation queues' : 'For more, raise {rate}'
    },
  }),
  DEPTH_TOO_LOW: row('The rate still grew with the setting `grewWith`, or all lanes were busy at a missed rate', {
    finding: { code: 'depth' },
    peak: 'depth',
    what: ({ grewWith }) => {
      if (grewWith === undefined) return 'too little depth'
      return grewWith === 'depth'
        ? 'too little depth (the rate still grew with it)'
        : 'too few {grewWith} (the rate still grew with them)'
    },
    advice: ({ grewWith = 'depth' }) => (grewWith === 'depth' ? '{moreDepth}' : 'Use more {grewWith}'),
  }),
  DEPTH_CAPPED: row('The rate still grew, but the agents could start no more lanes', {
    finding: { code: 'depth', sign: 'capped' },
    peak: 'client',
    what: 'too little depth',
    advice: 'Use more agents',
  }),
  RATES_ADD_UP: row('All hosts together reached the sum of their own rates', {
    diagnosis: 'clients',
    measured: SUM,
    advice: "Add hosts or raise --concurrency to find the storage's limit",
  }),

  PACKETS_LOST: row('A slow host lost packets', {
    diagnosis: 'link',
    measured: `{agents} ${ALONE}, and {share} of its packets were sent again or came out of order`,
    advice: 'Check its cable, its switch port and any traffic shaping',
  }),
  ROUTE_SLOW: row('A host was slow in its turn alone, and had CPU time to spare', {
    diagnosis: 'link',
    measured: `{agents} ${ALONE}, although it has CPU time to spare`,
    advice:
      'Check its way to the storage: test its link with iperf3 in both directions, and compare its routes and mounts',
  }),

  // The value `code` names the part, also in `findings`.
  SERVER_FULL: row('A server had no room left in its CPUs, a core or a link', {
    finding: {},
    what: by('code', SERVER_PARTS),
    advice: "More depth or more clients won't help",
  }),
  // A disk that has a queue may still do more with a longer one.
  SERVER_DISK_SLOW: row('One disk was slower than its equals, or requests queued at all disks', {
    finding: {},
    what: slowDisks,
    advice: ({ device }) => (device === undefined ? 'Use more or faster disks' : 'Check that disk'),
  }),
  // Any file system may be on a network device, and no counter of a client rules that out.
  STORAGE_FULL: row('The storage gave no more for more load, or refused it', {
    finding: { code: 'storage' },
    diagnosis: 'shared',
    peak: 'storage',
    what: ({ sign }) => {
      if (sign === 'throttled') return 'the storage, which throttled requests'
      return sign === 'missed_rate' ? 'the storage' : 'the storage, or the network to it'
    },
    measured: SUM,
    advice: by('sign', ON_FULL_STORAGE),
  }),

  BOTTLENECK_UNKNOWN: row('The evidence names no part', {
    finding: { code: 'unknown' },
    diagnosis: 'unknown',
    measured: by('doubt', DOUBTS),
    advice: by('next', NEXT_STEPS),
  }),
} as const satisfies CauseRows
