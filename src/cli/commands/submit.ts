/** `paceline submit`: submits a plan and follows it to its end, or follows one that was submitted before. */

import type { Mesh } from '../../mesh/mod.ts'
import {
  localPeerNames,
  readPlanFile,
  skippedTypes,
  unfetchedRowsNotice,
  withAgents,
  withAnyAgents,
} from '../../plan/mod.ts'
import { usageError } from '../../shared/errors.ts'
import { unlessAborted } from '../../shared/system/at-most.ts'
import { ownVersion } from '../../shared/system/version.ts'
import { type Options, OUT_DEFAULT } from '../arguments/command-table.ts'
import { type LiveView, startLiveView } from '../launch/live-view.ts'
import { startServers } from '../launch/servers/start-servers.ts'
import { checkAgentsAgree } from '../session/agent-flags.ts'
import { tellEnd } from '../session/ending.ts'
import { findPlan } from '../session/find-plan.ts'
import { readLogsBeside } from '../session/kill-logs.ts'
import { withFactsFromResults } from '../session/left-behind.ts'
import { joinAsClient } from '../session/mesh-options.ts'
import { checkAnswering, checkOut } from '../session/mounts.ts'
import { type Outcome, quitIfStopped } from '../session/outcome.ts'
import { checkFolderIsQuiet, checkNodes, tellUnknown } from '../session/resume/former-agents.ts'
import { nextAttempt, readUnfinished, type Unfinished } from '../session/resume/resumed-run.ts'
import { followSession } from '../session/session.ts'
import type { SessionOptions } from '../session/session-options.ts'
import { settle } from '../session/settle.ts'
import { takeStop } from '../session/stop.ts'
import { checkDetachable } from '../session/unrun-commands.ts'
import { tellNotices } from '../terminal/notices.ts'
import { say } from '../terminal/say.ts'

type Task = Pick<SessionOptions, 'plan' | 'agents' | 'attachedTo' | 'noted'>

/**
 * Runs `paceline submit`: sends a plan to running nodes, or resumes one, or attaches to one, and follows it to its end unless `--detach` is
 * given. Returns the exit code.
 */
export async function submitPlan(given: Options<'submit'>): Promise<number> {
  const unfinished =
    given.resume === null ? null : await readUnfinished(given.resume, { ...given, runId: given.runId || null })
  if (unfinished !== null) await checkFolderIsQuiet(unfinished)
  const command = { ...given, runId: unfinished?.summary.run ?? given.runId }

  const task = command.plan === null ? null : await readTask(command.plan, command)
  const out = command.out ?? OUT_DEFAULT
  if (!command.detach) await checkOut(out)
  else if (command.out !== null) {
    say(`warning: --detach does not wait for results, so none are written to ${out}`)
  }
  const stop = takeStop()
  const taskFor = async (mesh: Mesh): Promise<Task> =>
    task ?? (await (unfinished === null ? attachedTask(mesh, command.runId) : resumedTask(mesh, unfinished, command)))
  try {
    await using servers = await startServers(command, stop.orderly)
    await using live = await startLiveView(command, { runId: command.runId, isAttachable: true })
    const end = await followAndTell(command, taskFor, { stop, servers, live }).catch((error: unknown) => {
      live?.failed(error)
      throw error
    })
    await live?.linger(end, stop.orderly)
    return end.exit
  } catch (error) {
    const end = quitIfStopped(error)
    tellEnd(end, command.runId, command)
    return end.exit
  }
}

/** Nodes with `--once` wait for their clients, so this closes the mesh before the live view lingers. */
async function followAndTell(
  command: Options<'submit'>,
  taskFor: (mesh: Mesh) => Promise<Task>,
  { stop, servers, live }: Pick<SessionOptions, 'stop' | 'servers'> & { readonly live: LiveView | null },
): Promise<Outcome> {
  // Ctrl-C while peers are looked for ends the command at once; the search ends with the process.
  await using mesh = await unlessAborted(stop.orderly, joinAsClient(command))
  const task = await unlessAborted(stop.orderly, taskFor(mesh))
  stop.orderly.throwIfAborted()

  const heard = await followSession({
    ...task,
    mesh,
    peers: { are: 'nodes' },
    runId: command.runId,
    detach: command.detach,
    out: command.out ?? OUT_DEFAULT,
    quiet: command.json,
    stop,
    watcher: live?.follow({ mesh, plan: task.plan, isAttached: task.attachedTo !== null }),
    servers,
  })
  // Nodes that were started in this folder have their decision logs beside the command's own.
  const end = await settle(heard, { readLogs: readLogsBeside })
  tellEnd(end, command.runId, command)
  return end
}

async function readTask(file: string, command: Options<'submit'>): Promise<Task> {
  await checkAnswering(file)
  const read = await readPlanFile(file, skippedTypes(command), command.cleanupRun, command.set)
  if (command.cleanupRun === null) checkAgentsAgree(command, read)
  const plan = await withFactsFromResults(read, file, command)
  if (command.detach) checkDetachable(plan)
  if (plan.needsNames === true) {
    const advice = 'give each one an id in distributed.agents, or start the plan with "paceline run"'
    throw usageError(`The agents of this plan take turns, so it needs their names: ${advice}`)
  }
  const hasUnknownAgents = plan.wanted.kind === 'all' && command.agents === null
  const checked = hasUnknownAgents ? withAnyAgents(plan) : withAgents(plan, localPeerNames(plan, command.agents))
  tellNotices({ plan: checked }, command.agents)
  const unfetched = unfetchedRowsNotice(checked, command.agents)
  if (unfetched !== null) say(`note: ${unfetched}`)

  const origin = { version: ownVersion(), ...(command.label !== null && { label: command.label }) }
  return { plan, agents: command.agents, attachedTo: null, noted: { note: { origin } } }
}

async function resumedTask(mesh: Mesh, unfinished: Unfinished, command: Options<'submit'>): Promise<Task> {
  const { agents } = unfinished.summary
  if (command.detach) checkDetachable(unfinished.plan)
  tellUnknown(unfinished, await checkNodes(mesh, unfinished))

  const { plan, ...noted } = nextAttempt(unfinished)
  tellNotices({ plan: withAgents(plan, agents) }, agents.length)
  return { plan, noted, agents: agents.length, attachedTo: null }
}

async function attachedTask(mesh: Mesh, runId: string): Promise<Task> {
  const { plan, submission } = await findPlan(mesh, runId)
  return { plan, agents: null, attachedTo: submission }
}
