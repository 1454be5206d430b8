/** Finds the hosts, endpoints and paths at which requests fail while they work elsewhere. Pure. */

import type { StageSummary } from '../../../criteria/mod.ts'
import { sum } from '../../../shared/numbers.ts'
import { covers, type Suspect } from './compare.ts'
import { groupsOf, type HostSample, type LoadIteration } from './load-iterations.ts'

/** A suspect fails in at least this share of its attempts, which is this many times the share of a healthy one. */
export const FAILED_SHARE_MIN = 0.01
const FAILED_TIMES = 10
/** Chance is ruled out if its odds are below e to the minus this: about 1 in 1,000. */
const SURPRISE_MIN = 7
/** Errors of these classes may come from the object, which is often requested through the same endpoint each time. */
const OF_OBJECTS = ['missing', 'denied', 'wrong_data']

interface Tally {
  readonly failed: number
  readonly tried: number
}

/** The attempts of one host at one endpoint in one iteration. `endpoint`: null if they can't be told apart. */
export interface Attempts extends Tally {
  readonly sample: HostSample
  readonly endpoint: string | null
  /** See `PathSample`. */
  readonly server: string
}

export interface Failing extends Suspect {
  readonly attempts: readonly Attempts[]
}

/** Returns the hosts, endpoints and paths whose requests fail much more often than the others' in the iterations of one load. */
export function failingIn(iterations: readonly LoadIteration[]): Failing[] {
  // In its own turn, an endpoint is asked for all objects.
  const haveOwnTurns = iterations.some(({ endpoint }) => endpoint !== '')
  const attempts = iterations.flatMap(({ stage, samples }) =>
    samples.flatMap((sample) => attemptsOf(sample, haveOwnTurns || !hasOnlyErrorsOfObjects(stage))),
  )
  if (attempts.every(({ failed }) => failed === 0)) return []

  // Each step leaves out what the steps before it explain, so that one culprit hides no other.
  const hosts = groupsOf(
    attempts.filter(({ server }) => server === ''),
    ({ sample }) => sample.work,
  ).flatMap(failingHosts)

  const ofEndpoints = without(hosts, attempts).filter(({ endpoint }) => endpoint !== null)
  const others = groupsOf(ofEndpoints, ({ server }) => server).flatMap((alike) => {
    const paths = failingPaths(alike)
    return [...paths, ...failingEndpoints(without(paths, alike))]
  })
  return [...hosts, ...others]
}

/**
 * Tells whether the requests of the host of `sample` to `endpoint` belong to a `failing` suspect that is confirmed, or that had errors in
 * this iteration. Such errors spoil the host's speed. With `endpoint` null, only a suspicion of the whole host counts.
 */
export function failsIn(sample: HostSample, endpoint: string | null, failing: readonly Failing[]): boolean {
  return failing
    .filter((suspect) => covers(suspect, sample.name, endpoint))
    .some(
      ({ isConfirmed, attempts }) =>
        isConfirmed || attempts.some((one) => one.sample.stage === sample.stage && one.failed > 0),
    )
}

function hasOnlyErrorsOfObjects({ failures }: StageSummary): boolean {
  const classes = failures.flatMap((one) => one.classes)
  return classes.length > 0 && classes.every((one) => OF_OBJECTS.includes(one))
}

/** Retries count, because they hide most errors: if a fifth of all attempts fail, only 0.8 % of the operations fail three times. */
function attemptsOf(sample: HostSample, mayBlameEndpoints: boolean): Attempts[] {
  const paths = sample.paths.filter(({ server }) => mayBlameEndpoints || server !== '')
  const attempts: Attempts[] = paths.map(({ endpoint, server, count, errors, retries }) => ({
    sample,
    endpoint,
    server,
    failed: errors + retries,
    tried: count + errors + retries,
  }))
  if (paths.some(({ server }) => server === '')) return attempts

  // The retries of a whole agent include those of its warm-up. If a name has several addresses, they may be due to one of these.
  const { ops, warmup, retries = 0, addresses } = sample.agent
  const failed = sum(ops, ({ errors }) => errors) + (warmup?.errors ?? 0) + (addresses === undefined ? retries : 0)
  const succeeded = sum(ops, ({ count }) => count) + (warmup?.ops ?? 0)
  return [...attempts, { sample, endpoint: null, server: '', failed, tried: failed + succeeded }]
}

const byHost = (attempts: readonly Attempts[]) => groupsOf(attempts, ({ sample }) => sample.name)
const byEndpoint = (attempts: readonly Attempts[]) => groupsOf(attempts, ({ endpoint }) => endpoint)

function without(suspects: readonly Suspect[], attempts: readonly Attempts[]): Attempts[] {
  return attempts.filter(({ sample, endpoint }) => !suspects.some((one) => covers(one, sample.name, endpoint)))
}

/** A failing host has errors through all of its endpoints. */
function failingHosts(attempts: readonly Attempts[]): Failing[] {
  const inTotal = standingOut(byHost(attempts)).filter((own) => standingOut(byEndpoint(own)).length === 0)

  // If an endpoint fails too, all hosts have errors. A failing host then still stands out at the best endpoint.
  const [atBestEndpoint = []] = byEndpoint(attempts).sort((a, b) => failedShare(a) - failedShare(b))
  const names = new Set([...inTotal, ...standingOut(byHost(atBestEndpoint))].map(([{ sample }]) => sample.name))

  return byHost(attempts)
    .filter((own) => names.has(own[0].sample.name) && byEndpoint(own).every(isFailing))
    .map((own) => suspectOf(own[0].sample.name, null, own))
}

/** A failing path stands out twice: among the paths to its endpoint, and among those of its host. */
function failingPaths(attempts: readonly Attempts[]): Failing[] {
  const ofHosts = new Set(byHost(attempts).flatMap((own) => standingOut(byEndpoint(own)).flat()))

  return byEndpoint(attempts)
    .flatMap((own) => standingOut(byHost(own)))
    .filter(([first]) => ofHosts.has(first))
    .map((own) => suspectOf(own[0].sample.name, own[0].endpoint, own))
}

/** Most of its hosts must have errors. Otherwise it may be a path with too few errors to stand out. */
function failingEndpoints(attempts: readonly Attempts[]): Failing[] {
  return standingOut(byEndpoint(attempts))
    .filter((own) => areMostFailing(byHost(own)))
    .map((own) => suspectOf(null, own[0].endpoint, own))
}

function suspectOf(agent: string | null, endpoint: string | null, attempts: readonly Attempts[]): Failing {
  const iterations = groupsOf(attempts, ({ sample }) => sample.stage)
  const share = failedShare(attempts)

  // If 10 % fail, an iteration of 70 attempts should have 7 errors. Without any, the suspect has worked like a healthy one.
  const isCleared = iterations.map(tallyOf).some(({ failed, tried }) => failed === 0 && share * tried >= SURPRISE_MIN)
  const isConfirmed = iterations.length >= 2 && areMostFailing(iterations) && !isCleared

  // If it only failed while nobody else was at work, the whole storage may have failed.
  const hadCompany = ({ sample }: Attempts): boolean =>
    endpoint === null ? sample.stage.agents.filter(({ ops }) => ops.length > 0).length > 1 : sample.paths.length > 1
  const isEvident = isConfirmed || iterations.length === 1 || attempts.some((one) => one.failed > 0 && hadCompany(one))

  return { agent, endpoint, attempts, isEvident, isConfirmed }
}

/**
 * The groups that fail much more often than all others together, or than the best other one: the failing ones may be the majority.
 * Of three groups with 100 attempts each, one stands out with 8 errors if the others have none, and two with 12 each.
 */
function standingOut<Group extends readonly Attempts[]>(groups: readonly Group[]): Group[] {
  if (groups.length < 2) return []

  const total = tallyOf(groups.flat())
  // One more error for each, so that a group isn't the best one only because it has few attempts.
  const [best = total] = groups.map(tallyOf).sort((a, b) => (a.failed + 1) / a.tried - (b.failed + 1) / b.tried)
  // The more pairs there are, the more likely one of them differs by chance.
  const needed = SURPRISE_MIN + 2 * Math.log(groups.length - 1)

  return groups.filter(isFailing).filter((group) => {
    const own = tallyOf(group)
    const rest = { failed: total.failed - own.failed, tried: total.tried - own.tried }
    const isWorseThan = (other: Tally): boolean =>
      own.failed / own.tried >= (FAILED_TIMES * other.failed) / other.tried && surpriseOf(own, other) >= needed

    return own.failed >= 2 && (isWorseThan(rest) || isWorseThan(best))
  })
}

/** How unlikely it is that both fail equally often: the logarithm of the likelihood ratio, as in a G-test. */
function surpriseOf(one: Tally, other: Tally): number {
  const logLikelihood = ({ failed, tried }: Tally): number =>
    sum([failed, tried - failed], (count) => (count === 0 ? 0 : count * Math.log(count / tried)))

  return logLikelihood(one) + logLikelihood(other) - logLikelihood(tallyOf([one, other]))
}

function tallyOf(all: readonly Tally[]): Tally {
  return { failed: sum(all, ({ failed }) => failed), tried: sum(all, ({ tried }) => tried) }
}

/** Returns the share of all these attempts that failed, 0..1; 0 without attempts. */
export function failedShare(attempts: readonly Tally[]): number {
  const { failed, tried } = tallyOf(attempts)
  return tried === 0 ? 0 : failed / tried
}

function isFailing(attempts: readonly Tally[]): boolean {
  return failedShare(attempts) >= FAILED_SHARE_MIN
}

function areMostFailing(groups: readonly (readonly Tally[])[]): boolean {
  return 2 * groups.filter(isFailing).length > groups.length
}
