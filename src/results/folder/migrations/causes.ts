/**
 * Gives summaries up to format 5 their causes, and those up to format 3 their checks. Today's rules derive these from the stored figures and
 * `diagnostics`, but only to explain what is stored: wherever they come to another result, the stored one stands. Pure.
 */

import {
  type Cause,
  type Check,
  causeOf,
  checksFrom,
  describeLimit,
  endOf,
  isExpectation,
  type RunSummary,
  rowOf,
  type StageDiagnostic,
  type StageOutline,
  type StageSummary,
  type Verdict,
  valuesOfLimit,
  verdictOf,
  worstOf,
} from '../../../criteria/mod.ts'
import { keyOf } from '../../checks/expectations.ts'
import { conclude } from '../../verdict/conclude.ts'
import { diagnosticOf } from '../../verdict/views.ts'
import { wasReplacedAtBarrier } from './reports.ts'
import { withFormerTimeline } from './timeline.ts'

/** Judges a summary of format 1 or 2, which has no verdict. The outcomes of its limits are stored, so they stand. */
export function withFirstVerdict(stored: RunSummary): RunSummary {
  const today = explained(stored)
  const checks = withStoredLimits(today)

  const answers = today.answers.map((answer) => ({
    ...answer,
    verdict: verdictOf(checks.filter(({ stage }) => stage === answer.name)),
    expectations: stored.stages.flatMap((one) =>
      answer.sequences.includes(one.sequence) ? (one.expectations ?? []) : [],
    ),
  }))
  return { ...today, checks, answers, verdict: verdictOf(checks, stored.status), isJudgedLater: true }
}

/** Gives a summary of format 3 checks. None of them weighs more than the stored verdict of its stage. */
export function withChecksAdded(stored: RunSummary): RunSummary {
  const today = explained(stored)

  const checks = withStoredLimits(today).map((check) => {
    const { verdict } = stored.answers.find(({ name }) => name === check.stage) ?? stored
    return { ...check, verdict: milderOf(check.verdict, verdict) }
  })
  return { ...stored, stages: today.stages, disturbances: today.disturbances, checks }
}

/** Gives the checks of a summary of format 4 their causes. A check that has another result today gets none, and is shown by its text. */
export function withChecksExplained(stored: RunSummary): RunSummary {
  const today = explained({ ...stored, stages: stored.stages.map(withReturns) })

  const checks = stored.checks.map((check) => {
    const same = today.checks.find((one) => isSameOutcome(one, check) && one.verdict === check.verdict)
    return { ...check, causes: same?.causes ?? [] }
  })
  return { ...stored, stages: today.stages, disturbances: today.disturbances, checks }
}

/** Gives the iterations of a summary of format 5 their `causes`, each with its excuse if it has one. */
export function withCausesOfDiagnostics(stored: RunSummary): RunSummary {
  const today = conclude({ ...stored, stages: stored.stages.map(withCauses) })

  const stages = stored.stages.map((stage, at) => {
    const causes = today.stages[at]?.causes ?? []
    return { ...stage, causes: causes.slice(0, stage.diagnostics.length) }
  })
  return { ...stored, stages }
}

/** Returns what today's rules say about a summary of formats 1 to 4. Its iterations only gain their type, a timeline and causes. */
function explained(stored: RunSummary): RunSummary {
  const timed = stored.stages.map((stage) => {
    const planned = stored.outline.stages.find((one) => isIterationOf(one, stage))
    return withCauses(withFormerTimeline(stage, planned))
  })
  const today = conclude({ ...stored, stages: timed })

  const stages = timed.map((stage, at) => {
    const { type, causes } = today.stages[at] ?? stage
    const added = causes.slice(stage.diagnostics.length).map((cause) => diagnosticOf(cause, stage))
    return { ...stage, type, causes, diagnostics: [...stage.diagnostics, ...added] }
  })
  return { ...today, stages }
}

/**
 * Returns the checks of an explained summary with the outcomes of limits that its iterations have stored. Today's check of a limit only
 * stays if it has the same outcome, because it has the figures too.
 */
function withStoredLimits({ checks, outline, stages }: RunSummary): Check[] {
  const limits = outline.stages.flatMap((planned) => {
    const results = stages.filter((stage) => isIterationOf(planned, stage))
    return checksFrom(planned.name, recordedCauses(planned, results))
  })

  return [
    ...checks.filter((check) => !isExpectation(check)),
    ...limits.map((limit) => checks.find((check) => isSameOutcome(check, limit)) ?? limit),
  ]
}

/** Turns the stored outcomes of a stage's limits into causes. An entry's text only finds the name of its check. */
function recordedCauses({ expect }: StageOutline, results: readonly StageSummary[]): Cause[] {
  const entries = results.flatMap((iteration) => iteration.expectations ?? [])

  return entries.map(({ text, value, isMet }, at): Cause => {
    const known = expect.find((one) => describeLimit(valuesOfLimit(one)) === text) ?? expect[at]
    const side = text.includes(' above ') ? 'above' : 'below'
    const check = known === undefined ? `expectation_${at + 1}_${side}` : keyOf(known)

    return causeOf(isMet ? 'RECORDED_MET' : 'RECORDED_MISSED', { limit: text, value }, { check })
  })
}

function isIterationOf({ iterations }: StageOutline, { sequence }: StageSummary): boolean {
  return iterations.some((one) => one.sequence === sequence)
}

function isSameOutcome(a: Check, b: Check): boolean {
  return a.stage === b.stage && a.name === b.name && a.result === b.result
}

function milderOf(a: Verdict, b: Verdict): Verdict {
  return worstOf([a, b]) === a ? b : a
}

/** Format 4 lacks `isBackInTime`. A lost agent that the same barrier admitted again was in time. */
function withReturns(stage: StageSummary): StageSummary {
  const excluded = stage.excluded.map((one) =>
    wasReplacedAtBarrier(one, stage.returned) ? { ...one, isBackInTime: true } : one,
  )
  return { ...stage, excluded }
}

function withCauses(stage: StageSummary): StageSummary {
  return { ...stage, causes: stage.diagnostics.map((diagnostic) => causeBehind(diagnostic, stage)) }
}

function causeBehind({ code, agents, values }: StageDiagnostic, { disturbances = [] }: StageSummary): Cause {
  const row = rowOf(code)
  const phrases = row?.phrases?.(values as never) ?? {}
  const facts = Object.entries(values).filter(([name, value]) => phrases[name] !== value)
  const cause = { code, agents, values: Object.fromEntries(facts) }
  if (row?.tells !== 'pause') return cause

  // These folders only say "for 3.5 s, from second 5". The middle of that time is in the pause, however its ends were rounded.
  const middleMs = 1000 * (Number(values.from) + Number(values.seconds) / 2)
  const positions = disturbances.flatMap((one, at) =>
    one.op !== null && one.fromMs <= middleMs && middleMs <= endOf(one) ? at : [],
  )
  return { ...cause, disturbances: positions }
}
