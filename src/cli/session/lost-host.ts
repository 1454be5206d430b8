/** Tells the user before a long plan starts if the loss of one host would end it. */

import { type AskedMesh, agentsOf, askStatus } from '../../agent/control/ask-peers.ts'
import { majorityOf, type Policy, type Wanted } from '../../barrier/mod.ts'
import { shortAddress, splitHostPort } from '../../mesh/host-port.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import { localPeerNames, NO_FILE, type Plan, PlanError, planOfText, timeNeeded } from '../../plan/mod.ts'
import { wantedAgents } from '../../plan/wanted.ts'
import type { Origin } from '../../results/mod.ts'
import { shellWord } from '../../shared/width.ts'

/** A shorter plan is cheap to run again. */
const LONG_PLAN_SECONDS = 3600

/** The keys that may set the policy, the simplest first. A stage's own type wins over that of the plan, and `*` only reaches those. */
const POLICY_KEYS = [['barrier.type'], ['stages.*.barrier.type'], ['barrier.type', 'stages.*.barrier.type']]

/** Of the commands that make their own plan, only these take `--set barrier`. */
const PLANS_WITH_SET = ['load', 'profile']

const LOOPBACK = /^(127\.|::1$)/

export interface PlanToStart {
  readonly mesh: AskedMesh
  readonly plan: Plan
  /** From the command line or the launcher; null if the plan decides. */
  readonly agents: number | null
  readonly origin: Origin | undefined
}

/**
 * Returns a line that says that one lost host would end the plan, and which setting prevents that. Null if the plan takes under an hour,
 * runs on one host, or survives such a loss.
 */
export async function lostHostNotice({ mesh, plan, agents, origin }: PlanToStart): Promise<string | null> {
  if (origin?.agentsOn === 'this machine' || !isLong(plan, agents)) return null

  // A launcher starts one agent on each host.
  const agentsByHost =
    origin?.agentsOn === 'hosts'
      ? new Array<number>(agents ?? 1).fill(1)
      : countByHost(await agentsKnownTo(mesh), wantedAgents(plan, agents))
  if (agentsByHost.length < 2 || survivesLoss(plan, agentsByHost)) return null

  const risk = 'The loss of one host would end this run'
  const isFixed = origin?.isGenerated === true && !PLANS_WITH_SET.includes(plan.outline.madeBy ?? '')
  if (isFixed) return `${risk}.`

  const policy = keepsMajority(agentsByHost) ? 'majority' : 'best_effort'
  const flags = (await keysThatHelp(plan, policy, agentsByHost)).map((key) => `--set ${shellWord(`${key}=${policy}`)}`)
  const change = flags.length === 0 ? `set the type of each barrier to ${policy}` : `add ${flags.join(' ')}`
  // A resumed run can't change its plan.
  const when = plan.resumesAt === undefined ? 'To go on without it' : 'To let a new run go on without it'
  return `${risk}. ${when}, ${change}`
}

/** A stage whose length nobody knows counts with its time limit, if it has one. */
function isLong(plan: Plan, agents: number | null): boolean {
  const { seconds, limitedSeconds, estimatedSeconds } = timeNeeded(plan, localPeerNames(plan, agents))
  return seconds + limitedSeconds + estimatedSeconds >= LONG_PLAN_SECONDS
}

/** Whether the agents are still a majority without the host that has most of them. */
function keepsMajority(agentsByHost: readonly number[]): boolean {
  const all = agentsByHost.reduce((sum, count) => sum + count, 0)
  return all - Math.max(...agentsByHost) >= majorityOf(all)
}

/** Whether each stage goes on after the loss of any host. A validation doesn't count, because it ends within seconds. */
function survivesLoss({ stages, resumesAt = 1 }: Plan, agentsByHost: readonly number[]): boolean {
  const survivors: Policy[] = keepsMajority(agentsByHost) ? ['majority', 'best_effort'] : ['best_effort']
  return stages
    .slice(resumesAt - 1)
    .every(({ validates, spec }) => validates === true || survivors.includes(spec.barrier.policy))
}

/** Tries the keys of `--set` on the plan, and returns the first with which it survives a loss. Empty if none does. */
async function keysThatHelp(plan: Plan, policy: Policy, agentsByHost: readonly number[]): Promise<string[]> {
  for (const keys of POLICY_KEYS) {
    try {
      const settings = keys.map((key) => `${key}=${policy}`)
      if (survivesLoss(await planOfText(plan.yaml, NO_FILE, [], null, settings), agentsByHost)) return keys
    } catch (error) {
      // The plan has no such key, or refuses this policy.
      if (!(error instanceof PlanError)) throw error
    }
  }
  return []
}

/** Returns the agents that this client or the first of them is connected to. In a large run, these are only some of them. */
async function agentsKnownTo(mesh: AskedMesh): Promise<PeerInfo[]> {
  const own = agentsOf(mesh).filter(({ connected }) => connected)
  const status = own[0] === undefined ? null : await askStatus(mesh, own[0])
  const others = status?.peers.filter(({ role, connected }) => role === 'agent' && connected) ?? []
  return [...new Map([...own, ...others].map((peer) => [peer.peerId, peer])).values()]
}

/** Returns the number of agents on each host. A wanted agent that isn't known yet counts as a host of its own. */
function countByHost(known: readonly PeerInfo[], wanted: Wanted): number[] {
  const count = wanted.kind === 'all' ? known.length : wanted.kind === 'count' ? wanted.count : wanted.names.length
  const taken = known.filter(({ name }) => wanted.kind !== 'names' || wanted.names.includes(name)).slice(0, count)
  const counts = [...Map.groupBy(taken, hostOf).values()].map((agents) => agents.length)
  return [...counts, ...new Array<number>(count - taken.length).fill(1)]
}

/** Agents of one host have the same IP addresses. */
function hostOf({ addrs }: PeerInfo): string {
  const hosts = addrs.flatMap((address) => splitHostPort(shortAddress(address))?.host ?? [])
  return [...new Set(hosts.filter((host) => !LOOPBACK.test(host)))].sort().join()
}
