/** Causes that compare the agents, or the endpoints, with each other. Pure. */

import { formatMilliseconds } from '../../shared/format.ts'
import type { CauseRows } from '../../work/results/cause-row.ts'
import { rowsAbout } from './cause.ts'

const inStep = rowsAbout('in_step')

const overlap = ({ count, withinMs, longestMs }: { count: number; withinMs: number; longestMs: number }): string =>
  `${count} agents began within ${formatMilliseconds(withinMs)}, and worked for up to ${formatMilliseconds(longestMs)}`

/** `isMajority`: the median of all agents was slow too. */
function standardPhrase({ isMajority }: { isMajority?: number }): { among?: string } {
  return isMajority ? { among: ' among the fast ones' } : {}
}

export const HOST_CAUSES = {
  LOADS_OVERLAPPED: { ...inStep.held, when: "The agents' loads overlapped", text: overlap },
  OVERLAP_UNSURE: {
    ...inStep.unchecked,
    direction: 'none',
    when: 'The loads were too short, or their start times too uncertain, to prove an overlap',
    text: (values: Parameters<typeof overlap>[0]) =>
      `${overlap(values)}. That doesn't show that they worked together: let the load run longer`,
  },
  OFFSETS_MISSING: { ...inStep.unchecked, direction: 'none', text: 'The results lack the clock offsets of the agents' },
  CLOCK_NOT_COMPARED: {
    ...inStep.unchecked,
    direction: 'none',
    text: "The clock of {agents} wasn't compared with the leader's before the stage began",
    advice: 'Run it again',
  },

  STARTS_APART: {
    severity: 'warning',
    checks: ['in_step'],
    result: 'broken',
    direction: 'better',
    when: 'Agents started up to {apart} s apart in a stage of {seconds} s',
    text: "Agents started up to {apart} s apart in a stage of {seconds} s: they didn't load the storage together all the time",
    advice: 'The sum of their rates is too high. Look for busy hosts, and for delays that differ between agents',
  },
  SLOW_AGENT: {
    severity: 'warning',
    when: '{agents} was {percent} % slower than [a typical agent](../guide/limit.md#slow-hosts-in-any-run)',
    text: '{agents} {was} {percent} % slower than the median agent{among}',
    phrases: standardPhrase,
    tells: 'slow',
    merge: { worstBy: 'percent' },
    shown: 'as_answer',
    bottleneck: {
      finding: { code: 'slow_host' },
      peak: 'client',
      what: '{agentCount:a slow host|slow hosts} ({agents})',
      advice: '"paceline diagnose" tells whether CPUs or links are the cause',
    },
  },
  SLOW_AGENT_LATENCY: {
    severity: 'warning',
    when: 'On {agents}, the {metric} latency of {op} was {ms} ms, against {usualMs} ms on a typical agent',
    text: '{agents} {was} slower than the median agent{among}: the {metric} of {op}s was {ms} ms instead of {usualMs} ms',
    phrases: standardPhrase,
    tells: 'slow',
    merge: { worstBy: 'ms' },
    shown: 'as_answer',
  },
  SLOW_ENDPOINT: {
    severity: 'warning',
    when: 'The p50 of {endpoint} was {ms} ms, against {usualMs} ms at the other endpoints',
    text: '{endpoint} was slower than the other endpoints: its p50 was {ms} ms instead of {usualMs} ms',
    shown: 'as_answer',
    bottleneck: {
      finding: { code: 'slow_endpoint' },
      diagnosis: 'endpoint',
      peak: 'storage',
      what: '{placeCount:a slow endpoint|slow endpoints} ({places})',
      measured:
        'It is {factor} times as slow as the other endpoints, for every host: {own} of {loads} instead of {usual}',
      advice: 'Check that server, and the route to it',
    },
  },
  ENDPOINT_FAILED: {
    severity: 'warning',
    when: '{percent} % of the I/O attempts at {endpoint} failed, while those at other endpoints succeeded',
    text: '{percent} % of the attempts at {endpoint} failed while other endpoints worked',
    shown: 'as_answer',
    bottleneck: {
      diagnosis: 'endpoint',
      measured: '{share} of the attempts at {places} failed, while other endpoints worked{error}',
      advice: 'Check that server and its log',
    },
  },
  SLOW_PATH: {
    severity: 'warning',
    when: '{endpoint} was slow only for {agents}: its p50 was {ms} ms instead of {usualMs} ms',
    text: 'Only for {agents}, {endpoint} was slower than the other endpoints: its p50 was {ms} ms instead of {usualMs} ms',
    shown: 'as_answer',
    bottleneck: {
      finding: { code: 'slow_endpoint' },
      diagnosis: 'path',
      peak: 'storage',
      what: '{placeCount:a slow endpoint|slow endpoints} ({places}, only for {agents})',
      measured:
        '{agents} gets {own} of {loads} through it, where the other hosts get {usual}; its other endpoints are fine',
      advice: 'Check the route between the two, such as one link of a bond',
    },
  },
  PATH_FAILED: {
    severity: 'warning',
    when: '{endpoint} failed only for {agents}, in {percent} % of their I/O attempts',
    text: '{percent} % of the attempts of {agents} at {endpoint} failed while other agents and endpoints worked',
    shown: 'as_answer',
    bottleneck: {
      diagnosis: 'path',
      measured:
        '{share} of the attempts of {agents} at {places} failed, while other hosts and its other endpoints worked{error}',
      advice: 'Check the route and any firewall between the two',
    },
  },
  HOST_FAILED: {
    severity: 'warning',
    when: '{percent} % of the I/O attempts of {agents} failed, while those of other agents succeeded',
    text: '{percent} % of the attempts of {agents} failed while other agents worked',
    shown: 'as_answer',
    bottleneck: {
      diagnosis: 'host',
      measured: '{share} of the attempts of {agents} failed, while other hosts worked{error}',
      advice: 'Check its mounts, credentials, clock and link',
    },
  },
  LINK_FULL: {
    severity: 'warning',
    when: 'Reads or writes ({load}) saturated the network link of {agents}: {interface} ({gbps} Gb/s) carried {mib} MiB/s',
    text: 'The link of {agents} was full: {interface} ({gbps} Gb/s) carried {mib} MiB/s of {load}',
    explainedBy: ['client_link'],
    shown: 'as_answer',
    bottleneck: {
      finding: { code: 'client_link' },
      diagnosis: 'link',
      peak: 'client',
      what: 'the link of {clients} ({device}, {gbps} Gb/s)',
      measured: 'It is full with {own} of {loads}',
      advice: 'Use more hosts or faster links',
    },
  },
} as const satisfies CauseRows
