/** Turns the judge's suspects into the causes of the iterations in which they showed. They change no verdict. Pure. */

import { type Cause, causeOf, type RunSummary, type StageSummary } from '../../../criteria/mod.ts'
import { isEvidentIn, lagIn, middleOf, type Suspect } from './compare.ts'
import { FAILED_SHARE_MIN, type Failing, failedShare } from './failing.ts'
import type { FullLink } from './full-links.ts'
import { judgeLoad } from './judge.ts'
import { groupsOf, type HostSample, type LoadIteration, loadsIn } from './load-iterations.ts'
import { shortfallOf } from './rates.ts'
import { mayOnlyQueue, type SlowEndpoint } from './slow-endpoints.ts'
import type { JudgedHost } from './slow-hosts.ts'

/** Finds the slow or failing hosts and endpoints of a run, and its full links. Returns their causes by the sequence of their iteration. */
export function hostCausesIn(run: Pick<RunSummary, 'outline' | 'stages'>): Map<number, Cause[]> {
  // The iterations of a diagnosis must not name anybody whom its answer doesn't.
  const isNamed = (one: Suspect): boolean => (run.outline.madeBy === 'diagnose' ? one.isConfirmed : one.isEvident)
  const causes = new Map<number, Cause[]>()

  for (const iterations of loadsIn(run).values()) {
    const { hosts, failing, slowEndpoints, fullLinks } = judgeLoad(iterations)

    for (const iteration of iterations) {
      causes.set(iteration.stage.sequence, [
        ...ofSlowHosts(hosts.filter(isNamed), iteration.stage),
        ...ofFailing(failing.filter(isNamed), iteration),
        ...ofSlowEndpoints(slowEndpoints.filter(isNamed), iteration),
        ...fullLinks.filter((one) => one.iteration === iteration && one.isEvident).map(ofFullLink),
      ])
    }
  }
  return causes
}

function inStage<One extends { readonly sample: HostSample }>(all: readonly One[], stage: StageSummary): One[] {
  return all.filter(({ sample }) => sample.stage === stage)
}

const rounded = (value: number): number => Number(value.toPrecision(3))

/** The slowest first. A host is named once: by its rate, or else by its worst latency. */
function ofSlowHosts(hosts: readonly JudgedHost[], stage: StageSummary): Cause[] {
  const slow = hosts
    .flatMap(({ rates }) => (isEvidentIn(rates) ? inStage(rates, stage) : []))
    .filter(({ isSignificant }) => isSignificant)
    .sort((a, b) => a.speed - b.speed)
  const byRate = slow.map(({ sample, medianRate, usualSpeed }) => {
    const { percent, isMajority } = shortfallOf(sample.rate, medianRate, usualSpeed)
    return causeOf('SLOW_AGENT', { percent, ...(isMajority && { isMajority: 1 }) }, { agents: [sample.name] })
  })

  const named = new Set(slow.map(({ sample }) => sample))
  const late = hosts
    .flatMap(({ latencies }) => inStage(latencies, stage))
    .filter(({ isSignificant, sample }) => isSignificant && !named.has(sample))
    .sort((a, b) => a.metric.localeCompare(b.metric) || lagIn(b) - lagIn(a))
  const byLatency = groupsOf(late, ({ sample }) => sample).map(([worst]) => {
    const { sample, op, metric, speed, usualSpeed, isMajority } = worst
    const values = { op, metric, ms: rounded(1 / speed / 1000), usualMs: rounded(1 / usualSpeed / 1000) }
    return causeOf('SLOW_AGENT_LATENCY', { ...values, ...(isMajority && { isMajority: 1 }) }, { agents: [sample.name] })
  })

  return [...byRate, ...byLatency]
}

function ofFailing(failing: readonly Failing[], iteration: LoadIteration): Cause[] {
  return groupsOf(failing, ({ endpoint }) => endpoint).flatMap((all) => {
    const same = all.filter(({ attempts }) => failedShare(inStage(attempts, iteration.stage)) >= FAILED_SHARE_MIN)
    if (same.length === 0) return []

    const { endpoint } = all[0]
    const agents = same.flatMap(({ agent }) => agent ?? [])
    const percent = Math.round(100 * failedShare(same.flatMap(({ attempts }) => inStage(attempts, iteration.stage))))

    if (endpoint === null) return causeOf('HOST_FAILED', { percent }, { agents })
    if (isForMostHosts(same, iteration)) return causeOf('ENDPOINT_FAILED', { endpoint, percent })
    return causeOf('PATH_FAILED', { endpoint, percent }, { agents })
  })
}

function ofSlowEndpoints(suspects: readonly SlowEndpoint[], iteration: LoadIteration): Cause[] {
  return groupsOf(suspects, ({ endpoint }) => endpoint).flatMap((same) => {
    const late = same
      .flatMap(({ measurements }) => inStage(measurements, iteration.stage))
      .filter(({ isSignificant }) => isSignificant)
    if (late.length === 0) return []

    const { path, usual } = middleOf(late.toSorted((a, b) => b.path.p50Us - a.path.p50Us))
    const values = { endpoint: path.endpoint, ms: rounded(path.p50Us / 1000), usualMs: rounded(usual.p50Us / 1000) }
    const agents = late.map(({ sample }) => sample.name)

    // All hosts wait in the same queue, so it can't explain a path that is slow for only some of them.
    if (!isForMostHosts(same, iteration)) return causeOf('SLOW_PATH', values, { agents })
    return same.some(({ isConfirmed }) => isConfirmed) || !mayOnlyQueue(late) ? causeOf('SLOW_ENDPOINT', values) : []
  })
}

/** `suspects`: one endpoint, or paths to it. If most of its hosts have the same trouble, the warning is about the endpoint. */
function isForMostHosts(suspects: readonly Suspect[], { samples }: LoadIteration): boolean {
  if (suspects.some(({ agent }) => agent === null)) return true

  const users = samples.filter(({ paths }) => paths.some(({ endpoint }) => endpoint === suspects[0]?.endpoint))
  return users.length > 1 && 2 * suspects.length > users.length
}

function ofFullLink({ samples, network, load, mibPerSecond }: FullLink): Cause {
  const values = {
    interface: network.interface,
    gbps: (network.speedMbps ?? 0) / 1000,
    mib: rounded(mibPerSecond),
    load,
  }
  const agents = samples.map(({ name }) => name)
  return causeOf('LINK_FULL', values, { agents })
}
