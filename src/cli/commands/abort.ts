/**
 * `paceline abort`: asks a member to abort the running plan, and waits until it has ended. If no plan is running, cancels
 * one that is waiting for agents.
 */

import type { Mesh } from '../../mesh/mod.ts'
import type { Options } from '../arguments/command-table.ts'
import { type AskedMesh, askPeer, askPeers } from '../control/ask-peers.ts'
import type { NodeDocument } from '../control/client-protocol.ts'
import { loadRun } from '../launch/remote/run-state.ts'
import { joinAsClient } from '../session/mesh-options.ts'
import { describeFailure } from '../shared/failure.ts'
import { printable } from '../shared/width.ts'
import { printJson } from '../terminal/json.ts'

/** The members have to agree on an abort, which takes a live majority far less than this. */
const ABORT_TIMEOUT_MS = 10_000
/** The load that is to be aborted may leave its agent little CPU time for a handshake. */
const BUSY_PEER_MS = 25_000

type AbortOutcome =
  | { readonly kind: 'idle' }
  | { readonly kind: 'withdrawn' }
  | { readonly kind: 'ended'; readonly plan: number; readonly status: string; readonly reason: string }
  /** `silent`: peers that didn't answer and may be running a plan. */
  | { readonly kind: 'unknown'; readonly silent: readonly string[] }

export async function abortPlan(command: Options<'abort'>): Promise<number> {
  const outcome = (await abortOnHosts(command)) ?? (await abortIn(await join(command), command.reason))
  const isStopped = outcome.kind === 'ended' ? outcome.status === 'aborted' : outcome.kind !== 'unknown'
  const exit = isStopped ? 0 : 1
  if (command.json) printJson({ run: command.runId, ...outcome, exit })
  else process.stdout.write(`${printable(describe(command.runId, outcome))}\n`)
  return exit
}

function join(command: Options<'abort'>): Promise<Mesh> {
  return joinAsClient({ ...command, busyPeerMs: BUSY_PEER_MS })
}

async function abortIn(mesh: Mesh, reason: string): Promise<AbortOutcome> {
  return await askMembers(mesh, reason).finally(() => mesh.close())
}

/** Reaches a run that this machine has started on hosts, in the same way as `run --attach`. Null for other runs. */
async function abortOnHosts(command: Options<'abort'>): Promise<AbortOutcome | null> {
  const { runId, reason } = command
  const saved = command.peer.length === 0 ? await loadRun(runId) : null
  if (saved?.secret == null) return null

  const { launcherOfSaved } = await import('../launch/launchers.ts')
  const { findRun } = await import('../launch/remote/find-run.ts')
  const { joinOnHosts } = await import('../launch/remote/hosted-run.ts')
  const { hosts, peers, silent } = await findRun(await launcherOfSaved(saved), runId, saved)
  try {
    const alive = peers.filter(({ state }) => state === 'working' || state === 'idle').map(({ at }) => at)
    if (alive.length > 0) return await abortIn(await joinOnHosts(alive, { ...saved, secret: saved.secret }), reason)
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

/** Only members know about a plan, so ask all peers for their status first, then ask the members to abort. */
export async function askMembers(mesh: AskedMesh, reason: string): Promise<AbortOutcome> {
  const signal = AbortSignal.timeout(ABORT_TIMEOUT_MS)
  const rows = await askPeers(mesh)
  const isUnderWay = rows.some(({ status }) => status !== null && status.core.sequence > 0)
  const members = rows.filter(({ status }) => status !== null && status.core.plan !== null)
  const waiting = rows.filter(({ status }) => status !== null && status.core.submissions.length > 0)
  // A start that is only proposed would be tried again while its submission is waiting.
  if (!isUnderWay) members.unshift(...waiting)
  const silent = rows.filter(({ status, gone }) => status === null && !gone).map(({ name }) => name)
  /** No peer can be running a plan. */
  let isIdle = silent.length === 0
  for (const { peerId, address } of members) {
    if (signal.aborted) return { kind: 'unknown', silent }
    // Null if the peer died or stopped answering: ask the next one.
    const peer = { peerId, addrs: address === '' ? [] : [address] }
    const answer = await askPeer(mesh, peer, { type: 'abort', reason }, signal, outcomeIn).catch(() => null)
    if (answer?.kind === 'withdrawn' || (answer?.kind === 'ended' && answer.status !== 'excluded')) return answer
    // The plan may have ended since the peer reported its status.
    if (answer?.kind !== 'idle') isIdle = false
  }
  return isIdle ? { kind: 'idle' } : { kind: 'unknown', silent }
}

function outcomeIn(document: NodeDocument): AbortOutcome | null {
  if (document.type === 'no_plan') return { kind: 'idle' }
  if (document.type === 'withdrawn') return { kind: 'withdrawn' }
  if (document.type !== 'finished') return null
  return { kind: 'ended', plan: document.plan.number, status: document.status, reason: document.reason }
}

function describe(runId: string, outcome: AbortOutcome): string {
  if (outcome.kind === 'idle') return `run ${runId}: no plan is running`
  if (outcome.kind === 'withdrawn') return `run ${runId}: cancelled the plan that was waiting for agents`
  if (outcome.kind === 'unknown') {
    const { silent } = outcome
    const what = silent.length === 0 ? `within ${ABORT_TIMEOUT_MS / 1000} s` : `from ${silent.join(', ')}`
    return `run ${runId}: no answer ${what}, so the plan may go on. Check the connection, and try again`
  }
  return `run ${runId}: plan ${outcome.plan} ${outcome.status}${outcome.reason === '' ? '' : `: ${outcome.reason}`}`
}
