/** The one way in which every launcher runs a plan: it starts peers, follows the plan, tells its end and leaves. */

import { randomBytes } from 'node:crypto'
import type { Mesh } from '../../mesh/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import { unlessAborted } from '../../shared/system/at-most.ts'
import type { Options } from '../arguments/command-table.ts'
import { type Heard, newAftermath, type Outcome, quitIfStopped } from '../session/outcome.ts'
import { followSession } from '../session/session.ts'
import type { SessionOptions } from '../session/session-options.ts'
import { quitFromNow, type Stop } from '../session/stop.ts'
import { checkCommandsHaveAgents } from '../session/unrun-commands.ts'
import { endRun, sayAftermath } from './end-run.ts'
import type { Leaving } from './leave.ts'
import { type LiveView, startLiveView } from './live-view.ts'
import type { Answer, NewRun } from './remote/launcher.ts'
import { startServers } from './servers/start-servers.ts'

/** Long, because the hosts may be busy starting all the peers. */
export const FIND_PEER_MS = 30_000

/** The peers that a launcher has started for one run. */
export interface StartedPeers {
  /** The names of all agents of the plan. */
  readonly names: readonly string[]
  /** The plan with these names, if it needs them. */
  readonly plan?: Plan
  readonly session: Pick<SessionOptions, 'peers' | 'onView'>
  /** Joins the peers' mesh as a client. `signal` ends the search. */
  join(signal: AbortSignal): Promise<Mesh>
  /** Called when the plan has started. */
  onStarted?(mesh: Mesh): void
  /** Adds what the launcher knows about an end, while the mesh is open. */
  conclude(end: Heard): Promise<Heard>
}

/** The part of a run that differs among launchers. */
export interface PeerSet {
  /** Whether the peers run on this machine. */
  readonly isHere: boolean
  /** The flags with which another command gets the same hosts. */
  flags(): Partial<Options<'run'>>
  /** Starts the peers. `onFailure` gets the error of a peer that fails afterwards. After a stop, `leave` may be called meanwhile. */
  start(stop: Stop, onFailure: (error: unknown) => void): Promise<StartedPeers>
  /** Stops the peers unless the plan goes on, and releases what the launcher holds. Called once, also after an error. */
  leave(leaving: Leaving): Promise<void>
}

/** Who has asked for the run: the command line, or a program that calls `runPlan`. */
export interface Caller extends Pick<SessionOptions, 'stop' | 'onView' | 'noted'> {
  readonly onEnd?: (end: Outcome, runId: string) => void
}

type Run = Pick<NewRun, 'command' | 'runId' | 'plan'>

/** Whether the plan has started: `no` until it is submitted or if it is refused, `unknown` until the agents answer, and then `yes`. */
interface PlanState {
  started: Answer
}

/** Returns the run ID that the flags name, or else a new one that begins with `prefix`. */
export function runIdOf({ cleanupRun, runId }: Options<'run'>, prefix: string): string {
  return cleanupRun ?? runId ?? `${prefix}-${randomBytes(4).toString('hex')}`
}

/** Runs the plan, and passes its outcome to `caller.onEnd`. Whatever happens, it leaves the peers before it settles. */
export async function runOnPeers(peerSet: PeerSet, run: Run, caller: Caller): Promise<Outcome> {
  const { command, runId } = run
  await using live = await startLiveView(command, { runId, isAttachable: !peerSet.isHere })
  // `follow` keeps this up to date, because the peers must be left in the right way even if it throws.
  const planState: PlanState = { started: 'no' }

  let heard: Heard
  try {
    heard = await follow(peerSet, { ...run, live }, caller, planState).catch(quitIfStopped)
  } catch (error) {
    live?.failed(error)
    const aftermath = newAftermath()
    await peerSet.leave({ started: planState.started, end: null, quit: quitFromNow(), aftermath })
    sayAftermath(aftermath)
    throw error
  }

  const outcome = await endRun(heard, {
    started: planState.started,
    leave: (leaving) => peerSet.leave(leaving),
    tell: (end) => caller.onEnd?.(end, runId),
  })
  await live?.linger(outcome, caller.stop.orderly)
  return outcome
}

/** Starts the peers, and follows the plan to its end. A peer that fails before the plan starts ends the run; later, the policy decides. */
async function follow(
  peerSet: PeerSet,
  { command, runId, live, ...run }: Run & { readonly live: LiveView | null },
  caller: Caller,
  planState: PlanState,
): Promise<Heard> {
  const { stop } = caller
  await using servers = await startServers(command, stop.orderly)

  const startFailure = new AbortController()
  const onFailure = (error: unknown): void => {
    if (planState.started !== 'yes') startFailure.abort(error)
  }
  const peers = await unlessAborted(stop.orderly, peerSet.start(stop, onFailure))
  const { plan = run.plan, names } = peers
  checkCommandsHaveAgents(plan, names)

  await using mesh = await join(peers, AbortSignal.any([stop.orderly, startFailure.signal]))
  planState.started = 'unknown'
  const end = await followSession({
    mesh,
    runId,
    plan,
    noted: caller.noted,
    peers: peers.session.peers,
    agents: names.length,
    names,
    attachedTo: null,
    detach: command.detach,
    out: command.out,
    quiet: command.json,
    stop,
    watcher: live?.follow({ mesh, plan, names, isAttached: false }),
    servers,
    failed: startFailure.signal,
    onView: (view) => {
      caller.onView?.(view)
      peers.session.onView?.(view)
    },
    onStarted: () => {
      planState.started = 'yes'
      peers.onStarted?.(mesh)
    },
  })
  // `end.plan` is the plan's number, which only an accepted plan has.
  if (end.is === 'refused') planState.started = 'no'
  else if (end.plan > 0) planState.started = 'yes'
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
