/** `paceline run` for programs: docs/reference/library.md. It prints no results, handles no signals and doesn't end the process. */

import { addAbortListener } from 'node:events'
import { z } from 'zod'
import type { AgentState, PlanView } from '../../../agent/control/progress.ts'
import { totalsOf } from '../../../agent/control/totals.ts'
import type { LogLine } from '../../../agent/events.ts'
import { type RunSummary, verdictWords } from '../../../criteria/mod.ts'
import { agentsNotice, type Plan, readPlanFile, withAgents } from '../../../plan/mod.ts'
import { checkWritable } from '../../../results/mod.ts'
import { PacelineError } from '../../../shared/errors.ts'
import { EXIT_EXPECTATION_NOT_MET } from '../../../shared/exit-codes.ts'
import { steadyNow } from '../../../shared/system/clock.ts'
import { ownVersion } from '../../../shared/system/version.ts'
import { AGENTS_MAX, type Options, run } from '../../arguments/command-table.ts'
import { path } from '../../arguments/flags.ts'
import { checkFaults } from '../../session/fault-flags.ts'
import { whyOf } from '../../session/last-lines.ts'
import { Stopped } from '../../session/stop.ts'
import { namesFor, runOnLocalPeers } from './run-local.ts'

export interface RunPlanOptions {
  /** Number of local peers. Default: 1, or as many as the plan needs. */
  readonly agents?: number | undefined
  /** Changes of the plan, each as KEY=VALUE. */
  readonly set?: readonly string[] | undefined
  /** Agents to kill at a barrier, each as WHO@STAGE, such as `leader@read`. */
  readonly kill?: readonly string[] | undefined
  /** Agents that come late to a barrier, each as WHO@STAGE=TIME, such as `agent-2@read=3s`. */
  readonly slow?: readonly string[] | undefined
  /** Agents that stand still at a barrier, each as WHO@STAGE=TIME. */
  readonly freeze?: readonly string[] | undefined
  /** Agents whose messages are dropped from a barrier on, each as WHO@STAGE=TIME. */
  readonly cut?: readonly string[] | undefined
  /** Restart each killed agent after this time, such as `1s`. */
  readonly backAfter?: string | undefined
  /** Parent of the result folder. Default: ./results. */
  readonly out?: string | undefined
  /** Name of the run. Default: generated. */
  readonly runId?: string | undefined
  /** Comparisons group runs by it. */
  readonly label?: string | undefined
  /** Only use storage with these prefixes. Default: all that the plan names. */
  readonly allow?: readonly string[] | undefined
  /** S3 endpoint for targets that name no host. */
  readonly endpoint?: string | undefined
  /** Accept any TLS certificate of object storage. */
  readonly insecure?: boolean | undefined
  /** Reach object storage through the proxy in HTTPS_PROXY or HTTP_PROXY. */
  readonly proxy?: boolean | undefined
  /** Reach object storage with the identity of this cloud machine or pod. */
  readonly vmIdentity?: boolean | undefined
  /** Aborts the plan. `runPlan` rejects with its reason once the results so far are written. */
  readonly signal?: AbortSignal | undefined
  /** Called when a stage starts and when an agent reports. If it throws, the plan is aborted with that error. */
  readonly onProgress?: ((progress: RunProgress) => void) | undefined
  /** Called for each event that an agent logs. If it throws, the plan is aborted with that error. */
  readonly onEvent?: ((event: RunEvent) => void) | undefined
}

/** An event of docs/reference/events.md. `peer` is the agent that has logged it. */
export type RunEvent = LogLine

/** The running stage, all agents together. */
export interface RunProgress {
  readonly stage: string
  /** Position in the plan, from 1. */
  readonly sequence: number
  /** 0 to 1; null while unknown. */
  readonly done: number | null
  readonly ops: number
  readonly bytes: number
  readonly errors: number
  readonly opsPerSecond: number
  readonly bytesPerSecond: number
  readonly agents: readonly { readonly name: string; readonly state: AgentState }[]
}

/** The content of summary.json, and two fields of `paceline run --json`. */
export interface RunResult extends RunSummary {
  /** The result folder; null if it couldn't be written. */
  readonly results: string | null
  /** Exit code of `paceline run`: 7 if an expectation isn't met. */
  readonly exit: number
}

/** The error that `runPlan` throws for a wrong option or a failed run. It has the results so far. */
export class RunError extends PacelineError {
  override readonly name = 'RunError'
  /** What was measured; null if the plan didn't start. */
  readonly result: RunResult | null

  constructor(code: 'BAD_OPTION' | 'RUN_FAILED', message: string, exitCode: number, result: RunResult | null = null) {
    super(code, message, { exitCode })
    this.result = result
  }
}

// These options have the same rules as the flags of `paceline run`.
const { out, runId, label, allow, endpoint, insecure, proxy, vmIdentity } = run.schema.in.shape
const { set, kill, slow, freeze, cut, backAfter } = run.schema.in.shape
const argumentsSchema = z.object({
  file: path,
  options: z.strictObject({
    ...{ out, runId, label, allow, endpoint, insecure, proxy, vmIdentity },
    ...{ set, kill, slow, freeze, cut, backAfter },
    agents: z.int().min(1).max(AGENTS_MAX).optional(),
    signal: z.instanceof(AbortSignal).optional(),
    onProgress: z.instanceof(Function).optional(),
    onEvent: z.instanceof(Function).optional(),
  }),
})

/** Runs a plan or a fio job file on local peers, which have ended when it settles. Throws a PlanError or a RunError. */
export async function runPlan(file: string, options: RunPlanOptions = {}): Promise<RunResult> {
  const [issue] = argumentsSchema.safeParse({ file, options }).error?.issues ?? []
  if (issue !== undefined) throw new RunError('BAD_OPTION', `${issue.path.join('.')}: ${issue.message}`, 2)
  const command = run.schema.parse({ ...options, agents: options.agents?.toString(), json: true }).options
  const plan = await readPlanFile(file, [], null, command.set)
  checkFit(command, plan)
  options.signal?.throwIfAborted()
  await checkWritable(command.out)

  // The caller's signal aborts the plan, and so does an error in one of the caller's listeners.
  const listenerFailed = new AbortController()
  const signal = AbortSignal.any([listenerFailed.signal, ...(options.signal ? [options.signal] : [])])
  signal.throwIfAborted()
  const notify = async <T>(listener: ((news: T) => void) | undefined, news: T | null): Promise<void> => {
    try {
      if (news !== null && !signal.aborted) await listener?.(news)
    } catch (error) {
      listenerFailed.abort(error)
    }
  }

  const orderly = new AbortController()
  using _onAbort = addAbortListener(signal, () => orderly.abort(new Stopped('program')))
  const origin = {
    version: ownVersion(),
    label: options.label,
    ...(command.runId === null && { isNewRun: true as const }),
  }
  const onEvent = options.onEvent && ((event: RunEvent) => void notify(options.onEvent, event))
  const end = await runOnLocalPeers(
    { command, plan, secret: null, ownFolders: [], onEvent },
    {
      stop: { orderly: orderly.signal, atOnce: new AbortController().signal },
      noted: { note: { origin } },
      onView: (view) => void notify(options.onProgress, progressOf(view)),
    },
  )
  signal.throwIfAborted()

  const { summary, exit } = end
  const result = summary === null ? null : { ...summary, results: end.results?.dir ?? null, exit }
  if (result !== null && (exit === 0 || exit === EXIT_EXPECTATION_NOT_MET)) return result
  const why = whyOf(end) || (summary === null ? '' : `The plan ${verdictWords(summary)}`)
  throw new RunError('RUN_FAILED', `${file}: ${why}`, exit, result)
}

/** Throws `BAD_OPTION` if the number of agents or a planned fault doesn't fit the plan. */
function checkFit(command: Options<'run'>, plan: Plan): void {
  const misfit = agentsNotice(plan, command.agents)
  if (misfit !== null) throw new RunError('BAD_OPTION', `agents: ${misfit}`, 2)
  if (command.backAfter !== null && command.kill.length === 0) {
    throw new RunError('BAD_OPTION', 'backAfter: only works together with kill', 2)
  }

  const names = namesFor({ command, plan })
  try {
    checkFaults(command, withAgents(plan, names), names)
  } catch (error) {
    if (!(error instanceof PacelineError && error.code === 'USAGE')) throw error
    throw new RunError('BAD_OPTION', error.message, 2)
  }
}

/** Null while no stage runs. */
function progressOf(view: PlanView): RunProgress | null {
  const { sequence } = view
  const stage = view.stages[sequence - 1]?.name
  if (stage === undefined || view.end !== null) return null
  const { done, ops, bytes, errors, opsPerSecond, bytesPerSecond } = totalsOf(view, steadyNow())
  const agents = view.agents.map(({ name, state }) => ({ name, state }))
  return { stage, sequence, done, ops, bytes, errors, opsPerSecond, bytesPerSecond, agents }
}
