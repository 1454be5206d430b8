/** Finds what limits a storage, from the summary of a diagnosis. It blames only what was slow in two measurements. Pure. */

import { type Bottleneck, isCulprit, type RunSummary } from '../../model/mod.ts'
import { medianOf, sum } from '../../shared/numbers.ts'
import { LIMITS, lagOf, lagsOf } from '../checks/hosts/compare.ts'
import { type Finding, REASONS, type Reason, type Speed, sentenceOf } from './sentences.ts'
import { type HostSample, lostIn, type Trial, trialsIn } from './trials.ts'

type Judged = Pick<RunSummary, 'outline' | 'stages' | 'machines'>
/** By agent: the name of its host. */
type Machines = ReadonlyMap<string, string>

const MBPS_PER_MIB = (8 * 2 ** 20) / 1e6

/** The culprits first. Missing unless the run is a diagnosis that has measured a load. */
export function bottlenecksOf(run: Judged): Pick<RunSummary, 'bottlenecks'> {
  const trials = trialsIn(run)
  if (trials.length === 0) return {}
  const machines = new Map(run.machines.map(({ name, host }) => [name, host]))
  const all = trials.flatMap((trial) =>
    judge(trial, machines).map((found) => ({ ...found, load: trial.load, cause: REASONS[found.reason].cause })),
  )
  const culprits = all.filter(isCulprit)
  const blamed = new Set(culprits.flatMap(({ agents = [], endpoints = [] }) => [...agents, ...endpoints]))
  const hasSuspect = all.some(({ agents, endpoints }) => agents !== undefined || endpoints !== undefined)
  const others = all.filter(({ cause, agents = [], endpoints = [] }) => {
    const named = [...agents, ...endpoints]
    if (cause === 'unknown') return named.length === 0 || named.some((name) => !blamed.has(name))
    // "Add hosts" is no advice while a host or an endpoint may hold another load back.
    return cause === 'shared' || (cause === 'clients' && !hasSuspect)
  })
  const groups = Map.groupBy([...culprits, ...others], ({ cause, reason, agents, endpoints }) =>
    JSON.stringify([cause === 'unknown' ? reason : cause, agents, endpoints]),
  )
  const lost = lostIn(run)
  const loss = lost.length === 0 ? [] : [entryOf({ reason: 'lost', agents: lost }, [])]
  const loadsOf = (same: typeof all) => same.map(({ load }) => load)
  const found = [...groups.values()].flatMap((same) => (same[0] ? entryOf(same[0], loadsOf(same)) : []))
  return { bottlenecks: [...found, ...loss] }
}

function entryOf(finding: Finding, loads: Trial['load'][]): Bottleneck {
  const { reason, agents = [], endpoints = [] } = finding
  return { cause: REASONS[reason].cause, agents, endpoints, loads, text: sentenceOf(finding, loads) }
}

function judge(trial: Trial, machines: Machines): Finding[] {
  if (trial.flaw !== null) return [{ reason: trial.flaw }]
  const ofEndpoints = [...trial.through.keys()].flatMap((name) => judgeEndpoint(name, trial, machines))
  const slow = ofEndpoints.flatMap(({ reason, endpoints = [] }) => (reason === 'endpoint' ? endpoints : []))
  const good = [...trial.through.keys()].filter((name) => !slow.includes(name))
  const ofHosts = trial.alone.flatMap((first) => {
    const found = judgeHost(first, trial, good, machines)
    return found.some(({ reason }) => isCulprit(REASONS[reason])) ? found : (judgeLoss(first, trial) ?? found)
  })
  const named = ofHosts.flatMap(({ reason, agents = [] }) => (isCulprit(REASONS[reason]) ? agents : []))
  const found = [...ofHosts, ...ofEndpoints, ...fullLinks(trial, named), ...unmeasured(trial)]
  return found.length > 0 ? found : [judgeSum(trial, machines)]
}

const totalOf = (samples: readonly Speed[]): Speed => ({
  rate: sum(samples, ({ rate }) => rate),
  mibPerSecond: sum(samples, ({ mibPerSecond }) => mibPerSecond),
})
const middleOf = (samples: readonly Speed[]): Speed => ({
  rate: medianOf(samples.map(({ rate }) => rate)),
  mibPerSecond: medianOf(samples.map(({ mibPerSecond }) => mibPerSecond)),
})
const lagsAmong = (samples: readonly HostSample[] = []) => lagsOf(samples.map(({ name, rate }) => [name, rate]))

/** How many times as long a host's requests take through one endpoint as through its others. */
function endpointLag({ times }: HostSample, endpoint: string): number {
  const others = [...times].flatMap(([name, time]) => (name === endpoint ? [] : time))
  return lagOf(times.get(endpoint), others)
}

/**
 * Latencies alone would blame too much: lanes queue at the slowest endpoint, however small the difference is. So its rate must be low
 * in its own turn too.
 */
function judgeEndpoint(endpoint: string, { through, together }: Trial, machines: Machines): Finding[] {
  const lag = lagsOf([...through].map(([name, samples]) => [name, totalOf(samples).rate])).get(endpoint) ?? 1
  const [before = 1, after = 1] = together.map((all) => medianOf(all.map((one) => endpointLag(one, endpoint))))
  if (Math.min(lag, after) < LIMITS.suspect) {
    const isLate = Math.min(before, after) >= LIMITS.slow
    return isLate ? [{ reason: 'endpointUnsure', endpoints: [endpoint] }] : []
  }
  const own = through.get(endpoint) ?? []
  const others = [...through].flatMap(([name, samples]) => (name === endpoint ? [] : [samples]))
  const [lags, byHost] = [others.map(lagsAmong), Map.groupBy(others.flat(), ({ name }) => name)]
  // A host that is slow anyway hides the difference.
  const witnesses = own.filter(({ name }) => lags.some((one) => (one.get(name) ?? 1) < LIMITS.suspect))
  const late = new Set(together[1].flatMap((one) => (endpointLag(one, endpoint) >= LIMITS.suspect ? one.name : [])))
  const isForAll = witnesses.every(
    ({ name, rate }) => late.has(name) && middleOf(byHost.get(name) ?? []).rate >= LIMITS.suspect * rate,
  )
  // A slow endpoint leaves CPU time to spare in its turn. Agents on one full machine slow each other down at random.
  const isOneMachine = new Set(own.map(({ name }) => machines.get(name) ?? name)).size === 1
  const isStarved = isOneMachine && own.every(({ cpu }) => cpu === 'full')
  const isSure = Math.min(lag, after) >= LIMITS.slow && witnesses.length > 1 && isForAll && !isStarved
  const speeds = { own: totalOf(own), usual: middleOf(others.map(totalOf)) }
  return [{ reason: isSure ? 'endpoint' : 'endpointUnsure', endpoints: [endpoint], factor: lag, ...speeds }]
}

/** One host that ran alone, beside the typical hosts of the same pass. `good`: the endpoints that aren't slow themselves. */
function compared(own: HostSample, pass: readonly HostSample[], good: readonly string[]) {
  const peers = pass.filter(({ name, isTypical }) => isTypical && name !== own.name)
  const ofRate = lagOf(
    1 / own.rate,
    peers.map(({ rate }) => 1 / rate),
  )
  const lagAt = (name: string): number =>
    lagOf(
      own.times.get(name),
      peers.map(({ times }) => times.get(name)),
    )
  const lags = good.filter((name) => own.times.has(name)).map(lagAt)
  const least = lags.length === 0 ? ofRate : Math.min(...lags)
  const isUneven = least < LIMITS.suspect && Math.max(...lags) >= LIMITS.slow * least
  const times = new Map([...own.times].filter(([name]) => good.includes(name)))
  const isPath = (name: string): boolean => Math.min(lagAt(name), endpointLag({ ...own, times }, name)) >= LIMITS.slow
  // A slow endpoint holds all hosts back and brings their rates closer. The latencies through the others still differ.
  const lag = ofRate < LIMITS.lowerRate ? ofRate : Math.max(ofRate, least)
  return { own, peers, lag, isUneven, paths: isUneven ? good.filter(isPath) : [] }
}

function judgeHost(sample: HostSample, trial: Trial, good: readonly string[], machines: Machines): Finding[] {
  const { name } = sample
  const agents = [name]
  const first = compared(sample, trial.alone, good)
  const repeated = trial.again.find((one) => one.name === name)
  if (repeated === undefined) return first.lag >= LIMITS.slow ? [{ reason: 'unconfirmed', agents }] : []
  const second = compared(repeated, trial.again, good)
  const paths = first.paths.flatMap((endpoint): Finding[] => {
    const all = trial.through.get(endpoint) ?? []
    const factor = lagsAmong(all).get(name) ?? 1
    if (!second.paths.includes(endpoint) || factor < LIMITS.suspect) return []
    const [own, others] = [all.filter((one) => one.name === name), all.filter((one) => one.name !== name)]
    return [{ reason: 'path', agents, endpoints: [endpoint], factor, own: totalOf(own), usual: middleOf(others) }]
  })
  if (paths.length > 0) return paths
  const factor = Math.min(first.lag, second.lag)
  // One slow measurement that didn't repeat was a hiccup, unless it was the last.
  if (factor < LIMITS.suspect)
    return second.lag >= LIMITS.slow && !repeated.isTypical ? [{ reason: 'unconfirmed', agents }] : []
  const facts = { agents, factor, own: repeated, usual: middleOf(second.peers), sample: repeated }
  if (factor < LIMITS.slow || first.isUneven || second.isUneven) return [{ reason: 'hostUnsure', ...facts }]
  return [{ reason: whySlow([sample, repeated], first.peers, machines), ...facts }]
}

/** Lost packets are evidence by themselves, so a smaller difference is enough. It must show in all three passes; two give a suspect. */
function judgeLoss(own: HostSample, { alone, together }: Trial): Finding[] | null {
  const { name } = own
  const passes = [alone, ...together]
  const isOnlyHere = passes.flat().every((one) => one.loss >= LIMITS.loss === (one.name === name))
  const slow = passes.filter((all) => (lagsAmong(all).get(name) ?? 1) >= LIMITS.lowerRate).length
  if (!isOnlyHere || slow < passes.length - 1) return null
  const usual = middleOf(alone.filter((one) => one !== own))
  return [{ reason: slow === passes.length ? 'loss' : 'lossUnsure', agents: [name], own, usual, sample: own }]
}

/** `both`: the two measurements of a host that is slow through every endpoint. */
function whySlow(both: readonly HostSample[], peers: readonly HostSample[], machines: Machines): Reason {
  const isOnlyHere = (has: (one: HostSample) => boolean): boolean => both.every(has) && !peers.some(has)
  const machine = machines.get(both[0]?.name ?? '')
  if (both.every(({ cpu }) => cpu === 'throttled')) return 'quota'
  if (both.every((one) => fills([one]))) return 'fullLink'
  if (machine !== undefined && peers.some(({ name }) => machines.get(name) === machine)) return 'oneMachine'
  if (isOnlyHere(({ loss }) => loss >= LIMITS.loss)) return 'loss'
  if (isOnlyHere(({ cpu }) => cpu === 'full')) return 'cpu'
  if (!both.every(({ cpu }) => cpu === 'spare')) return 'cpuUnsure'
  if ([...both, ...peers].some(({ hasOwnDisk }) => hasOwnDisk)) return 'ownDisk'
  return peers.length < 2 ? 'twoHosts' : 'link'
}

/** Whether agents with one interface reach its speed. A virtual interface may carry more than it says, and then has no known limit. */
function fills(agents: readonly HostSample[]): boolean {
  const share = (totalOf(agents).mibPerSecond * MBPS_PER_MIB) / (agents[0]?.network?.speedMbps ?? Number.NaN)
  return share >= LIMITS.fullLink && share <= 1
}

/** Interfaces that were full both times when all hosts worked, even if all hosts are alike. `named`: hosts that have their cause. */
function fullLinks({ together }: Trial, named: readonly string[]): Finding[] {
  const [before = [], after = []] = together.map((all) =>
    [...Map.groupBy(all, ({ network }) => network?.id).values()].filter(fills),
  )
  const earlier = new Set(before.flat().map(({ name }) => name))
  const full = after.filter((same) => same.every(({ name }) => earlier.has(name) && !named.includes(name)))
  return [...Map.groupBy(full, ([one]) => one?.network?.speedMbps).values()].map((links) => ({
    reason: 'fullLink',
    agents: links.flat().map(({ name }) => name),
    own: middleOf(links.map(totalOf)),
    sample: links[0]?.[0],
  }))
}

/** Hosts that were slow both times among all, but didn't run alone because there were too many suspects. */
function unmeasured({ together, alone }: Trial): Finding[] {
  const lags = together.map(lagsAmong)
  const agents = together[1]
    .map(({ name }) => name)
    .filter(
      (name) => lags.every((one) => (one.get(name) ?? 1) >= LIMITS.slow) && !alone.some((one) => one.name === name),
    )
  return agents.length === 0 ? [] : [{ reason: 'unconfirmed', agents }]
}

/** For hosts and endpoints without a culprit: do the rates of the hosts add up? */
function judgeSum({ together, through, alone, again }: Trial, machines: Machines): Finding {
  const byRate = (a: Speed, b: Speed): number => a.rate - b.rate
  // The better of two measurements counts: hiccups only slow down.
  const best = new Map([...alone, ...again].sort(byRate).map((one) => [one.name, one]))
  const usual = middleOf([...best.values()])
  const [worse = [], all = []] = together.toSorted((a, b) => byRate(totalOf(a), totalOf(b)))
  const own = totalOf(all)
  if (usual.rate === 0 || own.rate === 0) return { reason: 'nothing' }
  if (all.length < 2) return { reason: 'oneHost', own }
  const fast = [...best.values()].filter(({ rate }) => rate >= LIMITS.slow * usual.rate)
  if (fast.length > 0) return { reason: 'faster', agents: fast.map(({ name }) => name), own: middleOf(fast), usual }
  const share = own.rate / sum(all, ({ name }) => (best.get(name) ?? usual).rate)
  const facts = { own, usual, hosts: all.length, factor: own.rate / usual.rate }
  const count = new Set(all.map(({ name }) => machines.get(name) ?? name)).size
  // Agents that share a machine take CPU time from each other, so they must show that there was enough.
  const isCrowded = count < all.length
  const short = all.filter(({ cpu }) => cpu !== 'spare' && (isCrowded || cpu !== 'unknown'))
  if (2 * short.length >= all.length && (isCrowded || share < LIMITS.clients)) return { reason: 'cpusFull', ...facts }
  if (own.rate >= LIMITS.slow * totalOf(worse).rate) return { reason: 'varies', own, usual: totalOf(worse) }
  if (share >= LIMITS.clients) return { reason: 'clients', ...facts }
  // Hosts that were lucky alone would fake a limit. So no total may come close to the sum of hosts like the slowest.
  const highest = Math.max(own.rate, ...[...through.values()].map((samples) => totalOf(samples).rate))
  const lowestSum = all.length * Math.min(...[...best.values()].map(({ rate }) => rate))
  if (share > LIMITS.shared || highest >= LIMITS.clients * lowestSum) return { reason: 'between', ...facts }
  return { reason: count === 1 ? 'sharedHere' : 'shared', ...facts }
}
