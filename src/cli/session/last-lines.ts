/** The lines above the verdict of a run that has failed or was stopped: its cause, the next step, and what became of the test data. Pure. */

import { someOf } from '../../barrier/mod.ts'
import { VERDICTS, type Verdict } from '../../criteria/mod.ts'
import { tenantsOf } from '../../plan/mod.ts'
import { describeEnd, describeStop, describeUnconfirmed, endOf, type PlanEndText } from '../../report/mod.ts'
import { EXIT_DATA_LOST, EXIT_INTERRUPTED, EXIT_OUT_OF_REACH } from '../../shared/exit-codes.ts'
import { plural } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { kindOf } from '../../shared/schemes.ts'
import { printable } from '../../shared/width.ts'
import { flagWords } from '../arguments/parse-arguments.ts'
import { commandLine, type Started } from './command-lines.ts'
import { describeLeftFiles } from './left-files.ts'
import { describeLeftovers, type SavePlan } from './leftovers.ts'
import type { Outcome } from './outcome.ts'
import { describeRenamed } from './renamed.ts'
import { describeResuming } from './resume/offer.ts'
import { hasWorked } from './resume/resumed-run.ts'
import { shortPath } from './short-path.ts'
import { hasCleaned } from './unreached.ts'
import { describeUnwritten } from './unwritten.ts'

/** Lines that begin with a space are commands to copy. */
export interface LastLines {
  /** What else the user should know. It stands above the cause. */
  readonly asides: readonly string[]
  /** Empty if the plan completed, and its results are written. */
  readonly cause: string
  readonly step: readonly string[]
  readonly data: readonly string[]
}

type Ended = Pick<Outcome, 'is' | 'status' | 'reason' | 'ending' | 'exit' | 'summary' | 'additions'>

/** For the ends of the command, which aren't ends of the plan. */
const ENDS_OF_COMMAND = {
  rejected: 'The plan was rejected',
  lost: 'This command lost the plan',
  interrupted: 'This command was interrupted',
}

const START_OVER = 'To start over, run the same command again.'
const DATA_STAYS = 'The test data stays on the storage. To delete it, use the --cleanup-run command above.'

/** Returns the last lines of a run. `advice`: what the command adds to the next step. `save` stores the plan for a cleanup command. */
export function lastLinesOf(
  end: Outcome,
  runId: string,
  command: Started,
  advice: readonly string[],
  save?: SavePlan,
): LastLines {
  // The plan's failure is the cause. A result folder that couldn't be written is the cause otherwise, or else an aside.
  const planFailure = endOfPlan(end, command)
  const folderFailure = endOfFolder(end)
  const { cause = '', step = '' } = planFailure ?? folderFailure ?? {}
  const hasBoth = planFailure !== null && folderFailure !== null
  const fix = printable(step)
  const stepsOnHosts = [...(end.aftermath?.steps ?? []), ...describeCopies(end, runId, command)]

  // The screen has one next step. If that is a resume, the steps on the hosts and the cleanup become asides: a resume stops the agents
  // that are left, fetches their files, and needs the test data.
  const resume = describeResuming(end, runId, command)
  const offersResume = resume.length > 0
  const leftovers = describeLeftovers(end, runId, command, save)
  const staysForResume = offersResume && leftovers.length > 0
  const steps = [...(fix === '' ? [] : [fix]), ...advice, ...(offersResume ? resume : stepsOnHosts)]
  const asides = [
    ...(end.details?.failedOutput ?? []),
    ...(hasBoth ? [printable(`${folderFailure.cause} ${folderFailure.step}`)] : []),
    ...describeUnconfirmed(end.details?.unconfirmed ?? [], Date.now()),
    ...(offersResume ? [...stepsOnHosts, ...leftovers] : []),
  ]

  const isAttached = 'attach' in command && command.attach
  const canOnlyStartOver = planFailure?.isInterruption === true && steps.length === 0 && !isAttached
  return {
    asides,
    cause: printable(cause),
    step: canOnlyStartOver ? [START_OVER] : joinedToFix(fix, steps),
    data: describeData(end, [
      ...(staysForResume ? [DATA_STAYS] : leftovers),
      ...describeLeftFiles(end, runId, command, leftovers.length > 0),
      ...describeRenamed(end),
    ]),
  }
}

/** Joins the fix, which is the first of the `steps`, with the next sentence if that one introduces a command. */
function joinedToFix(fix: string, steps: readonly string[]): readonly string[] {
  const [, next, ...rest] = steps
  return fix !== '' && next?.endsWith(':') ? [`${fix} ${next}`, ...rest] : steps
}

/** Returns why the plan didn't complete, and what to do about it. Null if it completed, or was only accepted. */
function endOfPlan(end: Outcome, command: Started): PlanEndText | null {
  const { summary, additions = [], source } = end
  if (summary === null || end.is === 'goes_on') {
    const cause = whyOf(end)
    return cause === '' ? null : { cause: `${cause}.`, step: '' }
  }

  // The advice on refused credentials may name where the keys come from, unless several tenants each have their own.
  const hasOneIdentity = source === undefined || tenantsOf(source).length < 2
  const keys =
    'envFile' in command && hasOneIdentity ? { file: command.envFile && shortPath(command.envFile) } : undefined
  const text = endOf(summary, keys === undefined ? {} : { keys })
  return text && { ...text, cause: [text.cause, ...additions.map((one) => `${one}.`)].join(' ') }
}

/** Returns why the plan or the command didn't complete, as one text; empty if both did. */
export function whyOf({ is, status, reason, ending = null, summary, additions = [] }: Ended): string {
  const withAdditions = (text: string): string => [text, ...additions].join('. ')
  if (summary !== null && is !== 'goes_on') return withAdditions(describeEnd(summary))
  if (status === 'interrupted' && ending !== null) return withAdditions(describeStop(ending))
  if (status === 'rejected' || status === 'lost' || status === 'interrupted')
    return `${ENDS_OF_COMMAND[status]}: ${reason}`
  if (status === 'accepted') return ''
  return withAdditions(
    describeEnd({ status, ending, stages: [], notReached: [] }) || 'The plan completed, but no results arrived',
  )
}

/** Null if the result folder is whole. */
function endOfFolder({ unwritten }: Outcome): PlanEndText | null {
  if (unwritten === undefined) return null

  const step = unwritten.isFull ? 'Free some space there, or use another --out.' : 'Use another --out.'
  return { cause: `${describeUnwritten(unwritten)} [${unwritten.code}]`, step }
}

/** Says where the results are if `submit` couldn't write them. The agents of `run` end with it, and their launcher names what they have kept. */
function describeCopies({ unwritten, summary }: Outcome, runId: string, command: Started): string[] {
  const isSubmit = 'peer' in command
  if (unwritten === undefined || !isSubmit) return []

  const { writtenBy = [] } = unwritten
  const isOfAll = summary?.agents.every((name) => writtenBy.includes(name)) === true
  if (isOfAll) return ['Every agent has the results in its own result folder.']
  if (writtenBy.length > 0) return [`The results are in the own result folder of ${someOf(writtenBy)}.`]

  const { peer, secretFile, noMdns } = command
  return [
    'No agent has confirmed that it wrote its own result folder. While the nodes run, this fetches the results from their memory:',
    commandLine(['paceline', 'submit', ...flagWords({ attach: true, runId, peer, secretFile, noMdns, out: 'FOLDER' })]),
  ]
}

/** Says what has become of the test data. Only a bad run says that nothing is left, because a good run has done what it announced. */
function describeData(end: Outcome, leftovers: readonly string[]): string[] {
  const left = [...(end.aftermath?.data ?? []), ...leftovers]
  const isGood = end.status === 'completed' && VERDICTS[verdictOfEnd(end)].exit === 0
  if (left.length > 0 || isGood || end.is === 'goes_on') return [...describeDeleted(end), ...left]

  if (hasOnlyValidated(end)) return ['Nothing was written.']
  const planHandlesData = end.commandHandlesData !== true
  if (end.aftermath?.isRemoved || (planHandlesData && hasCleanedLast(end))) return ['The test data was removed.']
  return planHandlesData && keepsData(end) ? ['The plan has no cleanup, so its test data stays.'] : []
}

/** A validation removes its own probes. */
function hasOnlyValidated({ source: plan, summary }: Outcome): boolean {
  if (plan === undefined || plan.cleanupRun !== undefined || plan.resumesAt !== undefined) return false
  return summary?.status === 'aborted' && !hasWorked(plan, summary)
}

/** The result of a run that only deletes. Results don't count the data whose names only its kind of stage knows. */
function describeDeleted({ summary }: Outcome): string[] {
  if (summary?.outline.removal === undefined) return []

  const deletes = summary.stages.flatMap(({ ops }) => ops.filter(({ op }) => op === 'delete'))
  const deleted = sum(deletes, ({ count }) => count)
  return deleted === 0 ? [] : [`The cleanup has deleted ${plural(deleted, 'prepared or put object')}.`]
}

function keepsData({ summary, source }: Outcome): boolean {
  const hasPut = summary?.stages.some(({ ops }) => ops.some(({ op, count }) => op === 'put' && count > 0))
  const isStored = summary?.storage.some(({ uri }) => kindOf(uri) !== 'nothing')
  return hasPut === true && isStored === true && source?.stages.every(({ cleans }) => !cleans) === true
}

function hasCleanedLast({ summary, source }: Outcome): boolean {
  const last = summary?.stages.at(-1)
  return last !== undefined && hasCleaned(last) && source?.stages[last.sequence - 1]?.cleans === true
}

/**
 * Returns the verdict for a command's last line, which is usually that of the summary. It is `data_lost` if the exit code says so, and else
 * `unfinished` if the plan may still run. Without a summary, it is `unfinished` or `failed`.
 */
export function verdictOfEnd({ is, status, exit, summary }: Ended): Verdict {
  if (exit === EXIT_DATA_LOST) return 'data_lost'
  if (is === 'goes_on') return 'unfinished'
  const wasCutShort = exit === EXIT_INTERRUPTED || exit === EXIT_OUT_OF_REACH || status === 'aborted'
  if (summary === null) return wasCutShort || status === 'completed' ? 'unfinished' : 'failed'
  return summary.verdict
}
