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
import { ownVersion } from '../../shared/system/version.ts'
import { type Options, OUT_DEFAULT } from '../arguments/command-table.ts'
import { startLiveView } from '../launch/live-view.ts'
import { startServers } from '../launch/servers/start-servers.ts'
import { checkAgentsAgree } from '../session/agent-flags.ts'
import { tellEnd, withFolderDetails } from '../session/ending.ts'
import { findPlan } from '../session/find-plan.ts'
import { readLogsBeside } from '../session/kill-logs.ts'
import { withFactsFromResults } from '../session/left-behind.ts'
import { withLeftFiles } from '../session/left-files.ts'
import { joinAsClient } from '../session/mesh-options.ts'
import { checkAnswering, checkOut } from '../session/mounts.ts'
import { checkFolderIsQuiet, checkNodes, tellUnknown } from '../session/resume/former-agents.ts'
import { nextAttempt, readUnfinished, type Unfinished } from '../session/resume/resumed-run.ts'
import { followSession, type SessionEnd, type SessionOptions } from '../session/session.ts'
import { quitBy } from '../session/session-end.ts'
import { type StopReason, watchSignals } from '../session/signals.ts'
import { checkDetachable } from '../session/unrun-commands.ts'
import { hasPlannedFaults, wantsDecisionLogs, withComparedLogs, withKillLogs } from '../session/with-kill-logs.ts'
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
  const signals = watchSignals()
  const servers = await startServers(command, signals.first)
  if (servers === 'cancelled') return tellQuit(await signals.first, command).exit

  const live = await startLiveView(command, { runId: command.runId, isAttachable: true })
  const follow = async (mesh: Mesh): Promise<SessionEnd> => {
    const asked =
      task ?? (unfinished === null ? attachedTask(mesh, command.runId) : resumedTask(mesh, unfinished, command))
    const followed = await Promise.race([signals.first, asked])
    if (typeof followed === 'string') return quitBy(followed)

    return await followSession({
      mesh,
      runId: command.runId,
      ...followed,
      detach: command.detach,
      out,
      quiet: command.json,
      signals,
      watcher: live?.follow({ mesh, plan: followed.plan, isAttached: followed.attachedTo !== null }),
      servers,
      quitBeforeStart: false,
      onStarted: () => {},
    })
  }

  try {
    const end = await followWhileJoined(command, signals.first, follow)
    await live?.linger(end, signals.first)
    return end.exit
  } catch (error) {
    live?.failed(error)
    throw error
  } finally {
    await Promise.all([live?.close(), servers?.close()])
  }
}

/** Tells the end. Nodes with `--once` wait for their clients, so the mesh is closed before the live view lingers. */
async function followWhileJoined(
  command: Options<'submit'>,
  stop: Promise<StopReason>,
  follow: (mesh: Mesh) => Promise<SessionEnd>,
): Promise<SessionEnd> {
  // Ctrl-C while peers are looked for ends the command at once; the search ends with the process.
  const mesh = await Promise.race([joinAsClient(command), stop])
  if (typeof mesh === 'string') return tellQuit(mesh, command)

  try {
    const end = await withLeftFiles(await withLogsBeside(await follow(mesh)))
    tellEnd(await withFolderDetails(end), command.runId, command)
    return end
  } finally {
    await mesh.close()
  }
}

function tellQuit(reason: StopReason, command: Options<'submit'>): SessionEnd {
  const end = quitBy(reason)
  tellEnd(end, command.runId, command)
  return end
}

/** Nodes that were started in this folder have their decision logs beside the command's own. */
async function withLogsBeside(end: SessionEnd): Promise<SessionEnd> {
  if (end.results === null || !wantsDecisionLogs(end)) return end

  const logs = await readLogsBeside(end.results.dir)
  return hasPlannedFaults(end) ? await withKillLogs(end, logs) : await withComparedLogs(end, logs)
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
