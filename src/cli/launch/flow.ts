/** The one way in which every launcher runs a plan: it starts peers, follows the plan, tells its end and leaves. */

import type { Mesh } from '../../mesh/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import { hasFaults } from '../../shared/deeds.ts'
import type { Options } from '../arguments/command-table.ts'
import { readKillLogs } from '../session/kill-logs.ts'
import { followSession, type SessionEnd, type SessionOptions } from '../session/session.ts'
import { newAftermath, quitBy } from '../session/session-end.ts'
import { nextSignal, type StopReason } from '../session/signals.ts'
import { checkCommandsHaveAgents } from '../session/unrun-commands.ts'
import { withKillLogs } from '../session/with-kill-logs.ts'
import type { Leaving } from './leave.ts'
import { leaveAndTell, sayAftermath } from './leave-and-tell.ts'
import { type LiveView, startLiveView } from './live-view.ts'
import { LooseEnds } from './loose-ends.ts'
import type { Answer } from './remote/launcher.ts'
import { type Servers, startServers } from './servers/start-servers.ts'

/** Long, because the hosts may be busy starting all the peers. */
export const FIND_PEER_MS = 30_000

/** The peers that a launcher has started for one run. */
export interface StartedPeers {
  /** The names of all agents of the plan. */
  readonly names: readonly string[]
  /** The plan with these names, if it needs them. */
  readonly plan?: Plan
  /** Rejects when a peer has failed. */
  readonly failure: Promise<never>
  readonly session: Pick<SessionOptions, 'children' | 'cutOff' | 'onHeard' | 'onView'>
  /** Joins the peers' mesh as a client. `stop` ends the search. */
  join(stop: Promise<unknown>): Promise<Mesh>
  /** Called when the plan has started. `stopWanted`: the first Ctrl-C. */
  onStarted?(mesh: Mesh, stopWanted: Promise<unknown>): void
  /** Adds what the launcher knows about an end, while the mesh is open. `quit`: the second Ctrl-C. */
  conclude(end: SessionEnd, quit: Promise<StopReason>): Promise<SessionEnd>
}

/** The part of a run that differs among launchers. */
export interface PeerSet {
  /** Whether the peers run on this machine. */
  readonly isHere: boolean
  /** The flags with which another command gets the same hosts. */
  flags(): Partial<Options<'run'>>
  /** Starts the peers. Resolves to null if `leave` was called meanwhile. `cancelled`: the first Ctrl-C. */
  start(cancelled: Promise<unknown>): Promise<StartedPeers | null>
  /** For `--kill`: brings the peers' logs into the result folder, as far as it can. `leave` fetches them from other hosts. */
  fetchLogs(end: SessionEnd, leave: () => Promise<void>): Promise<void>
  /**
   * Stops the peers or lets them go on, depending on how the plan has ended, and releases what the launcher holds. Called once, also after
   * an error.
   */
  leave(leaving: Leaving): Promise<void>
}

/** The command line, or a program. */
export interface Caller extends Pick<SessionOptions, 'signals' | 'onView' | 'noted'> {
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
  const { signals } = caller
  const plan: { started: Answer } = { started: 'no' }
  const aftermath = newAftermath()
  let live: LiveView | null = null
  let servers: Servers | null = null
  let end: SessionEnd | null = null
  let looseEnds: LooseEnds | null = null
  let isTold = false
  let left: Promise<void> | undefined
  let quit: Promise<unknown> | null = null
  const leave = (): Promise<void> => {
    // The second Ctrl-C ends a started plan, and this command too.
    const isHurried = plan.started === 'yes' && end?.status === 'interrupted'
    quit ??= isHurried ? Promise.resolve() : nextSignal()
    left ??= set.leave({ started: plan.started, end, quit, looseEnds, aftermath })
    return left
  }
  try {
    live = await startLiveView(run.command, { runId: run.runId, isAttachable: !set.isHere })
    const opened = await startServers(run.command, signals.first)
    servers = opened === 'cancelled' ? null : opened
    const peers = opened === 'cancelled' ? null : await Promise.race([set.start(signals.first), signals.first])
    end =
      peers === null || typeof peers === 'string'
        ? quitBy(await signals.first)
        : await follow(peers, { ...run, live, servers }, caller, plan)
    looseEnds = LooseEnds.of(end)
    if (hasFaults(run.command) && end.results !== null && end.summary !== null) {
      await set.fetchLogs(end, leave)
      end = await withKillLogs(end, await readKillLogs(end.results.dir, end.summary.agents))
    }

    end = await leaveAndTell(end, { left: leave(), aftermath, looseEnds, quit }, (told) => {
      isTold = true
      caller.onEnd?.(told, run.runId)
    })
    await live?.linger(end, signals.first)
    return end
  } catch (error) {
    live?.failed(error)
    throw error
  } finally {
    await Promise.all([live?.close(), servers?.close(), leave()])
    if (!isTold) sayAftermath(aftermath)
  }
}

/**
 * Joins the peers, submits the plan and follows it to its end. It updates `known.started`. A peer that can't start ends the run at once.
 * Once the plan has started, its policy decides about lost peers.
 */
async function follow(
  peers: StartedPeers,
  { command, runId, plan, live, servers }: Run & { readonly live: LiveView | null; readonly servers: Servers | null },
  caller: Caller,
  known: { started: Answer },
): Promise<SessionEnd> {
  checkCommandsHaveAgents(peers.plan ?? plan, peers.names)

  const failed = new Promise<never>((_, reject) => {
    peers.failure.catch((error: unknown) => known.started !== 'yes' && reject(error))
  })
  // Ctrl-C while the peers are starting doesn't wait for them.
  const stop = Promise.race([caller.signals.first, failed])
  return await whileJoined(peers.join(stop), stop, async (mesh) => {
    known.started = 'unknown'
    const end = await followSession({
      ...{ mesh, runId, plan: peers.plan ?? plan, agents: peers.names.length, names: peers.names, attachedTo: null },
      ...{ detach: command.detach, out: command.out, quiet: command.json, quitBeforeStart: true },
      ...caller,
      ...peers.session,
      watcher: live?.follow({ mesh, plan: peers.plan ?? plan, names: peers.names, isAttached: false }),
      servers,
      cutOff: Promise.race([failed, peers.session.cutOff ?? failed]),
      onView: (view) => {
        caller.onView?.(view)
        peers.session.onView?.(view)
      },
      onStarted: () => {
        known.started = 'yes'
        peers.onStarted?.(mesh, caller.signals.first)
      },
    })
    if (end.status === 'rejected') known.started = 'no'
    else if (end.plan > 0) known.started = 'yes'
    return await peers.conclude(end, caller.signals.second)
  })
}

/** Calls `use` with the joined mesh, and closes the mesh afterwards. It doesn't call `use` if `stop` comes before a peer is found. */
async function whileJoined(
  joining: Promise<Mesh>,
  stop: Promise<StopReason>,
  use: (mesh: Mesh) => Promise<SessionEnd>,
): Promise<SessionEnd> {
  try {
    const mesh = await Promise.race([stop, joining])
    return typeof mesh === 'string' ? quitBy(mesh) : await use(mesh)
  } finally {
    await (await joining.catch(() => null))?.close()
  }
}
