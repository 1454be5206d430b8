/**
 * Finds slow endpoints, and slow paths from one host to one endpoint. Lanes use all endpoints equally often, so only latencies differ.
 * Each host compares its own paths, so that a slow host doesn't make its endpoints look slow. Pure.
 */

import { medianOf, sum } from '../../../shared/numbers.ts'
import {
  healthyAmong,
  isEvidentIn,
  isSignificantlyLate,
  LAG,
  type Lag,
  type LatencyRule,
  lagAtBest,
  lagIn,
  middleOf,
  type Suspect,
} from './compare.ts'
import { type Failing, failsIn } from './failing.ts'
import { groupsOf, type HostSample, type LoadIteration, type PathSample } from './load-iterations.ts'

/** Beside 5 ms through the others, an endpoint is slow from 11 ms on. */
const RULE: LatencyRule = { key: 'p50Us', times: 2, us: 1000, seconds: 0.9 }
/** A warning needs this many slow operations, of all hosts and iterations together. */
const OPS_MIN = 20
/** An endpoint with this many times the usual operations may be slow because of them: it takes the turns of a dead address. */
const LOAD_TIMES = 1.5
/** If more than this share of the hosts reach an endpoint quickly, the paths of the other hosts are slow, and not the endpoint. */
const QUICK_SHARE_MAX = 0.1
/** A p50 of this many times the others' p99 is beyond chance. With 2, equal full gateways were blamed in 2 to 6 % of simulated runs. */
const BEYOND_QUEUES = 4
/** An endpoint with fewer operations in flight than this, on average, was idle for half of the time. */
const IDLE_IN_FLIGHT = 0.5

interface UsedPath {
  readonly sample: HostSample
  readonly path: PathSample
  readonly iteration: LoadIteration
}

export interface PathMeasurement extends Lag, UsedPath {
  /** A healthy path of the same host. */
  readonly usual: PathSample
}

export interface SlowEndpoint extends Suspect {
  readonly endpoint: string
  readonly measurements: readonly PathMeasurement[]
}

/** All measurements of one path. */
type History = readonly [PathMeasurement, ...PathMeasurement[]]

/**
 * Returns the endpoints, and the paths from one host to one endpoint, that are suspected of high latency in the iterations of one load. It
 * leaves out the `failing` ones, because their retries take time.
 */
export function slowEndpointsIn(iterations: readonly LoadIteration[], failing: readonly Failing[]): SlowEndpoint[] {
  const used = iterations
    .flatMap((iteration) =>
      iteration.samples.flatMap((sample) => sample.paths.map((path) => ({ iteration, sample, path }))),
    )
    .filter(({ path }) => path.count > 0 && path.meanUs > 0)
    .filter(({ sample, path }) => !failsIn(sample, path.endpoint, failing))

  const comparable = groupsOf(used, ({ iteration, path }) => {
    const when = iteration.kind === 'together' ? iteration.stage.sequence : iteration.pass
    return `${when} ${path.server} ${path.request}`
  })
  const measurements = comparable.flatMap(measurePaths)
  const suspects = groupsOf(measurements, ({ path }) => `${path.endpoint} ${path.request}`).flatMap(judgeEndpoint)

  // An address may be slow for several kinds of request.
  return groupsOf(suspects, ({ agent, endpoint }) => `${agent} ${endpoint}`).map(
    (same) => same.find(({ isEvident }) => isEvident) ?? same[0],
  )
}

const speedOf = ({ meanUs }: PathSample): number => 1 / meanUs

/** A single fast endpoint can be the standard for any number of slow ones, because several hosts must agree. */
function healthyOne<One>(all: readonly One[], speed: (one: One) => number): One {
  return middleOf(healthyAmong(all, speed, Number.POSITIVE_INFINITY))
}

/** `used`: all paths in one iteration, or in one pass through the endpoints or the hosts. */
function measurePaths(used: readonly UsedPath[]): PathMeasurement[] {
  const byEndpoint = groupsOf(used, ({ path }) => path.endpoint)
  const speeds = byEndpoint.map((own) => medianOf(own.map(({ path }) => speedOf(path))))
  const healthySpeed = healthyOne(speeds, (speed) => speed)

  return groupsOf(used, ({ sample }) => sample.name).flatMap((ofHost) => {
    if (ofHost.length < 2) return []

    const paths = ofHost.map(({ path }) => path).sort((a, b) => a.meanUs - b.meanUs)
    // Each host may have one gateway next to it. That doesn't make the others slow, if they answer as they do for everybody.
    const isMedianHealthy = LAG.suspect * speedOf(middleOf(paths)) > healthySpeed
    const usual = isMedianHealthy ? middleOf(paths) : healthyOne(paths, speedOf)

    return ofHost.map(({ iteration, sample, path }) => {
      const isBusier = path.count > LOAD_TIMES * usual.count + OPS_MIN
      return {
        iteration,
        sample,
        path,
        usual,
        speed: speedOf(path),
        usualSpeed: speedOf(usual),
        isOwnTurn: iteration.endpoint !== '',
        isSignificant: !isBusier && isSignificantlyLate(path, usual, RULE, sample),
      }
    })
  })
}

/** `all`: the measurements of one endpoint. It is slow itself, or some paths to it are, or nothing is. */
function judgeEndpoint(all: History): SlowEndpoint[] {
  const { endpoint } = all[0].path
  const byHost = (own: readonly PathMeasurement[]): History[] => groupsOf(own, ({ sample }) => sample.name)

  // A weak server may keep up with a single host, so such iterations don't clear it.
  const underLoad = all.filter(({ iteration }) => iteration.kind !== 'alone')
  const paths = byHost(underLoad.length > 0 ? underLoad : all)
  const slow = paths.filter(isSuspected)
  if (slow.length === 0) return []

  const quick = quickAmong(
    paths.filter((one) => !isSuspected(one)),
    slow,
  )
  if (quick.length > QUICK_SHARE_MAX * paths.length) {
    return byHost(all)
      .filter(isSuspected)
      .map((history) => ({
        agent: history[0].sample.name,
        endpoint,
        measurements: history,
        isEvident: isEvidentIn(history) && hasEnoughOps(history),
        isConfirmed: isConfirmedIn(history),
      }))
  }

  const measurements = slow.flat()
  const isEvident = 2 * slow.filter(isEvidentIn).length > paths.length && hasEnoughOps(measurements)
  const isConfirmed = slow.filter(isConfirmedIn).length >= Math.max(2, slow.length / 2)
  return [{ agent: null, endpoint, measurements, isEvident, isConfirmed }]
}

/** A host that is slow anyway may see no difference. So only a path that beats the slow ones in most iterations speaks for its endpoint. */
function quickAmong(others: readonly History[], slow: readonly History[]): History[] {
  const byIteration = groupsOf(slow.flat(), ({ iteration }) => iteration)
  const slowSpeeds = new Map(byIteration.map((own) => [own[0].iteration, medianOf(own.map(({ speed }) => speed))]))
  // In its turn alone, a host has nobody beside it.
  const overall = medianOf([...slowSpeeds.values()])
  const leadIn = ({ iteration, speed }: PathMeasurement): number => speed / (slowSpeeds.get(iteration) ?? overall)

  return others.filter((history) => medianOf(history.map(leadIn)) >= LAG.suspect)
}

function isSuspected(history: History): boolean {
  return lagAtBest(history) >= LAG.suspect || isEvidentIn(history)
}

function hasEnoughOps(measurements: readonly PathMeasurement[]): boolean {
  return sum(measurements, ({ isSignificant, path }) => (isSignificant ? path.count : 0)) >= OPS_MIN
}

/**
 * Tells whether a queue alone may explain an endpoint's latencies. If equal gateways are all full, their queues wander by chance: one may
 * have 20 requests for seconds while another has 2. `late`: its measurements in one iteration, by all hosts that found it slow.
 */
export function mayOnlyQueue(late: readonly PathMeasurement[]): boolean {
  const [first] = late
  if (first === undefined || first.isOwnTurn) return false

  const { stage, samples } = first.iteration
  const usualUs = (key: 'meanUs' | 'p99Us'): number => medianOf(late.map(({ usual }) => usual[key]))

  // The first request finds no queue, unless a warm-up has made one.
  const hadWarmup = stage.agents.some(({ warmup }) => (warmup?.ops ?? 0) > 0)
  const isSlowUnqueued = !hadWarmup && Math.min(...late.map(({ path }) => path.minUs)) > usualUs('meanUs')

  // A queue that wanders is sometimes at the others too.
  const isFarSlower = medianOf(late.map(({ path }) => path.p50Us)) > BEYOND_QUEUES * usualUs('p99Us')

  const ofUsual = samples.flatMap(({ paths }) => paths.filter(({ endpoint }) => endpoint === first.usual.endpoint))
  const hadOthersRoom = sum(ofUsual, ({ count, meanUs }) => count * meanUs) < IDLE_IN_FLIGHT * 1e6 * stage.seconds

  return !isSlowUnqueued && !isFarSlower && !hadOthersRoom
}

/** If all endpoints are at their limit, lanes queue at the slowest one, however small the difference is. So its own turn must agree. */
function isConfirmedIn(history: History): boolean {
  const slow = history.filter((one) => lagIn(one) >= LAG.culprit)
  const isSlowByItself = slow.some(({ isOwnTurn }) => isOwnTurn)
  const isSlowBesideOthers = slow.some(({ iteration }) => iteration.kind === 'together')

  return isSlowByItself && isSlowBesideOthers && lagAtBest(history) >= LAG.culprit
}
