/**
 * Under srun, each node runs this command as one task. The first task submits the plan and writes the result folder. This file is for the
 * other tasks: each runs its peer until the plan ends, and then copies its files into that folder.
 */

import { cp, readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDecided } from '../../../agent/control/plan-ends.ts'
import { stopPatienceMs } from '../../../agent/control/stop-agents.ts'
import { abortWaitMs } from '../../../barrier/mod.ts'
import { FILE_LIST, LateWork, newFolder, readDecisions, readFileList } from '../../../results/mod.ts'
import { inputError, PacelineError } from '../../../shared/errors.ts'
import { atMost, untilAborted } from '../../../shared/system/at-most.ts'
import type { Options } from '../../arguments/command-table.ts'
import { endOfFolder, folderOfSamePlan } from '../../session/earlier-results.ts'
import type { Launch } from '../../session/ending.ts'
import { readSecret } from '../../session/mesh-options.ts'
import { newAftermath, type Outcome } from '../../session/outcome.ts'
import { agreedIn } from '../../session/partial-results.ts'
import { settle } from '../../session/settle.ts'
import { type Stop, stoppedBy, takeStop } from '../../session/stop.ts'
import { say } from '../../terminal/say.ts'
import { sayAftermath } from '../end-run.ts'
import { copyOwnFilesOf, removeOwnFolders } from '../local/leave-local.ts'
import { LocalPeers, type PeerFailure, type SlurmTask } from '../local/local-peers.ts'
import { lackingFinalReport } from '../loose-ends.ts'
import { firstRemaining, shareRemoval, type Tasks } from './other-nodes.ts'
import { endOfOtherTask, TASK_FAILED } from './task-exit.ts'

/** A shared home may take a minute to show a new file on another node. */
const KEY_WAIT_MS = 90_000
const KEY_POLL_MS = 100
/** All tasks may be listing the result folder at once. */
const RESULTS_POLL_MS = 500

/** A run as one task of srun sees it. */
export interface TaskRun extends Launch {
  readonly command: Options<'run'> & { readonly runId: string; readonly secretFile: string }
  readonly peer: SlurmTask
  readonly tasks: Omit<Tasks, 'secret'>
}

/** `stopped`: a signal to this task has ended the peer. */
type PeerEnd = { readonly is: 'ended' | 'stopped' } | { readonly is: 'failed'; readonly failure: PeerFailure }

/** What this task's agent has left on its node. */
interface OwnResults {
  readonly peers: LocalPeers
  /** The agent's result folder, and the outcome that it shows. */
  readonly folder: string
  readonly end: Outcome
  /** A signal has ended the agent. */
  readonly wasStopped: boolean
}

/** Returns the task's exit code, and whether the first task's agent was lost. The first remaining task then writes the results instead. */
export async function runOtherTask(run: TaskRun): Promise<{ readonly exit: number; readonly isFirstLost: boolean }> {
  const { command, plan, peer, tasks } = run
  const runId = command.cleanupRun ?? command.runId
  const secret = await waitForKey(command.secretFile)
  const peers = new LocalPeers({ runId, names: [peer.name], plan, command, task: peer })
  const stop = takeStop()
  const peerEnd = await runPeer(peers, run, stop)

  // Each task removes the run's own folders on the storage. Other tasks may still write there, and the last one removes the rest.
  const aftermath = newAftermath()
  const left = await removeOwnFolders(tasks.ownFolders, aftermath, false)
  sayAftermath(aftermath)

  const [folder] = await peers.resultsOf(peer.name)
  if (peerEnd.is === 'failed' || folder === undefined) {
    await peers.removeScratch()
    if (peerEnd.is === 'failed') throw new PacelineError('PEER_NOT_STARTED', peerEnd.failure.message, peerEnd.failure)
    say(`${peer.name} took part in no plan. The task on the first node says why, unless that node has died`)
    return { exit: TASK_FAILED, isFirstLost: true }
  }

  // If anything below throws, the files stay.
  let keepsFiles = true
  await using scratch = new AsyncDisposableStack()
  scratch.defer(async () => {
    if (keepsFiles) say(`The results and the log of ${peer.name} stay on its node, in ${peers.scratch}`)
    else await peers.removeScratch()
  })

  const end = await endOfFolder(folder)
  await shareRemoval({ ...tasks, secret }, { end, left: Promise.resolve(left), aftermath, quit: stop.orderly })

  const remaining = firstRemaining(peer.all, end)
  const writesResults = end.status === 'completed' && remaining === peer.name
  let dir = await folderOfSamePlan(command.out, folder)
  if (writesResults) {
    dir ??= await newFolder(path.resolve(command.out, path.basename(folder)))
    await cp(folder, dir, { recursive: true })
    run.tell(await settle({ ...end, results: { dir, isWhole: true } }, { aftermath }), runId, command)
  }

  const handed = await handOver({ peers, folder, end, wasStopped: peerEnd.is === 'stopped' }, dir, peer, stop)
  keepsFiles = handed.keeps
  return { exit: writesResults ? end.exit : handed.exit, isFirstLost: remaining !== peer.all[0] }
}

/** Returns the run's key as soon as the first task has written it. The file is removed when the plan starts. */
async function waitForKey(file: string): Promise<Uint8Array> {
  for (const end = performance.now() + KEY_WAIT_MS; performance.now() < end; await sleep(KEY_POLL_MS)) {
    if (await readFile(file).then(Boolean, () => false)) return await readSecret(file)
  }
  const text = `The key ${file} did not appear. If the nodes don't share a home, make one with "paceline keygen", copy it to each node and add --secret-file`
  throw inputError('SECRET_UNREADABLE', text)
}

/** Runs the peer until it has ended or failed, until a signal, or until it has waited in vain for a plan. Then it stops the peer. */
async function runPeer(peers: LocalPeers, { plan, peer }: TaskRun, stop: Stop): Promise<PeerEnd> {
  await peers.start()
  const unused = peers.untilUnused(plan.agentReadyTimeoutMs + KEY_WAIT_MS)
  const first = await untilAborted(stop.orderly, Promise.race([peers.firstFailure, peers.ended, unused]))

  // srun gives Ctrl-C to all tasks, and the first one aborts the plan. An agent that left now would miss that decision.
  if (stoppedBy(stop) === 'SIGINT' && (await peers.resultsOf(peer.name)).length > 0) {
    await atMost(abortWaitMs(peer.all.length), peers.ended, stop.atOnce)
  }
  await peers.stop()
  if (first === 'late') return { is: 'stopped' }
  return first === undefined ? { is: 'ended' } : { is: 'failed', failure: first }
}

/**
 * Copies the agent's logs, and its work that missed the end of the plan, into the run's result folder `dir`; null if this node sees none.
 * Returns the task's exit code, and whether it `keeps` its files, because that folder may lack something.
 */
async function handOver(
  { peers, folder, end, wasStopped }: OwnResults,
  dir: string | null,
  { name, all }: SlurmTask,
  stop: Stop,
): Promise<{ readonly exit: number; readonly keeps: boolean }> {
  const { status, unilateral } = end.summary ?? end
  const ownDecisions = await agreedIn(folder).catch(() => 0)
  if (dir === null)
    return { exit: endOfOtherTask({ status, unilateral, own: ownDecisions, first: 0 }).exit, keeps: true }

  const hasLogs = await copyOwnFilesOf(peers, name, { ...end, results: end.results && { ...end.results, dir } })

  // Only after an abort is the first task's folder worth a wait. Otherwise the plan may go on without this agent for hours.
  const isAborted = wasStopped || status === 'aborted' || (await hasAbort(dir))
  const waitMs = isAborted && status !== 'completed' ? stopPatienceMs(all.length) : 0
  const isComplete = await untilComplete(dir, waitMs, stop.atOnce)

  const firstDecisions = await agreedIn(dir).catch(() => 0)
  const hasLateWork = status !== 'completed' && (firstDecisions < ownDecisions || mayHaveLateWork(end, name))
  if (hasLateWork && isComplete) await copyLateWork(folder, dir, name)

  const { exit, keeps } = endOfOtherTask({ status, unilateral, own: ownDecisions, first: firstDecisions })
  const isLateWorkUncopied = hasLateWork && isAborted && !isComplete
  return { exit, keeps: keeps || !hasLogs || isLateWorkUncopied }
}

/** Whether this task's agent has ended without a decision that has its final report. */
function mayHaveLateWork(end: Outcome, agent: string): boolean {
  return !isDecided(end) || end.summary === null || lackingFinalReport(end.summary).includes(agent)
}

async function hasAbort(dir: string): Promise<boolean> {
  return (await readDecisions(dir).catch(() => [])).at(-1)?.kind === 'abort'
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
