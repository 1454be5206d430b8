/** Makes the answer of a diagnosis from what the judge of hosts and endpoints has confirmed for each load. Pure. */

import { endpointNames } from '../../criteria/endpoint-names.ts'
import { isCulprit, type LoadName, type RunSummary } from '../../criteria/mod.ts'
import { sum } from '../../shared/numbers.ts'
import { covers, iterationsWithLag, LAG, type Suspect } from '../checks/hosts/compare.ts'
import { FAILED_SHARE_MIN, type Failing, failedShare } from '../checks/hosts/failing.ts'
import type { FullLink } from '../checks/hosts/full-links.ts'
import { type Judgement, judgeLoad } from '../checks/hosts/judge.ts'
import { groupsOf, type HostSample } from '../checks/hosts/load-iterations.ts'
import type { SlowEndpoint } from '../checks/hosts/slow-endpoints.ts'
import { memoryCauses } from '../checks/reached-storage.ts'
import { countMachines, type Diagnosed, isDoubt, type Machines, stableCauseOf } from './findings.ts'
import { cpuOf } from './host-evidence.ts'
import { findingOfScaling } from './scaling.ts'
import { entryOf } from './sentences.ts'
import { lostIn, medianSpeed, type Trial, totalSpeed, trialsIn } from './trials.ts'
import { findingsOfHosts } from './why-slow.ts'

interface LoadFinding extends Diagnosed {
  readonly load: LoadName
}

/**
 * Returns the field `bottlenecks` of a summary: what limits each load of a diagnosis, the culprits first. The field is missing unless the
 * run is a diagnosis that has measured a load.
 */
export function bottlenecksOf(
  run: Pick<RunSummary, 'outline' | 'stages' | 'machines'>,
): Pick<RunSummary, 'bottlenecks'> {
  const judged = trialsIn(run).map((trial) => ({ trial, judgement: judgeLoad(trial.iterations) }))
  if (judged.length === 0) return {}

  const machines = new Map(run.machines.map(({ name, host }) => [name, host]))
  const failing = judged.flatMap(({ judgement }) => judgement.failing.filter(({ isConfirmed }) => isConfirmed))
  const findings = judged.flatMap(({ trial, judgement }) =>
    findingsOfLoad(trial, judgement, failing, machines).map((one) => ({ ...one, load: trial.load })),
  )

  const uris = run.outline.targets ?? []
  const shortNames = endpointNames(uris)
  const bottlenecks = groupsOf(worthTelling(findings), subjectOf).map((same) => {
    const loads = same.map(({ load }) => load)
    const endpoints = (same[0].endpoints ?? []).map((uri) => shortNames[uris.indexOf(uri)] ?? uri)
    return entryOf({ ...same[0], endpoints }, loads)
  })

  const lost = lostIn(run)
  if (lost.length > 0) bottlenecks.push(entryOf({ reason: 'lost', agents: lost }, []))
  return { bottlenecks }
}

const blames = ({ reason }: Diagnosed): boolean => isCulprit({ cause: stableCauseOf(reason) })
const namesIn = ({ agents = [], endpoints = [] }: Diagnosed): string[] => [...agents, ...endpoints]

function worthTelling(findings: readonly LoadFinding[]): LoadFinding[] {
  const culprits = findings.filter(blames)
  const blamed = new Set(culprits.flatMap(namesIn))

  const others = findings.filter((one) => {
    if (blames(one)) return false
    // "Add hosts" is no advice while a host or an endpoint may hold another load back.
    if (one.reason === 'RATES_ADD_UP') return findings.every((other) => namesIn(other).length === 0)
    // Another load has answered this doubt.
    if (one.reason === 'pathUnsure') return !namesIn(one).some((name) => blamed.has(name))
    return namesIn(one).length === 0 || namesIn(one).some((name) => !blamed.has(name))
  })
  return [...culprits, ...others]
}

/** Findings of several loads make one entry if this is the same. */
function subjectOf({ reason, agents, endpoints }: Diagnosed): string {
  const isToldApart = isDoubt(reason) || reason.endsWith('_FAILED')
  return JSON.stringify([isToldApart ? reason : stableCauseOf(reason), agents, endpoints])
}

/** `allFailing`: the culprits of errors in all loads. */
function findingsOfLoad(
  trial: Trial,
  judgement: Judgement,
  allFailing: readonly Suspect[],
  machines: Machines,
): Diagnosed[] {
  const failing = judgement.failing.filter(({ isConfirmed }) => isConfirmed)
  const ofErrors = failing.map(findingOfFailing)

  // Errors without a culprit spoil all rates. If another load has found their culprit, that says enough.
  if (hasErrorsBesides(allFailing, trial)) return [...ofErrors, { reason: 'errors' }]
  if (hasErrorsBesides(failing, trial)) return ofErrors

  const ofMemory = trial.iterations.flatMap(({ stage }) => memoryCauses(stage))
  if (ofMemory.some(({ code }) => code === 'READ_FROM_MEMORY')) return [...ofErrors, { reason: 'cache' }]

  const { hosts, slowEndpoints, fullLinks } = judgement
  const culprits = [...failing, ...slowEndpoints.filter(({ isConfirmed }) => isConfirmed)]
  const ofHosts = findingsOfHosts(hosts, { trial, machines, fullLinks })
  const ofEndpoints = slowEndpoints.flatMap((one) => findingOfEndpoint(one, culprits, trial, machines) ?? [])
  const ofLinks = findingsOfLinks(fullLinks, trial, ofHosts.filter(blames).flatMap(namesIn))

  const found = [...ofErrors, ...ofHosts, ...ofEndpoints, ...ofLinks]
  return found.length > 0 ? found : [findingOfScaling(trial, machines)]
}

function namesOf({ agent, endpoint }: Suspect): Pick<Diagnosed, 'agents' | 'endpoints'> {
  return { agents: agent === null ? [] : [agent], endpoints: endpoint === null ? [] : [endpoint] }
}

function findingOfFailing(failing: Failing): Diagnosed {
  const { agent, endpoint, attempts } = failing

  // In the iteration in which it has the largest part of all errors, the most frequent error is its own.
  const iterations = groupsOf(attempts, ({ sample }) => sample.stage).flatMap((own) => {
    const [failures] = own[0].sample.stage.failures
    return failures === undefined ? [] : { failures, part: sum(own, ({ failed }) => failed) / failures.failed }
  })
  const error = iterations.sort((a, b) => b.part - a.part)[0]?.failures.reasons[0]
  const facts = { ...namesOf(failing), share: failedShare(attempts), error }

  if (endpoint === null) return { reason: 'HOST_FAILED', ...facts }
  return { reason: agent === null ? 'ENDPOINT_FAILED' : 'PATH_FAILED', ...facts }
}

/** Whether a host failed in an iteration, or over 1 % of its operations did, and these culprits don't explain that. */
function hasErrorsBesides(culprits: readonly Suspect[], { iterations }: Trial): boolean {
  const lost = new Set(iterations.flatMap(({ stage }) => stage.excluded.map(({ name }) => name)))

  return iterations.some(({ stage, samples }) =>
    stage.agents.some(({ name, status, ops }) => {
      const errors = sum(ops, (one) => one.errors)
      if (lost.has(name) || culprits.some((one) => covers(one, name, null))) return false
      if (errors === 0) return status === 'failed'

      const paths = samples.find((one) => one.name === name)?.paths ?? []
      const explained = paths.filter(({ endpoint }) => culprits.some((one) => covers(one, name, endpoint)))
      return errors - sum(explained, (one) => one.errors) > FAILED_SHARE_MIN * (errors + sum(ops, (one) => one.count))
    }),
  )
}

/** `culprits`: the confirmed ones of this load, which are no standard. Null if the suspicion is too weak to mention. */
function findingOfEndpoint(
  suspect: SlowEndpoint,
  culprits: readonly Suspect[],
  { through }: Trial,
  machines: Machines,
): Diagnosed | null {
  const { agent, measurements, isConfirmed } = suspect
  const unsure: Diagnosed = { reason: agent === null ? 'endpointUnsure' : 'pathUnsure', ...namesOf(suspect) }
  if (!isConfirmed) return iterationsWithLag(measurements, LAG.suspect) >= 2 ? unsure : null

  const ownTurn = measurements.find(({ isOwnTurn }) => isOwnTurn)?.iteration.samples ?? []
  const isHealthy = ({ name, paths }: HostSample): boolean =>
    !paths.some(({ endpoint }) => culprits.some((one) => covers(one, name, endpoint)))

  if (agent !== null) {
    const own = totalSpeed(ownTurn.filter(({ name }) => name === agent))
    return { reason: 'SLOW_PATH', ...namesOf(suspect), own, usual: medianSpeed(ownTurn.filter(isHealthy)) }
  }

  // A slow endpoint leaves CPU time to spare in its turn. Agents on one full machine slow each other down at random.
  if (countMachines(ownTurn, machines) === 1 && ownTurn.every((one) => cpuOf(one) === 'full')) return unsure

  const own = totalSpeed(ownTurn)
  const usual = medianSpeed([...through.values()].filter((samples) => samples.some(isHealthy)).map(totalSpeed))
  return { reason: 'SLOW_ENDPOINT', ...namesOf(suspect), own, usual, factor: usual.rate / own.rate }
}

/** Links that were full both times when all hosts worked, even if all hosts are alike. `blamed`: hosts that have their cause. */
function findingsOfLinks(fullLinks: readonly FullLink[], { together }: Trial, blamed: readonly string[]): Diagnosed[] {
  const [first = [], last = []] = together.map((samples) =>
    fullLinks.filter(({ iteration }) => iteration.samples === samples),
  )
  const twice = last
    .filter(({ network }) => first.some((one) => one.network.id === network.id))
    .filter(({ samples }) => !samples.some(({ name }) => blamed.includes(name)))

  return groupsOf(twice, ({ network }) => network.speedMbps).map((links) => ({
    reason: 'LINK_FULL',
    agents: links.flatMap(({ samples }) => samples.map(({ name }) => name)),
    own: medianSpeed(links.map(({ samples }) => totalSpeed(samples))),
    link: links[0].network,
    sample: links[0].samples[0],
  }))
}
