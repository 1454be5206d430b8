/** When and how `paceline node` leaves its run: after its plan with `--once`, at a signal, at its parent's word, or after a defect. */

import { addAbortListener, once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Agent } from '../../agent/agent.ts'
import type { PlanFeed } from '../../agent/control/feed.ts'
import { isDecided } from '../../agent/control/plan-ends.ts'
import { untilClientsLeft } from '../../agent/last-clients.ts'
import type { openNodePages } from '../../agent/live/mod.ts'
import type { Observers } from '../../agent/observer.ts'
import { abortWaitMs } from '../../barrier/mod.ts'
import type { Mesh } from '../../mesh/mod.ts'
import { EXIT_INTERRUPTED, EXIT_OF_STATUS } from '../../shared/exit-codes.ts'
import { untilAborted } from '../../shared/system/at-most.ts'
import { listenToParent, NO_PARENT, type Parent } from '../../shared/system/parent.ts'
import type { Options } from '../arguments/command-table.ts'
import { isOwnFolder, removeOwnFolder } from '../session/own-folders.ts'
import { type Stop, stoppedBy } from '../session/stop.ts'

/** With --once: time for clients to receive the end of the plan and the last results before the node exits. */
const DRAIN_MS = 2000
const LEAVE_MS = 3000
/** After a signal, a local agent waits this long for its command to abort the plan. */
const PARENT_ABORT_MS = 2000
const DEFECT = 'a defect'

/** A node that takes part in its run. */
export interface RunningNode {
  readonly command: Options<'node'>
  readonly mesh: Mesh
  readonly observers: Observers
  readonly agent: Agent
  readonly feed: PlanFeed
  /** Only with --http. */
  readonly pages: ReturnType<typeof openNodePages> | undefined
  /** A command on this machine has started it. */
  readonly isLocal: boolean
}

interface EndingNode extends RunningNode {
  readonly parent: Parent
  /** Fires when the node should leave. Its reason says why. */
  readonly toLeave: AbortSignal
  /** Fires at a signal, or if the parent stops the node. It ends the waits for other processes. */
  readonly stopped: AbortSignal
}

/**
 * Waits until the node has a reason to leave its run, leaves it, and returns the exit code. Call it in the tick in which the agent has
 * started, so that it misses no event of the mesh.
 */
export async function leaveWhenDue(running: RunningNode, stop: Stop): Promise<number> {
  const { command, mesh, observers, isLocal, pages } = running
  const planEnded = Promise.withResolvers<number>()
  const own = new AbortController()
  observers.add({ planFinished: (exit) => command.once && planEnded.resolve(exit) })
  mesh.onEvent(({ type }) => type === 'fault' && own.abort(DEFECT))
  addAbortListener(stop.orderly, async () => {
    // `timeout` and service managers signal a command together with its agents. Its abort must be the reason, and not their leaving.
    if (isLocal && mesh.status().plan !== null) await sleep(PARENT_ABORT_MS)
    own.abort(stoppedBy(stop))
  })

  const parent = command.stopOnEof ? followParent(mesh) : NO_PARENT
  const toLeave = AbortSignal.any([own.signal, parent.ended])
  const node = { ...running, parent, toLeave, stopped: AbortSignal.any([stop.orderly, parent.stopped]) }
  const exit = await untilAborted(toLeave, planEnded.promise)
  if (exit === 'late') return await leaveNow(node, toLeave.reason)

  await leaveAfterPlan(node)
  if (pages !== undefined && command.linger !== null) {
    await untilAborted(AbortSignal.any([stop.orderly, parent.ended]), pages.unread(command.linger))
  }
  return exit
}

/** Listens to the process that holds our standard input, and aborts the plan if that process is killed. */
function followParent(mesh: Mesh): Parent {
  let hasStarted = false
  let isReturning = false
  mesh.onEvent((event) => {
    if (event.type === 'plan_started') hasStarted = true
    if (event.type === 'plan_elsewhere') isReturning = event.isReturning
    if (event.type === 'plan_withdrawn') isReturning = false
  })

  const parent = listenToParent({
    hasPlan: () => hasStarted || isReturning || mesh.status().plan !== null,
    abortMs: () => abortWaitMs(mesh.status().members.length, mesh.crowdedMs()),
  })
  addAbortListener(parent.killed, () => {
    const text: string | null = parent.killed.reason
    if (mesh.status().plan === null) return
    mesh.abort(text === null ? { code: 'stopped', by: 'killed_command' } : { code: 'stopped', by: 'abort', text })
  })
  return parent
}

/** Leaves once the clients have the end of the plan, and then removes the run's own folders. */
async function leaveAfterPlan(node: EndingNode): Promise<void> {
  const { command, mesh, observers, feed, isLocal, toLeave, stopped } = node
  await untilAborted(toLeave, feed.drain(DRAIN_MS))

  // After a stall of either process, the command on this machine may first have to connect again.
  const finished = feed.latest?.finished
  const hasDecidedEnd = finished != null && isDecided(finished)
  if (isLocal && command.workHere && hasDecidedEnd && !toLeave.aborted) await once(toLeave, 'abort')
  // A command that has started this node on another host can read its result folder instead.
  if (!command.stopOnEof) await untilClientsLeft(mesh, feed.latest, stopped, observers.log)
  await leavePatiently(node)

  // A command that stops this peer removes the folders itself.
  const removing = removeOwnFolders(node).catch((error) => observers.warn("Could not remove the run's folder", error))
  await untilAborted(stopped, removing)
}

/** Only after an end that the group has decided, and all have confirmed. After any other, the remaining agents may still work in these folders. */
async function removeOwnFolders({ parent, feed: { latest }, command }: EndingNode): Promise<void> {
  if (latest?.finished == null || !isDecided(latest.finished) || latest.finished.stillWorking?.length) return
  for (const folder of parent.ownFolders) if (isOwnFolder(folder, command.runId)) await removeOwnFolder(folder)
}

/** An agent that is cut off may still need the last decision from this node. */
async function leavePatiently({ mesh, stopped }: EndingNode): Promise<void> {
  const left = mesh.leave(LEAVE_MS, { isPatient: true })
  if ((await untilAborted(stopped, left)) === 'late') await mesh.leave(LEAVE_MS)
}

/** A leader hands over, the other peers learn of it at once, and the results so far are completed. Returns the exit code. */
async function leaveNow(node: EndingNode, why: string): Promise<number> {
  const { command, mesh, observers, agent } = node
  const isUnderWay = mesh.status().plan !== null
  observers.log({ event: 'node.leaving', reason: why })

  // A broken core can't say goodbye, and its state may be wrong. After an error, a service manager restarts it.
  if (why === DEFECT) {
    await mesh.close()
    await agent.leave(EXIT_OF_STATUS.excluded)
    return 1
  }

  if (isUnderWay) await agent.handOver()
  await (command.once && !isUnderWay ? leavePatiently(node) : mesh.leave(LEAVE_MS))
  const isByHand = why === 'SIGINT'
  const exit = await agent.leave(isByHand ? EXIT_INTERRUPTED : EXIT_OF_STATUS.excluded)
  // With --once, also if the plan has just ended and its results were still being written.
  return exit !== null && (command.once || (isByHand && isUnderWay)) ? exit : 0
}
