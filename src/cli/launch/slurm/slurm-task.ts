/** `srun paceline run`: the task on each node starts one peer. The first task submits the plan and writes the results. */

import { cp, readdir, readFile, rm } from 'node:fs/promises'
import { networkInterfaces } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDecided } from '../../../agent/control/plan-ends.ts'
import { stopPatienceMs } from '../../../agent/control/stop-agents.ts'
import { abortWaitMs } from '../../../barrier/mod.ts'
import { hasRejoin, timeNeeded, withAgents } from '../../../plan/mod.ts'
import { FILE_LIST, LateWork, newFolder, readDecisions, readFileList } from '../../../results/mod.ts'
import { inputError, PacelineError } from '../../../shared/errors.ts'
import { atMost, untilAborted } from '../../../shared/system/at-most.ts'
import type { Options } from '../../arguments/command-table.ts'
import { checkAgentsFit } from '../../session/agent-flags.ts'
import { endOfFolder, folderOfSamePlan } from '../../session/earlier-results.ts'
import type { Launch } from '../../session/ending.ts'
import { setEnvironment } from '../../session/env-file.ts'
import { readSecret } from '../../session/mesh-options.ts'
import { checkOut } from '../../session/mounts.ts'
import type { Outcome } from '../../session/outcome.ts'
import { newAftermath } from '../../session/outcome.ts'
import { agreedIn } from '../../session/partial-results.ts'
import { settle } from '../../session/settle.ts'
import { stoppedBy, takeStop } from '../../session/stop.ts'
import { tellNotices } from '../../terminal/notices.ts'
import { say } from '../../terminal/say.ts'
import { sayAftermath } from '../end-run.ts'
import { LocalPeers, type SlurmTask } from '../local/local-peers.ts'
import { keepLogs, removeOwnFolders, runOnLocalPeers } from '../local/run-local.ts'
import { lackingFinalReport } from '../loose-ends.ts'
import { multiaddrOf } from '../remote/host.ts'
import { JOINED_HOSTS, planHosts, readHostList } from '../remote/host-list.ts'
import { inCache, writePrivate } from '../remote/run-state.ts'
import { askAboutJob, askWhyEnded } from './ask.ts'
import { timeNotice } from './job.ts'
import { firstRemaining, shareRemoval, type Tasks } from './other-nodes.ts'
import { endIfOrphaned, forbidRequeue } from './slurm.ts'
import { useCpusOfJob } from './task-cpus.ts'
import { endOfOtherTask, TASK_FAILED } from './task-exit.ts'

/** A shared home may take a minute to show a new file on another node. */
const KEY_WAIT_MS = 90_000
const POLL_MS = 100
/** All tasks may be listing the result folder at once. */
const RESULTS_POLL_MS = 500

/**
 * Does the part of one srun task in `srun paceline run`: starts this node's peer, and returns the task's exit code. The first task also
 * submits the plan and writes the results. No launcher reaches the other nodes, so each task removes `ownFolders` on its own node.
 */
export async function runAsTask(
  given: Options<'run'>,
  { tell, announcement, ...launched }: Launch,
  ownFolders: readonly string[],
): Promise<number> {
  const { SLURM_JOB_ID = '', SLURM_STEP_ID, SLURM_STEP_NODELIST = '', SLURM_NODEID, SLURM_LOCALID } = process.env
  // One agent on each node, however many tasks it has.
  if (Number(SLURM_LOCALID) !== 0) return 0
  const nodes = readHostList(SLURM_STEP_NODELIST)
  const { wanted } = launched.plan
  const agents = planHosts(nodes, wanted.kind === 'names' ? wanted.names : [])
  const names = agents.map(({ name }) => name)
  const plan = withAgents(launched.plan, names)
  checkAgentsFit(plan, agents.length)
  const own = agents.find(({ target }) => target === nodes[Number(SLURM_NODEID)])
  if (own === undefined) return 0
  if (given.envFile !== null) await setEnvironment(given.envFile)
  await useCpusOfJob(own.target)

  if (own === agents[0] && hasRejoin(plan)) say('note: under srun, no lost agent is started again, so none can rejoin')

  const step = `slurm-${SLURM_JOB_ID}-${SLURM_STEP_ID}`
  // One step may run several plans, and a slow task must not remove the key of the next one.
  const keyFile = inCache(`${step}${given.runId === null ? '' : `-${given.runId}`}.key`)
  const command = { ...given, runId: given.runId ?? step, secretFile: given.secretFile ?? keyFile }
  const others = agents.slice(0, JOINED_HOSTS).filter((agent) => agent !== own)
  const addresses = Object.values(networkInterfaces()).flatMap((all) => all ?? [])
  const hasIp6 = addresses.some((one) => one.family === 'IPv6' && !one.internal && one.scopeid === 0)
  const task = {
    name: own.name,
    all: names,
    listen: ['0.0.0.0', ...(hasIp6 ? ['::'] : [])].map((any) => multiaddrOf(any, command.port)),
    join: others.map(({ target }) => multiaddrOf(target, command.port)),
  }
  // Only two tasks ask, to spare the controller. Containers may lack Slurm's commands.
  const job = agents.indexOf(own) < 2 ? await askAboutJob(SLURM_JOB_ID).catch(() => null) : null
  // One task looks after a batch job: the second, because the first runs on the batch node.
  const batch = job !== null && own === agents[1] ? await forbidRequeue(job) : null
  const tasks = { own: own.name, agents, ownFolders, port: command.port }
  let removed: Promise<void> | undefined
  const removeKey = () => (removed ??= rm(keyFile, { force: true }))
  try {
    if (own !== agents[0]) {
      const { exit, isFirstLost } = await takePart(command, { plan, tell }, task, tasks)
      if (isFirstLost && job !== null && batch !== null) await removeKey().then(() => endIfOrphaned(job, batch))
      return exit
    }
    if (given.secretFile === null) await writePrivate(keyFile, (await import('../../../mesh/mod.ts')).generateSecret())
    tellNotices({ plan, announcement, line: launched.line }, agents.length)
    const notice = job && timeNotice(job, timeNeeded(plan, names))
    if (notice !== null) say(notice)
    await checkOut(command.out)
    const secret = await readSecret(command.secretFile)
    const end = await runOnLocalPeers(command, plan, secret, {
      ...{ stop: takeStop(), task, ownFolders, noted: launched.noted },
      // All peers have read the key by then, and srun answers Ctrl-C with SIGKILL.
      onView: (view) => void (view.plan > 0 && removeKey().catch(() => {})),
      onRemoval: (removal) => shareRemoval({ ...tasks, secret }, removal),
      onEnd: (end, run) => tell(end, run, given),
    })
    const why = job === null || end.status === 'completed' ? null : await askWhyEnded(job.id)
    if (why !== null) say(why)
    return end.exit
  } finally {
    // Every task does this, because the first one may have died.
    await removeKey()
  }
}

async function keyIsThere(file: string): Promise<void> {
  for (const end = performance.now() + KEY_WAIT_MS; performance.now() < end; await sleep(POLL_MS)) {
    if (await readFile(file).then(Boolean, () => false)) return
  }
  const text = `The key ${file} did not appear. If the nodes don't share a home, make one with "paceline keygen", copy it to each node and add --secret-file`
  throw inputError('SECRET_UNREADABLE', text)
}

/** Runs a peer until the plan ends. If the first task's agent was lost, the first remaining one writes the results instead. */
async function takePart(
  command: Options<'run'> & { runId: string; secretFile: string },
  { plan, tell }: Pick<Launch, 'plan' | 'tell'>,
  task: SlurmTask,
  tasks: Omit<Tasks, 'secret'>,
): Promise<{ readonly exit: number; readonly isFirstLost: boolean }> {
  const runId = command.cleanupRun ?? command.runId
  await keyIsThere(command.secretFile)
  // The file is removed when the plan starts.
  const secret = await readSecret(command.secretFile)
  const peers = new LocalPeers({ runId, names: [task.name], plan, command, task })
  const stop = takeStop()
  await peers.start()
  const unused = peers.untilUnused(plan.agentReadyTimeoutMs + KEY_WAIT_MS)
  const failure = await untilAborted(stop.orderly, Promise.race([peers.firstFailure, peers.ended, unused]))
  const signal = stoppedBy(stop)
  // srun gives Ctrl-C to all tasks, and the first one aborts the plan. An agent that left now would miss that decision.
  if (signal === 'SIGINT' && (await peers.resultsOf(task.name)).length > 0) {
    await atMost(abortWaitMs(task.all.length), peers.ended, stop.atOnce)
  }
  await peers.stop()
  // Tasks on other nodes may still write there. The last one removes the rest.
  const aftermath = newAftermath()
  const left = Promise.resolve(await removeOwnFolders(tasks.ownFolders, aftermath, false))
  sayAftermath(aftermath)
  let isNeeded = false
  try {
    if (typeof failure === 'object') throw new PacelineError('PEER_NOT_STARTED', failure.words, failure)
    const [folder] = await peers.resultsOf(task.name)
    if (folder === undefined) {
      say(`${task.name} took part in no plan. The task on the first node says why, unless that node has died`)
      return { exit: TASK_FAILED, isFirstLost: true }
    }
    isNeeded = true
    const end = await endOfFolder(folder)
    await shareRemoval({ ...tasks, secret }, { end, left, aftermath, quit: stop.orderly })
    const remaining = firstRemaining(task.all, end)
    const isWriter = end.status === 'completed' && remaining === task.name
    let dir = await folderOfSamePlan(command.out, folder)
    if (isWriter) {
      dir ??= await newFolder(path.resolve(command.out, path.basename(folder)))
      await cp(folder, dir, { recursive: true })
      tell(await settle({ ...end, results: { dir, isWhole: true } }, { aftermath }), runId, command)
    }
    const { status, unilateral } = end.summary ?? end
    const hasLogs =
      dir !== null &&
      (await keepLogs(peers, [task.name], { ...end, results: { dir, isWhole: end.results?.isWhole === true } }))

    // Without a sign of an end, the others may go on without this agent for hours.
    const isAborted = signal !== null || status === 'aborted' || (await hasAbort(dir))
    const waitMs = isAborted && status !== 'completed' ? stopPatienceMs(task.all.length) : 0
    const isComplete = dir !== null && (await untilComplete(dir, waitMs, stop.atOnce))

    const own = await agreedIn(folder).catch(() => 0)
    const first = dir === null ? 0 : await agreedIn(dir).catch(() => 0)
    const { exit, keeps } = endOfOtherTask({ status, unilateral, own, first })
    const isLate = status !== 'completed' && (first < own || mayHaveLateWork(end, task.name))
    if (isLate && isComplete && dir !== null) await copyLateWork(folder, dir, task.name)
    isNeeded = !hasLogs || keeps || (isLate && isAborted && !isComplete)
    return { exit: isWriter ? end.exit : exit, isFirstLost: remaining !== task.all[0] }
  } finally {
    if (isNeeded) say(`The results and the log of ${task.name} stay on its node, in ${peers.scratch}`)
    else await peers.removeScratch()
  }
}

/** Whether this task's agent has ended without a decision that has its final report. */
function mayHaveLateWork({ status, summary, unilateral }: Outcome, agent: string): boolean {
  return !isDecided({ status, unilateral }) || summary === null || lackingFinalReport(summary).includes(agent)
}

async function hasAbort(dir: string | null): Promise<boolean> {
  const decisions = dir === null ? [] : await readDecisions(dir).catch(() => [])
  return decisions.at(-1)?.kind === 'abort'
}

/** Waits until the first task has completed its result folder. Returns false if it hasn't after `waitMs`, or if `quit` comes first. */
async function untilComplete(dir: string, waitMs: number, quit: AbortSignal): Promise<boolean> {
  const giveUpAt = performance.now() + waitMs
  // It lists the folder, because a shared home may remember for a minute that a name was missing.
  while (!(await readdir(dir)).includes(FILE_LIST)) {
    if (performance.now() >= giveUpAt || quit.aborted) return false
    await untilAborted(quit, sleep(RESULTS_POLL_MS))
  }
  return true
}

/**
 * Copies the agent's newest reports from its `folder` into the first task's `dir`, if the totals there lack them. That task must have
 * completed `dir`, or it might overwrite the copies. Several tasks may be late, so none makes the results again.
 */
async function copyLateWork(folder: string, dir: string, agent: string): Promise<void> {
  // The figures of a released stage never change.
  if ((await readFileList(dir)).end.status === 'completed') return

  const lateWork = await LateWork.of(dir)
  if (await lateWork.copyFrom(folder, agent)) {
    say(`The work of ${agent} missed the end of the plan. "paceline report ${dir}" adds it to the results`)
  }
}
