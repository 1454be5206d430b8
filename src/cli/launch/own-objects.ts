/** Runs a generated plan in its own folders on object storage. Only agents can delete objects, so a second run deletes what the first has left. */

import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { sentenceOf } from '../../criteria/mod.ts'
import { NO_FAULTS } from '../../shared/deeds.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { printable } from '../../shared/width.ts'
import { type Options, PORT_DEFAULT } from '../arguments/command-table.ts'
import { isSlurmTask } from '../arguments/where.ts'
import type { Started } from '../session/command-lines.ts'
import type { tellEnd } from '../session/ending.ts'
import { cleanupLine, describeLeftovers, leftByAbsent } from '../session/leftovers.ts'
import type { Outcome } from '../session/outcome.ts'
import { leavesOf, withOwnFolders } from '../session/own-data.ts'
import { stopFromNow } from '../session/stop.ts'
import { say } from '../terminal/say.ts'
import { launch, type MadePlan } from './launch.ts'

/** A run of a generated plan in folders that only this run uses. */
export interface OwnRun {
  readonly command: Options<'run'> & { readonly runId: string }
  readonly made: MadePlan
  /** All are paths, or all are URIs of object storage. */
  readonly folders: readonly string[]
  /** Shows the last screen. */
  readonly tell: typeof tellEnd
}

/** The end of a run that has left objects. It is only shown after the second run, which changes what there is to say. */
interface Untidy {
  readonly end: Outcome
  readonly started: Started
}

/** Runs the plan, and then its cleanup if objects are left. Returns the exit code of the first run. */
export async function launchOnObjects(run: OwnRun): Promise<number> {
  const { command, made, tell } = run
  const untidy: Untidy[] = []
  const tellIfTidy: typeof tellEnd = (end, runId, started) => {
    const hasLeftovers = describeLeftovers(end, runId, started).length > 0
    if (hasLeftovers) untidy.push({ end, started })
    else tell(end, runId, started)
  }

  const exit = await launch(command, { ...made, tell: tellIfTidy })
  for (const one of untidy) tell(await removeLeftovers(run, one), command.runId, one.started)
  return exit
}

/** Deletes what a run has left, and returns the end to show. That is the run's own end, with its cleanup command, if objects stay. */
async function removeLeftovers(run: OwnRun, untidy: Untidy): Promise<Outcome> {
  const { end } = untidy
  // After a second Ctrl-C, the user doesn't want to wait for another run.
  if (end.status === 'interrupted') return end

  if (hasEvidence(end)) {
    // The plain plan deletes the prepared and put objects, and leaves the folders that have the evidence.
    await runCleanup(run, run.made.text)
    return end
  }

  const cleaned = await runCleanup(run, withOwnFolders(run.made.text, end))
  const left = cleaned === null ? null : describeRest(cleaned, untidy, run.command.runId)
  if (left === null) return end

  const aftermath = { steps: end.aftermath?.steps ?? [], data: left, isRemoved: left.length === 0, left: [] }
  return { ...end, aftermath, commandHandlesData: true }
}

/** Tells whether the run has kept objects as evidence of a loss. Only a stage that names its own data does that. */
function hasEvidence({ source: plan, summary }: Outcome): boolean {
  if (summary === null) return false
  if (summary.stages.some(({ causes }) => causes.some(({ code }) => code === 'EVIDENCE_KEPT'))) return true

  const hasOwnData = plan?.stages.some((stage) => leavesOf(stage, summary) !== undefined) === true
  return hasOwnData && summary.verdict === 'data_lost'
}

/**
 * Returns lines about what the cleanup may have left, because hosts didn't answer or a listing may lag; none if all is gone. Null if the
 * cleanup has failed in another way, so that the run's own lines hold.
 */
function describeRest(cleaned: Outcome, { end, started }: Untidy, runId: string): string[] | null {
  const { exit, source: plan, summary } = cleaned
  const causes = summary?.stages.flatMap((stage) => stage.causes) ?? []
  const sentencesOf = (code: string): string[] =>
    causes
      .filter((cause) => cause.code === code)
      .map((cause) => `${sentenceOf(cause).text}.`)
      .slice(0, 1)

  if (exit === 0) return sentencesOf('LISTING_UNTESTED').map(printable)
  if (plan === undefined || summary?.status !== 'completed' || end.results === null) return null

  const lags = sentencesOf('LISTING_LAGS')
  const sentences = [...lags, ...leftByAbsent(plan, summary).map(({ sentence }) => sentence)]
  const hasFailed = lags.length === 0 && causes.some(({ code }) => code === 'REMOVAL_INCOMPLETE')
  if (sentences.length === 0 || hasFailed) return null

  const what = printable(`${sentences.join(' ')} To delete such objects later:`)
  return [what, cleanupLine(end.results.dir, end, runId, started, cleaned)]
}

/** Runs only the cleanup of a plan, on the hosts that answer, and returns its end. Null if it couldn't start. */
async function runCleanup({ command, folders }: OwnRun, text: string): Promise<Outcome | null> {
  const stop = stopFromNow()
  say('Removing what this run has written; press Ctrl-C to quit now')
  // The plan's own sentence would warn of objects that were there before, but these folders are new.
  const announcement = `Deleting the objects below ${folders.join('/ and ')}/.`
  let cleaned: Outcome | null = null
  const tell = (end: Outcome): void => {
    cleaned = end
  }

  await using out = await mkdtempDisposable(path.join(tmpdir(), 'paceline-cleanup-'))
  try {
    await launch(cleanupCommand(command, out.path), { text, tell, announcement, stop })
    return cleaned
  } catch (error) {
    say(`warning: ${describeFailure(error).message}`)
    return null
  }
}

/** Returns the flags of the second run. It has the hosts of the first, shows nothing, has no faults, and writes its results into `out`. */
function cleanupCommand(command: Options<'run'>, out: string): Options<'run'> {
  // The other tasks of srun have ended.
  const where = isSlurmTask(command) ? { agents: 1, port: PORT_DEFAULT } : {}
  const quiet = { out, json: true, http: null, linger: null, servers: null, detach: false }
  return { ...command, ...where, ...quiet, ...NO_FAULTS, backAfter: null, cleanupRun: command.runId, runId: null }
}
