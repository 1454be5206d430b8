/** Says why a host is slow: its CPUs, its link, or a reason that the figures don't show. Pure. */

import { isOfOneHost } from '../../shared/file-systems.ts'
import { iterationsWithLag, LAG, lagIn } from '../checks/hosts/compare.ts'
import type { FullLink } from '../checks/hosts/full-links.ts'
import type { HostSample } from '../checks/hosts/load-iterations.ts'
import type { JudgedHost, RateMeasurement } from '../checks/hosts/slow-hosts.ts'
import { type Diagnosed, isDoubt, type Machines, type Reason } from './findings.ts'
import { cpuOf, losesPackets, lossOf } from './host-evidence.ts'
import { medianSpeed, type Trial } from './trials.ts'

interface Setting {
  readonly trial: Trial
  readonly machines: Machines
  readonly fullLinks: readonly FullLink[]
}

/**
 * Returns a finding for each slow host of a diagnosed load, with the reason, such as its CPUs or its link. Slow hosts that weren't measured
 * alone share one finding.
 */
export function findingsOfHosts(hosts: readonly JudgedHost[], setting: Setting): Diagnosed[] {
  const { alone } = setting.trial
  const findings = hosts.filter(({ agent }) => alone.has(agent)).flatMap((host) => findingOfHost(host, setting) ?? [])

  // There were too many suspects to give each a turn.
  const agents = hosts.filter(({ agent, isConfirmed }) => isConfirmed && !alone.has(agent)).map(({ agent }) => agent)
  return agents.length === 0 ? findings : [...findings, { reason: 'unconfirmed', agents }]
}

/** Null for a host that is cleared. */
function findingOfHost(host: JudgedHost, setting: Setting): Diagnosed | null {
  const shown = mostTelling(host)
  if (shown === undefined) return null

  const { sample, healthy, isOwnTurn } = shown
  const peers = healthy.filter(({ name, rate }) => name !== host.agent && rate * LAG.suspect > shown.usualSpeed)
  const reason = reasonOf(host, peers, setting)
  if (reason === null) return null

  return {
    reason,
    agents: [host.agent],
    own: sample,
    usual: medianSpeed(peers),
    isInCompany: !isOwnTurn,
    share: lossOf(sample.agent.network),
    link: setting.fullLinks.find(({ samples }) => samples.includes(sample))?.network,
    sample,
  }
}

/** The iteration whose figures the answer shows: alone if possible, and the one that is closest to its lag, which was the least disturbed. */
function mostTelling({ rates, lag }: JudgedHost): RateMeasurement | undefined {
  const slow = rates.filter((one) => lagIn(one) >= LAG.behind)
  const alone = slow.filter(({ isOwnTurn }) => isOwnTurn)
  const distance = (one: RateMeasurement): number => Math.abs(Math.log(lagIn(one) / lag)) || 0

  return (alone.length > 0 ? alone : slow).toSorted((a, b) => distance(a) - distance(b))[0]
}

/** `peers`: healthy hosts. */
function reasonOf(host: JudgedHost, peers: readonly HostSample[], setting: Setting): Reason | null {
  const confirmed = host.isConfirmed ? whySlow(host.agent, peers, setting) : null
  if (confirmed !== null && !isDoubt(confirmed)) return confirmed

  // Lost packets are evidence by themselves, so a smaller lag is enough.
  const lossy = host.rates.filter(({ sample }) => losesPackets(sample))
  const isLossOnlyHere = 2 * lossy.length > host.rates.length && !peers.some(losesPackets)
  if (isLossOnlyHere && iterationsWithLag(lossy, LAG.behind) >= 2)
    return host.lag >= LAG.behind ? 'PACKETS_LOST' : 'lossUnsure'

  if (confirmed !== null) return confirmed
  return host.lag >= LAG.suspect && iterationsWithLag(host.rates, LAG.suspect) >= 2 ? 'hostUnsure' : null
}

function whySlow(name: string, peers: readonly HostSample[], { trial, machines, fullLinks }: Setting): Reason {
  const own = trial.alone.get(name) ?? []
  const isOnlyHere = (has: (one: HostSample) => boolean): boolean => own.every(has) && !peers.some(has)

  if (own.every((one) => cpuOf(one) === 'throttled')) return 'CLIENT_THROTTLED'
  if (own.every((one) => fullLinks.some(({ samples }) => samples.includes(one)))) return 'LINK_FULL'

  const machine = machines.get(name)
  if (machine !== undefined && peers.some((one) => machines.get(one.name) === machine)) return 'oneMachine'

  if (isOnlyHere(losesPackets)) return 'PACKETS_LOST'
  if (isOnlyHere((one) => cpuOf(one) === 'full')) return 'CLIENT_SATURATED'
  if (own.some((one) => cpuOf(one) !== 'spare')) return 'cpuUnsure'

  // Hosts with a disk or a server of their own don't use their links, so they are no standard for a link.
  const hasOwnDisk = ({ agent }: HostSample): boolean => agent.reach?.fileSystems.some(isOfOneHost) === true
  if ([...own, ...peers].some(hasOwnDisk)) return 'ownDisk'

  const hasOwnServer = ({ agent }: HostSample): boolean => agent.network?.interface === 'lo'
  if (peers.every(hasOwnServer) && !own.some(hasOwnServer)) return 'ownServer'

  return trial.together[1].length < 3 ? 'twoHosts' : 'ROUTE_SLOW'
}
