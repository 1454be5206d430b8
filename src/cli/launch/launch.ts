/** Starts a plan in the place that the command line and the environment choose. */

import { stat } from 'node:fs/promises'
import { kinds } from '../../plan/kinds/mod.ts'
import {
  NO_FILE,
  type Plan,
  PlanError,
  planOfText,
  readPlanFile,
  requestSettingsOf,
  skippedTypes,
  withBeforeEach,
  withInterfaces,
} from '../../plan/mod.ts'
import type { Origin } from '../../results/mod.ts'
import { firstFaultIn, hasFaults } from '../../shared/deeds.ts'
import { usageError } from '../../shared/errors.ts'
import { ownVersion } from '../../shared/system/version.ts'
import { shellWord } from '../../shared/width.ts'
import { type Options, PORT_DEFAULT } from '../arguments/command-table.ts'
import { hasLauncher, isSlurmTask, runsHere } from '../arguments/where.ts'
import { checkAgentsAgree } from '../session/agent-flags.ts'
import { type Launch, tellEnd } from '../session/ending.ts'
import { withFactsFromResults } from '../session/left-behind.ts'
import { checkAnswering } from '../session/mounts.ts'
import { withFormerEndpoint } from './former-endpoint.ts'
import { runWithLauncher } from './launchers.ts'
import { fittedExample } from './quickstart.ts'

/** A plan that the command has made, instead of the file `command.plan`. */
export interface MadePlan extends Pick<Launch, 'announcement'>, Partial<Pick<Launch, 'inputs'>> {
  readonly text: string
  /** The user's file that it was made from, with the same lines. Without one, messages cite no plan. */
  readonly file?: string
  /** The plan of `text`, if the command has parsed it already, with all that its flags change. */
  readonly plan?: Plan
  /** The line of `paceline load` that it comes from. */
  readonly line?: string
}

interface LaunchOptions extends Partial<MadePlan>, Partial<Pick<Launch, 'tell' | 'stop' | 'ownFolders'>> {
  /** `--resume` may go on with the plan. Default: only if it comes from the user's file. */
  readonly isResumable?: boolean
}

/**
 * Reads the plan file of `paceline run`, or takes the `text` that a command has generated, and runs that plan on the agents that the flags
 * choose. Returns the exit code.
 */
export async function launch(given: Options<'run'>, options: LaunchOptions = {}): Promise<number> {
  const { text, line, announcement, stop, inputs = [], ownFolders = [], tell = tellEnd } = options
  checkFlags(given)
  if (text === undefined) await refuseTarget(given.plan)

  const command = await withFormerEndpoint(given)
  const read = options.plan ?? (await readPlanOf(command, options))
  if (command.cleanupRun === null) checkAgentsAgree(command, read)
  // `paceline load` has shown the notes already, with the keys as they were typed.
  const shown = line === undefined ? withFlags(read, command) : { ...read, notices: [] }
  const plan = await withFactsFromResults(shown, command.plan, { ...command, isHere: runsHere(command) })
  const isResumable = options.isResumable ?? text === undefined
  const noted = { note: { origin: { ...originOf(command, plan, inputs, isResumable), line } } }

  const requests = requestSettingsOf(plan).join(', ')
  const whole = announcement && requests ? `Requests use ${requests}.\n${announcement}` : announcement
  return await launchPlan(command, { plan, inputs, tell, announcement: whole, line, noted, stop, ownFolders })
}

/** Parses the text that a command has generated, or else the plan file. A built-in example is first fitted to this machine. */
async function readPlanOf(command: Options<'run'>, { text, file = NO_FILE }: LaunchOptions): Promise<Plan> {
  const skipped = skippedTypes(command)
  if (text !== undefined) return await planOfText(text, file, skipped, null, command.set)

  const example = await fittedExample(command)
  if (example !== null) return await planOfText(example, command.plan, skipped, null, command.set)
  return await readPlanFile(command.plan, skipped, null, command.set)
}

/** The cleanup of a run may have that run's flags. It measures nothing, so it has no use for `--before-each` and `--interfaces`. */
function withFlags(plan: Plan, { beforeEach, interfaces, cleanupRun }: Options<'run'>): Plan {
  if (cleanupRun !== null) return plan

  const spread = interfaces === null ? plan : withInterfaces(plan, interfaces)
  return beforeEach === null ? spread : withBeforeEach(spread, beforeEach)
}

/** Throws a usage error for flags that don't fit the way the agents are started: `--kill` under srun, or `--port` for local agents. */
export function checkFlags(command: Options<'run'>): void {
  const isTask = isSlurmTask(command)
  if (isTask && hasFaults(command))
    throw usageError(`--${firstFaultIn(command)}: use "paceline run --slurm" instead of srun`)
  if (!isTask && !hasLauncher(command) && command.port !== PORT_DEFAULT) {
    throw usageError('--port needs --hosts, --slurm or --kubernetes')
  }
}

/** Returns where the command's agents run: on "hosts" or on "this machine". */
export function agentsOn(command: Options<'run'>): Origin['agentsOn'] {
  return hasLauncher(command) || isSlurmTask(command) ? 'hosts' : 'this machine'
}

function originOf(command: Options<'run'>, { stages }: Plan, inputs: readonly string[], isResumable: boolean): Origin {
  const usesFio = stages.some(({ type }) => kinds[type].programs?.includes('fio'))
  const worksHere = usesFio && command.allow.length === 0 && agentsOn(command) === 'this machine'
  const drawsRunId = command.runId === null && command.cleanupRun === null && !isSlurmTask(command)

  return {
    version: ownVersion(),
    agentsOn: agentsOn(command),
    ...(command.label !== null && { label: command.label }),
    ...(command.endpoint !== null && { endpoint: command.endpoint }),
    ...(worksHere && { workingFolder: process.cwd() }),
    ...(inputs.length > 0 && { inputs: [...inputs] }),
    ...(!isResumable && { isGenerated: true }),
    ...(drawsRunId && { isNewRun: true }),
  }
}

/**
 * Runs a plan that has been read already: as a task of srun if this process is one, otherwise with the launcher that the flags choose.
 * Returns the exit code.
 */
export async function launchPlan(command: Options<'run'>, launched: Launch): Promise<number> {
  if (!isSlurmTask(command)) return await runWithLauncher(command, launched)
  return await (await import('./slurm/slurm-task.ts')).runAsTask(command, launched)
}

/** Users of other benchmarks name the storage where a plan belongs. */
async function refuseTarget(plan: string): Promise<void> {
  await checkAnswering(plan)
  const isFolder = (await stat(plan).catch(() => null))?.isDirectory() === true
  if (!isFolder && !/^(file|direct|s3|az|gs):\/\//.test(plan)) return
  const advice = `name a plan in YAML. To measure this storage without a plan: paceline profile ${shellWord(plan)}`
  throw new PlanError('PLAN_UNREADABLE', `${plan} is not a file: ${advice}`)
}
