/** The limits that the agents' own reports show: their CPUs, threads and links, and slow hosts or endpoints. Pure. */

import { bottleneckOf, type Cause, resultOf, type StageSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { linksOf, shareOfLink } from '../../work/results/evidence.ts'
import { roomCausesOf } from '../checks/client-had-room.ts'
import { mayBeCachedNames, memoryCauses } from '../checks/reached-storage.ts'
import type { Step } from './types.ts'

/** Hosts that compete for one bottleneck get unequal shares, so a smaller lag doesn't show that the host is the limit. */
const SLOWER_PERCENT_MIN = 30
/** A mean over the whole step includes its end, when lanes only wait. From this share on, a CPU or a link may have been full. */
const NEARLY_FULL = 0.8

/** Agents that used a smaller share of their full CPUs may have had all that they needed. Other programs filled them. */
const OWN_CPU_MIN = 0.2

export const OF_CPUS = ['CLIENT_SATURATED', 'CLIENT_THROTTLED', 'CLIENT_CONFINED'] as const
/** The storage may have got less load than the agents' figures say. */
const HELD_BACK = ['STALLED', 'NO_MORE_THREADS', 'NO_NATIVE_MODULE', 'DEPTH_BY_THREADS', 'DEPTH_INTO_CACHE']

/** Returns the CPUs, threads and links of the clients that were full in these steps. */
export function clientLimitsIn(steps: readonly Step[]): Cause[] {
  const find = (...codes: readonly string[]): Cause[] => steps.flatMap((step) => usualCauses(step, codes))

  const cpus = OF_CPUS.flatMap((code) => {
    const agents = agentsOf(find(code)).filter(
      (name) => code === 'CLIENT_THROTTLED' || steps.some((step) => usedCpusOf(name, step)),
    )
    return agents.length === 0 ? [] : bottleneckOf(code, {}, { agents })
  })

  const ofJobs = find('DEPTH_NOT_REACHED').filter(({ values }) => values.limit === 'jobs')
  const [thread, ...moreThreads] = [...find('CLIENT_THREAD_BUSY', 'CLIENT_LANES_IDLE'), ...ofJobs]
  const [link, ...moreLinks] = find('LINK_FULL')

  const limits = [...cpus]
  if (thread !== undefined) {
    const agents = agentsOf([thread, ...moreThreads])
    limits.push(bottleneckOf('CLIENT_THREAD_BUSY', { spreadOver: spreadOf(thread) }, { agents }))
  }
  if (link !== undefined) {
    const { interface: device, gbps } = link.values
    limits.push(bottleneckOf('LINK_FULL', { device, gbps }, { agents: agentsOf([link, ...moreLinks]) }))
  }
  return limits
}

/** Tells whether the load itself took much of the CPUs of an agent's host. Nothing measures the CPU time of fio, so all may be its own. */
function usedCpusOf(agent: string, { results, hosts }: Step): boolean {
  return results.some(({ agents }) => {
    const onHost = agents.filter(({ name }) => hosts.get(name) === hosts.get(agent))
    return sum(onHost, ({ cpu }) => cpu.process ?? 1) >= OWN_CPU_MIN
  })
}

/** Tells whether a bottleneck is about the CPUs of the clients. */
export function isOfCpus({ code }: Cause): boolean {
  return OF_CPUS.some((one) => one === code)
}

/** Only object storage has `threads`, and they are only `useful` if each gets a lane and a CPU. Only files have jobs. */
function spreadOf({ values }: Cause): 'threads' | 'jobs' | 'agents' {
  if (values.useful !== undefined) return 'threads'
  return values.threads === undefined ? 'jobs' : 'agents'
}

/** Returns the hosts that were clearly slower than the others, except those whose reason is among `known`. */
export function slowHostsIn(step: Step, known: readonly Cause[]): Cause[] {
  // On one host, a slow agent isn't a slow host.
  if (new Set(step.hosts.values()).size < 2) return []

  const explained = agentsOf(known)
  const slow = usualCauses(step, ['SLOW_AGENT']).filter(({ values }) => Number(values.percent) >= SLOWER_PERCENT_MIN)
  const agents = agentsOf(slow).filter((name) => !explained.includes(name))
  return agents.length === 0 ? [] : [bottleneckOf('SLOW_AGENT', {}, { agents })]
}

/** Returns the endpoints that were slower than the others, for all agents or for some. */
export function slowEndpointsIn(step: Step): Cause[] {
  const slow = usualCauses(step, ['SLOW_ENDPOINT', 'SLOW_PATH'])
  if (slow.length === 0) return []

  const places = [...new Set(slow.map(({ values }) => `${values.endpoint}`))]
  if (slow.some(({ code }) => code === 'SLOW_ENDPOINT')) return [bottleneckOf('SLOW_ENDPOINT', {}, { places })]
  return [bottleneckOf('SLOW_PATH', {}, { agents: agentsOf(slow), places })]
}

/** Tells whether the reports show that the storage got the whole load: no client was close to a limit, and no cache of theirs answered. */
export function hadClearRoom({ results }: Step): boolean {
  return results.every(
    (result) =>
      roomCausesOf(result).every((cause) => resultOf(cause) === 'held') &&
      !result.causes.some(({ code }) => HELD_BACK.includes(code)) &&
      !result.agents.some(isNearlyFull) &&
      !result.agents.some(({ reach }) => reach?.on === 'nothing') &&
      memoryCauses(result).length === 0 &&
      !mayBeCachedNames(result),
  )
}

function isNearlyFull({ room, network, seconds }: StageSummary['agents'][number]): boolean {
  const shares = linksOf(network).map((link) => shareOfLink(link, seconds) ?? 0)
  // A virtual link that carries much more than its speed has no such limit.
  return (room?.busy ?? 0) >= NEARLY_FULL || shares.some((share) => share >= NEARLY_FULL && share <= 1 / NEARLY_FULL)
}

/** Returns the causes with these codes, if at least half of the step's runs have one. Its figures are the median of its runs. */
export function usualCauses({ results }: Step, codes: readonly string[]): Cause[] {
  const ofRuns = results
    .map((result) => [...result.causes, ...roomCausesOf(result)].filter(({ code }) => codes.includes(code)))
    .filter((causes) => causes.length > 0)
  return 2 * ofRuns.length >= results.length ? ofRuns.flat() : []
}

function agentsOf(causes: readonly Cause[]): string[] {
  return [...new Set(causes.flatMap(({ agents }) => agents))]
}
