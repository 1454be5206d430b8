/** The sentences about a plan that didn't complete: its cause, and the next step. Pure. */

import {
  describeBarrier,
  describeEnding,
  describeUnheard,
  type Ending,
  type EndingOf,
  STOPPED_ALONE,
  type StopRequest,
} from '../../barrier/mod.ts'
import { adviceOnAbort, adviceOnLoss, type RunSummary, rowOf, type StageSummary } from '../../criteria/mod.ts'
import { listed } from '../../shared/format.ts'
import { codesOf, describeFailures, type Keys } from './failures.ts'
import { describeExcluded, describeTooFew, haveAllEnded } from './losses.ts'
import { isWarning, type Mention } from './mentions.ts'

type EndedRun = Pick<RunSummary, 'status' | 'ending' | 'stages' | 'notReached'> &
  Partial<Pick<RunSummary, 'outline' | 'checks' | 'agents' | 'storage' | 'machines'>>

/** Whole sentences. */
export interface PlanEndText {
  readonly cause: string
  /** Empty if the cause says what to do, or nothing needs to be fixed. */
  readonly step: string
  /** Nothing is wrong with the plan or the storage, so the same run may succeed. */
  readonly isInterruption?: boolean
}

type BarrierKey = Parameters<typeof adviceOnLoss>[1]

interface EndOptions {
  /** How the step names the barrier's keys. Null if it must not suggest them. */
  readonly barrier?: BarrierKey | null
  readonly keys?: Keys
}

const STOPPERS: Partial<Record<StopRequest['by'], string>> = { ctrl_c: 'Ctrl-C', signal: 'a signal' }

/** The plans of these commands need all their agents. */
const WITH_FIXED_BARRIERS = ['check', 'diagnose']

/** Tells whether this cause follows from any early end of a plan, so that the sentence about the end explains it. */
export function followsEnd({ code }: Mention): boolean {
  return rowOf(code)?.explainedBy?.includes('plan_end') === true
}

/** Whether the sentence about the early end of this run says what the cause says. */
export function isToldByEnd(mention: Mention, run: RunSummary): boolean {
  const { decides, agents, values } = mention
  if (followsEnd(mention)) return true

  // It says which work is missing.
  if (!isWarning(mention)) return decides?.name === 'complete' && decides.stage !== null

  return agents.length > 0 && failedAtEnd(run).some(({ reason }) => reason === values.reason)
}

function abortedIn({ stages }: Pick<RunSummary, 'stages'>): StageSummary | undefined {
  return stages.findLast(({ outcome }) => outcome === 'aborted')
}

/** The agents whose failure aborted the plan. */
function failedAtEnd(run: Pick<RunSummary, 'stages'>): StageSummary['agents'] {
  const { agents = [], excluded = [] } = abortedIn(run) ?? {}
  return agents.filter(
    ({ name, status, partial }) => status === 'failed' && !partial && excluded.some((one) => one.name === name),
  )
}

/** Returns why a plan didn't complete, and what to do next. Null if it completed. */
export function endOf(run: EndedRun, options: EndOptions = {}): PlanEndText | null {
  const { status, ending, stages } = run
  const { barrier: key = '--set barrier' } = options
  const barrier = WITH_FIXED_BARRIERS.includes(run.outline?.madeBy ?? '') ? null : key
  if (status === 'completed') return null
  if (status === 'running') return { cause: "The run didn't end: it was killed, or is still running.", step: '' }
  if (status === 'excluded')
    return { cause: sentence(`This agent was excluded from the plan: ${describeEnding(ending)}`), step: '' }

  const stage = abortedIn(run)
  const name = stage?.name ?? stages.find(({ leader }) => leader === '')?.name
  const during = name === undefined ? '' : ` during ${name}`
  if (status === 'quorum_lost') return endWithoutQuorum(ending, run, during, barrier)

  const isInterruption = ending?.code === 'stopped' && ending.by in STOPPERS
  if (ending?.code === 'stopped' && ending.isAlone) {
    const { tooFew, isAlone: _, ...stop } = ending
    if (tooFew === undefined) {
      return { cause: `${sentence(describeStop(stop, during))} ${sentence(STOPPED_ALONE)}`, step: '', isInterruption }
    }
    // The user has stopped a run that had too few agents left, so their loss comes first.
    const end = endWithoutQuorum({ code: 'too_few', ...tooFew }, run, during, barrier)
    return { ...end, cause: `${end.cause} ${sentence(describeStop(stop))}` }
  }

  const hasLoss = run.checks?.some(({ name, result }) => name === 'no_loss' && result === 'broken') === true
  const advice = stage === undefined ? '' : adviceOnAbort(stage, barrier, hasLoss)
  const failed = failedAtEnd(run)
  if (stage !== undefined && failed.length > 0) {
    const { cause, step = advice } = describeFailures(failed, stage.name, run, options.keys)
    return { cause: sentence(cause) + codesOf(failed), step: sentence(step) }
  }

  const lost = stage !== undefined && isOfBarrier(ending) ? describeExcluded(stage, ending, run) : null
  return { cause: sentence(lost ?? describeStop(ending, during)), step: sentence(advice), isInterruption }
}

function isOfBarrier(ending: Ending | null): ending is EndingOf<'agents_out' | 'barrier_timeout'> {
  return ending?.code === 'agents_out' || ending?.code === 'barrier_timeout'
}

function endWithoutQuorum(
  ending: Ending | null,
  run: EndedRun,
  during: string,
  barrier: BarrierKey | null,
): PlanEndText {
  const end = { step: '', isInterruption: true }
  if (ending?.code !== 'too_few' || ending.agents.length === 0)
    return { ...end, cause: sentence(`too few agents were left${during}: ${describeEnding(ending)}`) }

  const lost = describeTooFew(ending, run, during)
  if (!haveAllEnded(ending)) return { ...end, cause: sentence(lost + describeUnheard(ending)) }
  return { ...end, cause: sentence(lost), step: barrier === null ? '' : sentence(adviceOnLoss('best_effort', barrier)) }
}

/** Says who has stopped the plan, or why. `during`: names the stage. */
export function describeStop(ending: Ending | null, during = ''): string {
  const stopper = ending?.code === 'stopped' ? STOPPERS[ending.by] : undefined
  if (stopper !== undefined) return `Stopped by ${stopper}${during}`

  const why = isOfBarrier(ending) ? describeBarrier(ending) : describeEnding(ending)
  return `The plan was stopped${during}${why && `: ${why}`}`
}

/** Returns one text for a page or an error: why a plan didn't complete, the next step, and the stages without results. Empty if it completed. */
export function describeEnd(run: EndedRun, options: EndOptions = {}): string {
  const end = endOf(run, options)
  if (end === null) return ''

  const lacking = run.notReached.length === 0 ? '' : `There are no results of ${listed(run.notReached)}.`
  return [end.cause, end.step, lacking]
    .filter((text) => text !== '')
    .join(' ')
    .replace(/\.$/, '')
}

/** Ends a text with a full stop. Its first word gets a capital, unless it may be a name. */
function sentence(text: string): string {
  const ended = text === '' || /[.?!]$/.test(text) ? text : `${text}.`
  return ended.replace(/^[a-z](?=[a-z]* )/, (letter) => letter.toUpperCase())
}
