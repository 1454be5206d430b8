/**
 * `paceline abort`: asks the members to abort the running plan, and waits until it has ended. If no plan is running, cancels
 * one that is waiting for agents.
 */

import { type AskedMesh, askPeers, type PeerRow } from '../../agent/control/ask-peers.ts'
import type { NodeDocument } from '../../agent/control/client-protocol.ts'
import { isDecided } from '../../agent/control/follow.ts'
import { FollowedPeers } from '../../agent/control/followed-peers.ts'
import { AgentStopper, describeStop, hasStoppedAlone } from '../../agent/control/stop-agents.ts'
import { someOf } from '../../barrier/mod.ts'
import type { Mesh } from '../../mesh/mod.ts'
import { PacelineError, withLines } from '../../shared/errors.ts'
import { atMost } from '../../shared/system/at-most.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { printable } from '../../shared/width.ts'
import type { Options } from '../arguments/command-table.ts'
import type { PeerFolder } from '../launch/remote/remote-peer.ts'
import { loadOpenRuns, loadRun } from '../launch/remote/run-state.ts'
import { joinAsClient } from '../session/mesh-options.ts'
import { printJson } from '../terminal/json.ts'

/** The members agree on an abort, or stop by themselves, in far less than this. */
const ABORT_TIMEOUT_MS = 10_000
/** The load that is to be aborted may leave its agent little CPU time for a handshake. */
const BUSY_PEER_MS = 25_000
/** After the first login, the other hosts get this long before the agents in reach are told. */
const OTHER_HOSTS_MS = 300

type Finished = Extract<NodeDocument, { type: 'finished' }>

type AbortOutcome =
  | { readonly kind: 'idle' }
  | { readonly kind: 'withdrawn' }
  | { readonly kind: 'ended'; readonly plan: number; readonly status: string; readonly reason: string }
  /** There was no decision. The members that were reached have stopped. */
  | { readonly kind: 'stopped'; readonly plan: number; readonly mayGoOn: readonly string[] }
  /** `silent`: peers that didn't answer and may be running a plan. */
  | { readonly kind: 'unknown'; readonly silent: readonly string[] }

/**
 * Runs `paceline abort`: aborts the run's plan, or cancels one that waits for agents, and prints the outcome. Returns the exit code: 0 if
 * the plan was aborted or cancelled or none was running, otherwise 1.
 */
export async function abortPlan(command: Options<'abort'>): Promise<number> {
  const outcome = (await abortByLogin(command)) ?? (await abortOnHosts(command)) ?? (await abortOnNodes(command))
  const isStopped =
    outcome.kind === 'ended' ? outcome.status === 'aborted' : outcome.kind === 'idle' || outcome.kind === 'withdrawn'
  const exit = isStopped ? 0 : 1
  if (command.json) printJson({ run: command.runId, ...outcome, exit })
  else process.stdout.write(`${printable(describe(command.runId, outcome))}\n`)
  return exit
}

function join({ hosts: _, ...command }: Options<'abort'>): Promise<Mesh> {
  return joinAsClient({ ...command, busyPeerMs: BUSY_PEER_MS })
}

async function abortIn(mesh: Mesh, reason: string): Promise<AbortOutcome> {
  return await askMembers(mesh, reason).finally(() => mesh.close())
}

async function abortOnNodes(command: Options<'abort'>): Promise<AbortOutcome> {
  try {
    return await abortIn(await join(command), command.reason)
  } catch (error) {
    if (!(error instanceof PacelineError) || error.code !== 'NO_PEER' || command.peer.length > 0) throw error
    const { nameSaved } = await import('../launch/remote/name-runs.ts')
    const advice = 'For a run on other hosts, add --hosts, --slurm or --kubernetes'
    throw withLines(error, [advice, ...nameSaved(await loadOpenRuns())])
  }
}

/** Works on any machine. Null if the flags name no hosts. */
async function abortByLogin(command: Options<'abort'>): Promise<AbortOutcome | null> {
  const { runId, reason, hosts, hostsFile, slurm, kubernetes } = command
  if (hosts === null && hostsFile === null && !slurm && !kubernetes) return null

  const { launcherOfRun } = await import('../launch/launchers.ts')
  const { abortRun } = await import('../launch/remote/abort-run.ts')
  const launcher = await launcherOfRun({ ...command, ssh: false }, runId, (await loadRun(runId))?.site ?? null)
  const { events, mayGoOn } = await abortRun(launcher, runId, reason)

  const end = events.find(isDecided)
  if (end !== undefined) return { kind: 'ended', plan: end.plan, status: end.status, reason: end.reason }
  const stopped = events.find(({ status }) => status !== '')
  if (stopped !== undefined) return { kind: 'stopped', plan: stopped.plan, mayGoOn }
  return events.length + mayGoOn.length === 0 ? { kind: 'idle' } : { kind: 'unknown', silent: mayGoOn }
}

/** Reaches a run that this machine has started on hosts, in the same way as `run --attach`. Null for other runs. */
async function abortOnHosts(command: Options<'abort'>): Promise<AbortOutcome | null> {
  const { runId, reason } = command
  const saved = command.peer.length === 0 ? await loadRun(runId) : null
  if (saved?.secret == null) return null

  const { launcherOfSaved } = await import('../launch/launchers.ts')
  const { findRun } = await import('../launch/remote/find-run.ts')
  const { joinOnHosts } = await import('../launch/remote/hosted-run.ts')
  const run = { ...saved, secret: saved.secret }
  const abortOn = async (some: readonly PeerFolder[], stop?: Promise<unknown>): Promise<AbortOutcome> =>
    await abortIn(await joinOnHosts(some, run, stop), reason)

  const reached: PeerFolder[] = []
  const first = Promise.withResolvers<void>()
  const finding = findRun(await launcherOfSaved(saved), runId, saved, (at) => {
    reached.push(at)
    first.resolve()
  })

  // The login to a dead host takes long to fail, and the load of the others must not go on until then.
  await Promise.race([first.promise, finding])
  const isSlow = (await atMost(OTHER_HOSTS_MS, finding)) === 'late' && reached.length < saved.hosts.length
  const told = isSlow ? [...reached] : []
  const early = isSlow ? await abortOn(told, finding).catch(() => null) : null

  const { hosts, peers, silent } = await finding
  try {
    const alive = peers.filter(({ state }) => state === 'working' || state === 'idle').map(({ at }) => at)
    if (early?.kind === 'ended' || early?.kind === 'withdrawn') return early
    if (early?.kind === 'stopped') {
      const rest = alive.filter(({ name }) => !told.some((one) => one.name === name))
      const late = rest.length === 0 ? null : await abortOn(rest).catch(() => null)
      return late?.kind === 'ended' || late?.kind === 'stopped' ? late : early
    }
    if (alive.length > 0) return await abortOn(alive)
  } finally {
    await Promise.all(hosts.map((host) => host.close()))
  }

  // Nodes that were started in another way may have the same run ID by now.
  try {
    return await abortIn(await join(command), reason)
  } catch (error) {
    if (describeFailure(error).code !== 'NO_PEER') throw error
    return silent.length > 0 ? { kind: 'unknown', silent } : { kind: 'idle' }
  }
}

/**
 * Asks the members of the running plan to abort it, waits for their answers, and returns the outcome. Only members know about a plan, so it
 * first asks all peers for their status, and asks each member to abort as soon as it has answered.
 */
export async function askMembers(mesh: AskedMesh, reason: string): Promise<AbortOutcome> {
  const stopper = new AgentStopper(mesh, { type: 'abort', reason }, ABORT_TIMEOUT_MS)
  try {
    const rows = await askPeers(mesh, (peer, { core }) => {
      if (core.sequence > 0) void stopper.ask(peer)
    })
    return await outcomeOf(rows, stopper)
  } finally {
    stopper.close()
  }
}

async function outcomeOf(rows: readonly PeerRow[], stopper: AgentStopper): Promise<AbortOutcome> {
  const isUnderWay = rows.some(({ status }) => status !== null && status.core.sequence > 0)
  const members = rows.filter(({ status }) => status !== null && status.core.plan !== null)
  const waiting = rows.filter(({ status }) => status !== null && status.core.submissions.length > 0)
  // A start that is only proposed would be tried again while its submission is waiting.
  if (!isUnderWay) members.unshift(...waiting)

  const peers = new FollowedPeers()
  for (const { peerId, status } of rows) if (status !== null) peers.takeStatus(status.core, peerId)
  const ends: Finished[] = []
  for (const { peerId, address } of members) {
    const answer = await stopper.ask({ peerId, addrs: address === '' ? [] : [address] })
    if (answer === null) peers.of(peerId).isDone = false
    if (answer?.type === 'withdrawn') return { kind: 'withdrawn' }
    if (answer?.type === 'finished') ends.push(answer)
  }

  const end = ends.find(isDecided) ?? ends.find(hasStoppedAlone) ?? ends.find(({ status }) => status !== 'excluded')
  if (end !== undefined) {
    const { plan, status, reason } = end
    if (!hasStoppedAlone(end)) return { kind: 'ended', plan: plan.number, status, reason }
    return { kind: 'stopped', plan: plan.number, mayGoOn: peers.mayGoOn() }
  }

  const silent = rows.filter(({ status, gone }) => status === null && !gone).map(({ name }) => name)
  // The plan may have ended since the members reported their status.
  const isIdle = silent.length === 0 && ends.length === 0 && members.every(({ peerId }) => peers.of(peerId).isDone)
  return isIdle ? { kind: 'idle' } : { kind: 'unknown', silent }
}

function describe(runId: string, outcome: AbortOutcome): string {
  if (outcome.kind === 'idle') return `run ${runId}: no plan is running`
  if (outcome.kind === 'withdrawn') return `run ${runId}: cancelled the plan that was waiting for agents`
  if (outcome.kind === 'stopped') return `run ${runId}: plan ${outcome.plan}: ${describeStop(outcome.mayGoOn)}`
  if (outcome.kind === 'unknown') {
    const { silent } = outcome
    const what = silent.length === 0 ? `within ${ABORT_TIMEOUT_MS / 1000} s` : `from ${someOf(silent)}`
    return `run ${runId}: no answer ${what}, so the plan may go on. Check the connection, and try again`
  }
  return `run ${runId}: plan ${outcome.plan} ${outcome.status}${outcome.reason === '' ? '' : `: ${outcome.reason}`}`
}
