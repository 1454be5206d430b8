/** A helper has one report of its stage. So what it does in a make-up is added to the result of its own share, also in its editions. */

import { isFinal, type Member, type StageReport, someOf } from '../barrier/mod.ts'
import { beforeLoad, now, onStageClock, withAmendedEditions, withEditions } from '../io/mod.ts'
import { joinPasses } from '../results/reports/passes.ts'
import type { ReportContent } from '../results/reports/stage-report.ts'
import { failedStage, sumOf } from '../results/reports/stage-result.ts'
import { IoError } from '../shared/io-errors.ts'
import { unlessAborted } from '../shared/system/at-most.ts'
import { causeOf, withCauses } from '../work/results/causes.ts'
import type { ArmedStage, Run, RunOptions, StageContext, StageResult } from '../work/types.ts'

/**
 * Returns the context in which a helper does its part of the lost shares. `roster`: the members at the plan's start. `keptReports`: see
 * `PlanCourse`.
 */
export function makeUpContext(
  context: StageContext,
  { lost, helpers: named }: { readonly lost: readonly string[]; readonly helpers: readonly Member[] },
  roster: readonly Member[],
  keptReports: readonly StageReport[],
): StageContext {
  const finished = keptReports.filter((one) => one.sequence === context.sequence && isFinal(one) && one.status === 'ok')
  const hadFinished = lost.every((agent) => finished.some(({ name }) => name === agent))

  const began = context.agents
  const helpers = began.filter((agent) => named.some(({ name }) => name === agent))
  const gone = roster.flatMap(({ name }) => (lost.includes(name) || !began.includes(name) ? name : []))
  const heirOf = gone.filter((_, at) => helpers[at % helpers.length] === context.agent)
  return { ...context, gone, heirOf, makeUp: { began, lost, helpers, hadFinished } }
}

/**
 * Returns a function that runs `arming`, in which this agent finishes the work of the `lost` agents. Its progress and result include
 * `earlier`: all that this process has done in the stage so far. It never rejects, so that `earlier` isn't lost.
 */
export function makeUpRun(earlier: StageResult, lost: readonly string[], arming: Promise<ArmedStage>): Run {
  const before = sumOf(earlier.stats)
  const join = (result: StageResult): StageResult => joinPasses(earlier, withoutFailure(result, lost))

  const run = async (options: RunOptions): Promise<StageResult> => {
    const inner = withAmendedEditions(options, join)
    inner.draft?.show(beforeLoad)
    try {
      const stage = await unlessAborted(options.signal, arming)
      const startAt = Math.max(options.startAt, now())
      const result = await onStageClock(
        stage.run,
        startAt - earlier.startedAt,
      )({
        ...inner,
        startAt,
        hasMissedStart: false,
        onProgress: ({ ops, bytes, errors, ...progress }) =>
          options.onProgress?.({
            ...progress,
            ops: before.ops + ops,
            bytes: before.bytes + bytes,
            errors: before.errors + errors,
          }),
      })
      return join(result)
    } catch (error) {
      return join(
        failedStage(options.signal.aborted ? new IoError('CANCELLED', 'The stage was cancelled') : error, now()),
      )
    }
  }
  return (options) => withEditions(options, run)
}

/** What has made one agent fail may hit its helpers too. They have done their own shares, so the plan goes on with them. */
function withoutFailure(result: StageResult, lost: readonly string[]): StageResult {
  if (result.status === 'ok' || result.code === 'CANCELLED') return result

  const { cause: _, ...rest } = result
  const failure = causeOf('MAKE_UP_FAILED', { lost: someOf(lost), reason: result.reason })
  return withCauses({ ...rest, status: 'ok', reason: '', code: '' }, [failure])
}

/**
 * Merges an agent's `earlier` report of a stage with the report of its second pass, in which it has finished the work of lost agents. The
 * `receipt` (whether it finished, and which objects it took) stays that of its own share, and times still count from the stage's start.
 */
export function continuedReport(earlier: ReportContent, { result, outages = [] }: ReportContent): ReportContent {
  const { madeUp: _, ...receipt } = earlier.receipt ?? { isFinished: false }
  const allOutages = [...(earlier.outages ?? []), ...outages]
  return {
    ...earlier,
    // A make-up that is cancelled before its start has only an empty result.
    result: result.startedAt === earlier.result.startedAt ? result : joinPasses(earlier.result, result),
    outages: allOutages.length > 0 ? allOutages : undefined,
    receipt: { ...receipt, ...(result.madeUp && { madeUp: result.madeUp }) },
  }
}
