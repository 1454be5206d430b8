/**
 * Runs a generated plan in a new folder or prefix, and removes that however the run ends, or else says how. `own-objects.ts` does the
 * removal on object storage.
 */

import path from 'node:path'
import { isSlurmTask } from '../arguments/where.ts'
import { tellEnd } from '../session/ending.ts'
import type { Outcome } from '../session/outcome.ts'
import { ownFolderIn, removalCommand } from '../session/own-folders.ts'
import { say } from '../terminal/say.ts'
import { adviceOnDenial } from './denial-advice.ts'
import { launch, type MadePlan } from './launch.ts'
import { launchOnObjects, type OwnRun } from './own-objects.ts'

/** Other signals that end a process and can be caught. Schedulers send some of them before a time limit. */
const RARE_SIGNALS = ['SIGQUIT', 'SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGVTALRM', 'SIGXCPU', 'SIGABRT'] as const

/** How a command changes the end of its run. */
export interface Ending {
  /** Lines that it adds. */
  readonly advise: (end: Outcome) => string[]
  readonly exitOf: (end: Outcome) => number
  readonly show: typeof tellEnd
}

/**
 * Runs a generated plan in a new subfolder of each parent, removes those subfolders even if the run fails, and returns the exit code. On
 * object storage, a second run deletes what is left, except after a second Ctrl-C.
 * `parents` must be all folders or all URIs. The plan in `made` must have a cleanup, and work only in `ownFolderIn(parent, command.runId)`.
 * With an `announcement`, the plan's details are left out before the run.
 */
export async function launchInOwnFolder(
  command: OwnRun['command'],
  made: MadePlan,
  parents: readonly string[],
  ending: Partial<Ending> = {},
): Promise<number> {
  const { advise = () => [], exitOf = ({ exit }) => exit, show = tellEnd } = ending
  let toldExit: number | undefined
  const tell: typeof tellEnd = (end, runId, started) => {
    toldExit = exitOf(end)
    show({ ...end, exit: toldExit }, runId, started, [...adviceOnDenial(end, parents), ...advise(end)])
  }

  const folders = parents.map((parent) => ownFolderIn(parent, command.runId))
  const exit = await launchAndRemove({ command, made, folders, tell })
  return toldExit ?? exit
}

/** Chooses who removes the folders: the agents in a second run, the tasks of srun, or the launcher. */
async function launchAndRemove(run: OwnRun): Promise<number> {
  const { command, made, folders } = run
  stopOnRareSignals()
  if (isSlurmTask(command) && Number(process.env.SLURM_PROCID) === 0) warnOfSecondInterrupt(folders)

  if (!areOnFiles(folders)) return await launchOnObjects(run)
  return await launch(command, { ...made, tell: withoutCleanupOffer(run.tell), ownFolders: folders })
}

/** The folders are removed as a whole, so the last screen must not offer `--cleanup-run`. */
function withoutCleanupOffer(tell: typeof tellEnd): typeof tellEnd {
  return (end, runId, started) => tell({ ...end, commandHandlesData: true }, runId, started)
}

function areOnFiles(folders: readonly string[]): boolean {
  return folders.every((folder) => path.isAbsolute(folder))
}

/** Makes the rare signals stop the run as SIGTERM does, so that its folders are removed. */
function stopOnRareSignals(): void {
  for (const signal of RARE_SIGNALS) if (!process.listeners(signal).includes(asSigterm)) process.on(signal, asSigterm)
}

function asSigterm(): void {
  process.emit('SIGTERM')
}

function warnOfSecondInterrupt(folders: readonly string[]): void {
  const how = areOnFiles(folders)
    ? `run "${removalCommand(folders)}" on the nodes`
    : `delete the objects below ${folders.join('/ and ')}/`
  say(`note: srun answers a second Ctrl-C with SIGKILL. In that case, ${how}`)
}
