/** The causes of an attempt that no repetition can undo: resuming is no second chance. Pure. */

import {
  type Cause,
  causeOf,
  causesOfCheck,
  type EndedAttempt,
  type IterationOutline,
  interruptedName,
  isCurve,
  isExpectation,
  isNarrow,
  type MetricExpectation,
  metricOf,
  PERCENTILE_METRICS,
  type RunSummary,
  resultOf,
  type StageOutline,
  type StageSummary,
  type StandingCause,
  type Verdict,
  weightOf,
  worstOf,
} from '../../criteria/mod.ts'
import type { IoErrorCode } from '../../shared/io-errors.ts'
import { sum } from '../../shared/numbers.ts'
import { timedIn } from '../../work/results/stats.ts'
import { judgeLimitAtStep } from '../checks/expectations.ts'
import { excusesLimit, isOfExpiry } from './expiry.ts'

/** What the plan says about an interrupted iteration. */
export interface PlannedWork {
  /** False for a validation or a command, whose failures are those of the set-up. */
  readonly testsStorage: boolean
  /** The most operations of all agents together; infinite without a fixed rate or count. */
  readonly opsMax: number
}

/** Other failures come from the plan, the agent's rights or its host. */
const STORAGE_FAILURES: readonly string[] = [
  'TOO_MANY_ERRORS',
  'PREPARE_INCOMPLETE',
  'CLEANUP_INCOMPLETE',
  'LANE_LOST',
  'TIMED_OUT',
  'NOT_REACHABLE',
  'NOT_WRITABLE',
  'NOT_FOUND',
  'TRUNCATED',
  'CORRUPT',
  'THROTTLED',
  'STORE_REFUSED',
  'CONNECTION_LOST',
] satisfies IoErrorCode[]

/**
 * Returns the causes of an interrupted run that still count after a resume: lost data, failures of the storage, and limits that were broken
 * for good. `first`: the sequence of the first iteration without a release.
 */
export function standingCauses(
  run: RunSummary,
  first: number,
  workIn: (sequence: number) => PlannedWork,
): StandingCause[] {
  return run.outline.stages.flatMap((stage) => {
    const counted = run.checks.filter((check) => check.stage === stage.name).flatMap(causesOfCheck)

    return stage.iterations.flatMap((planned) => {
      const { sequence, name } = planned
      const result = run.stages.find((one) => one.sequence === sequence)
      if (result === undefined) return []

      const own = counted.filter(({ iterations = [] }) => iterations.includes(name))
      // An agent that was cut off may have told of wrong data after the release. No decision has that report.
      if (sequence < first) return own.filter(isLoss).map((cause) => standing(cause, sequence, name))

      const work = workIn(sequence)
      const ofStage = counted.filter(({ iterations = [] }) => iterations.length === 0)
      const hasExpired = result.hasExpired === true
      const causes = [
        ...[...own, ...ofStage].filter((cause) => isAboutStorage(cause, stage) && !(hasExpired && isOfExpiry(cause))),
        ...(work.testsStorage && !hasExpired ? storageFailures(result, planned) : []),
        ...brokenLimits(stage, planned, result, work),
      ]
      return causes.map((cause) => standing(cause, sequence, interruptedName(name)))
    })
  })
}

/**
 * Returns the best verdict that an interrupted run can still get if it is resumed, and a cause that prevents a better one; no cause for
 * `passed`. `ended`: the run itself, as an attempt.
 */
export function bestVerdictOf(run: RunSummary, ended: EndedAttempt): { verdict: Verdict; cause: Cause | undefined } {
  const standing = [...(run.resumed ?? []), ended].flatMap(({ causes }) => causes)

  const causes = run.outline.stages.flatMap(({ name, iterations, limit }): Cause[] => {
    const counted = run.checks.filter(({ stage }) => stage === name).flatMap(causesOfCheck)
    const done = iterations.filter(({ sequence }) => sequence < ended.sequence).map((one) => one.name)
    if (done.length === iterations.length) return counted

    // The answer of a stage is still open, and so is which of its steps are overloads.
    const ofDone = counted.filter((one) => one.iterations?.some((own) => done.includes(own)))
    const own = standing.filter(({ sequence }) => iterations.some((one) => one.sequence === sequence))
    const isOpen = ({ check = '' }: Cause): boolean => {
      if (isExpectation({ name: check })) return iterations.some(({ steps }) => isCurve(steps))
      return limit != null && (check === 'no_errors' || check === 'no_pause')
    }
    return [...ofDone.filter((one) => isAboutStorage(one, {})), ...own].filter((one) => !isOpen(one))
  })

  const verdict = worstOf(['passed', ...causes.map(weightOf)])
  return { verdict, cause: verdict === 'passed' ? undefined : causes.find((one) => weightOf(one) === verdict) }
}

function standing(cause: Cause, sequence: number, iteration: string): StandingCause {
  const { code, agents, values, check = 'complete', limit, value, unit } = cause
  return { code, agents, iterations: [iteration], values, limit, value, unit, check, sequence }
}

function isLoss(cause: Cause): boolean {
  return weightOf(cause) === 'data_lost'
}

function isAboutStorage(cause: Cause, { promises = [] }: Pick<StageOutline, 'promises'>): boolean {
  if (isLoss(cause) || ['WRONG_DATA_UNSURE', 'OBJECTS_MISSING', 'PUTS_MISSING'].includes(cause.code)) return true
  return resultOf(cause) === 'broken' && ['no_errors', 'no_pause', ...promises].includes(cause.check ?? '')
}

/** They weigh as much as they would have at the barrier. Rejected credentials may have expired, so they only leave a doubt. */
function storageFailures(
  { agents, members, wasRejected }: StageSummary,
  { optional, policy }: IterationOutline,
): Cause[] {
  // The code of a fio job only says that fio has failed.
  const failed = agents
    .filter(({ status, partial }) => status === 'failed' && !partial)
    .filter(({ code = '', ops }) => STORAGE_FAILURES.includes(code) || ops.some(({ errors }) => errors > 0))
  const tolerated = { all_or_nothing: 0, majority: (members.length - 1) / 2, best_effort: members.length - 1 }[policy]
  const code = optional || wasRejected || failed.length <= tolerated ? 'AGENT_FAILED' : 'STORAGE_HAD_FAILED'

  return failed.map(({ name, reason }) => causeOf(code, { reason }, { agents: [name] }))
}

/** The limits that the iteration would have missed, however well its rest had gone. */
function brokenLimits(
  stage: StageOutline,
  planned: IterationOutline,
  result: StageSummary,
  work: PlannedWork,
): Cause[] {
  if (planned.role === 'setup') return []

  const { part, steps } = planned
  const point = { part, steps, isWhole: true, metrics: result.metrics, results: [result], all: [result] }
  // Failures that may be one long outage stay, whatever follows them.
  const isMissed = (cause: Cause): boolean => resultOf(cause) === 'broken' || cause.code === 'LIMIT_OUTAGE_UNSURE'
  const missed = (limit: MetricExpectation): Cause[] =>
    judgeLimitAtStep(limit, point, stage.iterations).filter(isMissed)

  const runs = stage.iterations.filter(
    (one) => one.part === part && JSON.stringify(one.steps) === JSON.stringify(steps),
  )
  const mayHaveExpired = result.hasExpired === true || result.wasRejected === true
  const isFinished = result.counted.length === result.members.length && !mayHaveExpired

  const isForGood = (limit: MetricExpectation): boolean => {
    const { takesWorst, bounds, tail } = metricOf(limit.metric) ?? {}
    // Pauses count in every round. Other figures only count in the answer, and there the median may outvote one run.
    if (bounds === undefined && planned.role !== 'answer') return false
    if (!takesWorst && runs.length > 1) return false
    if (mayHaveExpired && excusesLimit(limit.metric, limit.limit, result)) return false
    if (isFinished) return true
    if (limit.side === 'above') return false
    if (takesWorst && (limit.metric !== 'errors' || limit.limit === 0)) return true

    const share = isNarrow(limit) ? 0 : shareDone(result, limit, work)
    if (share === 0 || (tail === undefined && limit.metric !== 'errors')) return false
    if (!PERCENTILE_METRICS.includes(limit.metric)) return missed({ ...limit, limit: limit.limit / share }).length > 0

    // After a fifth of the operations, a slow p90 means that over 2 % of all are slow, which breaks a limit for the p99.
    const telling = PERCENTILE_METRICS.filter((metric) => (metricOf(metric)?.tail ?? 0) * share > (tail ?? 0))
    return telling.some((metric) => missed({ ...limit, metric }).length > 0)
  }

  const limits = [...stage.expect, ...(stage.limits ?? []).filter(isNarrow)]
  const causes = limits.filter(isForGood).flatMap(missed)
  return causes.map((cause) => ({ ...cause, values: { ...cause.values, part: interruptedName(planned.name) } }))
}

/** The least share of a limit's operations that were done, 0..1. */
function shareDone({ ops }: StageSummary, { op, metric }: MetricExpectation, { opsMax }: PlannedWork): number {
  const own = ops.filter((one) => (op ?? one.op) === one.op)
  return Math.min(1, sum(own, (one) => (metric === 'errors' ? one.count + one.errors : timedIn(one))) / opsMax)
}
