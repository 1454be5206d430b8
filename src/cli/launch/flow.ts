/** The one way in which every launcher runs a plan: it starts peers, follows the plan, tells its end and leaves. */

import type { Mesh } from '../../mesh/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import { hasFaults } from '../../shared/deeds.ts'
import { unlessAborted } from '../../shared/system/at-most.ts'
import type { Options } from '../arguments/command-table.ts'
import { readKillLogs } from '../session/kill-logs.ts'
import { followSession, type SessionEnd, type SessionOptions } from '../session/session.ts'
import { newAftermath, quitIfStopped } from '../session/session-end.ts'
import { quitFromNow, type Stop } from '../session/stop.ts'
import { checkCommandsHaveAgents } from '../session/unrun-commands.ts'
import { withKillLogs } from '../session/with-kill-logs.ts'
import type { Leaving } from './leave.ts'
import { leaveAndTell, sayAftermath } from './leave-and-tell.ts'
import { type LiveView, startLiveView } from './live-view.ts'
import { LooseEnds } from './loose-ends.ts'
import type { Answer } from './remote/launcher.ts'
import { startServers } from './servers/start-servers.ts'

/** Long, because the hosts may be busy starting all the peers. */
export const FIND_PEER_MS = 30_000

/** The peers that a launcher has started for one run. */
export interface StartedPeers {
  /** The names of all agents of the plan. */
  readonly names: readonly string[]
  /** The plan with these names, if it needs them. */
  readonly plan?: Plan
  readonly session: Pick<SessionOptions, 'children' | 'hosts' | 'onView'>
  /** Joins the peers' mesh as a client. `signal` ends the search. */
  join(signal: AbortSignal): Promise<Mesh>
  /** Called when the plan has started. */
  onStarted?(mesh: Mesh): void
  /** Adds what the launcher knows about an end, while the mesh is open. */
  conclude(end: SessionEnd): Promise<SessionEnd>
}

/** The part of a run that differs among launchers. */
export interface PeerSet {
  /** Whether the peers run on this machine. */
  readonly isHere: boolean
  /** The flags with which another command gets the same hosts. */
  flags(): Partial<Options<'run'>>
  /** Starts the peers. `onFailure` gets the error of a peer that fails afterwards. After a stop, `leave` may be called meanwhile. */
  start(stop: Stop, onFailure: (error: unknown) => void): Promise<StartedPeers>
  /** For `--kill`: brings the peers' logs into the result folder, as far as it can. `leave` fetches them from other hosts. */
  fetchLogs(end: SessionEnd, leave: () => Promise<void>): Promise<void>
  /**
   * Stops the peers or lets them go on, depending on how the plan has ended, and releases what the launcher holds. Called once, also after
   * an error.
   */
  leave(leaving: Leaving): Promise<void>
}

/** The command line, or a program. */
export interface Caller extends Pick<SessionOptions, 'stop' | 'onView' | 'noted'> {
  readonly onEnd?: (end: SessionEnd, runId: string) => void
}

interface Run {
  readonly command: Options<'run'>
  readonly runId: string
  readonly plan: Plan
}

/**
 * Starts a launcher's peers, submits the plan and follows it, and passes its end to `caller.onEnd`. Resolves to that end. Whatever happens,
 * it stops the peers and fetches their files before it settles.
 */
export async function runOnPeers(set: PeerSet, run: Run, caller: Caller): Promise<SessionEnd> {
  const { stop } = caller
  const plan: { started: Answer } = { started: 'no' }
  const aftermath = newAftermath()
  await using held = new AsyncDisposableStack()
  let live: LiveView | null = null
  let end: SessionEnd | null = null
  let looseEnds: LooseEnds | null = null
  let isTold = false
  let left: Promise<void> | undefined
  let quit = stop.atOnce
  const leave = (): Promise<void> => {
    // The second Ctrl-C ends a started plan, and this command too.
    const isHurried = plan.started === 'yes' && end?.status === 'interrupted'
    if (left === undefined) quit = isHurried ? AbortSignal.abort() : quitFromNow()
    left ??= set.leave({ started: plan.started, end, quit, looseEnds, aftermath })
    return left
  }
  try {
    live = held.use(await startLiveView(run.command, { runId: run.runId, isAttachable: !set.isHere }))
    end = await follow(set, { ...run, live }, caller, plan).catch(quitIfStopped)
    looseEnds = LooseEnds.of(end)
    if (hasFaults(run.command) && end.results !== null && end.summary !== null) {
      await set.fetchLogs(end, leave)
      end = await withKillLogs(end, await readKillLogs(end.results.dir, end.summary.agents))
    }

    end = await leaveAndTell(end, { left: leave(), aftermath, looseEnds, quit }, (told) => {
      isTold = true
      caller.onEnd?.(told, run.runId)
    })
    await live?.linger(end, stop.orderly)
    return end
  } catch (error) {
    live?.failed(error)
    throw error
  } finally {
    await leave()
    if (!isTold) sayAftermath(aftermath)
  }
}

/**
 * Starts and joins the peers, submits the plan and follows it to its end. It updates `known.started`. A peer that can't start ends the run
 * at once. Once the plan has started, its policy decides about lost peers.
 */
async function follow(
  set: PeerSet,
  { command, runId, live, ...run }: Run & { readonly live: LiveView | null },
  caller: Caller,
  known: { started: Answer },
): Promise<SessionEnd> {
  const { stop } = caller
  await using servers = await startServers(command, stop.orderly)

  const failed = new AbortController()
  const onFailure = (error: unknown): void => void (known.started !== 'yes' && failed.abort(error))
  const peers = await unlessAborted(stop.orderly, set.start(stop, onFailure))
  const { plan = run.plan, names } = peers
  checkCommandsHaveAgents(plan, names)

  await using mesh = await join(peers, AbortSignal.any([stop.orderly, failed.signal]))
  known.started = 'unknown'
  const end = await followSession({
    ...{ mesh, runId, plan, agents: names.length, names, attachedTo: null },
    ...{ detach: command.detach, out: command.out, quiet: command.json, quitBeforeStart: true },
    ...caller,
    ...peers.session,
    watcher: live?.follow({ mesh, plan, names, isAttached: false }),
    servers,
    failed: failed.signal,
    onView: (view) => {
      caller.onView?.(view)
      peers.session.onView?.(view)
    },
    onStarted: () => {
      known.started = 'yes'
      peers.onStarted?.(mesh)
    },
  })
  if (end.status === 'rejected') known.started = 'no'
  else if (end.plan > 0) known.started = 'yes'
  return await peers.conclude(end)
}

/** If `signal` fires before the peers are joined, this throws its reason, whatever has become of the search. */
async function join(peers: StartedPeers, signal: AbortSignal): Promise<Mesh> {
  const mesh = await peers.join(signal).catch((error: unknown) => {
    throw signal.reason ?? error
  })
  if (signal.aborted) await mesh.close()
  signal.throwIfAborted()
  return mesh
}
