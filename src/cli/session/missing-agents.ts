/** Explains why agents were missing at the start of a plan. The leader only knows its own connections, so the other agents are asked. */

import { type AskedMesh, agentsOf, askPeers } from '../../agent/control/ask-peers.ts'
import type { PeerStatus } from '../../agent/control/client-protocol.ts'
import type { TurnedAway } from '../../agent/control/turned-away.ts'
import { type SubmitOutcome, someOf } from '../../barrier/mod.ts'
import { shortAddress } from '../../mesh/host-port.ts'
import type { PeerInfo } from '../../mesh/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import { EXIT_UNAVAILABLE } from '../../shared/exit-codes.ts'
import { compareNames } from '../../shared/names.ts'
import { atMost } from '../../shared/system/at-most.ts'

type Refusal = Extract<SubmitOutcome, { status: 'refused' }>
/** Why an agent can't reach an address. */
type Failure = NonNullable<PeerStatus['unreached']>[number]
/** The leader, and the IDs of all peers that it was connected to when it gave up, its own included. */
type Gathered = NonNullable<Refusal['gathered']>

/** What one agent knows. The first of its `peers` is the agent itself. */
export type Answer = Pick<PeerStatus, 'peers' | 'unreached' | 'turnedAway'>

/** An agent or an address, and why it isn't in the plan. Those with the same reason share a sentence. */
interface Absence {
  readonly who: string
  readonly why: string
  readonly advice: string
}

const ASKING_MS = 5000
const SENTENCES_MAX = 6
const NAMES_MAX = 24

const SAME_SECRET = 'Start all nodes with the same --secret-file'
const WAIT_LONGER = 'To wait longer, add --set distributed.agent_ready_timeout=5m'
const OPEN_PORT = 'Open the TCP port of --listen between these hosts, or check that the host is up'

/** What to do about an address that can't be reached. */
const ADVICE_ON_FAILURES: Partial<Record<Failure['kind'], string>> = {
  no_handshake: `Its process may be overloaded or suspended. ${WAIT_LONGER}`,
  handshake: SAME_SECRET,
  refused: 'Check that a node listens there, and that no firewall rejects its port',
  no_answer: OPEN_PORT,
  no_route: OPEN_PORT,
  large_packets: 'Give the hosts and the switches between them the same MTU',
}

/** Returns why the agents haven't accepted a plan, and the exit code for that. */
export async function explainRejection(
  submitted: Parameters<typeof explainRefusal>[0],
  outcome: Exclude<SubmitOutcome, { status: 'accepted' }>,
): Promise<{ readonly reason: string; readonly exit: number }> {
  if (outcome.status === 'refused') return { reason: await explainRefusal(submitted, outcome), exit: 1 }

  const what = outcome.plan === null ? outcome.detail : `busy with plan ${outcome.plan.number}`
  return {
    reason: `the run is ${what}; see "paceline status", and submit again once it has ended`,
    exit: EXIT_UNAVAILABLE,
  }
}

/** Returns why the leader has refused to start a plan. If agents were missing, it adds what the connected agents know of those. */
export async function explainRefusal(
  { mesh, plan }: { readonly mesh: AskedMesh; readonly plan: Pick<Plan, 'wanted'> },
  { detail, gathered }: Refusal,
): Promise<string> {
  if (gathered === undefined) return detail

  const answers: Answer[] = []
  // The leader comes first, because a large run has no time to ask all.
  const isLeader = ({ peerId }: PeerInfo): number => Number(peerId === gathered.leader.peer)
  const peers = (): PeerInfo[] => agentsOf(mesh).sort((a, b) => isLeader(b) - isLeader(a))
  const ordered = { peerId: mesh.peerId, peers, openClient: mesh.openClient.bind(mesh) }
  await atMost(
    ASKING_MS,
    askPeers(ordered, (_, status) => answers.push(status)),
  )
  const wanted = plan.wanted.kind === 'names' ? plan.wanted.names : null
  return [detail, ...describeMissing(gathered, answers, wanted)].join('. ')
}

/** Says who was missing, why, and what to do, in sentences without their last full stop. `wanted`: null if any name will do. Pure. */
export function describeMissing(
  gathered: Gathered,
  answers: readonly Answer[],
  wanted: readonly string[] | null,
): string[] {
  const met = [...metAgents(answers).values()]
  const gatheredIds = new Set(gathered.peers)
  const gatheredNames = new Set(met.flatMap(({ peerId, name }) => (gatheredIds.has(peerId) ? name : [])))
  const connectedNames = new Set(met.flatMap(({ name, connected }) => (connected ? name : [])))
  const isWanted = (name: string): boolean => wanted === null || wanted.includes(name)

  // An agent is missing in one of three ways: it was turned away, it is known but the leader lacks it, or nobody reaches its address.
  const refused = answers
    .flatMap(({ turnedAway = [] }) => turnedAway)
    .filter(({ who, why }) => why === 'secret' || (isWanted(who) && !gatheredNames.has(who)))
  // A process that is gone isn't missing if a restart has replaced it, or if its refusal is told already.
  const isExplained = (name: string): boolean =>
    connectedNames.has(name) || gatheredNames.has(name) || refused.some(({ who }) => who === name)
  const notGathered = met.filter(
    ({ peerId, name, connected }) => !gatheredIds.has(peerId) && isWanted(name) && (connected || !isExplained(name)),
  )
  const absences = [
    ...refused.map(refusedAbsence),
    ...notGathered.map((agent) => absenceOf(agent, gathered.leader, answers)),
    ...unreachedAddresses(answers, met),
  ]

  const answered = answers.filter(({ peers }) => gatheredIds.has(peers[0]?.peerId ?? ''))
  const unanswered = gathered.peers.length - answered.length
  const more = `${unanswered} of ${gathered.peers.length} connected agents didn't say in time which others they have met: see "paceline status"`
  const sentences = absences.length > 0 ? sentencesOf(absences) : nobodyElse(answers, wanted, gatheredNames)
  return unanswered > 0 ? [...sentences, more] : sentences
}

/** Returns all agents that the answers name, by peer ID. One counts as connected if it has answered, or any other is connected to it. */
function metAgents(answers: readonly Answer[]): Map<string, PeerInfo> {
  const met = new Map<string, PeerInfo>()
  for (const { peers } of answers) {
    for (const peer of peers) if (peer.role === 'agent' && !met.get(peer.peerId)?.connected) met.set(peer.peerId, peer)
  }
  return met
}

function absenceOf(agent: PeerInfo, leader: Gathered['leader'], answers: readonly Answer[]): Absence {
  const who = agent.name
  if (!agent.connected) {
    const why = 'was connected earlier, but no agent reaches it now'
    return { who, why, advice: 'Check its host, and start "paceline node" there again' }
  }

  const answerOf = (peerId: string): Answer | undefined => answers.find(({ peers }) => peers[0]?.peerId === peerId)
  const ofLeader = answerOf(leader.peer)
  if (ofLeader?.peers.some(({ peerId, connected }) => peerId === agent.peerId && connected)) {
    return { who, why: 'connected too late', advice: WAIT_LONGER }
  }

  const failure = failureBetween(ofLeader, agent) ?? failureBetween(answerOf(agent.peerId), ofLeader?.peers[0])
  const why = `runs, but has no connection to the leader, ${leader.name}`
  if (failure !== undefined) return { who, why: `${why} (${failure.reason})`, advice: adviceOn(failure) }
  return { who, why, advice: "Name the leader's address with --join" }
}

function adviceOn({ kind }: Failure): string {
  return ADVICE_ON_FAILURES[kind] ?? 'Check the addresses in --join and --listen'
}

/** Why one agent can't reach another; undefined if it hasn't tried. */
function failureBetween(from: Answer | undefined, to: PeerInfo | undefined): Failure | undefined {
  if (from === undefined || to === undefined) return undefined

  const addresses = to.addrs.map(shortAddress)
  const failures = [
    ...(from.peers.find(({ peerId }) => peerId === to.peerId)?.unreachable ?? []),
    ...(from.unreached ?? []),
  ]
  return failures.find(({ address }) => addresses.includes(shortAddress(address)))
}

function refusedAbsence({ who, why, got }: TurnedAway): Absence {
  switch (why) {
    case 'secret':
      return {
        who: `a process on ${who}`,
        why: 'failed the handshake, probably with another secret',
        advice: SAME_SECRET,
      }
    case 'version':
      return { who, why: `was rejected, because it runs ${got}`, advice: 'Install the same version everywhere' }
    case 'run':
      return {
        who,
        why: `was rejected, because it belongs to ${got}`,
        advice: 'Start it with the --run-id of this run',
      }
  }
}

/** Addresses at which nobody has met an agent. */
function unreachedAddresses(answers: readonly Answer[], met: readonly PeerInfo[]): Absence[] {
  const taken = new Set(met.flatMap(({ addrs }) => addrs.map(shortAddress)))
  return answers
    .flatMap(({ unreached = [] }) => unreached)
    .filter(({ address }) => !taken.has(shortAddress(address)))
    .map((failure) => ({
      who: shortAddress(failure.address),
      why: `can't be reached (${failure.reason})`,
      advice: adviceOn(failure),
    }))
}

/** Says that no agent has met the missing ones. Empty if nobody has answered, or no name is missing: two agents may have the same one. */
function nobodyElse(
  answers: readonly Answer[],
  wanted: readonly string[] | null,
  present: ReadonlySet<string>,
): string[] {
  if (answers.length === 0 || wanted?.every((name) => present.has(name))) return []

  const flags = wanted === null ? '--run-id and --join' : '--name, --run-id and --join'
  return [`No agent that answered has met the missing ones. Check that they run, and check their ${flags}`, WAIT_LONGER]
}

function sentencesOf(absences: readonly Absence[]): string[] {
  const groups = [...Map.groupBy(absences, ({ why, advice }) => `${why}. ${advice}`)].map(([text, own]) => ({
    text,
    names: [...new Set(own.map(({ who }) => who))].sort(compareNames),
  }))
  const sentences = groups
    .slice(0, SENTENCES_MAX)
    .map(({ text, names }) => `Missing: ${someOf(names, NAMES_MAX)}. ${names.length > 1 ? 'Each' : 'It'} ${text}`)

  const rest = groups.slice(SENTENCES_MAX).flatMap(({ names }) => names)
  return rest.length === 0 ? sentences : [...sentences, `Missing for other reasons: ${someOf(rest, NAMES_MAX)}`]
}
