/** Finds what limited a measured stage, from all evidence. A limit is only named if the evidence speaks against the others. Pure. */

import { bottleneckOf, type Cause, type NextStep, readingIn, rowOf } from '../../criteria/mod.ts'
import { memoryCauses, wereNamesCached } from '../checks/reached-storage.ts'
import { wasThrottled } from '../figures/busy.ts'
import { bestOf, curveOf } from '../figures/curves.ts'
import { wasOverloaded } from '../figures/outside-steps.ts'
import {
  clientLimitsIn,
  hadClearRoom,
  isOfCpus,
  OF_CPUS,
  slowEndpointsIn,
  slowHostsIn,
  usualCauses,
} from './clients.ts'
import {
  demandOf,
  type Growth,
  growthAround,
  hasStopped,
  inFlightOf,
  isPaced,
  missedRate,
  rateOf,
  settingOf,
} from './growth.ts'
import { longStepIn } from './long-step.ts'
import { serverCacheIn, serverLimitsIn } from './servers.ts'
import type { CacheFact, Finding, Step } from './types.ts'

/** With more failed operations than this, the rate says nothing about a limit, %. */
const ERRORS_PERCENT_MAX = 1
/** A higher step that is faster by more than this factor has another limit than the best step within the plan's latency. */
const SAME_LIMIT_GAIN_MAX = 1.25
/** The share of the lanes that must be in an operation, on average. */
const BUSY_LANES_MIN = 0.5

/** Returns the finding of a stage. `steps`: its only measurement, or the steps of its sweep, which differ only in the amount of load. */
export function findingOf(steps: readonly [Step, ...Step[]]): Finding {
  const best = curveOf(steps).fastest ?? bestOf(steps, 'ops') ?? steps[0]

  const sequences = best.results.map(({ sequence }) => sequence)
  return { sequences, limits: limitsOf(best, steps), cache: cacheIn(best), longStep: longStepIn(best) }
}

function limitsOf(best: Step, steps: readonly Step[]): Cause[] {
  // A step that lacks an agent might have been the best.
  if (!best.isWhole || steps.some(({ lacksAgents }) => lacksAgents !== undefined)) return unknown('undisturbed_run')

  // The step after the best one shows why more load didn't help.
  const higher = higherThan(best, steps)
  const shown = higher !== undefined && showsLimitOf(best, higher) ? [best, higher] : [best]

  // Quick refusals can saturate a client, so they come first.
  if (shown.some(({ results }) => results.some(wasThrottled)))
    return [bottleneckOf('STORAGE_FULL', { sign: 'throttled' })]
  if (hasFailed(best)) return unknown('undisturbed_run')
  // Such a step is mostly its start and its end. Its own note says how to make it longer.
  if (shown.some((step) => usualCauses(step, ['VERSIONS_END_LOAD']).length > 0)) return unknown()

  const growth = growthAround(best, steps.filter(isUndisturbed))
  const clients = clientLimitsIn(shown).filter((limit) => !hasOutgrown(limit, growth))
  const servers = serverLimitsIn(shown, steps, growth)
  if (isPaced(best) && !missedRate(best) && higher === undefined) {
    const hasQueued = usualCauses(best, ['WAITED_FOR_LANES']).length > 0 && isUndisturbed(best) && !lacksLanes(best)
    const hasRoom = clients.length + servers.length === 0
    return [bottleneckOf('FIXED_RATE_REACHED', { hasQueued: Number(hasQueued), hasRoom: Number(hasRoom) }), ...clients]
  }

  // A full part of a server slows some hosts and endpoints more than others.
  if (servers.length > 0) return [...clients, ...servers]

  const endpoints = slowEndpointsIn(best)
  // If the others take over what a slow host leaves, the total doesn't depend on it.
  const hosts = growth?.shape === 'flat' || endpoints.length > 0 ? [] : slowHostsIn(best, clients)
  const found = [...clients, ...endpoints, ...hosts]
  return found.length > 0 ? found : depthOrStorage(best, higher, growth)
}

/** If the rate has followed the load although the CPUs were full all along, other programs have filled them, and have given way. */
function hasOutgrown(limit: Cause, growth: Growth | undefined): boolean {
  return isOfCpus(limit) && growth?.shape === 'rising' && clientLimitsIn([growth.lower]).some(isOfCpus)
}

/** For a load in which no single part was full or slow. */
function depthOrStorage(best: Step, higher: Step | undefined, growth: Growth | undefined): Cause[] {
  if (!isUndisturbed(best)) return unknown('undisturbed_run')

  const missed = [best, higher].find((step) => step !== undefined && missedRate(step) && isUndisturbed(step))
  const isCapped = lacksLanes(missed ?? best)
  if (
    growth?.shape === 'rising' &&
    growth.upper === (higher === undefined ? best : missed) &&
    usesLanes(growth.upper)
  ) {
    if (isCapped) return [bottleneckOf('DEPTH_CAPPED')]
    return [bottleneckOf('DEPTH_TOO_LOW', { sign: 'rising', grewWith: settingOf(growth) })]
  }
  // Other programs filled the CPUs. No counter says whether the load had to wait for them.
  if (usualCauses(missed ?? best, OF_CPUS).length > 0) return unknown('idle_clients')

  if (growth?.shape === 'flat') {
    if (![growth.lower, growth.upper].every(hadClearRoom)) return unknown()
    return [bottleneckOf('STORAGE_FULL', { sign: hasStopped(growth) ? 'flat' : 'queueing' })]
  }

  // All lanes were busy. That looks the same if they are too few, and if the storage can do no more.
  if (missed !== undefined && !isCapped && usesLanes(missed)) {
    return [
      bottleneckOf('DEPTH_TOO_LOW', { sign: 'missed_rate' }),
      bottleneckOf('STORAGE_FULL', { sign: 'missed_rate' }),
    ]
  }

  if (higher === undefined && usesLanes(best)) return unknown(growth === undefined ? 'sweep' : 'higher_step')
  return unknown(best.servers === undefined ? 'servers' : undefined)
}

/** Tells whether the agents couldn't start as many lanes or threads as the plan asks for. */
function lacksLanes(step: Step): boolean {
  return usualCauses(step, ['FEWER_LANES', 'NO_MORE_THREADS']).length > 0
}

/** More depth changes nothing if the plan keeps lanes idle, as for accelerators that have their data. */
function usesLanes(step: Step): boolean {
  return inFlightOf(step) >= BUSY_LANES_MIN * demandOf(step)
}

function unknown(next?: NextStep): Cause[] {
  return [bottleneckOf('BOTTLENECK_UNKNOWN', { next })]
}

/** Returns the step with the next higher load. At a fixed rate, only one that was too much counts: the others differ by chance. */
function higherThan(best: Step, steps: readonly Step[]): Step | undefined {
  const wasTooMuch = ({ outside, results }: Step): boolean => outside !== undefined || wasOverloaded(results)

  return steps
    .filter((step) => step.isWhole && demandOf(step) > demandOf(best) && (!isPaced(step) || wasTooMuch(step)))
    .sort((a, b) => demandOf(a) - demandOf(b))[0]
}

function showsLimitOf(best: Step, higher: Step): boolean {
  return wasOverloaded(higher.results) || rateOf(higher) <= SAME_LIMIT_GAIN_MAX * rateOf(best)
}

function hasFailed(step: Step): boolean {
  return rateOf(step) === 0 || (readingIn(step.metrics, 'errors')?.value ?? 0) > ERRORS_PERCENT_MAX
}

/** After errors, a pause or a loss, a low rate says nothing about the depth or the storage's speed. */
function isUndisturbed(step: Step): boolean {
  const isDisturbance = (code: string): boolean =>
    rowOf(code)?.tells === 'pause' || code === 'STALLED' || code === 'WAITED_FOR_LEASE'

  return (
    step.isWhole &&
    !hasFailed(step) &&
    step.results.every(
      ({ missing, partial, causes }) =>
        missing.length + partial.length === 0 && !causes.some(({ code }) => isDisturbance(code)),
    )
  )
}

/** What a client's cache has answered never got to the servers, so their counters add nothing to that. */
function cacheIn(step: Step): CacheFact | null {
  const isOfClients = step.results.some(
    (result) => memoryCauses(result).some(({ code }) => code === 'READ_FROM_MEMORY') || wereNamesCached(result),
  )
  return isOfClients ? { of: 'clients' } : serverCacheIn(step)
}
