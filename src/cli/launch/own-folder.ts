/** Runs a generated plan in a new folder or prefix, and removes that however the run ends, or else says how. */

import { randomBytes } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { supports } from '../../shared/schemes.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { printable } from '../../shared/width.ts'
import { type Options, PORT_DEFAULT, run } from '../arguments/command-table.ts'
import { isSlurmTask } from '../arguments/where.ts'
import { tellEnd } from '../session/ending.ts'
import { cleanupLine, describeLeftovers, leftByAbsent, type Started } from '../session/leftovers.ts'
import { leavesOf, withOwnFolders } from '../session/own-data.ts'
import { ownFolderName, removalCommand, removeHere } from '../session/own-folders.ts'
import type { SessionEnd } from '../session/session.ts'
import { say } from '../terminal/say.ts'
import { launch, type MadePlan } from './launch.ts'

/** Other signals that end a process and can be caught. Schedulers send some of them before a time limit. */
const RARE_SIGNALS = ['SIGQUIT', 'SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGVTALRM', 'SIGXCPU', 'SIGABRT'] as const

/**
 * Returns a new run ID that begins with the command's `name`. All tasks of srun (`isTask`) get the same ID, because they must make the same
 * plan.
 */
export function newRunId(name: string, isTask: boolean): string {
  const { SLURM_JOB_ID, SLURM_STEP_ID } = process.env
  return `${name}-${isTask ? `${SLURM_JOB_ID}-${SLURM_STEP_ID}` : randomBytes(4).toString('hex')}`
}

/** Returns the path of the subfolder in `parent` that only this run uses. `parent`: a full path, or a URI of object storage. */
export function ownFolderIn(parent: string, runId: string): string {
  return `${parent.replace(/\/+$/, '')}/${ownFolderName(runId)}`
}

/** How a command changes the end of its run. */
export interface Ending {
  /** Lines that it adds. */
  readonly advise: (end: SessionEnd) => string[]
  readonly exitOf: (end: SessionEnd) => number
  readonly show: typeof tellEnd
}

/**
 * Runs a generated plan in a new subfolder of each parent, removes those subfolders even if the run fails, and returns the exit code. On
 * object storage, a second run deletes what is left, except after a second Ctrl-C.
 * `parents` must be all folders or all URIs. The plan in `made` must have a cleanup, and work only in `ownFolderIn(parent, command.runId)`.
 * With an `announcement`, the plan's details are left out before the run.
 */
export async function launchInOwnFolder(
  command: Options<'run'> & { readonly runId: string },
  made: MadePlan,
  parents: readonly string[],
  { advise = () => [], exitOf = ({ exit }) => exit, show = tellEnd }: Partial<Ending> = {},
): Promise<number> {
  let exit: number | undefined
  const tellOwn: typeof tellEnd = (end, runId, started) => {
    exit = exitOf(end)
    show({ ...end, exit }, runId, started, [...adviceOnDenial(end, parents), ...advise(end)])
  }
  const launched = await launchAndRemove(command, made, parents, tellOwn)
  return exit ?? launched
}

/**
 * Returns the next step, with `--set` for encryption or headers, if a bucket has denied the run's requests; otherwise none. A bucket policy
 * that demands a header only answers "access denied", and these commands have no plan to edit.
 */
export function adviceOnDenial({ summary }: SessionEnd, parents: readonly string[]): string[] {
  const isDenied = summary?.stages.some(
    ({ agents, failures }) =>
      // A denial with a cause, such as a wrong key or a wrong clock, has its own advice.
      agents.some(({ code, cause }) => code === 'FORBIDDEN' && (!cause || cause === code)) ||
      failures.some(({ classes }) => classes.includes('denied')),
  )
  if (!isDenied || !parents.some((parent) => supports(parent, 'encryption'))) return []

  return [
    "Check the permissions. If the bucket's policy demands encryption or a header, add one of these:",
    '  --set encryption=sse-s3, --set encryption=sse-kms, or --set headers.NAME=VALUE',
  ]
}

async function launchAndRemove(
  command: Options<'run'> & { readonly runId: string },
  made: MadePlan,
  parents: readonly string[],
  tellOwn: typeof tellEnd,
): Promise<number> {
  for (const signal of RARE_SIGNALS) {
    // Without a listener for SIGTERM, nothing has been started yet.
    process.on(signal, () => process.emit('SIGTERM') || process.kill(process.pid, 'SIGTERM'))
  }
  const own = parents.map((parent) => ownFolderIn(parent, command.runId))
  const isFolder = own.every((one) => path.isAbsolute(one))
  const isTask = isSlurmTask(command)
  if (isTask && Number(process.env.SLURM_PROCID) === 0) {
    const how = isFolder
      ? `run "${removalCommand(own)}" on the nodes`
      : `delete the objects below ${own.join('/ and ')}/`
    say(`note: srun answers a second Ctrl-C with SIGKILL. In that case, ${how}`)
  }
  if (!isFolder) return await launchWithObjects(command, made, own, tellOwn)
  let isHurried = false
  // Without its plan, an end offers no --cleanup-run.
  const tell: typeof tellEnd = ({ source: _, ...end }, runId, started) => {
    isHurried = end.status === 'interrupted'
    tellOwn(end, runId, started)
  }
  if (!isTask) return await launch(command, { ...made, tell, ownFolders: own })
  try {
    return await launch(command, { ...made, tell })
  } finally {
    // Further tasks on a node start no peer, and end while the plan runs. Tasks on other nodes may still write; the last removes the rest.
    if (Number(process.env.SLURM_LOCALID) === 0) for (const line of await removeHere(own, isHurried)) say(line)
  }
}

/** Only agents can delete objects, so a second run does that. */
async function launchWithObjects(
  command: Options<'run'> & { readonly runId: string },
  made: MadePlan,
  own: readonly string[],
  tellOwn: typeof tellEnd,
): Promise<number> {
  const unfinished: [SessionEnd, Started][] = []
  const tell: typeof tellEnd = (end, runId, started) => {
    if (end.status === 'accepted' || describeLeftovers(end, runId, started).length === 0) tellOwn(end, runId, started)
    else unfinished.push([end, started])
  }
  const exit = await launch(command, { ...made, tell })
  for (const [end, started] of unfinished) {
    const { source: _, ...tidy } = end
    // Only a stage that names its own data keeps evidence of a loss. Prepared and put objects go, whatever the verdict is.
    const mayKeepEvidence = end.source?.stages.some((stage) => leavesOf(stage, end.summary) !== undefined)
    const hasEvidence =
      (mayKeepEvidence === true && end.summary?.verdict === 'data_lost') ||
      end.summary?.stages.some(({ causes }) => causes.some(({ code }) => code === 'EVIDENCE_KEPT'))
    const cleanup = hasEvidence ? made.text : withOwnFolders(made.text, end)
    // After a second Ctrl-C, the user doesn't want to wait for another run.
    const cleaned = end.status === 'interrupted' ? null : await cleanUp(command, cleanup, own)
    const left = cleaned === null || hasEvidence ? null : leftAfter(cleaned, end, command.runId, started)
    const aftermath = { steps: end.aftermath?.steps ?? [], data: left ?? [], isRemoved: left?.length === 0 }
    tellOwn(left === null ? end : { ...tidy, aftermath }, command.runId, started)
  }
  return exit
}

/** Lines about what the hosts that didn't answer may have left. Null if the cleanup has failed in another way, so that the run's own lines hold. */
function leftAfter(
  { exit, source, summary }: SessionEnd,
  ofRun: SessionEnd,
  runId: string,
  started: Started,
): string[] | null {
  if (exit === 0) return []
  if (source === undefined || summary?.status !== 'completed' || ofRun.results === null) return null

  const isIncomplete = summary.stages.some(({ causes }) => causes.some(({ code }) => code === 'REMOVAL_INCOMPLETE'))
  const sentences = leftByAbsent(source, summary).map(({ sentence }) => sentence)
  if (sentences.length === 0 || isIncomplete) return null

  return [
    printable(`${sentences.join(' ')} To delete such objects later:`),
    cleanupLine(ofRun.results.dir, ofRun, runId, started),
  ]
}

/** Runs the plan's cleanup alone, on the hosts that answer. `own`: the run's folders. Null if it couldn't start. */
async function cleanUp(command: Options<'run'>, text: string, own: readonly string[]): Promise<SessionEnd | null> {
  say('Removing what this run has written; press Ctrl-C to quit now')
  const out = await mkdtemp(path.join(tmpdir(), 'paceline-cleanup-'))
  try {
    // The other tasks of srun have ended.
    const where = isSlurmTask(command) ? { agents: 1, port: PORT_DEFAULT } : {}
    const { kill, backAfter } = run.schema.parse({}).options
    const quiet = { out, json: true, http: null, linger: null, servers: null, detach: false, kill, backAfter }
    let cleaned: SessionEnd | null = null
    const tell = (end: SessionEnd): void => {
      cleaned = end
    }
    // The plan's own sentence would warn of objects that were there before, but these folders are new.
    const announcement = `Deleting the objects below ${own.join('/ and ')}/.`
    await launch(
      { ...command, ...where, ...quiet, cleanupRun: command.runId, runId: null },
      { text, tell, announcement },
    )
    return cleaned
  } catch (error) {
    say(`warning: ${describeFailure(error).message}`)
    return null
  } finally {
    await rm(out, { recursive: true, force: true })
  }
}
