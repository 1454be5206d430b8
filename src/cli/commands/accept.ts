/** `paceline accept`: runs plans with limits, each in a new subfolder that it always removes, and writes one record. */

import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import path from 'node:path'
import {
  NO_FILE,
  type Plan,
  PlanError,
  planInFolder,
  planOfText,
  readPlanFile,
  readPlanText,
  severalAgents,
} from '../../plan/mod.ts'
import { hasRequests, type RecordedRun } from '../../report/mod.ts'
import { inputError, PacelineError, usageError } from '../../shared/errors.ts'
import { EXIT_INTERRUPTED } from '../../shared/exit-codes.ts'
import { listed } from '../../shared/format.ts'
import { nearestWord } from '../../shared/nearest.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { printable } from '../../shared/width.ts'
import type { Options } from '../arguments/command-table.ts'
import { REQUIREMENTS } from '../arguments/record-commands.ts'
import { isSlurmTask } from '../arguments/where.ts'
import { launchInOwnFolder } from '../launch/own-folder.ts'
import type { tellEnd } from '../session/ending.ts'
import { whyOf } from '../session/last-lines.ts'
import { describeLeftovers } from '../session/leftovers.ts'
import { checkAnswering, checkOut } from '../session/mounts.ts'
import type { Outcome } from '../session/outcome.ts'
import { ownFolderIn } from '../session/own-folders.ts'
import { takeStop } from '../session/stop.ts'
import { printJson } from '../terminal/json.ts'
import { say, wrapToStream } from '../terminal/say.ts'
import { endpointsOf, withLocalAgents } from './own-target.ts'
import { tellRecord } from './record.ts'

/** A plan that is checked and ready to run. */
interface Prepared {
  readonly name: string
  /** How messages name the plan: the user's file, or NO_FILE for one that ships with Paceline. */
  readonly file: string
  readonly runId: string
  /** The folders or URIs in which it gets its subfolder. */
  readonly parents: readonly string[]
  readonly plan: Plan
}

/** Runs the plans of `--for` in turn, writes record.html, and returns the exit code. Without a target, it lists the shipped plans. */
export async function acceptTarget(given: Options<'accept'>): Promise<number> {
  const { target } = given
  if (target === null) return await listShipped(given.json)

  const targets = given.other === null ? [target] : [target, given.other]
  const { command, parents } = await endpointsOf('accept', targets, given)
  // The user's file:// or direct:// counts for plans that don't choose.
  const scheme = /^(file|direct):\/\//.exec(target)?.[0] ?? ''

  const plans: Prepared[] = []
  for (const name of given.for) {
    const runIdAt = (at: number): string => `${command.runId}-${plans.length + at + 1}`
    plans.push(...(await prepare(await fileOf(name), scheme, parents, runIdAt)))
  }

  // Each run applies --set itself, but the last plan must not refuse it after the others have run.
  for (const { file, plan } of plans) await planOfText(plan.yaml, file, [], null, given.set)

  const out = path.resolve(given.out, command.runId)
  if (given.junit !== null) await checkJunit(given.junit)
  await checkOut(given.out)

  const runs = await runAll(plans, { ...command, out })

  // Only the first task of srun follows the plans.
  if (isSlurmTask(given) && Number(process.env.SLURM_PROCID) !== 0) return 0
  return await tellRecord(runs, path.join(out, 'record.html'), given)
}

async function checkJunit(file: string): Promise<void> {
  await checkOut(path.dirname(file)).catch((error: unknown) => {
    if (!(error instanceof PacelineError) || error.code !== 'RESULTS_UNWRITABLE') throw error
    const why = describeFailure(error.cause).message
    throw inputError(error.code, `Cannot write ${file} (${why}): choose another file with --junit`)
  })
}

async function shippedNames(): Promise<string[]> {
  return (await readdir(REQUIREMENTS)).map((file) => path.basename(file, '.yaml')).sort()
}

const shippedFile = (name: string): string => path.join(REQUIREMENTS, `${name}.yaml`)

async function listShipped(json: boolean): Promise<number> {
  const all = []
  for (const name of await shippedNames()) {
    const file = shippedFile(name)
    all.push({ name, source: (await readPlanFile(file)).outline.source, file })
  }
  const blocks = all.map(
    ({ name, source, file }) => `${wrapToStream(`${name}: ${source}`, process.stdout)}\n  ${file}\n`,
  )
  if (json) printJson({ requirements: all })
  else process.stdout.write(blocks.join('\n'))
  return 0
}

/** A shipped name wins over a file of the same name, which ./NAME still reaches. */
async function fileOf(name: string): Promise<string> {
  const names = await shippedNames()
  await checkAnswering(name)
  if (!names.includes(name) && /^\w[\w-]*$/.test(name) && !existsSync(name)) {
    const near = nearestWord(name, names)
    const hint = near === undefined ? `Choose among ${names.join(', ')}, or name a plan` : `Did you mean "${near}"?`
    throw usageError(`--for: there is no requirement or file "${name}". ${hint}`)
  }
  return names.includes(name) ? shippedFile(name) : name
}

/**
 * Checks a plan, and returns its runs. A plan with promises (what other agents see) needs both mounts at once, and finds out if those
 * aren't one storage. Other plans run on each mount by itself, so that a fast one can't make up for a slow one. `runIdAt` gives each run
 * its ID.
 */
async function prepare(
  file: string,
  scheme: string,
  parents: readonly string[],
  runIdAt: (at: number) => string,
): Promise<Prepared[]> {
  const text = await readPlanText(file)
  const { name, dir } = path.parse(file)
  const isShipped = path.resolve(dir) === path.resolve(REQUIREMENTS)
  const shown = isShipped ? NO_FILE : file
  const runIn = (own: readonly string[], runId: string): Prepared => {
    const folders = own.map((parent) => ownFolderIn(parent, runId))
    try {
      return {
        name,
        file: shown,
        runId,
        parents: own,
        plan: planInFolder(text, shown, scheme + parents[0], ...folders),
      }
    } catch (error) {
      throw isShipped && error instanceof PlanError ? usageError(`--for ${name}: ${error.message.trim()}`) : error
    }
  }

  const together = runIn(parents, runIdAt(0))
  const { outline } = together.plan
  if (!hasRequests(outline))
    throw new PlanError('PLAN_INVALID', `${file} has no limit to accept. Add expect to a stage`)

  const hasPromises = outline.stages.some(({ promises = [] }) => promises.length > 0)
  return hasPromises ? [together] : parents.map((parent, at) => runIn([parent], runIdAt(at)))
}

/**
 * Runs the plans in turn, and returns an entry of the record for each. A plan that doesn't pass lets the others run. After Ctrl-C or an
 * error, such as a launcher that can't start, the remaining plans are recorded as not run. Only a bug, or a wrong flag at the first plan,
 * is thrown.
 */
async function runAll(plans: readonly Prepared[], command: Options<'run'>): Promise<RecordedRun[]> {
  const { orderly } = takeStop()
  let whyNotRun: Pick<RecordedRun, 'reason' | 'exit'> | undefined
  const runs: RecordedRun[] = []
  for (const [at, one] of plans.entries()) {
    const entry = {
      name: one.name,
      target: listed(one.parents),
      outline: one.plan.outline,
      summary: null,
      folder: null,
    }
    if (orderly.aborted)
      whyNotRun ??= { reason: 'the command was interrupted before this plan', exit: EXIT_INTERRUPTED }
    try {
      if (whyNotRun === undefined && !command.json) say(printable(`Plan ${at + 1} of ${plans.length}: ${one.name}`))
      runs.push({ ...entry, ...(whyNotRun ?? (await runOne(one, command))) })
    } catch (error) {
      const { expected, code, message, exitCode: exit } = describeFailure(error)
      if (!expected || (at === 0 && code === 'USAGE')) throw error
      say(`paceline: ${message} [${code}]`)
      // The message of a plan's problem quotes its line, which may have private texts.
      const problems = error instanceof PlanError ? error.problems.map((one) => one.message) : []
      whyNotRun = { reason: problems.join('; ') || message, exit }
      runs.push({ ...entry, ...whyNotRun })
    }
  }
  return runs
}

async function runOne({ name, file, runId, parents, plan }: Prepared, command: Options<'run'>) {
  // The record replaces the last screen of each run. So this keeps the outcome, and only prints what the user has to do.
  const ends: Outcome[] = []
  const keepOutcome: typeof tellEnd = (end, id, started, advice = []) => {
    ends.push(end)
    const { steps = [], data = [] } = end.aftermath ?? {}
    for (const line of [...advice, ...steps, ...data, ...describeLeftovers(end, id, started)]) say(line)
  }

  const folders = parents.map((parent) => ownFolderIn(parent, runId))
  const announcement = `It works in a new folder, which is deleted at the end: ${folders.join(' and ')}`
  const own = withLocalAgents({ ...command, plan: `${name}.yaml`, runId }, severalAgents(plan))
  const exit = await launchInOwnFolder(own, { text: plan.yaml, file, announcement }, parents, { show: keepOutcome })
  const end = ends.at(-1)
  const reason = end === undefined ? 'no results arrived' : whyOf(end)
  return { summary: end?.summary ?? null, folder: end?.results?.dir ?? null, reason, exit }
}
